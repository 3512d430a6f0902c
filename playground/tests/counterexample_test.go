package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/narrator"
)

var backToYourRun = namedButton("Back to your run")

// awaitShownAnswer waits until the run on screen is the counterexample of an answer.
func (p *tab) awaitShownAnswer(answer string) {
	p.t.Helper()
	p.awaitText(".shown-answer", answer)
	p.settle()
}

func TestSkippingPhase1IsShownAtOnceAndTheVisitorsRunIsKept(t *testing.T) {
	t.Parallel()
	p := openShared(t, lowLaptop, "#break")
	p.change(lowLaptop, ruleBox("phase 1"))
	p.wait(fullyVisible(".run-settings .ask"))
	p.change(lowLaptop, namedButton("P2 proposes milk"), namedButton("Only to A3: accept(2, milk)"))
	built := p.currentFragment()

	for _, goBack := range []string{backToYourRun + ".click()", "history.back()"} {
		p.tap(lowLaptop, askButton)
		p.awaitShownAnswer(unsafeAnswer)
		require.Contains(t, p.text(".decision"), "Two values are chosen")
		require.Contains(t, p.text(".ending .cause"), wordsOf(narrator.SkipsPhase1, "P2"))
		require.True(t, eval[bool](p, `document.activeElement.matches(".shown-answer")`))

		p.do(goBack)
		p.wait(element(".run-settings[open] .answer"))
		p.settle()
		require.Contains(t, p.text(detailsOf("A3")), "accepted milk")
		require.True(t, eval[bool](p, "!"+namedButton("Undo")+".disabled"))
	}
	require.Equal(t, built, p.currentFragment())
}

func TestKnownMistakeThatTheSearchMissesIsShownWithThatRemark(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, shortPhone, runWith(t, "adopt=lowest", "A1"))
	p.askWhetherItCanGoWrong()
	p.awaitShownAnswer("known mistake")
	require.Contains(t, p.text(".shown-answer"), "The search found no violation")
	require.Contains(t, p.text(".trail"), "L-04")
	require.Contains(t, p.text(".decision"), "Two values are chosen")
	require.Empty(t, p.accessibilityViolations())
}

func TestWorkbenchReturnsFromACounterexampleToTheScenarioAndNotToItsSearch(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "title Mine\nprotocol textbook report=no\nproposers P1\nacceptors A1\nP1 proposes tea\n"
	p := open(t, desktop, linkOf(t, []byte(text))+"&view=text")
	p.click(".asks", "Can this go wrong?")
	p.awaitShownAnswer(unsafeAnswer)
	require.Contains(t, p.text(".happening"), twoValuesChosen)
	require.Empty(t, p.accessibilityViolations())
	p.clickOn(backToYourRun)
	p.wait(listingJS + " === `" + text + "`")
}

// holdSearchesJS keeps each search from starting until the page calls startSearches.
const holdSearchesJS = `const held = [], { postMessage } = Worker.prototype;
	Worker.prototype.postMessage = function (message, ...rest) {
		const send = () => postMessage.call(this, message, ...rest);
		if (JSON.stringify(message).includes("explore numbers")) window.hasSearch = held.push(send);
		else send();
	};
	window.startSearches = () => {
		Worker.prototype.postMessage = postMessage;
		held.forEach((send) => send());
	}`

func TestRunThatIsContinuedDuringTheSearchStaysOnScreen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, runWith(t, "report=no", "A1"))
	p.do(holdSearchesJS)
	p.askWhetherItCanGoWrong()
	p.wait("window.hasSearch")
	p.change(desktop, namedButton("P1 proposes tea"))
	p.do("startSearches()")
	p.awaitText(".answer", unsafeAnswer)
	require.Contains(t, p.text(".trail"), "Your run")

	p.tap(desktop, namedButton("Watch it go wrong"))
	p.wait(element(".at-outcome"))
}

func TestSecondSearchFromAChangedCounterexampleLosesNeitherRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, runWith(t, "report=no", "A1"))
	p.change(desktop, namedButton("P2 proposes milk"))
	p.askWhetherItCanGoWrong()
	p.awaitShownAnswer(unsafeAnswer)
	p.change(desktop, discJS("A1"), menuEntry("Crash"))
	p.askWhetherItCanGoWrong()
	p.awaitShownAnswer(unsafeAnswer)

	p.change(desktop, backToYourRun)
	require.Contains(t, p.text(".key-moments"), "A1 crashes")
	p.change(desktop, backToYourRun)
	require.Regexp(t, `^What happens\s*`+wordsOf(narrator.Proposes, "P2", "milk")+`.$`, p.text(".key-moments"))
}

func TestAnswerThatReturnsAfterUndoLeavesTheFocusAlone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, runWith(t, "report=no", "A1"))
	p.askWhetherItCanGoWrong()
	p.awaitShownAnswer(unsafeAnswer)
	p.change(desktop, discJS("A1"), menuEntry("Crash"))
	p.wait("!" + element(".shown-answer"))

	p.change(desktop, namedButton("Undo"))
	p.awaitShownAnswer(unsafeAnswer)
	require.False(t, eval[bool](p, `document.activeElement.matches(".shown-answer")`))
}
