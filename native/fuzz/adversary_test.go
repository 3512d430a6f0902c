package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

func TestAdversarialRunReplaysFromItsScenarioText(t *testing.T) {
	r := NewRunner()
	for seed := range uint64(30) {
		p, played := r.runAdversary(seed, Shape{Adversary: true}, false)
		require.Nil(t, played.Failure, seed)
		require.Equal(t, played.Fingerprint, r.Run(p, false).Fingerprint, seed)

		file, err := scenario.Parse("plan", p.Text(), scenario.Known())
		require.NoError(t, err, seed)
		v, err := scenario.RunFile(file, scenario.Choice{})
		require.NoError(t, err, seed)
		require.True(t, v.Passed, seed)
		require.Equal(t, played.Events, v.First.Events, seed)
	}
}

// The test needs a failure to shrink, so it simulates a bug: some clocks jump past the end of a
// lease, which violates the protocol's assumptions.
func TestAdversarialFailureShrinksToAReproducingScenario(t *testing.T) {
	p := &Plan{Seed: 1, ByHand: true, Protocol: Shipping + " reads=index lease=800ms", Servers: 3,
		Clients: []int{1}}
	for line := range strings.SplitSeq("deliver every request,clock S1 S2 S3 jumps 900ms,"+
		"timeout S1 election,lose all probe,S1 leads,"+
		"deliver all prepare,deliver all promise,C1 sends get(k) to S1,deliver all read,"+
		"deliver all readok,lose all beat,sync S2,clock S2 S3 jumps 900ms,"+
		"timeout S2 election,lose all probe,S2 leads,"+
		"deliver all prepare S2 -> S3,deliver all promise,C1 sends put(k;v) to S2,"+
		"deliver all accept S2 -> S3,deliver all accepted,C1 sends get(k) to S1", ",") {
		p.Steps = append(p.Steps, Step{Text: strings.ReplaceAll(line, ";", ","), Try: true})
	}
	failure := NewRunner().Run(p, false).Failure
	require.NotNil(t, failure)
	require.Equal(t, "invariants", failure.Name)
	require.NotContains(t, failure.Detail, "node ", "a scenario calls its servers by their names")

	shrunk := Shrink(p, failure, Budget{Runs: 500})
	require.Less(t, len(shrunk.Plan.Steps), len(p.Steps))
	require.Contains(t, shrunk.Text, "expect breaks invariants")
	file, err := scenario.Parse("shrunk", shrunk.Text, scenario.Known())
	require.NoError(t, err)
	v, err := scenario.RunFile(file, scenario.Choice{})
	require.NoError(t, err)
	require.True(t, v.Passed)
}

func TestAdversarySkipsAStepWithoutARecipient(t *testing.T) {
	p := &Plan{Seed: 1, ByHand: true, Protocol: Shipping, Servers: 3, Clients: []int{1}}
	outcome := NewRunner().runMoves(p, false, func(a *adversary) {
		a.takeStep("deliver all read S1 ->", nodeSet(0).String())
	})
	require.Nil(t, outcome.Failure)
	require.Empty(t, p.Steps)
}
