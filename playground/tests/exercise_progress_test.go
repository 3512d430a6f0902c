package tests

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// twoValuesTask is an exercise whose goal is a violation. The last of twoValuesClicks solves it.
const twoValuesTask = `title Without phase 1
protocol textbook phase1=skip
proposers P1 P2
acceptors A1 A2 A3
schedule by-hand
expect breaks chosen-once
`

var twoValuesClicks = []string{
	namedButton("P1 proposes tea"), element(".delivery.next"),
	namedButton("P2 proposes milk"), element(".delivery.next"),
}

func TestSolvedExerciseLooksSolvedWhereverItIsScrolled(t *testing.T) {
	t.Parallel()
	for _, v := range []viewport{lowLaptop, {360, 640, true}, {width: 844, height: 390}} {
		p := openShared(t, v, linkOf(t, []byte(twoValuesTask)))
		p.change(v, twoValuesClicks...)
		for _, top := range []string{"0", "9999"} {
			p.do(`for (const id of ["story", "stage"]) document.getElementById(id).scrollTop = ` + top)
			p.wait(fullyVisible(".solved .tally"))
		}
		require.Contains(t, p.text(".ending.solved"), twoValuesChosen)
		require.Empty(t, p.text(".alarm"))
		require.Empty(t, p.accessibilityViolations())
	}
}

func TestFirstMoveOfALongExerciseIsVisibleOnAPhoneAndTheKeyboardReachesTheRest(t *testing.T) {
	t.Parallel()
	long := strings.Replace(homework, "about ", "about "+strings.Repeat("Read this first. ", 30), 1)
	for _, v := range []viewport{shortPhone, {width: 320, height: 568}} {
		p := openShared(t, v, linkOf(t, []byte(long)))
		p.wait(fullyVisible("h1") + " && " + fullyVisible(".delivery") + " && " + fullyVisible(".tally"))

		p.do(firstDeliveryJS + ".focus({ preventScroll: true })")
		for range 6 {
			p.typeText(kb.Tab)
			p.wait(fullyVisible(":focus"))
		}
	}
}

func TestEveryWayOfSavingAnAnswerIncludesTheLastClick(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTeacher(t, synodCommand(t), twoValuesTask)
	key := func(modifier string) string {
		return `if (document.body.dispatchEvent(new KeyboardEvent("keydown",
			{ key: "s", ` + modifier + `: true, bubbles: true, cancelable: true })))
			throw new Error("the browser would save the page itself")`
	}
	for _, save := range []string{element(".save") + ".click()", key("ctrlKey"), key("metaKey")} {
		p := openShared(t, desktop, linkOf(t, []byte(twoValuesTask)))
		p.change(desktop, twoValuesClicks[:3]...)
		p.do(recordPageJS)
		p.do(twoValuesClicks[3] + ".click(); " + save)
		p.wait("window.savedPage")

		answer := filepath.Join(t.TempDir(), "ann.html")
		testenv.WriteFile(t, answer, []byte(eval[string](p, "window.savedPage")))
		require.Contains(t, c.run("run", "--task", c.task, answer), "ann.html: passed")
	}
}

func TestSaveKeySaysThatAnUntouchedExerciseHasNoAnswer(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, linkOf(t, []byte(twoValuesTask)))
	p.typeText("s", chromedp.KeyModifiers(kb.ModifierCtrl))
	p.awaitToast("no answer to save")
}

func TestExerciseAboutABrokenLogNeitherOffersNorAcceptsAWipe(t *testing.T) {
	t.Parallel()
	const nodes = "\nservers S1 S2 S3\nschedule by-hand\n"
	const goal = "expect S1 is down\n"
	for protocol, allows := range map[string]bool{
		"textbook-log commit=any":                     false,
		"textbook-log commit=same-number reads=lease": true,
	} {
		p := openShared(t, desktop, linkOf(t, []byte("protocol "+protocol+nodes+goal)))
		require.Equal(t, allows, !strings.Contains(p.visibleText(), "cannot wipe"), protocol)
		p.tap(desktop, discJS("S1"))
		p.wait(menuEntry("Crash"))
		require.Equal(t, allows, eval[bool](p, "!!"+menuEntry("Crash and wipe the disk")), protocol)

		answer := "protocol " + protocol + nodes + "# The answer begins here.\nwipe S1\n" + goal
		p = openShared(t, desktop, linkOf(t, []byte(answer)))
		require.Equal(t, []bool{true}, p.goals())
		require.Equal(t, allows, p.text(".solved") != "", protocol)
	}
}

func TestLearnOffersTheExercisesOfTheGuideAndLeadsFromOneToTheNext(t *testing.T) {
	t.Parallel()
	p := openShared(t, shortPhone, "#learn")
	p.do(element(".exercises summary") + ".focus()")
	p.typeText(kb.Enter)
	require.Equal(t, 5, eval[int](p, `document.querySelectorAll(".exercises li").length`))
	require.Empty(t, p.accessibilityViolations())
	p.typeText(kb.Tab + kb.Enter)
	p.awaitText("h1", "A majority is enough")
	p.awaitChange()
	require.NotContains(t, p.text(".goals"), "expect")

	next := element(".next-moves .next")
	p.change(shortPhone, next)
	// The next button appears in the same place, and the page ignores the rest of a double tap.
	time.Sleep(time.Second)
	p.change(shortPhone, next, next, next)
	require.Contains(t, p.text(".tally"), "Solved")
	p.change(shortPhone, namedButton("Next exercise"))
	p.awaitText("h1", "A vote is not a decision")
	p.wait(fullyVisible("h1") + " && " + fullyVisible(".next-moves .next"))
}

func TestListsTickASolvedExerciseAndReopenItsAnswer(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, "#B-14")
	p.clickOn(element(".library-button"))
	p.wait(`document.activeElement.matches(".find input")`)
	p.typeText("exercises")
	p.do("") // until the next frame, the list may show the results for a part of the word
	p.awaitText(".found .entry", "A majority is enough")
	p.clickOn(element(".found .entry"))
	p.awaitText("h1", "A majority is enough")
	p.awaitChange()
	next := element(".next-moves .next")
	p.change(desktop, next, next, next, next)
	p.awaitText(".found li", "✓")
	answer := p.currentFragment()

	p.do(`location.hash = "#learn"`)
	p.wait(element(".exercises"))
	p.reload()
	p.clickOn(element(".exercises summary"))
	require.Equal(t, 1, strings.Count(p.text(".exercises"), "✓"))
	p.clickOn(element(".exercises .entry"))
	p.awaitText(".tally", "Solved")
	p.change(desktop, startAgain)
	require.NotContains(t, p.text(".tally"), "Solved")

	teacher := openShared(t, desktop, answer)
	teacher.awaitText(".tally", "Solved")
	teacher.do("")
	require.Contains(t, teacher.text("#library"), "A majority is enough")
	require.NotContains(t, teacher.text("#library"), "✓")
}

func TestWipedProposerIsOfferedOnlyIfItCanPropose(t *testing.T) {
	t.Parallel()
	for protocol, proposes := range map[string]bool{"paxos": false, "textbook wiped=votes": true} {
		p := openShared(t, desktop, linkOf(t, []byte("protocol "+protocol+"\nproposers P1 P2\n"+
			"acceptors A1 A2 A3\nschedule by-hand\nwipe P1\nrestart P1\nexpect chosen tea\n")))
		p.wait(namedButton("P2 proposes milk"))
		require.Equal(t, proposes, eval[bool](p, "!!"+namedButton("P1 proposes tea")), protocol)
		p.tap(desktop, discJS("P1"))
		p.wait(menuEntry("Crash"))
		require.Equal(t, proposes, strings.Contains(p.text(".menu"), "Propose"), protocol)
		require.NotContains(t, p.text(".menu"), "lead")
	}
}

func TestDoubleClickOnAProposalStartsOneBallot(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, linkOf(t, []byte(twoValuesTask)))
	p.awaitChange()
	p.doubleClick(namedButton("P1 proposes tea"))
	require.Equal(t, 1, eval[int](p, `document.querySelectorAll(".delivery").length`))
}
