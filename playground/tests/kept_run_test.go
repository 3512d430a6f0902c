package tests

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/narrator"
)

// These tests check that no reload, double click or link of the header discards a run.

// clickAgain sends the second half of a double click.
func (p *tab) clickAgain(place []float64) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.MouseClickXY(place[0], place[1],
		chromedp.ButtonType(input.MouseButtonLeft), chromedp.ClickCount(2))))
}

// doubleClick clicks an element twice. The page has finished with the first click before the second.
func (p *tab) doubleClick(element string) {
	p.t.Helper()
	p.wait(element)
	place := p.middleOf(element)
	p.touchMiddle(desktop, element)
	p.awaitChange()
	p.clickAgain(place)
	p.awaitChange()
}

// openCounterexample builds a run without phase 1, and asks whether it can go wrong.
func openCounterexample(t *testing.T) *tab {
	p := openShared(t, desktop, "#break")
	p.change(desktop, ruleBox("phase 1"), namedButton("P2 proposes milk"),
		namedButton("Only to A3: accept(2, milk)"))
	p.tap(desktop, askButton)
	p.awaitShownAnswer(unsafeAnswer)
	return p
}

func TestDoubleClickOnTheWayBackKeepsTheRun(t *testing.T) {
	t.Parallel()
	p := openCounterexample(t)
	p.doubleClick(backToYourRun)
	require.Contains(t, p.text(".key-moments"), wordsOf(narrator.Proposes, "P2", "milk"))
	require.Contains(t, p.text(detailsOf("A3")), "accepted milk")

	// A second, separate click would also reset the settings.
	p.doubleClick(namedButton("Start again"))
	require.Empty(t, p.text(".key-moments"))
	require.Equal(t, "teaching model", p.text(".code-label"))
}

func TestCounterexampleKeepsItsWayBackAfterAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openCounterexample(t)
	p.reload()
	require.Contains(t, p.text(".run-history"), "Back to your run")
	p.change(desktop, backToYourRun)
	require.Contains(t, p.text(detailsOf("A3")), "accepted milk")
}

func TestNoticeAboutARunDoesNotCoverItsCounterexample(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#break")
	p.keepToasts()
	p.change(desktop, namedButton("P1 proposes tea"), firstDeliveryJS, ruleBox("phase 1"))
	p.awaitText("#toast", "skipped")
	p.tap(desktop, askButton)
	p.awaitShownAnswer(unsafeAnswer)
	require.Empty(t, p.text("#toast"))
}

func TestBreakARuleKeepsAReceivedRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\nschedule by-hand\nP1 proposes soup\n"
	p := openShared(t, desktop, linkOf(t, []byte(text)))
	p.change(desktop, headerEntry("Break a rule"))
	p.change(desktop, ruleBox("adopts"))
	require.Contains(t, p.text(".key-moments"), wordsOf(narrator.Proposes, "P1", "soup"))
	require.Equal(t, "teaching model", p.text(".code-label"))
}

func TestNewRunOffersAWayBackThatHasTheLastClick(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.keepToasts()
	p.change(desktop, namedButton("P1 proposes tea"))
	p.do(namedButton("P2 proposes milk") + `.click();
		document.querySelector(".screens a[href='#new']").click()`)
	p.wait("!" + textOf(".key-moments") + " && " + element("#toast button"))
	p.click("#toast", "Back to the previous run")
	p.awaitText(".key-moments", wordsOf(narrator.Proposes, "P2", "milk"))
}

func TestWorkbenchKeepsAMoveJustBeforeAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(5)
	p.settle()
	p.do(`history.replaceState = () => {}`) // the reload begins before the address is written
	p.goTo(3)
	p.reload()
	require.Equal(t, 3, p.position())
}

func TestReloadJustAfterAClickShowsTheEndOfTheRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	sender := openShared(t, desktop, "#new")
	sender.change(desktop, namedButton("P1 proposes tea"), firstDeliveryJS, firstDeliveryJS)
	for _, p := range []*tab{openSavedRun(t, sender.savePage()), sender} {
		if p != sender {
			p.change(desktop, namedButton("Continue from here"))
		}
		before := p.eventCount()
		// The reload comes when the scenario has the new step, but its run has not arrived.
		p.do(`const post = Worker.prototype.postMessage;
			Worker.prototype.postMessage = function (message, ...rest) {
				if (JSON.stringify(message).includes('"parse"')) window.isHeld = true;
				if (!window.isHeld) post.call(this, message, ...rest);
			}`)
		p.touchMiddle(desktop, firstDeliveryJS)
		for isHeld := false; !isHeld; {
			isHeld = eval[bool](p, "!!window.isHeld")
		}
		p.reload()
		require.Greater(t, p.eventCount(), before)
		require.Equal(t, p.eventCount(), p.position())
	}
}

func TestNodeThatIsRemovedAndAddedAgainGetsItsStepsBack(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#break")
	p.change(desktop, namedButton("P1 proposes tea"), firstDeliveryJS, namedButton("P2 proposes milk"),
		firstDeliveryJS, firstDeliveryJS)
	story, events := p.text(".key-moments"), p.eventCount()
	for _, role := range []string{"Proposers", "Acceptors"} {
		fewer, more := namedButton(role+": one fewer"), namedButton(role+": one more")
		p.change(desktop, fewer)
		require.Less(t, p.eventCount(), events)
		p.change(desktop, more)
		require.Equal(t, events, p.eventCount())
		require.Equal(t, story, p.text(".key-moments"))
	}

	fewer, more := namedButton("Acceptors: one fewer"), namedButton("Acceptors: one more")
	p.change(desktop, fewer, namedButton("Proposers: one fewer"), fewer)
	p.change(desktop, more, namedButton("Proposers: one more"), more)
	require.Equal(t, story, p.text(".key-moments"))
}

// reloadPlay reloads the page, and returns the time at which Play was just before.
func (p playTab) reloadPlay() int {
	p.t.Helper()
	p.do(`addEventListener("pagehide", () => sessionStorage.leftAt = ` + playheadJS + `)`)
	p.reloadBy(func() { require.NoError(p.t, chromedp.Do(p.ctx, chromedp.Reload())) })
	p.wait(coreHasLoaded)
	return eval[int](p.tab, "Number(sessionStorage.leftAt)")
}

func TestPlayKeepsItsMomentAndResultAfterAReload(t *testing.T) {
	t.Parallel()
	p := openPlay(t, desktop, "")
	p.tap(serverShape("S1"))
	p.savedText("crash S1")
	p.do(`const frame = requestAnimationFrame;
		let now = performance.now();
		window.requestAnimationFrame = (f) => frame(() => f(now += 250))`)
	p.wait(safeEndingJS)
	result := p.text(".ending .says")
	require.NotEmpty(t, result)

	leftAt := p.reloadPlay()
	// The core may have been one frame ahead of the picture.
	require.InDelta(t, leftAt, eval[int](p.tab, playheadJS), 250)
	require.Equal(t, result, p.text(".ending .says"))
	p.awaitToast("where you left it")
}

func TestPlayKeepsAClickJustBeforeAReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openPlay(t, desktop, "")
	p.do(`history.replaceState = () => {}`) // the reload comes before the address is written
	p.tap(serverShape("S2"))
	p.awaitRole("S2", "stopped")
	p.reloadPlay()
	require.True(t, eval[bool](p.tab, roleIs("S2", "stopped")))
	p.savedText("crash S2")
}
