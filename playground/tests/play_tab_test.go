package tests

import (
	"fmt"
	"os"
	"strings"
	"testing"

	windows "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	fragment "github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/link"
)

// smallPhone is a phone whose browser shows its address bar and toolbar.
var smallPhone = viewport{width: 390, height: 664}

// playTab is a tab that shows the Play view.
type playTab struct {
	*tab
	view viewport
}

func openPlay(t testing.TB, v viewport, hash string) playTab {
	t.Helper()
	p := playTab{navigateWith(t, v, address, hash, ""), v}
	p.wait(coreHasLoaded)
	p.do("") // the picture adapts to its box before the browser paints it
	return p
}

// playScenario returns the Play view's scenario with the given actions added. The scenario ends at
// until, in milliseconds.
func playScenario(t testing.TB, actions string, until int) string {
	t.Helper()
	beginning, err := os.ReadFile("../src/play/cluster.synod")
	require.NoError(t, err)
	return fmt.Sprintf("%s%suntil %dms\n", beginning, actions, until)
}

// playLink returns a link that opens the Play view, paused at the end of the given scenario.
func playLink(t testing.TB, text string) string {
	return fragment.Seal(linkOf(t, []byte(text)) + "&view=play")
}

// oldPlayLink is like playLink, for a link of version 1, as releases up to 0.12 wrote it.
func oldPlayLink(t testing.TB, text string) string {
	return fragment.Seal(strings.Replace(linkOf(t, []byte(text)), "=2.", "=1.", 1) + "&view=play")
}

// midWriteMs is a time, in milliseconds, at which the leader's four accept messages are halfway to
// the followers.
const midWriteMs = 18_800

// pausedPlay opens Play paused at midWriteMs.
func pausedPlay(t testing.TB, v viewport) playTab {
	return openPlay(t, v, playLink(t, playScenario(t, "", midWriteMs)))
}

// hourOfActions returns 100 actions of all kinds, spread over an hour that begins at a given
// second.
func hourOfActions(begin int) string {
	var lines strings.Builder
	for i := range 100 {
		a, b := i/10%5+1, (i/10+1)%5+1
		action := [10]string{
			fmt.Sprintf("crash S%d", a),
			fmt.Sprintf("You sends put(k%d,%d) to S%d", i, i*i, b),
			fmt.Sprintf("restart S%d", a),
			fmt.Sprintf("cut S%d <-> S%d", a, b),
			fmt.Sprintf("You sends get(k%d) to S%d", i-3, a),
			"cut S1 S2 <-> S3 S4 S5 S6 S7",
			"heal",
			"restart S6",
			[2]string{"join S6", "leave S6"}[i/10%2],
			fmt.Sprintf("lose accepted S%d -> *", b),
		}[i%10]
		fmt.Fprintf(&lines, "at %dms try %s\n", begin*1000+20_000+i*35_000+i*i%997, action)
	}
	return lines.String()
}

// runScenario runs a scenario as `synod run` does, and requires that no check fails.
func runScenario(t testing.TB, text string) *scenario.Run {
	t.Helper()
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(t, err)
	for _, result := range r.Judge.Results(nil) {
		require.NotEqual(t, check.Breaks, result.Status, "%+v", result)
	}
	return r
}

// serverShape returns an expression for a server's shape. playControl returns an expression for the
// control with a given label.
func serverShape(name string) string {
	return `[...document.querySelectorAll(".server")].find((s) =>
		s.querySelector(".name").textContent === "` + name + `")`
}

func playControl(label string) string {
	return `[...document.querySelectorAll("#play :is(a, button, [role=button])")].find((e) =>
		(e.ariaLabel ?? e.textContent.trim()) === "` + label + `")`
}

const playButton = `document.querySelector("#play .toggle")`

// playUntil plays a paused cluster at its highest speed, and pauses it in the first frame in which
// a condition holds. It makes the page's clock advance by a quarter of a second per frame. The run
// therefore takes few frames, and ends at the same moment on every machine.
func (p playTab) playUntil(condition string) {
	p.t.Helper()
	p.do(`if (!window.isFast) {
			const more = document.querySelector(".action-bar [aria-expanded=false]");
			const scrolled = scrollY;
			more?.click();
			const speed = document.querySelector("[aria-label=Speed]");
			speed.value = "4";
			window.isFast = speed.dispatchEvent(new Event("change"));
			more?.click();
			scrollTo(0, scrolled);
		}
		window.realFrame = window.requestAnimationFrame;
		let now = 0;
		window.arrived = false;
		window.requestAnimationFrame = (f) => realFrame(() => {
			const pause = ` + playControl("Pause") + `;
			if (pause && (` + condition + `)) {
				window.requestAnimationFrame = realFrame;
				window.arrived = true;
				pause.click();
			}
			f(now += 250);
		})`)
	p.tap(playButton)
	// A run that breaks a guarantee pauses itself.
	p.wait("(window.arrived || " + failedEndingJS + ") && (" + condition + ")")
	p.do("window.requestAnimationFrame = realFrame")
}

// roleIs is the condition that a server has a role.
func roleIs(name, role string) string {
	return serverShape(name) + `?.classList.contains("` + role + `")`
}

// awaitRole waits until a server has a role.
func (p playTab) awaitRole(name, role string) {
	p.t.Helper()
	p.wait(roleIs(name, role))
}

// visitorShows is the condition that the visitor's client shows an answer.
func visitorShows(text string) string {
	return `[...document.querySelectorAll(".beside[data-node=You] text")]
		.map((line) => line.textContent).join(" ").includes("` + text + `")`
}

// openMore opens the panel, the history and the playback controls.
func (p playTab) openMore() {
	p.t.Helper()
	p.tap(playControl("More"))
	p.wait(`document.querySelector(".history-view")`)
}

// playheadJS is an expression for the time that Play shows, in milliseconds.
const playheadJS = `Number(document.querySelector("#play main").dataset.at)`

// picture returns the markup of the cluster view.
func (p playTab) picture() string {
	p.t.Helper()
	return eval[string](p.tab,
		`document.querySelector(".cluster-view").innerHTML.replace(/<!--.*?-->/g, "")`)
}

// savedText waits until the URL holds a scenario that contains the given words, and returns the
// scenario.
func (p playTab) savedText(words string) string {
	p.t.Helper()
	for {
		hash := eval[string](p.tab, "location.hash")
		if text, err := link.Decode(hash); err == nil && strings.Contains(text, words) {
			return text
		}
		p.wait(`location.hash !== "` + hash + `"`)
	}
}

// setHidden minimizes the window, or restores it.
func (p playTab) setHidden(hidden bool) {
	p.t.Helper()
	_, err := chromedp.Call(p.ctx, emulation.SetFocusEmulationEnabled,
		emulation.SetFocusEmulationEnabledParams{Enabled: !hidden})
	require.NoError(p.t, err)
	window, err := chromedp.Call(p.ctx, windows.GetWindowForTarget,
		windows.GetWindowForTargetParams{})
	require.NoError(p.t, err)
	bounds := &windows.Bounds{WindowState: "normal"}
	if hidden {
		bounds.WindowState = "minimized"
	}
	_, err = chromedp.Call(p.ctx, windows.SetWindowBounds,
		windows.SetWindowBoundsParams{WindowID: window.WindowID, Bounds: bounds})
	require.NoError(p.t, err)
	p.wait(fmt.Sprint("document.hidden === ", hidden))
}

// recordCopyJS replaces the clipboard by window.copied. Like WebKit, it works only during a click.
const recordCopyJS = `navigator.clipboard.write = async ([item]) => {
	if (window.event?.type !== "click") throw new Error("the click is over");
	window.copied = await (await item.getType("text/plain")).text();
}`
