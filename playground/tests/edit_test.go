package tests

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
)

// lineCountJS is an expression for the number of scenario lines that the panel shows.
const lineCountJS = `document.querySelectorAll(".listing .line").length`

// traceHashPattern is a regular expression that matches a trace hash.
const traceHashPattern = `^[0-9a-f]{16,}$`

func TestDroppingAMessageUpdatesTheScenarioAndItsLink(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.wait(lineCountJS)
	before := eval[int](p, lineCountJS)
	require.Positive(t, before)
	p.press(".tabs", "Inspect")
	p.wait(textOf("#trace-hash"))
	whole := p.text("#trace-hash")
	require.Regexp(t, traceHashPattern, whole)
	p.goTo(1)
	for !strings.Contains(eval[string](p, sliderTextJS), " sends ") {
		p.goTo(p.position() + 1)
	}
	at := p.position()
	p.press("#panel", "Drop")
	p.settle()
	require.Equal(t, 2, eval[int](p, `document.querySelectorAll(".branch").length`))
	require.Greater(t, p.position(), at)
	at = p.position()
	p.awaitText(".happening", "is lost")
	hash := p.text("#trace-hash")
	require.Regexp(t, traceHashPattern, hash)
	require.NotEqual(t, whole, hash)
	p.press(".tabs", "Scenario")
	require.Equal(t, before+1, eval[int](p, lineCountJS))

	p.press(".tabs", "Inspect")
	p.settle()
	link := eval[string](p, `location.hash`)
	again := open(t, phone, link)
	require.Equal(t, hash, again.text("#trace-hash"))
	require.Equal(t, at, again.position())
}

func TestInjectedCrashCanBeUndoneAndRedoneAndSurvivesReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.keepToasts()
	p.goTo(2)
	p.do(`const crash = [...document.querySelectorAll("#panel button")]
		.find((b) => b.textContent.trim() === "Crash");
		crash.click(); crash.click()`)
	p.settle()
	require.Equal(t, 2, eval[int](p, `document.querySelectorAll(".branch").length`))
	p.awaitText(".happening", "crashes")
	p.wait(`document.querySelector("#tables th.down")`)
	p.press("#panel", "Restart")
	p.settle()
	p.awaitText(".happening", "restarts")
	require.Equal(t, 3, eval[int](p, `document.querySelectorAll(".branch").length`))

	p.press("#toast", "Undo")
	p.settle()
	p.awaitText(".happening", "crashes")
	p.do(`document.activeElement.blur()`)
	p.pressCtrl("z")
	p.settle()
	p.awaitText(".branch[aria-pressed=true]", "original")
	require.Equal(t, 2, p.position())
	p.pressCtrl("y")
	p.settle()
	p.awaitText(".branch[aria-pressed=true]", "+ crash")

	hash := p.text("#trace-hash")
	p.reload()
	require.Equal(t, hash, p.text("#trace-hash"))
	require.Equal(t, 3, eval[int](p, `document.querySelectorAll(".branch").length`))
	p.press(".branches", "+ restart 1")
	p.settle()
	p.awaitText(".happening", "restarts")
}

func TestRedoSurvivesAnImmediateReload(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(2)
	p.press("#panel", "Crash")
	p.settle()
	hash, position := p.text("#trace-hash"), p.position()
	p.pressCtrl("z")
	p.settle()
	p.awaitText(".branch[aria-pressed=true]", "original")

	// Block URL updates, so that the reload happens before the URL changes even on a slow machine.
	p.do(`history.replaceState = () => {}`)
	p.pressCtrl("y")
	p.reload()
	p.awaitText(".branch[aria-pressed=true]", "+ crash")
	require.Equal(t, hash, p.text("#trace-hash"))
	require.Equal(t, position, p.position())
}

func TestEditorTextSurvivesNavigation(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.goTo(2)
	p.press("#panel", "Crash")
	p.settle()
	p.press(".tabs", "Scenario")
	p.press(".textbar", "Edit")
	p.wait(editorJS)
	typed := func(line string) {
		p.do(editorJS + `.focus(); getSelection().collapse(` + editorJS + `.firstChild, 0);
			document.execCommand("insertText", false, "about ` + line + `\n")`)
	}
	branch := func(name string) { p.press(".branches", name); p.settle() }
	typed("Typed on the branch.")
	branch("original")
	require.NotContains(t, p.text(".about"), "Typed")
	typed("Typed on the origin.")
	p.openEntry("M-05")
	require.Empty(t, p.text(".branches"))
	p.do(`history.back()`)
	p.awaitText(".about", "Typed on the origin.")
	p.settle()
	branch("+ crash 1")
	p.awaitText(".about", "Typed on the branch.")
	branch("original")
	require.NotContains(t, p.text(".about"), "Typed")
}

func TestEditorTextSurvivesNavigatingAwayBeforeItIsSimulated(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "Edit")
	p.wait(editorJS)
	p.do(`window.held = []; window.post = Worker.prototype.postMessage;
		Worker.prototype.postMessage = function (...what) {
			held.push(() => post.apply(this, what));
		}; ` + editorJS + `.focus(); getSelection().collapse(` + editorJS + `.firstChild, 0);
		document.execCommand("insertText", false, "about Typed just now.\n")`)
	p.wait(`held.length`) // the page has asked to run the text, but the request is held back
	p.do(`[...document.querySelectorAll(".entry")].find((e) =>
			e.querySelector("b").textContent === "M-05").click();
		Worker.prototype.postMessage = post; held.forEach((send) => send())`)
	p.awaitText("h1", "Two replicas diverge")
	p.settle()
	p.do(`history.back()`)
	p.awaitText(".about", "Typed just now.")
}

func TestInjectingACrashForksTheRunAndKeepsTheOriginal(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.wait(textOf("#trace-hash"))
	whole := p.text("#trace-hash")
	p.goTo(2)
	p.press("#panel", "Crash")
	p.settle()
	require.Equal(t, 2, eval[int](p, `document.querySelectorAll(".branch").length`))
	require.Regexp(t, traceHashPattern, p.text("#trace-hash"))
	require.NotEqual(t, whole, p.text("#trace-hash"))
	p.do(`document.querySelector(".branch").click()`)
	p.settle()
	require.Equal(t, whole, p.text("#trace-hash"))
	require.Equal(t, 2, p.position())
}

func TestEditorRerunsOnEditAndMarksErrorLines(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "Edit")
	p.wait(editorJS)
	p.do(editorJS + `.focus(); getSelection().collapse(` + editorJS + `.firstChild, 0);
		document.execCommand("insertText", false, "about An edited run.\n")`)
	p.wait(`document.querySelector(".about")?.textContent.includes("An edited run.")`)
	p.settle()
	p.do(editorJS + `.focus(); document.execCommand("insertText", false, "crahs 1\n")`)
	p.wait(`document.querySelector(".faults")?.textContent.includes("crahs")`)
	p.wait(`document.querySelector(".editor").shadowRoot.querySelector(".cm-lintRange-error")`)
	p.awaitText(".faults", "Line ")
}

// invalidScenario is a scenario with two errors.
const invalidScenario = "title broken\nprotocol two-servers\nservers S1 S2\nclients C1\n" +
	"C1 sendz m1\nS9 crash\n"

func TestInvalidScenarioShowsItsErrorsAndCanBeSharedByURL(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, phone} {
		p := navigate(t, v, address, linkOf(t, []byte(invalidScenario)))
		p.awaitText("#board", "2 errors")
		p.awaitText("#board", "C1 sendz m1")
		p.awaitText("#board", "did you mean")
		p.awaitText("h1", "cannot run")
		require.Empty(t, eval[[]string](p, misplacedRegionsJS))
		require.Empty(t, p.accessibilityViolations())
		p.wait(`document.body.dataset.address === "current"`)
		again := navigate(t, v, address, eval[string](p, `location.hash`))
		again.awaitText("#board", "C1 sendz m1")
		p.press(".board", "Show the scenario")
		p.awaitText(".listing", "C1 sendz m1")
		p.openEntry("M-05")
		require.Empty(t, p.text("#board"))
		p.do(`history.back()`)
		p.awaitText("#board", "2 errors")
		require.Zero(t, p.eventCount(), "nothing is left of the run before")
	}
}

func TestEditorFormatsAScenarioCanonically(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "Edit")
	p.wait(editorJS)
	p.do(editorJS + `.focus(); getSelection().collapse(` + editorJS + `.firstChild, 0);
		document.execCommand("insertText", false, "note \"before all headers\"\n")`)
	entry, _ := library.Find("K-15")
	p.awaitText(".textbar", strconv.Itoa(strings.Count(entry.Text, "\n")+1)+" lines")
	p.settle()
	require.Contains(t, eval[string](p, firstLineJS), "note")
	p.do(editorJS + `.blur()`)
	p.press(".textbar", "Format")
	p.settle()
	p.wait(firstLineJS + `.startsWith("title ")`)
	canonical := eval[string](p, `location.hash`)
	p.press(".textbar", "Format")
	p.settle()
	require.Equal(t, canonical, eval[string](p, `location.hash`))
}

// These are expressions for the editor's content and for its first line.
const (
	editorJS    = `document.querySelector(".editor")?.shadowRoot?.querySelector(".cm-content")`
	firstLineJS = editorJS + `.firstElementChild.textContent`
)

func TestNodeMenuOffersTheAvailableActions(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.do(`const c = document.querySelector("#diagram"), b = c.getBoundingClientRect();
		for (let y = 40; y < b.height && !document.querySelector(".menu"); y += 6)
			c.dispatchEvent(new MouseEvent("contextmenu", {clientX: b.left + 20, clientY: b.top + y,
				bubbles: true, cancelable: true}))`)
	p.wait(`document.querySelector(".menu [role=menuitem]") === document.activeElement`)
	p.awaitText(".menu", "Crash")
	p.do(`document.activeElement.dispatchEvent(
		new KeyboardEvent("keydown", {key: "Escape", bubbles: true}))`)
	p.wait(`!document.querySelector(".menu")`)
}
