package scenario_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
)

const nodesOfProse = "protocol paxos\nproposers P1\nacceptors A1\n"

func expandedProse(t *testing.T, text string) (*scenario.Scenario, string) {
	t.Helper()
	file, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err, text)
	s, err := file.Expand(0, 0)
	require.NoError(t, err, text)
	return s, scenario.Format(file)
}

func TestAnyProseSurvivesFormattingAndALink(t *testing.T) {
	pieces := strings.Fields(`# #1 " “ ” \ \n \" $x ${x} &quot; , ( } -> — title=" crash é 合意`)
	pieces = append(pieces, " ", "  ", "\t", "\u00a0", "\u200b")
	random := rand.New(rand.NewPCG(1, 0))
	randomText := func(more ...string) (text string) {
		all := append(more, pieces...)
		for range 1 + random.IntN(6) {
			text += all[random.IntN(len(all))]
		}
		return text
	}

	for range 500 {
		title := randomText()
		about := randomText("\n", "\n\n")
		heading := scenario.ProseLine("title", title) + "\n" + scenario.ProseLine("about", about)
		_, formatted := expandedProse(t, heading+"\n"+nodesOfProse+"each x in 1 2\n")

		shared := link.Link{Text: formatted}.String()
		received, err := link.Decode(shared)
		require.NoError(t, err)

		s, again := expandedProse(t, received)
		require.Equal(t, formatted, again)
		require.Equal(t, title, s.Header.Title)
		require.Equal(t, []string{about}, s.Header.About)
	}
}

func TestPlainProseKeepsItsQuotesAndLosesItsComment(t *testing.T) {
	s, _ := expandedProse(t, `title "a\nb"  c # d`+"\nabout =\"e\"\n"+nodesOfProse)
	require.Equal(t, `"a\nb" c`, s.Header.Title)
	require.Equal(t, []string{`="e"`}, s.Header.About)
}

func TestVerbatimLineKeepsItsComment(t *testing.T) {
	_, formatted := expandedProse(t, " TITLE=\"a # b\"#c\n"+nodesOfProse)
	require.Equal(t, "title=\"a # b\" # c\n"+nodesOfProse, formatted)
}

func TestMalformedVerbatimLineIsRefused(t *testing.T) {
	for line, column := range map[string]int{
		`title="a`:       7,
		`title="a\`:      9,
		`title="a\nb"`:   9,
		`about="a\tb"`:   9,
		`about="a "b" c`: 11,
		`about=""`:       6,
	} {
		_, err := scenario.Parse("", line+"\n"+nodesOfProse, nil)
		var errs scenario.Errors
		require.ErrorAs(t, err, &errs, line)
		require.Equal(t, scenario.Pos{Line: 1, Col: column}, errs[0].Pos, line)
	}
}

func TestDollarInQuotesIsTextUnlessTheRunHasVariables(t *testing.T) {
	const step = "P1 proposes \"$x\"\n"
	_, formatted := expandedProse(t, nodesOfProse+step)
	require.Equal(t, nodesOfProse+step, formatted)

	_, err := scenario.Parse("", nodesOfProse+"each y in 1 2\n"+step, nil)
	require.Error(t, err)
}
