package protocols_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

func TestStaleReadFromAnEmptyStoreIsDetected(t *testing.T) {
	const steps = "\nservers S1..S3\nclients C1\nmachine kv\nnetwork delay 1ms\nuntil 1s\n" +
		"S1 leads\nat 20ms cut S1 <-> S2 S3\nS2 leads\n" +
		"at 40ms C1 sends put(k,v) to S2\nat 60ms C1 sends get(k) to S1\n"
	for protocol, want := range map[string]struct{ passes, traced bool }{
		"multi-paxos reads=index replies=value": {passes: true},
		"multi-paxos reads=local replies=value": {traced: true},
		"multi-paxos reads=local":               {},
		"textbook-log reads=local":              {}, // its trace must stay that of release 0.3
	} {
		file, err := scenario.Parse("", "protocol "+protocol+steps, scenario.Known())
		require.NoError(t, err)
		r, err := scenario.First(file, scenario.Choice{})
		require.NoError(t, err)
		require.Equal(t, want.passes, r.Verdict().Passed, protocol)
		require.Equal(t, want.traced, slices.ContainsFunc(r.Log.Records,
			func(r trace.Record) bool { return r.Kind == trace.Violation }), protocol)
	}
}

func TestReadThatGoesBackwardsIsTracedOnlyAsTheSoleViolation(t *testing.T) {
	const text = `protocol multi-paxos rules=2 reads=local replies=value
servers S1 S2 S3
clients C1 C2
machine kv
until 520ms
S1 leads
at 100ms C1 sends put(k,1) to S1
at 300ms cut S1 -> C1
partition S1 S2 | S3
C1 sends put(k,2) to S1
at 350ms C2 sends get(k) to S1
at 380ms C2 sends get(k) to S3
`
	run := func(text string) *scenario.Run {
		file, err := scenario.Parse("", text, scenario.Known())
		require.NoError(t, err)
		r, err := scenario.First(file, scenario.Choice{})
		require.NoError(t, err)
		require.False(t, r.Verdict().Passed)
		return r
	}
	records := run(text).Log.Records
	require.Equal(t, trace.Violation, records[len(records)-1].Kind)

	r := run(text + "at 410ms heal\nC2 sends put(k,3) to S1\npartition S1 S2 | S3\n" +
		"at 480ms C2 sends get(k) to S3\n")
	require.True(t, r.IsOf("8de7c6f3ccfde6a5"), "the events must stay those of release 0.9")
}

func TestLostWriteExcusesNoStaleReadAndChangesNoOtherTrace(t *testing.T) {
	const text = `protocol multi-paxos rules=2 reads=local replies=value
servers S1 S2 S3
clients C1 C2 C3
machine kv
timeout 2s..3s
until 700ms
S1 leads
at 100ms C1 sends put(k,1) to S1
at 200ms cut C3 -> S1
C3 sends put(k,1) to S1
partition S1 S2 | S3
C1 sends put(k,2) to S1
at 300ms C1 sends get(k) to S3
`
	run := func(text string) *scenario.Run {
		file, err := scenario.Parse("", text, scenario.Known())
		require.NoError(t, err)
		r, err := scenario.First(file, scenario.Choice{})
		require.NoError(t, err)
		require.False(t, r.Verdict().Passed)
		return r
	}
	records := run(text).Log.Records
	require.Equal(t, trace.Violation, records[len(records)-1].Kind)

	// Release 0.10 already found the later violation in each of these runs.
	for hash, steps := range map[string]string{
		"a98cbc2b2b6bb0b3": "at 400ms C1 sends put(j,1) to S1\nat 500ms C1 sends get(j) to S3\n",
		"101a77ee07811496": "at 400ms cut S1 -> C1\nC1 sends put(j,1) to S1\n" +
			"at 500ms C2 sends get(j) to S1\nat 600ms C2 sends get(j) to S3\n",
	} {
		require.True(t, run(text+steps).IsOf(hash), "the events must stay those of release 0.10")
	}
}
