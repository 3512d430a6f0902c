package tests

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/narrator"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
)

const firstDeliveryJS = `document.querySelector(".next-moves .delivery")`

func pillJS(label string) string {
	return `[...document.querySelectorAll(".message:has(.pill)")]
		.find((m) => m.textContent.includes("` + label + `"))?.querySelector(".pill")`
}

func discJS(name string) string {
	return `document.querySelector('#nodes [aria-label^="Select ` + name + ` "] .disc')`
}

// change taps elements of the page to read, and waits for the result of each tap.
func (p *tab) change(v viewport, elements ...string) {
	p.t.Helper()
	for _, element := range elements {
		p.tap(v, element)
		p.awaitChange()
	}
}

func (p *tab) awaitChange() {
	p.t.Helper()
	p.do("")
	p.wait(`document.querySelector(".afterword[aria-busy=false]") &&
		!document.querySelector(".setup[aria-busy=true]")`)
	p.settle()
}

// sendLink copies the link with a button, and opens it in a new profile.
func (p *tab) sendLink(v viewport, button string) *tab {
	p.t.Helper()
	p.tap(v, button)
	p.awaitToast("Link copied")
	link := p.clipboardText()
	return openShared(p.t, v, link[strings.Index(link, "#"):])
}

func (p *tab) visibleText() string { return eval[string](p, "document.body.innerText") }

func TestRecipientOfAPreventedBugIsToldWhatChanged(t *testing.T) {
	t.Parallel()
	preventAndSend(t, desktop, "Drop", "is dropped")
}

func TestBugCanBePreventedByADelayOnAPhone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	preventAndSend(t, shortPhone, "Delay until I deliver it", "is delayed")
}

func preventAndSend(t *testing.T, v viewport, action, change string) {
	useClipboard(t)
	p := openShared(t, v, "#B-14")
	p.change(v, pillJS("accept(0, v0)"), menuEntry(action))
	p.wait(fullyVisible(".run-history") + " && " + fullyVisible(".cluster-view"))
	recipient := p.sendLink(v, control("Copy link"))
	for _, page := range []*tab{p, recipient} {
		page.awaitText(".changes", "accept(0, v0) from P0 to a3 "+change)
		require.Contains(t, page.text(".ending"), onlyChosen("v1"))
		require.Contains(t, page.text(".origin"), "two values are chosen")
		require.Contains(t, page.text(".deviations"), "Only a prepare raises")
		require.Equal(t, "teaching model", page.text(".code-label"))
		require.Equal(t, "A variation of B-14 · Synod", eval[string](page, "document.title"))
		require.NotContains(t, page.visibleText(), "gets v0 chosen too")
	}
	require.Empty(t, recipient.accessibilityViolations())
	recipient.change(v, namedButton("Back to the original"))
	recipient.awaitText(".alarm", twoValuesChosen)

	for _, back := range []string{"Undo", "Back to the original"} {
		p.change(v, namedButton(back))
		require.Contains(t, p.visibleText(), "gets v0 chosen too")
		p.change(v, namedButton("Redo"))
	}
	p.do(`location.hash = "#workbench"`)
	p.awaitText(".rungs", "Based on")
	require.NotContains(t, p.text("#side"), "What goes wrong")
}

func TestRunIsNotCalledAVariationBeforeItsStepsAreKnown(t *testing.T) {
	t.Parallel()
	entry, _ := library.Find("B-14")
	server := serveWithCoreHeld(t)
	shared := link.Link{Text: entry.Text + "# a remark\n"}
	p := navigateWith(t, desktop, server.URL, shared.String(), "")
	p.awaitText("h1", "Based on B-14")
	server.release()
	p.awaitText("h1", "Accepting a ballot without raising the promise")
}

func TestVariationWithoutStepsLeadsBackToItsOriginal(t *testing.T) {
	t.Parallel()
	const header = `title Accepting a ballot without raising the promise
cites B-14 T-12 T-07
protocol textbook accept=literal accept-to=all
proposers P0 P1 P2
acceptors a1 a2 a3
words marshall
schedule by-hand
`
	p := openShared(t, desktop, linkOf(t, []byte(header)))
	p.change(desktop, namedButton("Back to the original"))
	p.awaitText(".alarm", twoValuesChosen)
}

func TestNewRunNeedsAtMostEightClicksForABallotAndItsLink(t *testing.T) {
	t.Parallel()
	useClipboard(t)
	p := open(t, shortPhone, "")
	p.change(shortPhone, `document.querySelector('.screens [href="#new"]')`,
		namedButton("P1 proposes tea"), firstDeliveryJS, firstDeliveryJS, firstDeliveryJS)
	require.Contains(t, p.text(".happening"), wordsOf(narrator.ValueChosen, "", "tea"))
	p.change(shortPhone, firstDeliveryJS)
	recipient := p.sendLink(shortPhone, namedButton("Copy link"))
	require.Contains(t, recipient.text(".ending"), onlyChosen("tea"))
	require.Equal(t, "production core", recipient.text(".code-label"))
	require.Empty(t, p.accessibilityViolations())
}

func TestRecipientOfABuiltRunReadsWhyAValueWasAdopted(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	useClipboard(t)
	p := openShared(t, desktop, "#new")
	p.change(desktop, discJS("P1"), menuEntry("Propose a value…"))
	p.typeText("soup" + kb.Enter)
	p.change(desktop, firstDeliveryJS, firstDeliveryJS, pillJS("accept(1, soup)"),
		discJS("P1"), menuEntry("Crash"), namedButton("P2 proposes milk"), firstDeliveryJS)
	p.change(desktop, pillJS("promise(2, 1, soup)"), firstDeliveryJS, namedButton("Add a title"))
	p.typeText("One <vote>" + kb.Tab + "It is enough." + kb.Tab + kb.Enter)
	p.awaitChange()
	p.reload()
	p.awaitText(".run-history", "Start again")

	p.tap(desktop, namedButton("Open in the workbench"))
	p.click(".tabs", "Scenario")
	recipient := p.sendLink(desktop, copyButton)
	require.True(t, eval[bool](recipient, readingJS))
	require.Equal(t, "One <vote>", recipient.text("h1"))
	require.Equal(t, "It is enough.", recipient.text(".about"))
	require.Contains(t, recipient.text(".happening"), wordsOf(narrator.AdoptsHighest, "P2", "soup", "milk"))
	require.Contains(t, recipient.text(".ending"),
		wordsOf(narrator.NothingChosen)+". "+wordsOf(narrator.StillDown, "P1"))
}

func TestRunCanBeChangedByKeyboard(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#B-14")
	p.typeText("m")
	for _, focused := range []string{"accept(0, v0)", "Drop"} {
		p.awaitText(".menu :focus", focused)
		p.typeText(kb.Enter)
	}
	p.awaitText(".ending", onlyChosen("v1"))

	p = openShared(t, desktop, "#new")
	p.do(namedButton("P1 proposes tea") + ".focus()")
	for range 4 {
		p.typeText(kb.Enter)
		p.awaitChange()
	}
	require.Contains(t, p.text(".ending"), onlyChosen("tea"))
}

func TestEmbedAndPictureOfAChangedRunOmitTheOriginalsText(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	entry, _ := library.Find("B-14")
	link := linkOf(t, []byte(strings.Replace(entry.Text, "try deliver", "lose", 1)))
	p := openShared(t, desktop, link)
	p.awaitText(".changes", "lose accept")
	p.do(recordDownloadsJS)
	_, picture := p.download("Save as SVG")
	stage := openShared(t, desktop, link+"&at=-1&view=stage")
	stage.awaitText(".account", "Changed from B-14")
	for _, shown := range []string{picture, stage.visibleText()} {
		require.Contains(t, shown, "A variation of B-14")
		require.Contains(t, shown, onlyChosen("v1"))
		require.NotContains(t, shown, "has seen no prepare")
	}
}

func TestChangedRunMarksItsCurrentMomentAndTheLineOfItsLostMessage(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const current = ".key-moments [aria-current]"
	entry, _ := library.Find("B-14")
	link := linkOf(t, []byte(strings.Replace(entry.Text, "try deliver", "lose", 1)))
	p := openShared(t, desktop, link)
	p.tap(desktop, namedButton(wordsOf(narrator.Proposes, "P1", "v1")+"."))
	p.awaitText(current, wordsOf(narrator.Proposes, "P1", "v1"))
	p.tap(desktop, namedButton("accept(0, v0) from P0 to a3 is lost."))
	p.awaitText(current, "is lost")
	p.wait(`document.querySelector(".cluster-view .loss") &&
		getComputedStyle(document.querySelector(".cluster-view .trail")).visibility === "visible"`)
}

func TestReadingDiagramFillsItsBoxAndHasALegend(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#M-20&at=33&view=diagram")
	p.wait(fullyVisible("#legend .key"))
	p.wait(`Math.abs(document.querySelector("#diagram").clientHeight -
		document.querySelector("#picture").clientHeight) < 8`)
	p.do(`window.labels = "";
		document.querySelector("#diagram").getContext("2d").fillText = (text) => labels += text`)
	p.typeText(kb.ArrowLeft)
	p.wait(`labels.includes("S1")`)
	require.NotContains(t, eval[string](p, "labels"), "breaks")
}

func TestDelayedMessageOfATimedRunStillArrives(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	const text = "protocol paxos\nproposers P1\nacceptors A1\nP1 proposes tea\n"
	p := openShared(t, desktop, linkOf(t, []byte(text)))
	p.change(desktop, namedButton("List the messages"), menuEntry("P1 → A1: prepare(1)"),
		menuEntry("Delay by 50 ms"))
	p.wait(pillJS("delayed"))
	require.Contains(t, p.text(".ending"), onlyChosen("tea"))
}

func TestImpossibleActionIsUndoneWithItsReason(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openShared(t, desktop, "#new")
	p.change(desktop, discJS("A1"), menuEntry("Pause"), namedButton("P1 proposes tea"),
		firstDeliveryJS, pillJS("prepare"))
	p.awaitToast("That is not possible")
	require.True(t, eval[bool](p, readingJS))
	p.wait(pillJS("prepare"))
}
