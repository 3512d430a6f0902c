package tests

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// proseOf returns the output of a command without its line breaks.
func proseOf(t *testing.T, input string, args ...string) string {
	t.Helper()
	out, log, code := runWithInput(t, input, args...)
	require.NotEqual(t, cli.ExitBad, code, log)
	return strings.Join(strings.Fields(out), " ")
}

func TestRunExplainsAScenarioAndNamesItsControls(t *testing.T) {
	t.Parallel()
	out := proseOf(t, "", "run", "B-14")
	for _, part := range []string{"Acceptor a3 has seen no prepare",
		"textbook accept=literal accept-to=all (teaching model)",
		"What happens",
		"violates chosen-once", "control paxos (production core)",
		"control textbook accept=equal", "control textbook accept=literal keep=highest"} {
		require.Contains(t, out, part)
	}
	require.NotContains(t, out, "variation")
}

func TestRunDoesNotPresentTheExplanationOfAnotherRunAsFact(t *testing.T) {
	t.Parallel()
	out := proseOf(t, "", "run", "--protocol", "paxos", "B-14")
	require.Contains(t, out, "Protocol: paxos (production core)")
	require.NotContains(t, out, "Acceptor a3")
	require.NotContains(t, out, "violates")

	changed := strings.Replace(outputOf(t, "", "show", "B-14"), "try deliver", "lose", 1)
	out = proseOf(t, changed, "run", "-")
	require.Contains(t, out, "A variation of B-14")
	require.NotContains(t, out, "Acceptor a3")
}

func TestRunMarksStoppedNodesAndUnansweredCommands(t *testing.T) {
	t.Parallel()
	const head = "protocol multi-paxos\nservers S1..S3\nclients C1\nmachine kv\n"
	const steps = "S1 leads\nC1 sends put(x,1)\nat 200ms crash S1\nC1 sends get(x)\n"
	const advice = "retry 50ms next"
	out := proseOf(t, head+steps, "run", "-")
	require.Contains(t, out, "S1 (stopped) S2 S3 C1 (unanswered)")
	require.Contains(t, out, advice)

	out = proseOf(t, head+advice+"\n"+steps, "run", "-")
	require.NotContains(t, out, "unanswered")
}

func TestExploreSearchesEvenWithoutAnExploreLine(t *testing.T) {
	t.Parallel()
	const text = `protocol textbook quorum=1
proposers P1 P2
acceptors A1 A2 A3
case steps
P1 proposes a
expect chosen-once
case search
explore numbers 0..1 values a b
expect violation chosen-once
`
	out, log, code := runWithInput(t, text, "explore", "--case", "steps", "-")
	require.Equal(t, 1, code, out+log)
	require.Contains(t, out, "\nYes: ")
	require.NotContains(t, out, "passed")

	out, log, code = runWithInput(t, text, "explore", "--json", "--case", "steps", "-")
	require.Equal(t, 1, code, out+log)
	require.Contains(t, out, `"counterexample"`)
	require.Contains(t, log, "\nYes: ")

	out = proseOf(t, text, "explore", "-")
	require.Contains(t, out, "Search results: case search, textbook quorum=1: chosen-once is viol")
}

func TestListsCiteNoInternalLabels(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"protocols", "library"} {
		require.NotRegexp(t, `\bA-[A-Z]\d`, outputOf(t, "", command))
	}
}
