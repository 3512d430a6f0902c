package tests

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// These tests check what is visible on the screen, rather than the text in the DOM.

// visibleFractionJS is an expression for the fraction of the window's height in which the diagram
// is visible.
const visibleFractionJS = `(() => {
	const c = document.querySelector("#diagram");
	let rows = 0;
	for (let y = 0; y < innerHeight; y += 2)
		if (document.elementFromPoint(innerWidth / 2, y) === c) rows += 2;
	return rows / innerHeight;
})()`

// fullyVisible is the condition that no part of an element is cut off, covered, or out of the
// window.
func fullyVisible(selector string) string {
	return `((e) => {
		const b = e?.getBoundingClientRect();
		return b?.height && [b.top + 2, b.bottom - 2].every((y) =>
			e.contains(document.elementFromPoint(b.left + b.width / 2, y)));
	})(document.querySelector("` + selector + `"))`
}

// hoverMissesJS is a script that hovers over a sample of the diagram's colored pixels, which belong
// to arrows and marks. It returns the number of pixels that it tried, and the number for which the
// page showed no tooltip.
const hoverMissesJS = `(() => {
	const c = document.querySelector("#diagram"), box = c.getBoundingClientRect();
	const {data} = c.getContext("2d").getImageData(0, 0, c.width, c.height);
	let tried = 0, silent = 0;
	for (let y = 40; y < c.height; y += 3) for (let x = 0; x < c.width; x++) {
		const [r, g, b] = data.subarray(4 * (y * c.width + x));
		// Orange or green. Blue is also the color of the playhead.
		if (Math.max(r, g) - b < 40 || Math.min(r, g) > 170) continue;
		c.dispatchEvent(new PointerEvent("pointermove", {clientX: box.x + x, clientY: box.y + y}));
		tried++;
		if (document.querySelector("#tip").hidden) silent++;
	}
	return [tried, silent];
})()`

func TestEveryMessageArrowRespondsToHoverWhereItIsDrawn(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	// The scenario has messages that stay in flight, are lost, or are sent by a node to itself.
	text := "protocol paxos\nservers S1 S2 S3\nnetwork delay 10ms self\n" +
		"hold every prepare S2 -> S1 S3\nlose prepare S3 -> S1\n" +
		"S2 proposes v\nS3 proposes w\nuntil 25ms\n"
	for _, v := range []viewport{desktop, phone} {
		p := open(t, v, linkOf(t, []byte(text)))
		counts := eval[[]int](p, hoverMissesJS)
		require.Greater(t, counts[0], 100)
		require.Zero(t, counts[1], "at a width of %d", v.width)
	}
}

func TestVisualizationIsVisibleOnAPhoneWithoutScrolling(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, id := range []string{"#K-15", "#M-55"} {
		require.GreaterOrEqual(t,
			eval[float64](open(t, shortPhone, id), visibleFractionJS), 0.4, id)
	}
}

// pictureIsDark is the condition that the background of the diagram is dark.
const pictureIsDark = `document.querySelector("#diagram").getContext("2d")
	.getImageData(1, 1, 1, 1).data[0] < 128`

func TestVisualizationKeepsTheSelectedThemeAfterAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	require.False(t, eval[bool](p, pictureIsDark))
	p.clickOn(`document.querySelector("#top [aria-label*='light and dark']")`)
	p.wait(pictureIsDark)
	p.reload()
	require.True(t, eval[bool](p, pictureIsDark))
}

func TestEditorErrorIsFullyVisible(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, shortPhone} {
		t.Run(fmt.Sprint(v.width), func(t *testing.T) {
			p := open(t, v, "")
			p.press(".tabs", "Scenario")
			p.newScenario("A hundred runs")
			p.wait(`document.querySelector(".editor").shadowRoot.activeElement`)
			p.settle()
			p.typeText("soon")
			p.awaitText(".faults", "soon")
			p.wait(fullyVisible(".faults li"))
		})
	}
}

// translateJS is a script that imitates a browser's translator, which replaces each text node
// with a <font> element.
const translateJS = `const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	const texts = [];
	while (walker.nextNode()) texts.push(walker.currentNode);
	for (const text of texts.filter((t) => t.data.trim() && t.parentElement.translate)) {
		const font = document.createElement("font");
		font.textContent = text.data;
		text.replaceWith(font);
	}`

func TestPageKeepsUpdatingAfterBrowserTranslation(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#paxos.2")
	second := p.text(".lesson")
	p.press(".turns", "Back")
	p.wait(`location.hash === "#paxos.order"`)
	p.settle()
	p.do(translateJS)
	p.press(".turns", "Next")
	p.wait(`location.hash === "#paxos.one-server"`)
	p.settle()
	require.Equal(t, second, p.text(".lesson"))
}
