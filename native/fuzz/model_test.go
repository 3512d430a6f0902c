package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/conform"
)

func TestFuzzRunsCoverEveryActionOfTheFormalModel(t *testing.T) {
	testenv.Slow(t)
	r, total := NewRunner(), conform.Steps{}
	shapes := map[Shape]uint64{{Adversary: true}: 150, {}: 10, {Witness: true}: 20}
	for shape, seeds := range shapes {
		before := total["learnFromQuorum"]
		for seed := range seeds {
			require.Nil(t, r.runSeed(seed, shape, false).Failure)
			total.Add(r.checker.modelMonitor.Steps())
		}
		require.Greater(t, total["learnFromQuorum"], before, "%+v is not checked", shape)
	}
	for action, n := range total {
		require.Positive(t, n, action)
	}
}

// Two clocks jump past the end of a lease, so S1 serves a read after S2 was elected. Nothing has
// been written, so the answer is right, and only the model objects.
func TestRunThatViolatesTheFormalModelIsShrunk(t *testing.T) {
	p := &Plan{Seed: 1, ByHand: true, Protocol: Shipping + " reads=index lease=800ms", Servers: 3,
		Clients: []int{1}}
	for line := range strings.SplitSeq("deliver every request,clock S1 S2 S3 jumps 900ms,"+
		"timeout S1 election,S1 leads,deliver all prepare,deliver all promise,"+
		"C1 sends get(k) to S1,deliver all read,deliver all readok,lose all beat,sync S2,"+
		"clock S2 S3 jumps 900ms,timeout S2 election,S2 leads,deliver all prepare S2 -> S3,"+
		"C1 sends get(j) to S1", ",") {
		p.Steps = append(p.Steps, Step{Text: line, Try: true})
	}
	failure := NewRunner().Run(p, false).Failure
	require.NotNil(t, failure)
	require.Equal(t, formalModelFailure, failure.Name)

	shrunk := Shrink(p, failure, Budget{Runs: 100})
	require.Less(t, len(shrunk.Plan.Steps), len(p.Steps))
	require.Contains(t, shrunk.Text, "readUnderLease")
}

func TestFormalModelAcceptsAWitnessVoteCastBeforeDiskDamage(t *testing.T) {
	r := NewRunner()
	run, err := r.beginRun(`protocol multi-paxos witness=S3 beat=5ms batch=1ms
servers S1..S3
clients C2
machine kv
seed 1
network delay 3ms..3ms
timeout 50ms..100ms
at 42ms C2 sends get(k2)
at 49ms disk S3 corrupts #1
until 53ms`)
	require.NoError(t, err)
	for !run.Advance(simStepsPerTraceCheck) {
	}
	require.NoError(t, r.checker.modelMonitor.Err())
	require.Positive(t, r.checker.modelMonitor.Steps()["learnFromQuorum"])
}
