package lessons

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// eachPage runs a test for every page of every path, and for the one that README.md shows.
func eachPage(t *testing.T, test func(t *testing.T, page Page)) {
	t.Helper()
	paths, err := All()
	require.NoError(t, err)
	manual, err := os.ReadFile("README.md")
	require.NoError(t, err)
	_, shown, _ := strings.Cut(string(manual), "````markdown\n")
	shown, _, _ = strings.Cut(shown, "````")
	example, err := parse("0-example.md", shown)
	require.NoError(t, err)
	paths = append(paths, example)
	for _, path := range paths {
		require.NotEmpty(t, path.Pages, path.Name)
		for _, page := range path.Pages {
			t.Run(path.Name+"/"+page.Title, func(t *testing.T) { test(t, page) })
		}
	}
}

// outcome runs a text. It returns what the run expects and does not find, and the event at which
// the page opens it.
func outcome(t *testing.T, text string) (unmet []string, opens int) {
	t.Helper()
	f, err := scenario.Parse("run", text, scenario.Known())
	require.NoError(t, err)
	described := struct{ OpenAt int }{}
	v, err := scenario.RunFile(f, scenario.Choice{First: func(r *scenario.Run) {
		require.NoError(t, json.Unmarshal(r.AppendDescription(nil), &described))
	}})
	require.NoError(t, err)
	for _, o := range v.First.Expectations {
		// A `when` whose turn never came waits for the deed; the page judges only claims.
		if !o.Met && strings.HasPrefix(o.Expect.Text, "expect ") {
			unmet = append(unmet, o.Expect.Text+": "+o.Detail)
		}
	}
	return unmet, described.OpenAt
}

func TestEachGoalIsMetByItsDeedAndNotBefore(t *testing.T) {
	eachPage(t, func(t *testing.T, page Page) {
		unmet, opens := outcome(t, page.Run)
		require.NotEmpty(t, unmet, "the goal is met before anybody has done anything")
		require.GreaterOrEqual(t, opens, 0, "`open here` is missing")
		text, err := scenario.Record(page.Run, 0, page.Deed, opens)
		require.NoError(t, err)
		unmet, _ = outcome(t, text)
		require.Empty(t, unmet, "the deed does not meet the goal")
	})
}

var endOfSentence = regexp.MustCompile(`[.?!]( |$)`)

func TestEachPageIsReadInAMoment(t *testing.T) {
	eachPage(t, func(t *testing.T, page Page) {
		require.LessOrEqual(t, len(page.Title), 40)
		told := endOfSentence.Split(strings.TrimSpace(page.Say+" "+page.So), -1)
		require.LessOrEqual(t, len(told)-1, 3, "at most three sentences")
		for _, sentence := range append(told, page.Do, page.Goal) {
			require.LessOrEqual(t, len(sentence), 100, sentence)
		}
		for _, said := range []string{page.Say, page.Do, page.Goal, page.So} {
			require.Regexp(t, `^[A-Z"].*[.?!]$`, said)
		}
	})
}

// A note stays in the picture whatever the learner does next, so it must not predict anything.
func TestNoNotePredictsTheFuture(t *testing.T) {
	eachPage(t, func(t *testing.T, page Page) {
		require.NotRegexp(t, `(?m)^note .*\b(will|next)\b`, page.Run)
	})
}

func TestAPageWithoutItsRunIsRefused(t *testing.T) {
	_, err := parse("1-x.md", "# X\n\n## A page\n\nText.\n\n```run\nprotocol paxos\n```\n")
	require.EqualError(t, err,
		"1-x.md: page \"A page\": it has no block that begins with ```deed and ends with ```")
	_, err = parse("x.md", "# X\n")
	require.EqualError(t, err, "x.md: a path is called like 1-paxos.md")
}
