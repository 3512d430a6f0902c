package tests

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const twoProposers = "title Two proposers\nprotocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\n" +
	"learners L1\nP1 proposes red with 1\nP2 proposes blue with 2\nuntil 1s\n"

// spyOnCanvasJS is a JavaScript function that makes a window record each text painted on a canvas,
// with its vertical position and height in screen pixels.
const spyOnCanvasJS = `((w) => {
	const brush = w.CanvasRenderingContext2D.prototype, paint = brush.fillText;
	w.painted = [];
	brush.fillText = function (text, x, y) {
		const { d } = this.getTransform(), [, high] = this.font.match(/([\d.]+)px/);
		w.painted.push({ text, y: d * y, high: d * high });
		paint.call(this, text, x, y);
	};
	return true;
})`

// paintedNamesJS is a JavaScript function that returns the node names most recently painted in the
// visible part of a window, from top to bottom.
const paintedNamesJS = `((w) => {
	const { bottom, top } = w.document.querySelector("#diagram").getBoundingClientRect();
	return w.painted.filter(({ text, y }) => /^(P1|P2|A1|A2|A3|L1)$/.test(text) &&
		y > 0 && y + top < w.innerHeight && bottom < w.innerHeight + 1)
		.slice(-6).map(({ text }) => text).join(" ");
})`

func (p *tab) pressKey(key string) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(key)))
}

func TestPresentationModeFillsTheScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, viewport{width: 1280, height: 720}, linkOf(t, []byte(twoProposers))+"&at=9")
	eval[bool](p, spyOnCanvasJS+"(window)")
	p.pressKey("p")
	p.wait(`document.body.matches(".staged")`)
	p.settle()
	p.do(`window.painted.length = 0`)
	p.pressKey(kb.PageDown)
	p.wait(`document.querySelector("#diagram").dataset.position === "11"`)
	p.settle()
	require.GreaterOrEqual(t, eval[float64](p, `(() => {
		const b = document.querySelector("#diagram").getBoundingClientRect();
		return b.width * Math.min(b.height, innerHeight - b.top) / innerWidth / innerHeight; })()`),
		0.8)
	require.GreaterOrEqual(t, eval[float64](p,
		`Math.min(...window.painted.map(({ high }) => high))`), 20.0)
	require.Equal(t, "P1 P2 A1 A2 A3 L1", eval[string](p, paintedNamesJS+"(window)"))
	require.NotEmpty(t, p.text("#story p"))
	require.Contains(t, eval[string](p, `location.hash`), "&view=stage")
	for _, dark := range []bool{false, true} {
		require.NoError(t, chromedp.Do(p.ctx, p.emulateViewport(viewport{1280, 720, dark})))
		p.do(`document.body.classList.add("awake")`)
		require.Empty(t, p.accessibilityViolations(), "dark: %v", dark)
	}
	p.pressKey(kb.PageUp)
	p.wait(`document.querySelector("#diagram").dataset.position === "10"`)
	p.pressKey(kb.Escape)
	p.wait(`!document.body.matches(".staged")`)
	p.settle()
	require.NotContains(t, eval[string](p, `location.hash`), "view=")
}

func TestIframeOpensInPresentationMode(t *testing.T) {
	t.Parallel()
	p := open(t, viewport{width: 1280, height: 720}, "")
	p.do(`const f = document.createElement("iframe"); f.title = "A run";
		f.src = "./?framed` + linkOf(t, []byte(twoProposers)) + `&at=9";
		f.width = 640; f.height = 360; document.body.append(f)`)
	p.wait(`frames[0].document.querySelector("#diagram")?.dataset.position === "10" &&
		frames[0].document.querySelector(".outward")?.href.includes("&at=9")`)
	eval[bool](p, spyOnCanvasJS+"(frames[0])")
	p.do(`frames[0].document.body.dispatchEvent(new frames[0].KeyboardEvent("keydown",
		{ key: "PageDown", bubbles: true, cancelable: true }))`)
	p.wait(`frames[0].document.querySelector("#diagram").dataset.position === "11"`)
	require.Equal(t, "P1 P2 A1 A2 A3 L1", eval[string](p, paintedNamesJS+"(frames[0])"))
	require.NotContains(t, eval[string](p, `frames[0].document.querySelector(".outward").href`),
		"view=", "the whole page opens there")
}

func TestPresentationModeKeepsTheClusterViewAfterAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	v := viewport{width: 1280, height: 720}
	p := open(t, v, linkOf(t, []byte(twoProposers))+"&at=19")
	p.tap(v, `document.querySelector("#detail .pictures button")`)
	p.awaitText(detailsOf("A1"), "promised = ")
	p.pressKey("p")
	p.wait(`document.body.matches(".staged") && location.hash.includes("view=stagenodes")`)
	p.reload()
	p.awaitText(detailsOf("A1"), "promised 1") // a presentation uses the lessons' wording
	require.True(t, eval[bool](p, clusterFitsJS))
	p.do(`document.body.classList.add("awake")`)
	require.Empty(t, p.accessibilityViolations())
}
