package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/narrator"
)

var (
	settingsFold = element(".run-settings > summary")
	moreChanges  = element(".more-changes > summary")
	askButton    = namedButton("Can this go wrong?")
	addAcceptor  = namedButton("Acceptors: one more")
)

func ruleBox(words string) string {
	return `[...document.querySelectorAll(".rule-list .check")]
		.find((rule) => rule.textContent.includes("` + words + `"))`
}

func TestCounterexampleOfARuleIsFourClicksFromALinkAndCanBeContinued(t *testing.T) {
	t.Parallel()
	useClipboard(t)
	p := openShared(t, desktop, "#new")
	p.preferReducedMotion()
	p.change(desktop, namedButton("P1 proposes tea"))

	p.change(desktop, settingsFold, ruleBox("adopts"))
	require.Contains(t, p.text(".which-code"), "teaching model")
	p.tap(desktop, askButton)
	p.awaitShownAnswer(unsafeAnswer)
	p.wait(element(".at-outcome"))
	require.Empty(t, p.accessibilityViolations())
	recipient := p.sendLink(desktop, copyButton)
	small := openShared(t, shortPhone, eval[string](recipient, "location.hash"))
	small.wait(fullyVisible(".ending:has(.cause)"))
	for _, page := range []*tab{recipient, small} {
		require.Equal(t, 1, strings.Count(page.visibleText(), twoValuesChosen))
	}
	require.Contains(t, recipient.text(".key-moments"), wordsOf(narrator.KeepsOwnValue, "P2"))
	require.Contains(t, recipient.text(".deviations"), "does not adopt")
	require.Contains(t, recipient.text(".cause"), wordsOf(narrator.WouldPropose, "P2", "tea"))
	require.NotContains(t, recipient.text(".key-moments"), twoValuesChosen)
	require.Empty(t, recipient.accessibilityViolations())

	for _, page := range []*tab{recipient, p} {
		page.change(desktop, element(".key-moments button"), namedButton("Continue from here"),
			firstDeliveryJS, firstDeliveryJS, firstDeliveryJS)
		require.Contains(t, page.text(".ending"), "So far: "+onlyChosen("tea"))
		require.NotRegexp(t, "goes wrong|two different", page.visibleText())
	}
	p.change(desktop, namedButton("Back to your run"), ruleBox("adopts"))
	require.Contains(t, p.text(".key-moments"), wordsOf(narrator.Proposes, "P1", "tea"))
	require.Equal(t, "production core", p.text(".code-label"))
	require.Empty(t, p.text(".answer"), "the answer was about other settings")
}

func TestListedChangesCombineSoThatOneBallotChoosesTwoValues(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.change(desktop, namedButton("P1 proposes tea"), firstDeliveryJS, firstDeliveryJS,
		namedButton("Only to A1: accept(1, tea)"), headerEntry("Break a rule"), moreChanges,
		ruleBox("forgets its ballot"), ruleBox("same ballot again"))
	require.Contains(t, p.text(".key-moments"), wordsOf(narrator.Proposes, "P1", "tea"), "the run is kept")
	require.NotRegexp(t, `=|n_h|mistake`, p.text(".rule-list"))
	require.Empty(t, p.accessibilityViolations())

	p.change(desktop, settingsFold, discJS("P1"), menuEntry("Crash"), discJS("P1"),
		menuEntry("Restart"), discJS("P1"), menuEntry("Propose a value…"))
	p.typeText("milk" + kb.Enter)
	p.awaitChange()
	p.change(desktop, namedButton("Only to A2: prepare(1)"), namedButton("Only to A3: prepare(1)"),
		element(".delivery.next"), namedButton("Only to A2: accept(1, milk)"),
		namedButton("Only to A3: accept(1, milk)"), namedButton("Only to A2: accept(1, tea)"))
	require.Contains(t, p.text(".alarm"), twoValuesChosen)
	require.Contains(t, p.text(".cause"), wordsOf(narrator.WouldRememberBallot))
}

func TestLinkShowsOptionsThatTheListDoesNotOffer(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol textbook numbers=karp accept=literal keep=highest\n" +
		"proposers P1 P2\nacceptors A1 A2 A3\nschedule by-hand\nP1 proposes tea\n"
	p := openShared(t, phone, linkOf(t, []byte(text)))
	p.change(phone, settingsFold)
	require.Regexp(t, `(?s)1 made.*numbers=karp.*Only a prepare raises`, p.visibleText())
	p.change(phone, ruleBox("numbers=karp"))
	require.NotContains(t, p.visibleText(), "karp")
}

// middleOf returns the point in the middle of an element.
func (p *tab) middleOf(element string) []float64 {
	p.t.Helper()
	return eval[[]float64](p, `((b) => [b.x + b.width / 2, b.y + b.height / 2])(`+
		element+`.getBoundingClientRect())`)
}

// touchQuickly clicks or taps the places that some buttons have now, without looking again.
func (p *tab) touchQuickly(v viewport, names ...string) {
	p.t.Helper()
	p.do(scrolledTo(namedButton(names[0]), "center"))
	var places [][]float64
	for _, name := range names {
		places = append(places, p.middleOf(namedButton(name)))
	}
	for _, place := range places {
		p.touch(v, place)
		p.awaitChange() // the next click comes just after the page has had its chance to move
	}
}

func TestButtonsStayInPlaceWhileABroadcastIsDelivered(t *testing.T) {
	t.Parallel()
	for _, v := range []viewport{desktop, {width: 360, height: 664}} {
		p := openShared(t, v, "#new")
		p.change(v, settingsFold, addAcceptor, addAcceptor, settingsFold)
		p.touchQuickly(v, "P2 proposes milk", "P1 proposes tea")
		for _, form := range []string{"Only to %s: prepare(1)", "Only from %s: promise(1, nil, nil)",
			"Only to %s: accept(1, tea)"} {
			p.touchQuickly(v,
				fmt.Sprintf(form, "A1"), fmt.Sprintf(form, "A2"), fmt.Sprintf(form, "A4"))
		}
		require.Contains(t, p.text(".key-moments"), "A1, A2 and A4")
		require.NotContains(t, p.text(detailsOf("A3")), "promised")
		require.Empty(t, p.accessibilityViolations())
	}
}

func TestAccountStaysInViewAndRowsWithoutAChoiceDisappear(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const rows = `document.querySelectorAll(".singles").length`
	p := openShared(t, smallLaptop, "#new")
	for _, name := range []string{
		"P1 proposes tea", "Only to A1: prepare(1)", "Only to A2: prepare(1)",
		"Only from A1: promise(1, nil, nil)", "Only from A2: promise(1, nil, nil)",
		"Only to A2: accept(1, tea)", "Only to A3: accept(1, tea)",
		"P2 proposes milk", "Only to A1: prepare(2)", "Only to A2: prepare(2)",
		"Only from A1: promise(2, nil, nil)", "Only from A2: promise(2, 1, tea)",
		"Only to A1: accept(2, tea)", "Only to A3: accept(2, tea)",
	} {
		p.do(scrolledTo(namedButton(name), "nearest"))
		place := p.middleOf(namedButton(name))
		p.touch(smallLaptop, place)
		p.awaitChange()
		p.wait(fullyVisible(".ending"))
		// The last promise completes its group, whose place the accepts then take.
		if !strings.HasPrefix(name, "Only from A2") {
			require.Equal(t, place, p.middleOf(namedButton(name)), name)
		}
	}

	// Only the two groups of votes still offer a choice.
	p.change(smallLaptop, discJS("P1"))
	p.do(`document.querySelector(".own-moves :focus")?.blur()`)
	p.wait(rows + " === 2")
}

func TestKeyboardKeepsItsPlaceAfterASingleDelivery(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.do(namedButton("P1 proposes tea") + ".focus()")
	// The repeated Enter meets a button that is used up, and must do nothing.
	for _, keys := range []string{kb.Enter, kb.Tab + kb.Enter, kb.Enter, kb.Tab + kb.Enter} {
		p.typeText(keys)
		p.awaitChange()
	}
	require.Equal(t, "Only to A2: prepare(1)", eval[string](p, "document.activeElement.ariaLabel"))
	require.Contains(t, p.text(".delivery.next"), "from A1 and A2 to P1")
}

// conflictRun has two chosen values, and leaves many messages in flight.
const conflictRun = `protocol textbook adopt=none
proposers P1 P2
acceptors A1 A2 A3 A4 A5
schedule by-hand
P1 proposes tea
deliver prepare P1 -> A3 A4 A5
deliver promise A3 A4 A5 -> P1
deliver accept P1 -> A3 A4 A5
P2 proposes milk
deliver prepare P2 -> A1 A2 A3
deliver promise A1 A2 A3 -> P2
deliver accept P2 -> A1 A2 A3
`

// verdictIsClearJS holds if no label overlaps the verdict, and no line runs behind it.
const verdictIsClearJS = `{
	const card = document.querySelector(".decision > rect").getBoundingClientRect();
	const overlaps = (b) => Math.min(b.right, card.right) - Math.max(b.left, card.left) > 2 &&
		Math.min(b.bottom, card.bottom) - Math.max(b.top, card.top) > 2;
	![...document.querySelectorAll(".pill, path.tie")]
		.some((e) => overlaps(e.getBoundingClientRect())) }`

func TestSharedRunFadesItsMessagesUntilItIsContinuedAndKeepsItsVerdictClear(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const labels = `document.querySelectorAll("#nodes .pill").length`
	for _, v := range []viewport{smallLaptop, {360, 664, true}} {
		p := openShared(t, v, linkOf(t, []byte(conflictRun))+"&at=999")
		require.Zero(t, eval[int](p, labels))
		require.Equal(t, []string{"milk", "milk", "milk", "tea", "tea"}, eval[[]string](p,
			`[...document.querySelectorAll("#nodes .accepted text")].map((e) => e.textContent)`))
		require.Equal(t, "milk", p.text(".rival text"), "a value is on the side of its voters")
		require.True(t, eval[bool](p, verdictIsClearJS))
		require.Empty(t, p.accessibilityViolations())

		p.change(v, namedButton("Continue from here"))
		p.wait(firstDeliveryJS)
		require.True(t, eval[bool](p, verdictIsClearJS))
		if v == smallLaptop {
			require.NotZero(t, eval[int](p, labels))
		}
		p.change(v, namedButton("Back to the original"))
		require.Zero(t, eval[int](p, labels))
	}
}

func TestLargestNewRunFitsAPhoneAndSurvivesTheWorkbench(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	v := viewport{width: 360, height: 664, dark: true}
	p := openShared(t, v, "#new")
	p.wait(fullyVisible(".next-moves"))
	p.change(v, settingsFold, addAcceptor, namedButton("Proposers: one more"), settingsFold,
		namedButton("P3 proposes juice"))
	p.tap(v, namedButton("Open in the workbench"))
	p.tap(v, addAcceptor)
	p.awaitSizes("5 3 3")
	p.change(v, namedButton("Leave the workbench"), firstDeliveryJS, firstDeliveryJS,
		namedButton("Only to A5: accept(3, juice)"))
	p.reload()
	require.Contains(t, eval[string](p, discJS("A5")+`.closest("[aria-label]").ariaLabel`),
		"accepted juice in ballot 3")
	require.NotContains(t, p.text("#nodes"), "…")
	require.Zero(t, eval[int](p, `{ const table = document.querySelector(".afterword .scroll");
		table.scrollWidth - table.clientWidth }`))
	require.Empty(t, p.accessibilityViolations())

	p.change(v, namedButton("Start again"))
	require.Contains(t, p.text("#nodes"), "A5")
	require.Empty(t, p.text(".key-moments"))
	p.tap(v, namedButton("Open in the workbench"))
	p.settle()
	p.do("history.back()")
	p.wait(readingJS)
}

func TestSearchOfTheSettingsCanBeStopped(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.change(desktop, settingsFold, addAcceptor)
	// The button is pressed as soon as it exists, so the search cannot finish first.
	p.do(`window.stopper = new MutationObserver(() => ` + namedButton("Stop") + `?.click());
		stopper.observe(document.body, { childList: true, subtree: true })`)
	p.change(desktop, askButton)
	p.awaitText(".answer", "you stopped the search")
	p.do("stopper.disconnect()")
	p.change(desktop, namedButton("Acceptors: one fewer"), ruleBox("rejects"), askButton)
	p.awaitShownAnswer(unsafeAnswer)
	p.change(desktop, namedButton("Back to your run"))
	p.awaitText(".answer", "acceptors keep their promises")
}

func TestKnownMistakeIsOfferedWhileTheSearchRuns(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#break")
	p.preferReducedMotion()
	p.change(desktop, moreChanges, ruleBox("counts promises that"))
	// Record the first answer, and stop the search before it can find a run of its own.
	p.do(`window.stopper = new MutationObserver(() => {
		window.firstAnswer ||= document.querySelector(".answer")?.innerText;
		` + namedButton("Stop") + `?.click() });
		stopper.observe(document.body, { childList: true, subtree: true })`)
	p.change(desktop, askButton)
	p.awaitText(".answer", "you stopped the search")
	require.Regexp(t, "(?s)known mistake.*Watch it go wrong.*states so far",
		eval[string](p, "window.firstAnswer"))

	p.change(desktop, namedButton("Watch it go wrong"))
	p.awaitText(".trail", "B-16")
}

func TestBroadcastIsDeliveredToTheNodesThatAreUp(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.change(desktop, namedButton("P1 proposes tea"), discJS("A1"), menuEntry("Crash"),
		discJS("A2"), menuEntry("Crash"), firstDeliveryJS, firstDeliveryJS)
	require.Contains(t, p.text(".ending"), wordsOf(narrator.LacksPromises))
	require.Empty(t, p.text(".delivery"))
}

func TestEarlyRepliesCanBeTriedAndContinuedByHand(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.preferReducedMotion()
	p.change(desktop, namedButton("P1 proposes tea"), firstDeliveryJS, discJS("A1"),
		menuEntry("Crash"), discJS("A1"), menuEntry("Restart"), settingsFold, moreChanges)
	forgets, remembers := wordsOf(narrator.RestartsForgetting), wordsOf(narrator.RestartsRemembering)
	for _, memory := range []string{forgets, remembers, forgets} {
		p.change(desktop, ruleBox("replies before"))
		p.awaitText(".key-moments", memory)
	}

	p.change(desktop, askButton)
	p.awaitShownAnswer(unsafeAnswer)
	p.awaitText(".introduction .deviations", "before its state is on disk")
	p.change(desktop, element(".key-moments button"), namedButton("Continue from here"),
		namedButton("Sync P1's disk"), firstDeliveryJS, firstDeliveryJS, firstDeliveryJS,
		namedButton("Sync A1's disk"))
	require.Contains(t, p.text(".ending"), onlyChosen("tea"))
	require.Equal(t, "true", eval[string](p, namedButton("Sync A1's disk")+".ariaDisabled"))
}

func TestRejectedBallotIsInTheTableAndReplaysWithReducedMotion(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol paxos\nproposers P1 P2\nacceptors A1\nschedule by-hand\n" +
		"P1 proposes tea\nP2 proposes milk\ndeliver prepare P2 -> A1\ndeliver prepare P1 -> A1\n"
	p := openShared(t, desktop, linkOf(t, []byte(text))+"&at=99")
	p.preferReducedMotion()
	require.Regexp(t, `1\s*rejected\s*2\s*promised`, p.text(".ballots"))
	p.do(recordPositionsJS)
	p.tap(desktop, namedButton("Replay the run"))
	p.wait("window.positions.size > 2")
}

func TestPhoneScrollsToAChosenMomentAndToTheTitleOfAnotherRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const scrollDown = `document.querySelector("#stage").scrollTop = 9999`
	p := openShared(t, phone, "#new")
	p.change(phone, namedButton("P1 proposes tea"), firstDeliveryJS)
	p.do(scrollDown)
	p.change(phone, element(".key-moments button"))
	p.wait(fullyVisible("#nodes .disc") + " && " + fullyVisible(".resume"))
	p.do(scrollDown + `; location.hash = "B-14"`)
	p.awaitText(".trail", "B-14")
	p.wait(fullyVisible("h1"))
}

func TestSettingsAreNotCalledSafeBesideAFailedRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol paxos\nproposers P1 P2\nacceptors A1\nschedule by-hand\n" +
		"P1 proposes tea\nrun\nforge accept(n=2 v=milk) P2 -> A1\nrun\n"
	p := openShared(t, desktop, linkOf(t, []byte(text)))
	p.change(desktop, settingsFold, askButton)
	p.awaitText(".answer", "this run goes wrong")
	require.NotRegexp(t, `(?i)\bsafe\b`, p.visibleText())
}

func TestLinkToAChangedLessonGetsAnAccountButItsLearnerStays(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	useClipboard(t)
	for _, c := range []struct {
		page    string
		clicks  []string
		account string
	}{
		{"order", []string{discJS("Rome"), menuEntry("Crash")}, "from the lesson: Rome crashes"},
		{"quorum", []string{element(".answers .option"), namedButton("Watch that happen")},
			"(?s)wrong answer “One, if.*needs promises from 1"},
		{"one-server", []string{discJS("Oslo"), menuEntry("Crash")}, ""},
	} {
		p := openShared(t, desktop, "#paxos."+c.page)
		p.preferReducedMotion()
		for _, target := range c.clicks {
			p.tap(desktop, target)
			p.settle()
		}
		recipient := p.sendLink(desktop, copyButton)
		require.Equal(t, c.account != "", eval[bool](recipient, readingJS), c.page)
		require.Regexp(t, c.account, recipient.visibleText())
		require.NotRegexp(t, "try again|ran differently|is hidden", recipient.visibleText())
		p.reload()
		p.wait(element(".lesson h1"))
	}
}

func TestUntouchedScenarioHasNoReassuringEndingAndLeadsToTheLibrary(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, phone, "#M-04")
	require.Empty(t, p.text(".ending"))
	p.tap(phone, headerEntry("Explore"))
	p.tap(phone, headerEntry("Library"))
	p.wait(fullyVisible(".drawer-close"))
}
