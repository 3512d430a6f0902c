package tests

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// focusedLabelJS is an expression for the label or text of the focused control.
const focusedLabelJS = `(document.activeElement === document.body ? "" :
	document.activeElement.getAttribute("aria-label") || document.activeElement.textContent.trim())`

// pressFocused focuses the element that matches a selector and, if given, a text. It then activates
// the element as a keyboard user would.
func (p *tab) pressFocused(selector, text string) {
	p.t.Helper()
	found := "[...document.querySelectorAll(`" + selector + "`)].find((b) => " +
		"b.textContent.includes(`" + text + "`))"
	p.wait(found)
	p.do("const b = " + found + "; b.focus(); b.click()")
}

func (p *tab) awaitFocus(text string) {
	p.t.Helper()
	p.wait(focusedLabelJS + ".startsWith(`" + text + "`)")
}

func TestKeyboardFocusSurvivesWhenTheFocusedButtonIsReplaced(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := navigate(t, desktop, address, linkOf(t, []byte(hugeSearchScenario)))
	p.pressFocused(".searches button", "Stop")
	p.awaitFocus("Search again")
	p.pressFocused(".searches button", "Search again")
	p.awaitFocus("Stop")
	p.pressFocused(".searches button", "Stop")
	p.awaitFocus("Search again")

	p = open(t, desktop, linkOf(t, []byte(halfQuorumScenario)))
	p.pressFocused(".searches button", "Open the shortest")
	p.awaitText("h1", "The shortest way")
	p.settle()
	require.NotEmpty(t, eval[string](p, focusedLabelJS))

	p = open(t, desktop, "")
	p.pressFocused("#panel .act", "Crash")
	p.awaitToast("Added to the scenario")
	p.settle()
	p.awaitFocus("Restart") // the page has moved to the crash, so the button offers a restart
	p.pressFocused("#tables thead button", "2")
	p.pressFocused("#panel .jump", "Close")
	require.NotEmpty(t, eval[string](p, focusedLabelJS))
	p.press(".tabs", "Scenario")
	p.pressFocused(".textbar button", "Edit")
	p.wait(`document.activeElement.matches(".editor")`)
}

func TestSkipToContentLinkKeepsTheCurrentRunOpen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, "")
	title := p.openEntry("M-05")
	link := eval[string](p, `location.hash`)
	p.pressFocused(".skip", "")
	p.awaitFocus("Inspect")
	p.settle()
	require.Equal(t, title, p.text("h1"))
	require.Equal(t, link, eval[string](p, `location.hash`))
}

func TestButtonInAnErrorMessageMovesFocusToTheScenarioTab(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := navigate(t, desktop, address, linkOf(t, []byte(invalidScenario)))
	p.pressFocused(".board button", "Show the scenario")
	p.awaitFocus("Scenario")
}

func TestLibraryOverlayTakesTheFocus(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, phone, "")
	openLibrary := func() {
		p.pressFocused(".screens > button", "Explore")
		p.pressFocused(".library-button", "Library")
		p.awaitFocus("Close the library")
	}
	openLibrary()
	require.True(t, eval[bool](p, `document.querySelector("#stage").inert`))
	p.pressFocused(".drawer-close", "")
	p.awaitFocus("Explore")
	require.False(t, eval[bool](p, `document.querySelector("#stage").inert`))
	openLibrary()
	p.do(`document.querySelector("nav details").open = true`)
	p.pressFocused(".entry", "A single server executes")
	p.awaitText("h1", "A single server")
	p.settle()
	p.awaitFocus("Explore")
}

func TestNodesInALessonAreKeyboardAccessible(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "#paxos.2")
	p.preferReducedMotion()
	p.do(`document.querySelector("#nodes [aria-label*=Oslo]").focus()`)
	p.pressEnter()
	p.wait(`document.activeElement.closest(".menu")`)
	p.press(".menu", "Crash")
	p.wait(`document.querySelector(".lesson.met")`)
}

func TestMessageArrowsInALessonAreKeyboardAccessible(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, byKey := range []bool{true, false} {
		p := open(t, desktop, "#paxos.1")
		p.preferReducedMotion()
		p.pressFocused(".option", "Rome has 250")
		if byKey {
			p.typeText("m")
		} else {
			for tabs := 0; eval[string](p, focusedLabelJS) != "Choose a message"; tabs++ {
				require.Less(t, tabs, 20, "Tab does not reach the button")
				p.typeText("\t")
			}
			p.pressEnter()
		}
		p.focusMenuItem("Ben → Rome")
		p.pressEnter()
		p.focusMenuItem("Deliver now")
		p.pressEnter()
		p.wait(`document.querySelector(".lesson.met")`)
	}
}

// focusMenuItem waits until the menu has an item that begins with the given text, and then moves
// the focus down to that item.
func (p *tab) focusMenuItem(item string) {
	p.t.Helper()
	p.awaitText(".menu", item)
	p.wait(`document.activeElement.closest(".menu")`)
	for range eval[int](p, `document.querySelectorAll(".menu button").length`) {
		if strings.HasPrefix(eval[string](p, focusedLabelJS), item) {
			return
		}
		p.typeText(kb.ArrowDown)
	}
	require.Fail(p.t, "the arrow keys do not reach "+item)
}

func TestEnterKeyOpensTheBestMatchOfALibrarySearch(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, "")
	p.openLibrary()
	p.do(`document.querySelector(".find input").focus()`)
	p.typeText("M-05")
	p.pressEnter()
	p.awaitText(".entry[aria-current]", "M-05")
}
