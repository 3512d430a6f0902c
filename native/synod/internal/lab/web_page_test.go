package lab

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
)

func TestWebPageOpensTheMomentOfItsLink(t *testing.T) {
	page, err := webPageOf([]string{"#B-14&at=12&control=0"})
	require.NoError(t, err)
	l, err := link.Parse(page.Fragment)
	require.NoError(t, err)
	require.Equal(t, link.View{HasAt: true, At: 12, HasControl: true}, l.View)
	require.Equal(t, "A variation of B-14", page.Title)

	for _, absent := range []string{"case=99", "run=99", "control=99"} {
		_, err := webPageOf([]string{"#B-14&" + absent})
		require.ErrorContains(t, err, "does not have")
	}
}

func TestWebPageOfALessonKeepsTheLessonAndHidesItsAnswer(t *testing.T) {
	text, err := os.ReadFile("../../../../playground/lessons/template.md")
	require.NoError(t, err)
	fragment := strings.Replace(link.Link{Text: string(text)}.String(), "#s", "#l", 1)
	page, err := webPageOf([]string{"https://example.org/" + fragment})
	require.NoError(t, err)
	require.Equal(t, fragment, page.Fragment)
	preview := strings.Join(page.Explanation, " ") + string(page.Diagram)
	require.Contains(t, preview, "the only server.")
	require.Contains(t, preview, "What does Ben hear?")
	require.NotContains(t, preview, "never comes")
	require.NotContains(t, preview, "No server is left")

	page, err = webPageOf([]string{"#paxos.ballots"})
	require.NoError(t, err)
	require.Equal(t, "#paxos.ballots", page.Fragment)
}

func TestEveryLibraryScenarioHasAWebPage(t *testing.T) {
	testenv.Slow(t)
	for _, entry := range library.All() {
		page, err := webPageOf([]string{entry.ID})
		require.NoError(t, err, entry.ID)
		require.Less(t, len(page.Diagram), 400_000, entry.ID)
	}
}
