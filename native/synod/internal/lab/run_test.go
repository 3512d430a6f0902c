package lab

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

func pictureOf(t *testing.T, source string, f runFlags) string {
	t.Helper()
	var out strings.Builder
	f.svg = true
	require.NoError(t, f.run(&out, source))
	return out.String()
}

func TestPictureOfASearchShowsWhatItFound(t *testing.T) {
	const search = `protocol textbook quorum=1
proposers P1 P2
acceptors A1 A2
explore numbers 1..2 values a b
`
	name := filepath.Join(t.TempDir(), "search.synod")
	for expectations, want := range map[string]string{
		"":                             ">breaks ",
		"expect safe chosen-once":      ">breaks chosen-once<",
		"expect violation chosen-once": ">breaks chosen-once<",
		"expect violation safe-proposal\nexpect safe chosen-once": ">breaks chosen-once<",
		"expect reachable chosen a\nexpect unreachable chosen b":  "way to chosen b",
		"expect reachable chosen a":                               "way to chosen a",
	} {
		testenv.WriteFile(t, name, []byte(search+expectations))
		picture := pictureOf(t, name, runFlags{})
		require.Contains(t, picture, want, expectations)
		require.Contains(t, picture, ">accept(", expectations)

		link := regexp.MustCompile(`<metadata>(.*)</metadata>`).FindStringSubmatch(picture)[1]
		require.Equal(t, picture, pictureOf(t, link, runFlags{}), "its link opens the drawn run")
	}

	require.NotContains(t, pictureOf(t, name, runFlags{protocol: "paxos"}), ">breaks ")
}

func TestReportPrintsTheAnswerToAQuestionAboutVotes(t *testing.T) {
	for _, votes := range []string{"(1,x) (3,x) none", "(1,x) (2,y) (3,z)"} {
		text := "protocol paxos\nproposers P1\nacceptors A1..A3\nexplore votes " + votes
		file, err := scenario.Parse("", text, scenario.Known())
		require.NoError(t, err)
		r, err := runForReport(file, scenario.Choice{})
		require.NoError(t, err)
		var out strings.Builder
		r.print(&out)

		printed := strings.Join(strings.Fields(out.String()), " ")
		a := r.verdict.First.Searches[0].Answers()[0]
		for _, part := range []string{a.Givens, a.Headline, a.Reasons[0].Text, a.Outlook, a.Way} {
			require.Contains(t, printed, strings.Join(strings.Fields(part), " "))
		}
		require.NotContains(t, printed, "Final state", "that state is not the one in question")
	}
}
