package tests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	fragment "github.com/synodlab/synod/core/scenario/address"
)

// openEntry clicks an entry in the library, and returns the title of the run that it opened.
func (p *tab) openEntry(id string) string {
	p.t.Helper()
	before := p.text("h1")
	entry := `[...document.querySelectorAll(".entry")].find((e) =>
		e.querySelector("b").textContent === "` + id + `")`
	p.wait(entry)
	p.do(entry + ".click()")
	p.wait(textOf("h1") + " !== `" + before + "`")
	p.settle()
	return p.text("h1")
}

func TestBackButtonReturnsToThePreviousRun(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	first := p.text("h1")
	p.goTo(12)
	p.settle()
	require.NotEqual(t, first, p.openEntry("M-05"))
	p.do(`history.back()`)
	p.wait(textOf("h1") + " === `" + first + "`")
	p.settle()
	require.Equal(t, 12, p.position())
	p.awaitText(".entry[aria-current]", "K-15")
}

func TestOpeningARunScrollsToTheTop(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, phone, "")
	p.do(`scrollTo(0, 500)`)
	require.Positive(t, eval[float64](p, `scrollY`))
	p.openEntry("M-05")
	require.Zero(t, eval[float64](p, `scrollY`))
}

func TestQuickBackAndForwardKeepsTheCurrentRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	title := p.openEntry("M-05")
	link := eval[string](p, `location.hash`)
	p.do(`window.came = 0;
		addEventListener("hashchange", () => ++window.came === 1 && history.forward());
		history.back()`)
	p.wait(`window.came === 2`)
	p.settle()
	require.Equal(t, title, p.text("h1"))
	require.Equal(t, link, eval[string](p, `location.hash`))
}

func TestLinkToAMissingScenarioCaseWarnsAndOpensTheFirstCase(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := "title whole\nprotocol two-servers\nservers S1 S2\nclients C1\nC1 sends m1\n"
	for _, view := range []string{"&case=7", "&run=9", "&control=3"} {
		p := open(t, desktop, linkOf(t, []byte(text))+view)
		p.awaitToast("no such case")
		require.Equal(t, "whole", p.text("h1"))
		require.Positive(t, p.eventCount())
	}
}

func TestMultiRunAssertionIsSkippedWhenASingleRunIsShown(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.openEntry("L-09")
	require.Equal(t, "3 of 3 expectations met", p.text(".expectations summary"))
	idle := eval[[]string](p, `[...document.querySelectorAll(".expectations .idle code")]
		.map((c) => c.textContent)`)
	require.Equal(t, []string{"expect in at least 950 runs decides 6",
		"expect in some run preempted > 3"}, idle)
}

func TestHelpDialogKeepsAndRestoresFocus(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`document.querySelector(".solid").focus()`)
	p.dispatchKey("?")
	p.wait(`document.activeElement.getAttribute("aria-label") === "Close"`)
	p.dispatchKey("+") // redraws the page under the help dialog
	p.do(`document.activeElement.dispatchEvent(
		new KeyboardEvent("keydown", {key: "Escape", bubbles: true}))`)
	p.wait(`!document.querySelector(".sheet") && document.activeElement.matches(".solid")`)
}

func TestLinkWithADifferentTraceHashShowsAWarning(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.wait(textOf("#trace-hash"))
	p.settle()
	named := "&e=" + p.text("#trace-hash")[:8]
	link := eval[string](p, `location.hash`)
	require.Contains(t, link, named)

	same := open(t, desktop, link)
	same.wait(textOf("#trace-hash"))
	same.settle()
	require.NotContains(t, eval[string](same, `String(window.said)`), "ran differently")
	link, _, _ = strings.Cut(link, named)
	other := open(t, desktop, fragment.Seal(link+"&e=0123abcd"))
	other.awaitToast("ran differently when the link was made (trace 0123abcd, now " + named[3:])
	other.settle()
	require.Contains(t, eval[string](other, `location.hash`), named, "its own link is this run's")
}

// When a link is clicked, the browser changes the URL immediately but fires the event later. This
// test makes the page save its position between the two.
func TestSavingThePlaybackPositionInTheURLDoesNotUndoALinkClick(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`history.pushState(null, "", "#M-05")`) // unlike a link, this fires no event
	p.dispatchKey("ArrowRight")
	p.settle()
	require.Equal(t, "#M-05", eval[string](p, "location.hash"))
	p.do(`dispatchEvent(new HashChangeEvent("hashchange"))`)
	p.awaitText(".entry[aria-current]", "M-05")
}
