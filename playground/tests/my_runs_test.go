package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// openLibrary opens the library with its button in the header.
func (p *tab) openLibrary() {
	p.t.Helper()
	p.clickOn(`document.querySelector(".library-button")`)
	p.wait(fullyVisible("#library .find"))
}

// crash crashes a node at the current position.
func (p *tab) crash(node string) {
	p.t.Helper()
	p.press("#tables", node)
	p.press("#panel", "Crash")
	p.awaitText(".happening", node+" crashes")
	p.settle()
}

const savedRuns = `document.querySelectorAll(".my-runs .open").length`

func TestSavedRunsListKeepsAnEditedRunAcrossVisits(t *testing.T) {
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(twoProposers))+"&at=3")
	p.openLibrary()
	require.Zero(t, eval[int](p, savedRuns), "opening a link is not work")
	p.crash("A1")
	p.reload()
	p.crash("A2")
	require.Equal(t, 1, eval[int](p, savedRuns), "a reload continues the same entry")
	hash := p.text("#trace-hash")

	p.do(`sessionStorage.clear(); location.hash = "#K-15"`)
	p.awaitText(".entry[aria-current]", "K-15")
	p.settle()
	p.reload()
	p.openLibrary()
	require.Equal(t, 1, eval[int](p, savedRuns))
	p.clickOn(`document.querySelector(".my-runs [title=Rename]")`)
	p.wait(`document.activeElement.matches(".my-runs input")`)
	p.typeText("Two down")
	p.click(".my-runs", "Save")
	p.awaitText(".my-runs .open", "Two down")
	p.clickOn(`document.querySelector(".my-runs [title=Delete]")`)
	p.wait(savedRuns + " === 0")
	p.click(".my-runs", "Undo")
	p.clickOn(`document.querySelector(".my-runs .open")`)
	p.awaitText("#trace-hash", hash)
	p.awaitText(".my-runs [aria-current]", "Two down")
	require.Empty(t, p.accessibilityViolations())
}

func TestSavedRunsListKeepsABranchAfterTheUserLeavesIt(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(twoProposers))+"&at=3")
	p.crash("A1")
	p.click(".branches", "original")
	p.settle()
	p.crash("A2")
	require.Equal(t, 2, eval[int](p, savedRuns))
}

func TestSavedRunsListSaysWhenItCannotSave(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := open(t, desktop, linkOf(t, []byte(twoProposers))+"&at=3")
	p.do(`for (let i = 0; i < 100; i++) localStorage.setItem("synod.run." + i, "damaged")`)
	p.crash("A1")
	p.awaitToast("Your latest changes are not saved: the list is limited to 100 runs")
	p.openLibrary()
	p.clickOn(`document.querySelector(".my-runs [title=Delete]")`)
	p.wait(`document.querySelector(".my-runs [aria-current]") &&
		!document.querySelector(".my-runs .bad")`)
}
