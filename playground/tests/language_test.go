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

// list is an expression for the editor's autocomplete list, and chosen is one for the word that
// Enter would accept. While the core processes the latest keystroke, the previous list stays open
// but is disabled, and Enter accepts nothing.
const (
	list = `document.querySelector(".editor")?.shadowRoot
		?.querySelector(".cm-tooltip-autocomplete")`
	chosen = `(` + list + `?.querySelector(":not(.cm-tooltip-autocomplete-disabled) > ul > " +
		"li[aria-selected] .cm-completionLabel")?.textContent ?? "")`
)

// keys types text into the focused element.
func (p *tab) keys(text string, how ...chromedp.KeyOption) {
	p.t.Helper()
	require.NoError(p.t, chromedp.Do(p.ctx, chromedp.KeyEvent(text, how...)))
}

// enter presses Enter as a real keyboard does, so the page can prevent the default action.
func (p *tab) enter() {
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

// take types the beginning of a word, and accepts the word from the autocomplete list.
func (p *tab) take(typed, word string) {
	p.t.Helper()
	p.keys(typed)
	p.wait(chosen + ` === "` + word + `"`)
	time.Sleep(100 * time.Millisecond) // the list ignores Enter just after it has opened
	p.enter()
	p.wait(`document.querySelector(".editor").shadowRoot.querySelector(".cm-activeLine").textContent
		.trimEnd().endsWith("` + word + `")`)
}

// begin starts a new scenario from a template.
func (p *tab) begin(name string) {
	p.t.Helper()
	p.press(".textbar", "New")
	p.wait(`document.querySelector(".begin[open]")`)
	p.do(`[...document.querySelectorAll(".begin li button")].find((b) =>
		b.querySelector("b").textContent === "` + name + `").click()`)
	p.wait(content)
}

func TestScenarioCanBeWrittenWithCompletionAlone(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desk, "")
	p.press(".tabs", "Scenario")
	p.begin("Minimal")
	p.wait(`document.querySelector(".editor").shadowRoot.getSelection?.().toString() === "red" ||
		getSelection().toString() === "red"`)
	p.shows(".reference .here", "starts a round")
	p.keys("a", chromedp.KeyModifiers(2)) // Ctrl+A selects all
	p.keys("\b")
	p.take("pro", "protocol")
	p.wait(list)
	p.keys("mul")
	p.wait(chosen + ` === "multi-paxos"`)
	require.Contains(t, eval[string](p, list+`.textContent`), "Multi-Paxos, the production replica")
	p.keys("\b\b\b")
	p.take("pax", "paxos")
	p.enter()
	p.take("ser", "servers")
	p.take("", "S1..S5")
	p.enter()
	p.keys("S2 ")
	p.take("pr", "proposes")
	p.keys("red")
	p.enter()
	p.take("exp", "expect")
	p.take("chosen-", "chosen-once")
	p.enter()
	p.take("exp", "expect")
	p.keys("chosen ")
	p.take("", "red")
	p.wait(`document.querySelector(".textbar").textContent.includes("5 lines")`)
	p.settle()
	p.press(".tabs", "Inspect")
	p.shows(".expectations", "expect chosen red")
	require.Zero(t, eval[int](p, `document.querySelectorAll(".expectations .violated").length`))
}

func TestEveryScenarioTemplateRunsAndIsCanonicallyFormatted(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desk, "")
	p.press(".tabs", "Scenario")
	p.press(".textbar", "New")
	names := eval[[]string](p, `[...document.querySelectorAll(".begin b")]
		.map((b) => b.textContent)`)
	require.Len(t, names, 7)
	require.Empty(t, p.axe())
	p.press(".begin", "")
	for _, name := range names {
		p.begin(name)
		// Wait until the editor has selected the words that the user is meant to replace. It does
		// so only after the core has formatted the template.
		p.wait(`document.querySelector(".editor").shadowRoot.querySelector(
			".cm-selectionBackground")`)
		p.settle()
		require.Empty(t, p.text(".faults"), name)
		require.Zero(t, eval[int](p, `document.querySelectorAll("[role=alert]").length`), name)
	}
	require.Empty(t, p.axe())
}

func TestReferencePanelFindsAndInsertsStatements(t *testing.T) {
	t.Parallel()
	p := open(t, phone, "")
	p.press(".tabs", "Scenario")
	p.begin("Two proposers")
	p.wait(`document.querySelector(".reference")`)
	p.do(`const s = document.querySelector(".reference input"); s.value = "memory";
		s.dispatchEvent(new Event("input"))`)
	p.shows(".reference [role=status]", "1 found")
	p.do(`document.querySelector(".reference li .insert").click()`)
	p.wait(content + `.textContent.includes("crash P1 P2")`)
	require.Empty(t, eval[[]string](p, apart))
	require.Empty(t, p.axe())
}
