package tests

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// sizesJS is an expression for the form's number of acceptors and its two quorum sizes.
const sizesJS = `[...document.querySelectorAll(".setup output")]
	.map((o) => o.textContent).join(" ")`

// listingJS is an expression for the text in the Scenario tab.
const listingJS = `[...document.querySelectorAll(".listing code")]
	.map((line) => line.textContent + "\n").join("")`

const (
	safeAnswer   = "No, it is safe within these bounds."
	unsafeAnswer = "Yes, it can go wrong."
)

func namedButton(name string) string {
	return `[...document.querySelectorAll("#stage button")].find((b) =>
		(b.ariaLabel ?? b.textContent).trim() === "` + name + `")`
}

// awaitSizes waits until the form has applied every change, and shows the given sizes.
func (p *tab) awaitSizes(sizes string) {
	p.t.Helper()
	p.wait(`document.querySelector(".setup[aria-busy=false]") && ` +
		sizesJS + ` === "` + sizes + `"`)
	p.settle()
}

func TestNewUserFindsAndSharesSafeAndUnsafeQuorumsWithoutTyping(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	findAndShareQuorums(t, desktop)
}

func TestNewUserFindsAndSharesQuorumsOnAPhone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	findAndShareQuorums(t, shortPhone)
}

func findAndShareQuorums(t *testing.T, v viewport) {
	p := open(t, v, "#workbench")
	seen := eval[string](p, `document.body.innerText`)
	require.NotRegexp(t, "in this document|chosen-once|[Hh]ashes|Protocol variant", seen)
	require.Contains(t, seen, "promised = 1")

	const formTop = `document.querySelector(".stepper").getBoundingClientRect().top + scrollY`
	top := eval[float64](p, formTop)
	requireFormInPlace := func() { require.InDelta(t, top, eval[float64](p, formTop), 4) }

	p.tap(v, namedButton("Acceptors: one more"))
	p.awaitSizes("4 3 3")
	requireFormInPlace()
	require.NotRegexp(t, "three acceptors|T-08", p.text("h1"))
	require.NotContains(t, p.text("#story"), "three acceptors")
	p.tap(v, namedButton("Accept quorum: one fewer"))
	p.awaitSizes("4 3 2")
	p.tap(v, namedButton("Can this go wrong?"))
	share := func(name, answer string) (link string) {
		p.awaitText(".answer", answer)
		p.settle()
		// A subtest holds the clipboard only while it copies.
		t.Run(name, func(t *testing.T) {
			useClipboard(t)
			p.tap(v, namedButton("Share this answer"))
			p.awaitText("#toast", "Link copied")
			link = strings.TrimPrefix(p.clipboardText(), address+"/")
		})
		return link
	}
	safe := share("safe", safeAnswer)
	// The number of states bounds the time that the search takes, on any machine.
	require.Contains(t, p.text(".answer"), "no violation in 123,654 states")
	require.Contains(t, p.text(".answer"), "Safe means that once a value is chosen")
	requireFormInPlace()
	require.Empty(t, p.accessibilityViolations())
	p.tap(v, namedButton("Promise quorum: one fewer"))
	unsafe := share("unsafe", unsafeAnswer)
	const cause, end = "2 + 2 is not more than 4", "so both can be chosen"
	require.Contains(t, p.text(".answer"), cause)
	require.Contains(t, p.text(".answer"), end)

	for _, c := range [][3]string{
		{safe, safeAnswer, "Of 4 acceptors, 3 must promise and 2 must accept"},
		{unsafe, unsafeAnswer, "Of 4 acceptors, 2 must promise and 2 must accept"},
	} {
		p = open(t, v, c[0])
		p.awaitText(".answer", c[1])
		p.awaitText(".answer", c[2])
		for _, bound := range []string{"two ballots", "One node may crash", "Left out"} {
			require.Equal(t, c[0] == safe, strings.Contains(p.text(".answer"), bound), bound)
		}
		p.wait(fullyVisible(".answer .outcome"))
	}
	p.do(recordPositionsJS)
	p.tap(v, namedButton("Watch it go wrong"))
	p.awaitText(".happening", twoValuesChosen)
	p.awaitText(".decision", "Two values are chosen")
	p.settle()
	require.Greater(t, eval[int](p, `window.positions.size`), 3, "the run plays from its start")
	requireFormInPlace()
	require.Contains(t, p.text("#story .about"), cause)
	require.Contains(t, p.text("#story .about"), "two different values chosen")
	require.NotRegexp(t, "safe-proposal|explore|actions", p.text("h1")+p.text("#story .about"))

	// The explanation would be false for other settings.
	p.tap(v, namedButton("Promise quorum: one more"))
	p.awaitSizes("4 3 2")
	requireFormInPlace()
	require.NotRegexp(t, "goes wrong|not more than", p.text("#story"))
}

// recordPositionsJS is a script that collects the positions that the page shows from now on.
const recordPositionsJS = `const diagram = document.querySelector("#diagram");
	window.positions = new Set();
	new MutationObserver(() => window.positions.add(diagram.dataset.position))
		.observe(diagram, {attributeFilter: ["data-position"]})`

func TestFailingRunIsNotAnimatedWithReducedMotion(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#workbench")
	p.preferReducedMotion()
	p.clickOn(namedButton("Accept quorum: one fewer"))
	p.awaitSizes("3 2 1")
	p.click(".asks", "Can this go wrong?")
	p.awaitShownAnswer(unsafeAnswer)
	p.do("history.back()")
	p.awaitText(".board", unsafeAnswer)
	p.do(recordPositionsJS)
	p.clickOn(namedButton("Watch it go wrong"))
	p.awaitText(".happening", twoValuesChosen)
	require.LessOrEqual(t, eval[int](p, `window.positions.size`), 2, "only the start and the end")
}

func TestActionKeepsTheLinesThatAUserAddedToAFailingRun(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "title How Paxos goes wrong with these settings\nabout My own note.\n" +
		"protocol paxos\nproposers P1\nacceptors A1 A2 A3\nP1 proposes tea\n"
	p := open(t, desktop, linkOf(t, []byte(text))+"&at=3")
	p.crash("A1")
	p.press(".tabs", "Scenario")
	p.awaitText(".listing", "crash A1")
	require.Contains(t, eval[string](p, listingJS), "about My own note.")
}

func TestEachMainRuleIsNeededForSafety(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#workbench")
	p.click(".asks", "Can this go wrong?")
	p.awaitText(".answer", safeAnswer)
	p.click(".setup", "Rules")
	const rules = `document.querySelectorAll("#rule-menu [type=checkbox]")`
	p.wait(rules + ".length === 6")
	for _, i := range "012345" {
		box := rules + "[" + string(i) + "]"
		p.clickOn(box)
		p.awaitText(".answer", "Rule removed")
		p.awaitText(".answer", unsafeAnswer)
		p.clickOn(box)
		p.awaitText(".answer", safeAnswer)
	}
	p.clickOn(`document.querySelector("#rule-menu summary")`)
	require.Empty(t, p.accessibilityViolations())
	p.choose("answers", "early")
	p.awaitText(".answer", "An acceptor replies before its state is on disk")
	p.awaitText(".answer", unsafeAnswer)
}

func TestKnownMistakeLeadsToItsCounterexample(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "#workbench")
	p.preferReducedMotion()
	p.click(".asks", "Can this go wrong?")
	p.awaitText(".answer", safeAnswer)
	p.click(".setup", "Rules")
	p.clickOn(`document.querySelector("#rule-menu summary")`)
	p.choose("adopt", "lowest")
	p.awaitText(".answer .violated", "known mistake")
	require.NotContains(t, p.text(".answer"), "=")
	p.settle()

	p = openShared(t, phone, eval[string](p, "location.hash"))
	p.awaitText(".answer .violated", "known mistake")
	require.Empty(t, p.accessibilityViolations())
	p.tap(phone, namedButton("Watch it go wrong"))
	p.wait(element(".at-outcome"))
	p.awaitText(".ending", twoValuesChosen)
	require.Contains(t, p.text(".trail"), "L-04")
}

// choose selects a value of a protocol's option. A test cannot click the browser's own list.
func (p *tab) choose(option, value string) {
	p.t.Helper()
	p.do(`const list = document.querySelector("#rule-menu [name=` + option + `]");
		list.value = "` + value + `"; list.dispatchEvent(new Event("change"))`)
}

func TestFormAndTextStayInStep(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = `title Mine
# the real one
protocol paxos refuse=nack # not silent
proposers P1
acceptors A1..A3 # voters
schedule by-hand
P1 proposes red
deliver prepare P1 -> A1..A3
deliver promise A3 -> P1
deliver promise A1 -> P1
deliver accept P1 -> A1
expect A3.promised = 1
`
	p := open(t, desktop, linkOf(t, []byte(text))+"&view=text")
	p.click(".setup", "Rules")
	p.clickOn(`document.querySelectorAll("#rule-menu [type=checkbox]")[2]`)
	p.awaitText(".listing", "protocol textbook refuse=nack report=no # not silent")
	p.typeText("z", chromedp.KeyModifiers(kb.ModifierCtrl)) // the checkbox has the focus
	p.wait(`document.querySelectorAll("#rule-menu :checked[type=checkbox]").length === 6`)
	p.pressCtrl("y")
	p.click(".setup", "Rules (1 off)")
	p.clickOn(namedButton("Acceptors: one fewer"))
	p.awaitSizes("2 2 2")
	p.awaitToast("4 lines were shortened")
	require.Equal(t, `title Mine
# the real one
protocol textbook refuse=nack report=no # not silent
proposers P1
acceptors A1 A2 # voters
schedule by-hand
P1 proposes red
deliver prepare P1 -> A1 A2
# deliver promise A3 -> P1
deliver promise A1 -> P1
try deliver accept P1 -> A1
# expect A3.promised = 1
`, eval[string](p, listingJS))
	p.reload()
	p.awaitSizes("2 2 2")
	p.pressCtrl("z")
	p.awaitSizes("3 2 2")
	p.pressCtrl("z")
	p.wait(listingJS + " === `" + text + "`")

	// The form follows the editor, and waits while the text has an error.
	p.click("#panel", "Edit")
	p.wait(editorJS)
	p.do(editorJS + `.focus()`)
	p.typeText(kb.End, chromedp.KeyModifiers(kb.ModifierCtrl))
	p.typeText("protocol paxos quorum=3 ")
	p.awaitText(".faults", "which needs the protocol textbook")
	p.wait(`document.querySelector(".setup").disabled`)
	p.typeText(strings.Repeat("\b", len("paxos quorum=3 ")) + "textbook quorum=1 ")
	p.awaitSizes("3 1 1")
}

func TestFormOffersOnlyTheOptionsOfItsProtocol(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte("protocol two-servers\nservers S1 S2\n"+
		"clients C1\nC1 sends m1\n")))
	p.wait(namedButton("Can this go wrong?"))
	require.Empty(t, p.text(".setup"))

	p = open(t, desktop, linkOf(t, []byte("protocol rounds\nservers S1 S2 S3\n"))+"&view=text")
	p.click(".setup", "Rules")
	require.Empty(t, eval[string](p, sizesJS))
	p.awaitText("#rule-menu", "What a promise reports")
	p.choose("promise", "bare")
	p.awaitText(".listing", "protocol rounds promise=bare")
}
