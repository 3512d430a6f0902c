package tests

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// touch clicks or taps a point of the window.
func (p *tab) touch(v viewport, place []float64) {
	p.t.Helper()
	require.Len(p.t, place, 2)
	act := chromedp.MouseClickXY(place[0], place[1])
	if v.width <= 700 {
		act = chromedp.TapXY(place[0], place[1])
	}
	require.NoError(p.t, chromedp.Do(p.ctx, act))
}

// aimJS is a function that returns the middle of an element, or null if there is no element. If the
// element has left that point by the time of the next press, the page does not receive the press,
// and aim.missed is set.
const aimJS = `(find) => {
	const element = find();
	if (!element) return null;
	const box = element.getBoundingClientRect();
	const x = box.x + box.width / 2, y = box.y + box.height / 2;
	const isThere = (e) => {
		const b = e?.getBoundingClientRect();
		return b && b.left <= x && x <= b.right && b.top <= y && y <= b.bottom;
	};
	const aim = window.aim = { missed: false, done: new AbortController() };
	const check = (event) => {
		if (!event.isTrusted) return;
		if (event.type === "pointerdown") aim.missed = !isThere(find());
		// A button acts when it is released, so it must also stay in place until then.
		if (event.type === "click" && element.matches("button, a") && element.isConnected)
			aim.missed ||= !element.contains(event.target) && !isThere(element);
		if (!aim.missed) return;
		event.preventDefault();
		event.stopImmediatePropagation();
	};
	for (const type of ["pointerdown", "pointerup", "mousedown", "mouseup", "click"])
		addEventListener(type, check, { capture: true, signal: aim.done.signal });
	return [x, y];
}`

// maxRetries is how often one click may miss. A late reply from the core can move an element after
// it was measured, but a user could not hit one that moves again and again either.
const maxRetries = 2

// clicks counts the clicks of all tests, and their retries. TestMain prints both.
var clicks struct{ all, retried atomic.Int64 }

// touchMiddle waits for an element, and clicks or taps its middle.
func (p *tab) touchMiddle(v viewport, element string) {
	p.t.Helper()
	misses := p.missesBeforeHit(v, element)
	clicks.all.Add(1)
	clicks.retried.Add(int64(misses))
	require.LessOrEqual(p.t, misses, maxRetries, "the element keeps moving: %s", element)
	if misses > 0 {
		p.t.Logf("the element moved, so %d clicks missed it: %s", misses, element)
	}
}

// missesBeforeHit aims at an element until a click hits it, or has missed it more than maxRetries
// times.
func (p *tab) missesBeforeHit(v viewport, element string) (misses int) {
	p.t.Helper()
	for ; misses <= maxRetries; misses++ {
		p.wait(element)
		middle := eval[[]float64](p, `(`+aimJS+`)(() => `+element+`) ?? []`)
		if len(middle) == 0 {
			continue
		}
		p.touch(v, middle)
		// If the click followed a link, the page is being replaced, or window.aim is undefined.
		ctx, stop := context.WithTimeout(p.ctx, waitLimit)
		missed, err := chromedp.Run(ctx,
			chromedp.Evaluate[bool](`window.aim?.done.abort(), !!window.aim?.missed`))
		stop()
		if err != nil {
			require.ErrorContains(p.t, err, "navigated")
		}
		if !missed {
			break
		}
	}
	return misses
}

// scrolledTo returns an expression that scrolls to an element and evaluates to it.
func scrolledTo(element, block string) string {
	return `((e) => (e?.scrollIntoView({ block: "` + block + `" }), e))(` + element + `)`
}

// clickOn clicks the center of an element with the mouse. A click from a script is not enough,
// because the browser may deny it access to the clipboard.
func (p *tab) clickOn(element string) {
	p.t.Helper()
	p.wait(scrolledTo(element, "center"))
	p.touchMiddle(desktop, element)
}

// click clicks the center of a button with the mouse.
func (p *tab) click(part, text string) {
	p.t.Helper()
	p.clickOn(`[...document.querySelectorAll("` + part + ` button")].find((b) =>
		b.textContent.trim() === "` + text + `")`)
}

// tap scrolls to an element, and clicks or taps the pixel in its middle once nothing covers it.
func (p *tab) tap(v viewport, element string) {
	p.t.Helper()
	p.touchMiddle(v, `((e) => {
		if (!e) return null;
		if (e instanceof HTMLElement) e.scrollIntoView({ block: "nearest" });
		const b = e.getBoundingClientRect(), at = [b.left + b.width / 2, b.top + b.height / 2];
		const whole = e.closest("g") ?? e;
		return whole.contains(document.elementFromPoint(...at)) ? e : null;
	})(`+element+`)`)
	p.do("")
}

// tap clicks or taps the middle of an element, whatever is drawn there.
func (p playTab) tap(element string) {
	p.t.Helper()
	p.wait(scrolledTo(element, "nearest"))
	p.touchMiddle(p.view, element)
}

func TestClickHelperCountsMissesAndGivesUpOnAButtonThatKeepsMoving(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	for _, event := range []string{"pointerdown", "mousedown"} {
		for moves, wantClicks := range map[int]int{1: 1, maxRetries + 1: 0} {
			p.do(fmt.Sprintf(`document.querySelector("#moving")?.remove();
				const button = document.createElement("button");
				button.id = "moving";
				button.style.cssText = "position: fixed; z-index: 99; top: 0; height: 30px";
				window.clicks = 0;
				button.onclick = () => clicks++;
				document.body.append(button);
				let moved = 0;
				addEventListener(%q, () => {
					if (moved < %d) button.style.top = ++moved * 99 + "px";
				}, { capture: true })`, event, moves))
			require.Equal(t, moves, p.missesBeforeHit(desktop, element("#moving")), event)
			require.Equal(t, wantClicks, eval[int](p, "clicks"), event)
		}
	}
}
