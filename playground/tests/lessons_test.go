package tests

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/playground/lessons"
)

// plainAddress is what a person types.
const plainAddress = "./"

// touch clicks or taps a place of the window, as a hand does.
func (p *tab) touch(v view, place []float64) {
	p.t.Helper()
	require.Len(p.t, place, 2)
	act := chromedp.MouseClickXY(place[0], place[1])
	if v.width <= 700 {
		act = chromedp.TapXY(place[0], place[1])
	}
	require.NoError(p.t, chromedp.Do(p.ctx, act))
}

// arrow is a place where the arrow of a message is seen, by what the page says of it there.
func arrow(label string) string {
	return `(() => {
		const c = document.querySelector("#diagram"), b = c.getBoundingClientRect();
		for (let y = b.top + 30; y < Math.min(b.bottom, innerHeight - 120); y += 6)
			for (let x = b.left + 70; x < b.right; x += 12) {
				c.dispatchEvent(new PointerEvent("pointermove", {clientX: x, clientY: y}));
				const tip = document.querySelector("#tip");
				if (!tip.hidden && tip.textContent === "` + label + `") return [x, y];
			}
	})()`
}

// button is the middle of the button in sight that has a text.
func button(text string) string {
	return `(() => {
		const b = [...document.querySelectorAll("button")]
			.find((b) => b.offsetWidth && b.textContent.trim() === "` + text + `")
			.getBoundingClientRect();
		return [b.left + b.width / 2, b.top + b.height / 2];
	})()`
}

func TestAFirstVisitEndsInAnInsight(t *testing.T) {
	t.Parallel()
	for _, v := range []view{desk, phone} {
		t.Run(fmt.Sprint(v.width), func(t *testing.T) {
			t.Parallel()
			p := open(t, v, plainAddress)
			require.Equal(t, "Two servers, one account: who is right?", p.text("h1"))
			require.Equal(t, "#paxos.1", eval[string](p, "location.hash"))
			require.Equal(t, []string{"100", "100"}, p.row("balance")[:2])
			require.False(t, eval[bool](p, `!!document.querySelector(".lesson.met")`))
			require.True(t, eval[bool](p, `["#tables td", "#transport"].reduce((above, below) =>
				document.querySelector(above).getBoundingClientRect().bottom <
				document.querySelector(below).getBoundingClientRect().top)`),
				"the balances that the goal speaks of are in sight")
			require.Empty(t, p.axe())

			p.touch(v, eval[[]float64](p, arrow("request(mul(2))")))
			p.wait(`document.querySelector(".menu")`)
			p.touch(v, eval[[]float64](p, button("Deliver now")))
			p.wait(`document.querySelector(".lesson.met")`)
			require.NotEqual(t, p.row("balance")[0], p.row("balance")[1])
			p.settle()
			require.Empty(t, p.axe())

			p.reload()
			p.shows(".lesson.met .so", "two truths")
			p.touch(v, eval[[]float64](p, button("Next")))
			p.shows("h1", "One server")
			p.settle()
			require.NoError(t, chromedp.Do(p.ctx, chromedp.NavigateBack()))
			p.shows("h1", "Two servers")
		})
	}
}

// calmly has the page show what follows at once, as those want it who are made ill by motion.
func (p *tab) calmly() {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.Func(
		func(ctx context.Context, t *chromedp.Target) error {
			how := []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}}
			_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia,
				emulation.SetEmulatedMediaParams{Features: how})
			return err
		})))
}

// The other paths are tried without a browser, in playground/lessons.
func TestEachGoalOfTheFirstPathCanBeMetInThePage(t *testing.T) {
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	first := paths[0]
	p := open(t, desk, "#"+first.Name+".1")
	p.calmly()
	for i, page := range first.Pages {
		p.wait(fmt.Sprintf(`document.querySelector("h1").textContent === %q`, page.Title))
		p.settle()
		p.press(".aids", "Show me")
		p.wait(`document.querySelector(".lesson.met")`)
		p.settle()
		if i < len(first.Pages)-1 {
			p.press(".turns", "Next")
		}
	}
	p.do(`document.querySelector("#top button").click()`)
	p.shows(".paths", fmt.Sprintf("%d/%d", len(first.Pages), len(first.Pages)))
}
