package tests

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// drag presses the mouse button at one point of the diagram and releases it at another.
func (p *tab) drag(x1, y1, x2, y2 float64) {
	p.t.Helper()
	box := eval[[]float64](p, `(() => { const b = document.querySelector("#diagram")
		.getBoundingClientRect(); return [b.left, b.top]; })()`)
	mouse := func(what input.DispatchMouseEventType, x, y float64) chromedp.Action[chromedp.Void] {
		return chromedp.MouseEvent(what, box[0]+x, box[1]+y, chromedp.ButtonLeft,
			chromedp.ClickCount(1), func(p *input.DispatchMouseEventParams) { p.Buttons = 1 })
	}
	require.NoError(p.t, chromedp.Do(p.ctx, mouse(chromedp.MousePressed, x1, y1),
		mouse(chromedp.MouseMoved, (x1+x2)/2, (y1+y2)/2),
		mouse(chromedp.MouseMoved, x2, y2),
		mouse(chromedp.MouseReleased, x2, y2)))
	p.settle()
}

// awaitLastAction waits until the scenario's last "at event" line matches the regular expression in
// like. The page adds such a line for each action of the user.
func (p *tab) awaitLastAction(like string) {
	p.t.Helper()
	p.press(".tabs", "Scenario")
	p.wait(`/` + like + `/.test([...document.querySelectorAll(".listing .line code")]
		.map((c) => c.textContent).filter((c) => c.startsWith("at event")).at(-1))`)
	p.press(".tabs", "Inspect")
}

// findCursor moves the pointer over the diagram until the cursor has the given style, and returns
// that point.
func (p *tab) findCursor(cursor string) (x, y float64) {
	p.t.Helper()
	place := eval[[]float64](p, `(() => { const c = document.querySelector("#diagram");
		const b = c.getBoundingClientRect();
		for (let y = 60; y < b.height; y += 6) for (let x = 60; x < b.width; x += 6) {
			c.dispatchEvent(new PointerEvent("pointermove",
				{clientX: b.left + x, clientY: b.top + y}));
			if (c.style.cursor === "`+cursor+`") return [x, y];
		}
		return []; })()`)
	require.Len(p.t, place, 2, "nothing looks like %s", cursor)
	return place[0], place[1]
}

func TestInjectedNetworkFaultsAreAddedToTheScenarioText(t *testing.T) {
	t.Parallel()
	text := "protocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\nlearners L1\n" +
		"P1 proposes red with 1\nuntil 100ms\n"
	p := open(t, desktop, linkOf(t, []byte(text))+"&at=0")
	p.keepToasts()
	x, y := p.findCursor("grab")
	p.drag(x, y, x+120, y)
	p.awaitLastAction(`^at event \d+ delay \S+ #\d+ \w+ -> \w+ by \d+(us|ms)$`)
	p.press("#toast", "Undo")
	p.settle()

	p.press("#story", "Partition")
	p.press(".menu", "Draw a line in the diagram")
	height := eval[float64](p, `document.querySelector("#diagram").clientHeight`)
	p.drag(300, height-5, 500, height-5)
	p.awaitLastAction(`^at event \d+ partition P1 P2 A1 A2 A3 \| L1$`)
	p.press("#story", "Partition")
	p.press(".menu", "Heal the network")
	p.settle()
	p.awaitLastAction(`^at event \d+ heal$`)

	p.do(`document.querySelector("#tables thead button").click()`) // P1
	p.do(`const field = document.querySelector(".command input"); field.value = "blue";
		field.form.requestSubmit()`)
	p.settle()
	p.awaitLastAction(`^at event \d+ P1 proposes blue$`)
}

func TestCrashingTheLeaderAtTheEndExtendsTheRunToShowFailover(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	text := "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nS1 leads\nuntil 1s\n"
	p := open(t, desktop, linkOf(t, []byte(text)))
	require.Equal(t, p.eventCount(), p.position())
	p.press("#tables", "S1")
	p.press("#panel", "Crash")
	p.awaitText(".happening", "S1 crashes")
	p.settle()
	p.dispatchKey("End")
	p.wait(atEndJS)
	require.Regexp(t, `^S[23]$`, p.stateRow("leader")[1])
}

func TestInjectingAnAlreadyActiveFaultLeavesTheScenarioUnchanged(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(twoProposers))+"&at=3")
	const actions = `document.querySelectorAll(".branch").length`
	for _, action := range []string{"Isolate this node", "Make disk lie"} {
		p.press("#tables", "A1")
		p.press("#panel", action)
		p.awaitToast("Added to")
		p.settle()
		before := eval[int](p, actions)
		p.press("#tables", "A1")
		p.press("#panel", action)
		p.awaitToast("already the case")
		p.settle()
		require.Equal(t, before, eval[int](p, actions), action)
		p.do(`window.said = ""`)
	}
}
