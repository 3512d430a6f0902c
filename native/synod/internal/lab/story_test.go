package lab

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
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

func TestStoryHasALineForTheFirstRejectionOfABallot(t *testing.T) {
	require.Contains(t, introductionOf(t, overtakenBallot), `
  P2 wants milk.
  A1 rejects ballot 1 from P1, because it has promised ballot 2.
  No value is chosen.
`)
}

func TestLongStoryKeepsTheChoice(t *testing.T) {
	noise := strings.Repeat("restart A3\n", 10)
	out := introductionOf(t, overtakenBallot+noise+"run\n"+noise)
	require.Regexp(t, `left out.*\n  milk is chosen.\n.*left out`, out)
}

func TestStoryOfARunWithoutADecisionHasAnOutcome(t *testing.T) {
	const transaction = "protocol two-phase-commit\ncoordinator X\nparticipants P1 P2\n"
	for text, outcome := range map[string]string{
		`protocol vote
servers S1 S2 S3
schedule by-hand
S1 proposes red
S2 proposes blue
S3 proposes green
run`: "S3 proposes green in ballot 3.\n  No value is chosen.\n",
		`protocol rounds
servers S1 S2 S3
crash S2 S3
S1 proposes red`: "No value is chosen.\n",
		transaction + "crash P2\nX proposes t1": "No node commits or aborts t1.\n",
		transaction + "lose every doCommit X -> P2\nX proposes t1": "along the way.\n" +
			"  P2 is still waiting for the outcome of t1.\n",
	} {
		require.Contains(t, introductionOf(t, text), outcome)
	}
	require.True(t, strings.HasSuffix(introductionOf(t, transaction+"X proposes t1"),
		" commits.\n\n"))
}
