package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/playground/lessons"
)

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
	for _, v := range []view{desk, shortPhone} {
		t.Run(fmt.Sprint(v.width), func(t *testing.T) {
			t.Parallel()
			p := open(t, v, "#learn")
			require.Equal(t, "Two servers, one account: who is right?", p.text("h1"))
			require.Equal(t, "#paxos.1", eval[string](p, "location.hash"))
			require.Equal(t, []string{"100", "100"}, p.row("balance")[:2])
			require.False(t, eval[bool](p, `!!document.querySelector(".lesson.met")`))
			require.True(t, eval[bool](p, `["#tables td", "#transport"].reduce((above, below) =>
				document.querySelector(above).getBoundingClientRect().bottom <
				document.querySelector(below).getBoundingClientRect().top)`),
				"the balances that the goal speaks of are in sight")
			require.Empty(t, p.axe())

			p.do(`window.clicks = 0; addEventListener("click", () => window.clicks++, true)`)
			p.follow(v, "Deliver now")
			if v == shortPhone {
				require.Equal(t, 1, eval[int](p, "window.clicks"),
					"a tap on the picture must not also click on the menu that it opens")
			}
			require.NotEqual(t, p.row("balance")[0], p.row("balance")[1])
			p.settle()
			require.Greater(t, eval[int](p, "("+pixelsOf("--bad")+").length"), 50,
				"the moment of the violation is still in the picture")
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

// highlighted is a point in the middle of what the picture highlights, if nothing covers it.
var highlighted = `((all) => {
	const middle = all[all.length >> 1];
	return middle && document.elementFromPoint(...middle)?.id === "diagram" ? middle : null;
})(` + pixelsOf("--marker") + `)`

// follow meets the goal of a lesson: it clicks the highlighted pixels, and then a menu entry.
func (p *tab) follow(v view, entry string) {
	p.t.Helper()
	p.wait(highlighted)
	p.touch(v, eval[[]float64](p, highlighted))
	p.wait(`document.querySelector(".menu")?.style.top`)
	p.touch(v, eval[[]float64](p, button(entry)))
	p.wait(`document.querySelector(".lesson.met")`)
}

// walk follows every page of a path, and goes from one to the next by its button.
func walk(t *testing.T, v view, path lessons.Path) *tab {
	t.Helper()
	p := open(t, v, "#"+path.Name+".1")
	p.calmly()
	for i, page := range path.Pages {
		t.Log(page.Title)
		p.wait(fmt.Sprintf(`document.querySelector("h1").textContent === %q`, page.Title))
		p.settle()
		p.wait(inSight("h1") + "&&" + inSight(".do"))
		if v == shortPhone {
			require.GreaterOrEqual(t, eval[float64](p, pictureInSight), 0.4)
		}
		p.follow(v, strings.Split(page.Do, "*")[1])
		p.wait(inSight(".so") + "&&" + inSight(".turns .on"))
		if i < len(path.Pages)-1 {
			p.touch(v, eval[[]float64](p, button("Next")))
		}
	}
	return p
}

func TestEveryLessonPageWorksByClickingWhatItHighlights(t *testing.T) {
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	for _, path := range paths {
		t.Run(path.Name, func(t *testing.T) {
			t.Parallel()
			p := walk(t, desk, path)
			p.do(`document.querySelector("#top button").click()`)
			p.shows(".paths", fmt.Sprintf("%[1]d/%[1]d", len(path.Pages)))
		})
	}
	t.Run("on a phone", func(t *testing.T) {
		t.Parallel()
		walk(t, shortPhone, paths[0])
	})
}
