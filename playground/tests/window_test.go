package tests

import (
	"bytes"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestPageLayoutFitsEveryWindowSize runs all layout checks on a single page for each window size,
// because opening a page is the slow part.
func TestPageLayoutFitsEveryWindowSize(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, phone, {1440, 900, true}, {390, 844, true},
		{width: 1024, height: 768}, {width: 768, height: 1024}} {
		name := fmt.Sprintf("%d-dark-%t", v.width, v.dark)
		between := v.width != desktop.width && v.width != phone.width
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := open(t, v, "")
			require.Less(t, eval[float64](p, layoutShiftJS), 0.1)
			p.requireNotBlank(name + ".png")
			for _, tab := range []string{"Events", "Scenario", "Inspect"} {
				p.press(".tabs", tab)
				p.settle()
				if tab == "Events" && !between {
					p.wait(`document.querySelector("table.events tr.now")`)
					require.Greater(t, eval[float64](p, descriptionFractionJS), 0.5)
				}
				require.Empty(t, eval[[]string](p, misplacedRegionsJS), tab)
				for _, part := range []string{"html", "#picture canvas"} {
					wide := eval[int64](p, `document.querySelector("`+part+`").scrollWidth`)
					require.LessOrEqual(t, wide, v.width, tab+" "+part)
				}
				if !between {
					require.Empty(t, p.accessibilityViolations(), tab)
				}
			}
			if v.width == phone.width {
				require.Empty(t, eval[[]string](p, tinyControlsJS))
			}
			require.Empty(t, eval[[]string](p, unnamedControlsJS))
		})
	}
}

// The buttons beside the title load with a later script, so they may appear after the description.
func TestButtonsBesideTheTitleDoNotRewrapTheDescription(t *testing.T) {
	t.Parallel()
	p := open(t, viewport{width: 1440, height: 900}, "")
	p.wait(`document.querySelector("#story > .leave")`)
	const firstLineWidthJS = `(() => {
		const text = document.createRange();
		text.selectNodeContents(document.querySelector("#story > .about"));
		return text.getClientRects()[0].width;
	})()`
	with := eval[float64](p, firstLineWidthJS)

	hidden := eval[int64](p, `[...document.querySelectorAll("#story > :is(.leave, .code-label)")]
		.map((button) => button.style.display = "none").length`)
	require.EqualValues(t, 2, hidden)
	require.Equal(t, with, eval[float64](p, firstLineWidthJS))
}

// layoutShiftJS is an expression for the cumulative layout shift while the page loaded. Space must
// be reserved for content that arrives late. A score of up to 0.1 is considered good.
const layoutShiftJS = `(() => {
	const observer = new PerformanceObserver(() => {});
	observer.observe({type: "layout-shift", buffered: true});
	return observer.takeRecords().reduce((sum, e) => sum + e.value, 0);
})()`

// misplacedRegionsJS is an expression that lists the page's regions that overlap or extend beyond
// the window.
const misplacedRegionsJS = `(() => {
	const parts = ["#top", "#library", "#stage", "#side", "#transport"]
		.map((s) => [s, document.querySelector(s).getBoundingClientRect()])
		.filter(([, b]) => b.width > 0 && b.height > 0);
	const wrong = [];
	for (const [i, [a, x]] of parts.entries()) {
		if (x.right > innerWidth + 1) wrong.push(a + " is too wide");
		if (innerWidth <= 700) continue;
		for (const [b, y] of parts.slice(i + 1))
			if (x.left < y.right - 1 && y.left < x.right - 1 && x.top < y.bottom - 1 &&
				y.top < x.bottom - 1) wrong.push(a + " overlaps " + b);
	}
	return wrong;
})()`

// descriptionFractionJS is an expression for the fraction of an event row's width that its
// description takes up.
const descriptionFractionJS = `(() => {
	const row = document.querySelector("table.events tr.now");
	return row.lastElementChild.clientWidth / row.clientWidth;
})()`

// tinyControlsJS is an expression that lists the controls that are too small to tap.
const tinyControlsJS = `[...document.querySelectorAll("button, select, input, a")].filter((b) => {
	const r = b.getBoundingClientRect();
	return r.width > 1 && (r.width < 24 || r.height < 24);
}).map((b) => b.outerHTML.slice(0, 90))`

// unnamedControlsJS is an expression that lists the controls that have no accessible name for
// screen readers.
const unnamedControlsJS = `[...document.querySelectorAll("button, a, select")].filter((b) =>
	!(b.matches("select") ? "" : b.textContent.trim()) && !b.getAttribute("aria-label"))
	.map((b) => b.outerHTML.slice(0, 90))`

// requireNotBlank fails the test if a screenshot of the page is nearly blank. If
// SYNOD_SCREENSHOTS is set, it saves the screenshot in that directory.
func (p *tab) requireNotBlank(name string) {
	p.t.Helper()
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	require.NoError(p.t, err)
	if dir := os.Getenv("SYNOD_SCREENSHOTS"); dir != "" {
		require.NoError(p.t, os.MkdirAll(dir, 0o755))
		require.NoError(p.t, os.WriteFile(filepath.Join(dir, name), picture, 0o600))
	}
	shot, err := png.Decode(bytes.NewReader(picture))
	require.NoError(p.t, err)
	colours := map[[4]uint32]bool{}
	for y := 0; y < shot.Bounds().Dy(); y += 2 {
		for x := 0; x < shot.Bounds().Dx(); x += 2 {
			r, g, b, a := shot.At(x, y).RGBA()
			colours[[4]uint32{r, g, b, a}] = true
		}
	}
	require.Greater(p.t, len(colours), 40, "the page is all but empty")
}
