package tests

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// selectOption selects a value in the control with the given name.
func (p *tab) selectOption(name, value string) {
	p.t.Helper()
	list := `document.querySelector("select[aria-label='` + name + `']")`
	p.wait(list)
	p.do(list + `.value = "` + value + `"; ` + list + `.dispatchEvent(new Event("change"))`)
	p.settle()
}

// diagramTextsJS is an expression for the text in the diagram. It yields each string that is
// painted in one frame, with its start and end position.
const diagramTextsJS = `(async () => {
	const brush = CanvasRenderingContext2D.prototype, {fillText, fillRect} = brush;
	const canvas = document.querySelector("#diagram");
	const slider = document.querySelector(".scrub input");
	const painted = canvas.dataset.painted;
	let found = [];
	brush.fillRect = function (x, y, width, height) {
		const scale = this.getTransform().a;
		if (width * scale >= canvas.width - 1 && height * scale >= canvas.height - 1) found = [];
		return fillRect.call(this, x, y, width, height);
	};
	brush.fillText = function (text, x, y) {
		const width = this.measureText(text).width;
		const from = this.textAlign === "right" ? x - width : x;
		found.push({Text: text, From: from, To: from + width, Y: y});
		return fillText.call(this, text, x, y);
	};
	slider.dispatchEvent(new Event("input")); // repaint at the current position
	while (canvas.dataset.painted === painted || !found.length)
		await new Promise((drawn) => requestAnimationFrame(drawn));
	Object.assign(brush, {fillText, fillRect});
	return found;
})()`

type paintedText struct {
	Text        string
	From, To, Y float64
}

func (p *tab) diagramText() string {
	p.t.Helper()
	var all []string
	for _, w := range eval[[]paintedText](p, diagramTextsJS) {
		all = append(all, w.Text)
	}
	return strings.Join(all, "\n")
}

func TestSwitchingProtocolVariantUpdatesMessageLabels(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.openEntry("L-02")
	p.click(".setup", "Rules")
	p.clickOn(`document.querySelectorAll("[name=variant]")[1]`)
	p.wait(`location.hash.includes("&control=0")`)
	p.settle()
	p.goTo(p.eventCount())
	changed := p.diagramText()
	p.wait(fmt.Sprintf("location.hash.includes('&at=%d&')", p.eventCount()-1))
	again := open(t, desktop, eval[string](p, `location.hash`))
	require.Equal(t, again.diagramText(), changed)
	require.NotContains(t, changed, "nil, 1")
}

func TestClickingAViolatedInvariantJumpsToItsEventInTheTable(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.openEntry("M-05")
	p.do(`[...document.querySelectorAll("button.chip")].find((c) =>
		c.textContent.includes("order")).click()`)
	p.awaitText(".happening", "S2 executes m2")
	p.wait(textOf("#tables") + `.includes("m2")`)
	require.Equal(t, "m2", p.stateRow("state")[1])
}

func TestLinkPreservesTheSelectedNotation(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	own := eval[string](p, `location.hash`)
	require.NotContains(t, own, "view=")
	p.selectOption("Notation", "lin")
	p.wait(`location.hash.includes("&view=inspect-lin")`)
	p.press(".tabs", "Events")
	p.wait(`location.hash.includes("&view=events-lin")`)
	again := open(t, desktop, eval[string](p, `location.hash`))
	require.Equal(t, "lin",
		eval[string](again, `document.querySelector("[aria-label=Notation]").value`))
	again.awaitText(".tabs [aria-selected=true]", "Events")
	require.Equal(t, p.diagramText(), again.diagramText())
	again.openEntry("M-05")
	require.Equal(t, "lamport",
		eval[string](again, `document.querySelector("[aria-label=Notation]").value`))
}

func TestEditorOffersOnlyValidCompletions(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "Edit")
	p.wait(editorJS)
	const offered = `[...document.querySelector(".editor").shadowRoot
		.querySelectorAll(".cm-tooltip-autocomplete .cm-completionLabel")]
		.map((o) => o.textContent)`
	// A redraw of the editor would undo a selection that a script has just made in the DOM.
	p.typeText(kb.End, chromedp.KeyModifiers(kb.ModifierCtrl))
	// The cursor stays where it is, also when an error appears below its line.
	typed := func(text string) {
		p.do(`document.execCommand("insertText", false, "` + text + `")`)
	}
	typed(`\ncr`)
	p.wait(offered + `.join() === "crash"`)
	p.wait(`document.querySelector(".editor").shadowRoot.querySelector(".cm-remark")`)
	typed(`ash 1 kee`)
	p.wait(offered + `.join() === "keeping"`)
}

func TestLibrarySearchFindsScenariosByCommonTerms(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`const s = document.querySelector(".find input"); s.value = "two proposers livelock";
		s.dispatchEvent(new Event("input"))`)
	p.wait(`document.querySelector(".found .entry")`)
	require.Contains(t, p.text(".found"), "preempt each other forever")
}

func TestTimeLabelsDoNotOverlap(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, phone} {
		p := open(t, v, "")
		p.openEntry("M-55")
		for range 12 {
			p.do(`const c = document.querySelector("#diagram"), b = c.getBoundingClientRect();
				c.dispatchEvent(new WheelEvent("wheel", {deltaY: 120, ctrlKey: true, bubbles: true,
					cancelable: true, clientX: b.left + 200, clientY: b.top + 100}))`)
			times := 0
			var before paintedText
			for _, w := range eval[[]paintedText](p, diagramTextsJS) {
				if !strings.HasSuffix(w.Text, " ms") && !strings.HasSuffix(w.Text, " s") {
					continue
				}
				apart := w.From > before.To || w.Y >= before.Y+9
				require.True(t, times == 0 || apart, "%v on %v", w, before)
				before = w
				times++
			}
			require.Positive(t, times)
		}
	}
}

func TestSwipePastTheEndOfTheDiagramScrollsThePage(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, phone, "")
	p.dispatchKey("End")
	p.wait(atEndJS)
	p.do(`const c = document.querySelector("#diagram"), b = c.getBoundingClientRect();
		const at = (type, y) => c.dispatchEvent(new PointerEvent(type, {pointerId: 1,
			pointerType: "touch", isPrimary: true, bubbles: true, cancelable: true, button: 0,
			buttons: type === "pointerup" ? 0 : 1, clientX: b.left + 150, clientY: y}));
		at("pointerdown", b.top + 300);
		for (let y = 290; y > -900; y -= 20) at("pointermove", b.top + y);
		at("pointerup", b.top - 900)`)
	require.Positive(t, eval[float64](p, `scrollY`))
}

func TestContextMenuHeadingNamesTheClickedItem(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := "protocol two-servers\nservers S1 S2\nclients C1\nC1 sends m1\n"
	p := open(t, desktop, linkOf(t, []byte(text)))
	p.dispatchKey("End")
	p.wait(atEndJS)
	// Move the pointer over the diagram until the tooltip shows a reply, and open the menu there.
	p.do(`const c = document.querySelector("#diagram"), b = c.getBoundingClientRect();
		const tip = document.querySelector("#tip");
		for (let y = 30; y < b.height; y += 5)
			for (let x = 80; x < b.width; x += 9) {
				const at = {clientX: b.left + x, clientY: b.top + y, cancelable: true};
				c.dispatchEvent(new PointerEvent("pointermove", at));
				if (!tip.hidden && tip.textContent.includes("reply("))
					return c.dispatchEvent(new MouseEvent("contextmenu", at));
			}`)
	p.wait(textOf(".menu") + `.includes("reply(")`)
	p.wait("!" + textOf(".menu") + `.includes("…")`)
}

// When one node does not respond, the table marks it as unreachable and still shows all columns for
// the other nodes.
func TestClusterTableKeepsItsColumnsWhenANodeIsDown(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	var visits atomic.Int32
	origin := serveFakeCluster(t, &visits)
	for _, v := range []viewport{desktop, phone} {
		p := openAt(t, v, origin, "#K-15")
		p.press(".tabs", "Cluster")
		p.awaitText(".cluster", "unreachable")
		p.awaitText(".cluster", "leader")
		require.True(t, eval[bool](p, `(() => { const t = document.querySelector(".cluster");
			return t.scrollWidth <= t.parentElement.clientWidth; })()`))
	}
}
