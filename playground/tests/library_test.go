package tests

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
)

// libraryIDs returns the ids of the scenarios in the library drawer, from top to bottom.
func (p *tab) libraryIDs() []string {
	return eval[[]string](p, `[...document.querySelectorAll("[aria-label=Scenarios] .entry b")]
		.map((b) => b.textContent)`)
}

func TestScenarioLibraryGroupsByTopicAndFiltersBySourceDocument(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	cards, err := library.Index()
	require.NoError(t, err)
	var byTopic, lin []string
	for _, c := range cards {
		if c.Document == "lin" {
			lin = append(lin, c.ID)
		}
	}
	slices.SortFunc(cards, func(a, b library.Card) int { return a.Rank - b.Rank })
	for _, c := range cards {
		byTopic = append(byTopic, c.ID)
	}

	p := open(t, desktop, "#M-05")
	p.openLibrary()
	require.Equal(t, byTopic, p.libraryIDs())
	p.awaitText("#library details[open] summary", "State machine replication")

	// A native select popup is not part of the page, so the test picks an option by typing.
	p.do(`document.querySelector(".source select").focus()`)
	p.typeText("L")
	p.wait(`!document.querySelector("[aria-label=Scenarios] details")`)
	require.Equal(t, lin, p.libraryIDs())
	p.clickOn(`document.querySelector("[aria-label=Scenarios] .entry")`)
	p.awaitText(".entry[aria-current]", "L-01")

	p.do(`document.querySelector(".find input").focus()`)
	p.typeText("livelock")
	p.wait(`document.querySelector(".find input").value === "livelock" &&
		document.querySelector(".found .entry b")?.textContent === "L-08"`)
	require.Subset(t, lin, p.libraryIDs())
}

func TestTypingInTheLibrarySearchesIt(t *testing.T) {
	t.Parallel()
	p := openShared(t, desktop, "#B-14")
	position := p.position()
	p.clickOn(element(".library-button"))
	p.wait(`document.activeElement.matches(".find input")`)
	p.do(`document.querySelector(".drawer-close").focus()`)
	p.typeText(kb.ArrowLeft + "paxos")
	p.wait(`document.querySelector(".find input").value === "paxos"`)
	p.typeText(kb.Escape)
	p.wait(`!document.body.matches(".drawer, .staged")`)
	require.Equal(t, position, p.position())
}
