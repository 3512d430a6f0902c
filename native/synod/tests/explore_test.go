package tests

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestModelCheckerPrintsAViolationAsARunnableScenario(t *testing.T) {
	t.Parallel()
	half := scenarioFile(t, `protocol textbook quorum=2
acceptors A1..A4
proposers P1 P2
explore numbers 0..1 values red blue
expect violation chosen-once
expect shortest 12
`)
	for _, command := range []string{"run", "explore"} {
		out, log, code := run(t, command, "--json", half)
		require.Zero(t, code, out+log)
		var v struct {
			Passed       bool
			Explorations []struct {
				States, Shortest          int
				Complete                  bool
				Violation, Counterexample string
			}
		}
		require.NoError(t, json.Unmarshal([]byte(out), &v), out)
		require.True(t, v.Passed)
		require.Len(t, v.Explorations, 1)
		x := v.Explorations[0]
		require.Equal(t, "chosen-once", x.Violation)
		require.Equal(t, 12, x.Shortest)
		require.False(t, x.Complete)
		out, log, code = run(t, "run", scenarioFile(t, x.Counterexample))
		require.Zero(t, code, out+log)
	}
}

func TestModelCheckerReportsWhatItsBoundsExclude(t *testing.T) {
	t.Parallel()
	safe := scenarioFile(t, `protocol paxos
proposers P1 P2
acceptors A1 A2 A3
explore numbers 0..1 values red blue
expect safe
`)
	out, log, code := run(t, "explore", "--workers", "2", safe)
	require.Zero(t, code, out+log)
	require.Contains(t, out, "numbers from 2 on are not covered): 3,921 states, 23,563 generated")
	out, log, code = run(t, "explore", "--actors", safe)
	require.Zero(t, code, out+log)
	require.Contains(t, out, "34,225 states")
	out, log, code = run(t, "explore", "--states", "100", safe)
	require.Equal(t, cli.ExitUnmet, code, out+log)
	require.Contains(t, out, "not complete: reached its limit of states")
	out, log, code = run(t, "explore", "--bytes", "2048", safe)
	require.Equal(t, cli.ExitUnmet, code, out+log)
	require.Contains(t, out, "not complete: reached its limit of memory")
	require.Contains(t, out, "memory limit was 2.0 KiB")
	out, log, _ = run(t, "explore", "--json", "--bytes", "2048", safe)
	require.Contains(t, out, `"bounded":"memory"`)
	require.Contains(t, log, "use --bytes")
	for _, workers := range []string{"0", "1025"} {
		_, _, code = run(t, "explore", "--workers", workers, safe)
		require.Equal(t, cli.ExitBad, code)
	}
}

func TestModelCheckerReportsSymmetryReduction(t *testing.T) {
	t.Parallel()
	bare := `protocol paxos
proposers P1 P2
acceptors A1 A2 A3
explore numbers 0..1 values red blue
expect safe
`
	safe := bare + `expect states 3921
expect generated 23563
expect depth 17
`
	for _, workers := range []string{"1", "2"} {
		out, log, code := run(t, "explore", "--symmetry", "--workers", workers,
			scenarioFile(t, safe))
		require.Zero(t, code, out+log)
		require.Contains(t, out, "443 states up to symmetry of 3 acceptors and 2 values, 2,697 gen")
	}
	out, _, code := run(t, "explore", "--symmetry", "--json", scenarioFile(t, safe))
	require.Zero(t, code, out)
	require.Contains(t, out, `"symmetry":"3 acceptors and 2 values"`)

	out, _, code = run(t, "explore", "--symmetry", "--actors", scenarioFile(t, bare))
	require.Zero(t, code, out)
	require.Contains(t, out,
		"34,225 states without symmetry (nodes are not treated as interchangeable)")
	out, _, code = run(t, "explore", "--symmetry",
		scenarioFile(t, safe+"expect some end chosen red\n"))
	require.Zero(t, code, out)
	require.Contains(t, out,
		"without symmetry (an expectation about end states names specific nodes or values)")
}

func TestModelCheckerReportsWhenNoSymmetryReductionApplies(t *testing.T) {
	t.Parallel()
	out, _, code := run(t, "explore", "--symmetry", scenarioFile(t, `protocol paxos
proposers P1 P2
acceptors A1 A2 A3
schedule by-hand
cut P1 <-> A1
explore numbers 0..1 values red blue
expect safe
`))
	require.Equal(t, cli.ExitUnmet, code, out)
	require.Contains(t, out,
		"its acceptors or its values are not alike, so symmetry does not apply")
}

func TestModelCheckerCanStartMidwayThroughAScenario(t *testing.T) {
	t.Parallel()
	out, log, code := run(t, "explore", "--from", "11", "M-20")
	require.Equal(t, cli.ExitUnmet, code, log)
	require.Contains(t, out, "no violation lies within messages once")
	require.Contains(t, out, "S2 suspects S1")
	require.NotContains(t, out, "timeouts 2", "the first violation ends it")
	_, log, code = run(t, "explore", "--from", "20", "M-20")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "the run has already gone wrong")
}

func TestModelCheckerSucceedsOnlyIfEverySearchFinishes(t *testing.T) {
	t.Parallel()
	out, log, code := run(t, "explore", "--from", "-1", "K-02")
	require.Zero(t, code, log)
	require.Contains(t, out, "Left out: more crashes")
	require.Contains(t, out, "\nNot within these limits")

	out, log, code = run(t, "explore", "--from", "-1", "--states", "100", "--json", "K-02")
	require.Equal(t, cli.ExitUnmet, code, log)
	require.Contains(t, log, "Unknown: only 2 of 4 searches finished")
	require.Equal(t, 4, strings.Count(out, "\n"), "one object for each search")

	_, log, code = run(t, "explore", "--from", "9999", "K-02")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "--from is 9999")
}

func TestModelCheckerCanWidenItsStatesBeforeTheFirstMessage(t *testing.T) {
	t.Parallel()
	out, log, code := run(t, "explore", "--from", "-1", "--states", "200", "K-13")
	require.Equal(t, cli.ExitUnmet, code, log)
	require.Contains(t, out, "Search 4 of 4")
}
