package lab

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/narrator"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
)

const overtakenBallot = `protocol paxos
proposers P1 P2
acceptors A1 A2 A3
schedule by-hand
P1 proposes tea
deliver all prepare
deliver all promise
P2 proposes milk
deliver all prepare
deliver all accept
`

func introductionOf(t *testing.T, text string) string {
	t.Helper()
	file, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	r, err := runForReport(file, scenario.Choice{})
	require.NoError(t, err)
	var out strings.Builder
	r.printIntroduction(&out)
	return out.String()
}

// accountOf returns the account of a scenario, whose words the command must print.
func accountOf(t *testing.T, text string) *narrator.Account {
	t.Helper()
	file, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	r, err := runWithoutSearches(file, link.View{})
	require.NoError(t, err)
	return narrator.Of(r, narrator.Options{})
}

func TestStoryIsTheNarratorsAccount(t *testing.T) {
	// The restart needs the state table, which the command records only for this.
	const text = overtakenBallot + "restart A1\n"
	account := accountOf(t, text)
	require.Equal(t, narrator.RestartsRemembering, account.Lines[len(account.Lines)-1].Facts[0].Kind)

	var want []string
	for _, line := range account.Lines {
		want = append(want, account.Text(line.Facts...))
	}
	want = append(want, account.Text(account.Ending...))
	printed := strings.Join(strings.Fields(introductionOf(t, text)), " ")
	require.Contains(t, printed, strings.Join(want, " "))
}

func TestLongStoryKeepsTheChoice(t *testing.T) {
	noise := strings.Repeat("restart A3\n", 10)
	account := accountOf(t, overtakenBallot+noise+"run\n"+noise)
	choice := slices.IndexFunc(account.Lines, func(l narrator.Line) bool {
		return l.Facts[0].Kind == narrator.ValueChosen
	})
	told := regexp.QuoteMeta(account.Text(account.Lines[choice].Facts...))
	require.Regexp(t, "(?s)left out.*"+told+".*left out", strings.Join(abridge(account), "\n"))
}
