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
	const file = "../../../../playground/lessons/template.md"
	text, err := os.ReadFile(file)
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

	fromFile, err := webPageOf([]string{file})
	require.NoError(t, err)
	require.Equal(t, page, fromFile)

	page, err = webPageOf([]string{"#paxos.ballots"})
	require.NoError(t, err)
	require.Equal(t, "#paxos.ballots", page.Fragment)
}

func TestWebPageNamesUnmetExpectationsWithoutScripts(t *testing.T) {
	const header = "protocol paxos\nproposers P1\nacceptors A1 A2 A3\n"
	for body, want := range map[string]string{
		"P1 proposes tea\nrun\nexpect chosen tea\nexpect chosen milk\n": "This expectation is not met: ",
		"schedule by-hand\nexpect chosen milk\n":                        "This goal of the exercise is not met yet: ",
	} {
		page, err := webPageOf([]string{link.Link{Text: header + body}.String()})
		require.NoError(t, err)
		preview := strings.Join(page.Explanation, "\n")
		require.Regexp(t, want+".*chosen milk", preview)
		require.NotContains(t, preview, "chosen tea")
	}
}

func TestWebPageOfACounterexampleHasNoGoal(t *testing.T) {
	const text = "protocol paxos\nproposers P1\nacceptors A1\nschedule by-hand\n" +
		"forge accept(n=1 v=tea) P1 -> A1\ndeliver all accept\n" +
		"forge accept(n=2 v=milk) P1 -> A1\ndeliver all accept\nexpect chosen-once\n"
	page, err := webPageOf([]string{link.Link{Text: text}.String()})
	require.NoError(t, err)
	require.Contains(t, page.Explanation, "This expectation is not met: expect chosen-once.")
}

func TestEveryLibraryScenarioHasAWebPage(t *testing.T) {
	testenv.Slow(t)
	for _, entry := range library.All() {
		page, err := webPageOf([]string{entry.ID})
		require.NoError(t, err, entry.ID)
		require.Less(t, len(page.Diagram), 400_000, entry.ID)
		require.NotContains(t, strings.Join(page.Explanation, " "), "is not met", entry.ID)
	}
}

func TestWebPageOfASearchHoldsNoVerdict(t *testing.T) {
	const text = "protocol textbook adopt=none\nproposers P1 P2\nacceptors A1 A2 A3\n" +
		"explore numbers 1..2 values x y\nexpect safe\n"
	page, err := scenarioWebPage(&scenarioInput{text: text})
	require.NoError(t, err)
	require.Contains(t, strings.Join(page.Explanation, " "), "this page searches")
	require.Empty(t, page.Diagram)
}

func TestWebPageNamesAViolationButGivesNoAdviceToAuthors(t *testing.T) {
	for id, want := range map[string]string{"B-14": "The run violates", "M-02": "", "X-19": ""} {
		page, err := webPageOf([]string{id})
		require.NoError(t, err)
		preview := strings.Join(page.Explanation, " ")
		require.Contains(t, preview, want, id)
		require.NotRegexp(t, "has no reply|add a line|Option ", preview, id)
	}
}
