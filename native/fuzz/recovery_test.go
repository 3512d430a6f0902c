package fuzz

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

func TestRunFailsIfNothingIsChosenByTheRecoveryDeadline(t *testing.T) {
	p := manualPlan(Step{At: 0, Text: "S1 leads"}, Step{At: 100, Text: "partition S1 | S2 | S3"},
		Step{At: 200, Text: "C1 sends put(a,1)"})
	p.Recovers, p.Measured = true, true
	o := NewRunner().Run(p, false)
	require.NotNil(t, o.Failure)
	require.Equal(t, Unanswered, o.Failure.Name)
	require.Contains(t, o.Failure.Detail,
		"for 1144 ms after the last fault ended at 210 ms")
	require.Contains(t, o.Failure.Detail, "R is 48 ms", "4 writes of 2 ms, 4 delays of 10 ms")
	require.True(t, o.Measured)
	require.False(t, o.Soon)
	requireExpectationsMet(t, Shrink(p, o.Failure, Budget{Runs: 50}).Text)

	p = manualPlan(Step{At: 0, Text: "S1 leads"}, Step{At: 200, Text: "C1 sends put(a,1)"})
	p.Recovers, p.Measured = true, true
	o = NewRunner().Run(p, false)
	require.Nil(t, o.Failure)
	require.True(t, o.Measured && o.Soon)
}

func TestOnlyARequestNeedingConsensusStartsTheRecoveryTimer(t *testing.T) {
	for request, starts := range map[string]bool{
		"C1 sends put(a,2) to S1":   true,
		"C1 resends put(a,1) to S1": false,
		"C1 sends get(a) to S1":     false,
		"C1 sends put(a,2) to S3":   false,
	} {
		t.Run(request, func(t *testing.T) {
			p := manualPlan(Step{At: 0, Text: "S1 leads"}, Step{At: 100, Text: "C1 sends put(a,1)"},
				Step{At: 500, Text: request})
			p.Protocol += " reads=index witness=S3"
			p.Recovers, p.Measured, p.Until = true, true, 700 // before the client retries
			r := NewRunner()
			require.Nil(t, r.Run(p, false).Failure)
			require.Equal(t, starts, r.checker.recoveryTimer.phase != recoveryNotStarted)
		})
	}
}

// The recovery deadline must allow for sending the undecided commands, and for the data that is
// queued on the slowest link when the last fault ends.
func TestQueuedTrafficExtendsTheRecoveryDeadline(t *testing.T) {
	p := manualPlan(Step{At: 0, Text: "S1 leads"}, Step{At: 190, Text: "cut S2 S3 -> S1"},
		Step{At: 200, Text: "C1 sends put(a,1) of 16KiB"},
		Step{At: 212, Text: "mend S2 S3 -> S1"}, Step{At: 212, Text: "C1 sends put(a,2)"})
	p.World = append(p.World, Option{Line: "network bandwidth 1310kbit"})
	p.Recovers, p.Measured = true, true
	r := NewRunner()
	o := r.Run(p, false)
	require.Nil(t, o.Failure)
	require.True(t, o.Measured)
	// Sending the undecided entry takes 100 ms, and 88 ms of the accept are still queued.
	require.InDelta(t, 48+100+88, int(r.checker.recoveryTimer.hardwareDelay/1000), 20)
}

func TestApplyBacklogOnTheLeaderExtendsTheRecoveryDeadline(t *testing.T) {
	p := manualPlan(Step{At: 0, Text: "S1 leads"},
		Step{At: 100, Text: "C1 sends" + strings.Repeat(" put(a,1)", 30)},
		Step{At: 300, Text: "S2 leads"}, Step{At: 400, Text: "C1 sends put(a,2) to S2"})
	p.Protocol += " window=8 apply=100ms slow=S2"
	p.Recovers, p.Measured, p.Rest = true, true, 10_000
	r := NewRunner()
	require.Nil(t, r.Run(p, false).Failure)
	require.Greater(t, r.checker.recoveryTimer.elapsed, 1144*scenario.Millisecond,
		"the limit without it")
}

func TestRequestLostInALeaderCrashStartsNoRecoveryDeadline(t *testing.T) {
	p := manualPlan(Step{At: 0, Text: "S1 leads"}, Step{At: 300, Text: "crash S1"},
		Step{At: 300, Text: "C1 sends put(a,1) to S2"})
	p.Recovers, p.Measured, p.Rest = true, true, 10_000
	r := NewRunner()
	require.True(t, r.Run(p, false).Measured)
	require.Greater(t, r.checker.recoveryTimer.startedAt, 400*scenario.Millisecond)
}

func TestRecoveryIsReportedAsSlowIfOverATenthOfRunsAreSlow(t *testing.T) {
	require.True(t, (&Report{Measured: 100, Soon: 89}).Slow())
	require.False(t, (&Report{Measured: 100, Soon: 90}).Slow())
	require.False(t, (&Report{Measured: 99}).Slow(), "few runs say nothing")
}

func TestSeedsCoverSlowLinksSlowDisksAndBatches(t *testing.T) {
	drawn := map[string]int{}
	for seed := range uint64(200) {
		text := Draw(seed, Shape{}).Text()
		for _, word := range []string{"network bandwidth", " batch=", "KiB", "disk sync"} {
			if strings.Contains(text, word) {
				drawn[word]++
			}
		}
	}
	for word, n := range drawn {
		require.Greater(t, n, 50, word)
	}
	require.Len(t, drawn, 4)
}
