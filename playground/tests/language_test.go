package tests

import (
	"context"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// completionListJS is an expression for the editor's autocomplete list, and selectedCompletionJS is
// one for the word that Enter would accept. While the core processes the latest keystroke, the
// previous list stays open but is disabled, and Enter accepts nothing.
const (
	completionListJS = `document.querySelector(".editor")?.shadowRoot
		?.querySelector(".cm-tooltip-autocomplete")`
	selectedCompletionJS = `(` + completionListJS +
		`?.querySelector(":not(.cm-tooltip-autocomplete-disabled) > ul > " +
		"li[aria-selected] .cm-completionLabel")?.textContent ?? "")`
)

// typeText types text into the focused element.
func (p *tab) typeText(text string, how ...chromedp.KeyOption) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(text, how...)))
}

// pressEnter presses Enter as a real keyboard does, so the page can prevent the default action.
func (p *tab) pressEnter() {
	p.t.Helper()
	press := func(kind input.DispatchKeyEventType) chromedp.Action[chromedp.Void] {
		return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
			_, err := cdp.Call(ctx, t, input.DispatchKeyEvent, input.DispatchKeyEventParams{
				Type: kind, Key: "Enter", Code: "Enter", Text: "\r", WindowsVirtualKeyCode: 13})
			return err
		})
	}
	require.NoError(p.t, chromedp.Do(p.ctx, press("keyDown"), press("keyUp")))
}

// autocomplete types the beginning of a word, and accepts the word from the autocomplete list.
func (p *tab) autocomplete(typed, word string) {
	p.t.Helper()
	p.typeText(typed)
	p.wait(selectedCompletionJS + ` === "` + word + `"`)
	time.Sleep(100 * time.Millisecond) // the list ignores Enter just after it has opened
	p.pressEnter()
	p.wait(`document.querySelector(".editor").shadowRoot.querySelector(".cm-activeLine").textContent
		.trimEnd().endsWith("` + word + `")`)
}

// newScenario starts a new scenario from a template.
func (p *tab) newScenario(name string) {
	p.t.Helper()
	p.press(".textbar", "New")
	p.wait(`document.querySelector(".begin[open]")`)
	p.do(`[...document.querySelectorAll(".begin li button")].find((b) =>
		b.querySelector("b").textContent === "` + name + `").click()`)
	p.wait(editorJS)
}

func TestScenarioCanBeWrittenWithAutocompleteAlone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.newScenario("Minimal")
	p.wait(`document.querySelector(".editor").shadowRoot.getSelection?.().toString() === "red" ||
		getSelection().toString() === "red"`)
	p.awaitText(".reference .here", "starts a round")
	p.typeText("a", chromedp.KeyModifiers(2)) // Ctrl+A selects all
	p.typeText("\b")
	p.autocomplete("pro", "protocol")
	p.wait(completionListJS)
	p.typeText("mul")
	p.wait(selectedCompletionJS + ` === "multi-paxos"`)
	require.Contains(t, eval[string](p, completionListJS+`.textContent`),
		"Multi-Paxos, the production replica")
	p.typeText("\b\b\b")
	p.autocomplete("pax", "paxos")
	p.pressEnter()
	p.autocomplete("ser", "servers")
	p.autocomplete("", "S1..S5")
	p.pressEnter()
	p.typeText("S2 ")
	p.autocomplete("pr", "proposes")
	p.typeText("red")
	p.pressEnter()
	p.autocomplete("exp", "expect")
	p.autocomplete("chosen-", "chosen-once")
	p.pressEnter()
	p.autocomplete("exp", "expect")
	p.typeText("chosen ")
	p.autocomplete("", "red")
	p.wait(`document.querySelector(".textbar").textContent.includes("5 lines")`)
	p.settle()
	p.press(".tabs", "Inspect")
	p.awaitText(".expectations", "expect chosen red")
	require.Zero(t, eval[int](p, `document.querySelectorAll(".expectations .violated").length`))
}

func TestEveryScenarioTemplateRunsAndIsCanonicallyFormatted(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "New")
	names := eval[[]string](p, `[...document.querySelectorAll(".begin b")]
		.map((b) => b.textContent)`)
	require.Len(t, names, 3)
	require.Empty(t, p.accessibilityViolations())
	p.press(".begin", "")
	for _, name := range names {
		p.newScenario(name)
		// Wait until the editor has selected the words that the user is meant to replace. It does
		// so only after the core has formatted the template.
		p.wait(`document.querySelector(".editor").shadowRoot.querySelector(
			".cm-selectionBackground")`)
		p.settle()
		require.Empty(t, p.text(".faults"), name)
		require.Zero(t, eval[int](p, `document.querySelectorAll("[role=alert]").length`), name)
	}
	require.Empty(t, p.accessibilityViolations())
}

func TestReferencePanelFindsAndInsertsStatements(t *testing.T) {
	t.Parallel()
	p := open(t, phone, "")
	p.press(".tabs", "Scenario")
	p.newScenario("A hundred runs")
	p.wait(`document.querySelector(".reference")`)
	p.do(`const s = document.querySelector(".reference input"); s.value = "memory";
		s.dispatchEvent(new Event("input"))`)
	p.awaitText(".reference [role=status]", "1 found")
	p.do(`document.querySelector(".reference li .insert").click()`)
	p.wait(editorJS + `.textContent.includes("crash P1 P2")`)
	require.Empty(t, eval[[]string](p, misplacedRegionsJS))
	require.Empty(t, p.accessibilityViolations())
}
