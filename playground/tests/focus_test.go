package tests

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// focused is an expression for the label or text of the focused control.
const focused = `(document.activeElement === document.body ? "" :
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

func (p *tab) focuses(text string) {
	p.t.Helper()
	p.wait(focused + ".startsWith(`" + text + "`)")
}

func TestKeyboardFocusSurvivesWhenTheFocusedButtonIsReplaced(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := navigate(t, desk, address, linkOf(t, []byte(endless)))
	p.pressFocused(".searches button", "Stop")
	p.focuses("Search again")
	p.pressFocused(".searches button", "Search again")
	p.focuses("Stop")
	p.pressFocused(".searches button", "Stop")
	p.focuses("Search again")

	p = open(t, desk, linkOf(t, []byte(half)))
	p.pressFocused(".searches button", "Open the shortest")
	p.shows("h1", "The shortest way")
	p.settle()
	require.NotEmpty(t, eval[string](p, focused))

	p = open(t, desk, "")
	p.pressFocused("#panel .act", "Crash")
	p.said("Added to the scenario")
	p.settle()
	p.focuses("Restart") // the page has moved to the crash, so the button offers a restart
	p.pressFocused("#tables thead button", "2")
	p.pressFocused("#panel .jump", "Close")
	require.NotEmpty(t, eval[string](p, focused))
	p.press(".tabs", "Scenario")
	p.pressFocused(".textbar button", "Edit")
	p.wait(`document.activeElement.matches(".editor")`)
}

func TestSkipToContentLinkKeepsTheCurrentRunOpen(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desk, "")
	title := p.openEntry("M-05")
	link := eval[string](p, `location.hash`)
	p.pressFocused(".skip", "")
	p.focuses("Inspect")
	p.settle()
	require.Equal(t, title, p.text("h1"))
	require.Equal(t, link, eval[string](p, `location.hash`))
}

func TestShowScenarioButtonOfAnErrorMovesFocusToTheScenarioTab(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := navigate(t, desk, address, linkOf(t, []byte(mistaken)))
	p.pressFocused(".board button", "Show the scenario")
	p.focuses("Scenario")
}

func TestLibraryOverlayTakesTheFocus(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, phone, "")
	p.pressFocused("#top button", "")
	p.focuses("Close the library")
	require.True(t, eval[bool](p, `document.querySelector("#stage").inert`))
	p.pressFocused(".drawer-close", "")
	p.focuses("Library")
	require.False(t, eval[bool](p, `document.querySelector("#stage").inert`))
	p.pressFocused("#top button", "")
	p.focuses("Close the library")
	p.do(`document.querySelector("nav details").open = true`)
	p.pressFocused(".entry", "A single server executes")
	p.shows("h1", "A single server")
	p.settle()
	p.focuses("Library")
}

func TestNodesInALessonAreKeyboardAccessible(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "#paxos.2")
	p.calmly()
	p.do(`document.querySelector("#nodes [aria-label*=Oslo]").focus()`)
	p.enter()
	p.wait(`document.activeElement.closest(".menu")`)
	p.press(".menu", "Crash")
	p.wait(`document.querySelector(".lesson.met")`)
}

func TestMessageArrowsInALessonAreKeyboardAccessible(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, byKey := range []bool{true, false} {
		p := open(t, desk, "#paxos.1")
		p.calmly()
		p.pressFocused(".option", "Rome has 250")
		if byKey {
			p.keys("m")
		} else {
			for tabs := 0; eval[string](p, focused) != "Choose a message"; tabs++ {
				require.Less(t, tabs, 20, "Tab does not reach the button")
				p.keys("\t")
			}
			p.enter()
		}
		p.walkTo("Ben → Rome")
		p.enter()
		p.walkTo("Deliver now")
		p.enter()
		p.wait(`document.querySelector(".lesson.met")`)
	}
}

// walkTo waits until the menu has an item that begins with the given text, and then moves the focus
// down to that item.
func (p *tab) walkTo(item string) {
	p.t.Helper()
	p.shows(".menu", item)
	p.wait(`document.activeElement.closest(".menu")`)
	for range eval[int](p, `document.querySelectorAll(".menu button").length`) {
		if strings.HasPrefix(eval[string](p, focused), item) {
			return
		}
		p.keys(kb.ArrowDown)
	}
	require.Fail(p.t, "the arrow keys do not reach "+item)
}

func TestEnterKeyOpensTheBestMatchOfALibrarySearch(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "")
	p.openLibrary()
	p.do(`document.querySelector(".find input").focus()`)
	p.keys("M-05")
	p.enter()
	p.shows(".entry[aria-current]", "M-05")
}
