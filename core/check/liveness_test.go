package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

func TestTerminationCheckCountsRoundsUntilAValueIsChosen(t *testing.T) {
	r := newTrace(t).startsRound(s1, 1).startsRound(s2, 2).chooses(2, "red").startsRound(s3, 3)
	require.Equal(t, Holds, r.judge.Decides(2).Status)
	require.Equal(t, Holds, r.judge.Decides(0).Status)
	require.Equal(t, 7, r.judge.Decides(2).Event)
	require.Equal(t, Breaks, r.judge.Decides(1).Status)
	require.Equal(t, 3, r.judge.Rounds())
}

func TestTerminationCheckFailsWhenNothingIsChosen(t *testing.T) {
	newTrace(t).issues(s1, "red").startsRound(s1, 1).accepts(s1, 1, "red").
		requireViolation("decides", -1, -1)
}

func TestTerminationCheckPassesOnExecutionIfThereAreNoAcceptors(t *testing.T) {
	newTrace(t).withoutAccepts().issues(c1, "m").executes(s1, "m").requireStatus(Holds, "decides")
}

// duel appends n rounds of alternating proposers, each preempted by the next.
func (r *checkedTrace) duel(first, n int64) *checkedTrace {
	for b := first; b < first+n; b++ {
		r.startsRound(trace.Node(b%2), b).refuses(s3, trace.Node(b%2), b)
	}
	return r
}

func TestLivelockIsDetectedAfterConsecutivePreemptions(t *testing.T) {
	r := newTrace(t).duel(1, 5)
	got := r.judge.Livelock(5)
	require.Equal(t, Holds, got.Status)
	require.Equal(t, [2]int{8, 0}, [2]int{got.Event, got.Other})
	require.Equal(t, Breaks, r.judge.Livelock(6).Status)
	require.Equal(t, 5, r.judge.Preempted())
	r.refuses(s2, s2, 5)
	require.Equal(t, 5, r.judge.Preempted(), "one round, refused twice")
}

func TestLivelockIsNotReportedAfterAFaultOrDecision(t *testing.T) {
	faults := map[string]func(r *checkedTrace){
		"crash":  func(r *checkedTrace) { r.event(trace.Crash, s3) },
		"loss":   func(r *checkedTrace) { r.event(trace.Lose, s3) },
		"choice": func(r *checkedTrace) { r.accepts(s1, 0, "v").accepts(s2, 0, "v") },
		"cut": func(r *checkedTrace) {
			rec := trace.New(trace.Note, trace.NoNode)
			rec.Note, rec.From, rec.To = r.intern(trace.Cuts), s1, s3
			r.add(rec)
		},
	}
	for name, fault := range faults {
		r := newTrace(t).duel(1, 3)
		fault(r)
		r.duel(4, 3)
		require.Equal(t, Holds, r.judge.Livelock(3).Status, name)
		require.Equal(t, Breaks, r.judge.Livelock(4).Status, name)
	}
}

func TestLivelockCountResetsAfterARoundThatIsNotPreempted(t *testing.T) {
	r := newTrace(t).duel(1, 2).startsRound(s1, 3).duel(4, 2)
	require.Equal(t, Breaks, r.judge.Livelock(3).Status)
	require.Equal(t, Holds, r.judge.Livelock(2).Status)
}

func TestNoProgressCheckCountsTicksSinceLastProgress(t *testing.T) {
	r := newTrace(t).issues(c1, "m1").issues(c2, "m2").executes(s1, "m1").getsReply(c1, "m1", "m1")
	r.judge.End(4_000+50_000, false)
	require.Equal(t, Holds, r.judge.NoProgress(5, 0).Status)
	require.Equal(t, 1, r.judge.NoProgress(5, 0).Event)
	require.Equal(t, Breaks, r.judge.NoProgress(6, 0).Status)
	require.Equal(t, Breaks, r.judge.NoProgress(5, SetOf(c1)).Status, "C1 has its answer")
	require.Equal(t, Holds, r.judge.NoProgress(5, SetOf(c2)).Status)
	require.Equal(t, Holds, r.judge.NoProgress(5, SetOf(s2)).Status)
	r.getsReply(c2, "m2", "m1", "m2").end(true)
	r.requireViolation("no-progress", -1, -1)
}

func TestRunThatEndsIdleWithAPendingRequestCountsAsStalledForever(t *testing.T) {
	r := newTrace(t).issues(s1, "red").accepts(s1, 0, "red").end(true)
	require.Equal(t, Holds, r.judge.NoProgress(1_000_000, 0).Status)
	r = newTrace(t).chooses(1, "red").end(true)
	require.Equal(t, Breaks, r.judge.NoProgress(1, 0).Status, "a proposer waits for a choice alone")
	r = newTrace(t).issues(c1, "red").accepts(s1, 1, "red").accepts(s2, 1, "red").end(true)
	require.Equal(t, Holds, r.judge.NoProgress(1, 0).Status, "a client waits for its answer")
}

func TestNodeAwaitingATransactionOutcomeCountsAsBlocked(t *testing.T) {
	r := newTrace(t).note(s1, trace.Waits, "t1").note(s2, trace.Waits, "t1").
		note(s1, trace.Settled, "t1")
	r.judge.End(1_002_000, false)
	require.Equal(t, Holds, r.judge.Blocked(10).Status)
	require.Equal(t, 1, r.judge.Blocked(10).Event)
	require.Equal(t, Breaks, r.judge.Blocked(11).Status)
	r.judge.End(1_002_000, true)
	require.Equal(t, Holds, r.judge.Blocked(11).Status, "a quiet end counts as any number")
}

func TestCrashedNodeIsNotBlocked(t *testing.T) {
	newTrace(t).note(s1, trace.Waits, "t1").event(trace.Crash, s1).end(true).
		requireViolation("blocked", -1, -1)
}

func TestNodeIsBlockedUntilAllItsTransactionsSettle(t *testing.T) {
	r := newTrace(t).note(s1, trace.Waits, "t1").note(s1, trace.Waits, "t2").
		note(s1, trace.Settled, "t1").end(true)
	require.Equal(t, 1, r.judge.Blocked(1).Event)
	r.note(s1, trace.Settled, "").end(true).requireViolation("blocked", -1, -1)
}

func TestNodeWhoseWaitCannotEndCountsAsBlockedForever(t *testing.T) {
	r := newTrace(t).note(s1, trace.Waits, "").note(s1, trace.Hopeless, "").end(false)
	require.Equal(t, Holds, r.judge.Blocked(100).Status)
	r.event(trace.Restart, s2).end(false)
	require.Equal(t, Breaks, r.judge.Blocked(100).Status)
}

func TestExecutedByAllCheckFailsWhenAServerMissesACommand(t *testing.T) {
	r := newTrace(t).withoutAccepts().executes(s1, "m2").executes(s1, "m2", "m1").
		executes(s2, "m2").
		executes(s3, "m2").executes(s3, "m2", "m1").end(true)
	require.Equal(t, Finding{NotExecutedByAll, r.party(s1, "m1"), Party{Node: s2}, 0},
		r.requireViolation("all-execute", 1, -1).Finding)
	r.executes(s2, "m2", "m1").requireStatus(Holds, "all-execute")
}

func TestExecutedByAllCheckIgnoresCrashedServers(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "m").executes(s2, "m").event(trace.Crash, s3).
		requireStatus(Holds, "all-execute")
}

func TestExecutedByAllCheckCountsCommandsInRestoredState(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "a").executes(s1, "a", "b").executes(s2, "a").
		executes(s2, "a", "b").executes(s3, "a", "b").requireStatus(Holds, "all-execute")
}

func TestLatencyIsMeasuredFromRequestToFirstReply(t *testing.T) {
	r := newTrace(t).issues(c1, "m").issues(s1, "red").accepts(s1, 1, "m").accepts(s2, 1, "m").
		getsReply(c1, "m", "m").getsReply(c1, "m", "m").learns(s1, 2, "red")
	us, ok := r.judge.Latency(r.intern("m"))
	require.True(t, ok)
	require.EqualValues(t, 4000, us)
	us, ok = r.judge.Latency(r.intern("red"))
	require.True(t, ok)
	require.EqualValues(t, 5000, us)
	_, ok = r.judge.Latency(r.intern("never"))
	require.False(t, ok)
}

func TestLivelockCheckIgnoresRoundsWithFaults(t *testing.T) {
	r := newTrace(t).startsRound(s1, 1).event(trace.Lose, s2).refuses(s3, s1, 1)
	require.Equal(t, Breaks, r.judge.Livelock(1).Status)
	r = newTrace(t)
	rec := trace.New(trace.Note, trace.NoNode)
	rec.Note, rec.From, rec.To = r.intern(trace.Cuts), s1, s3
	r.add(rec).duel(1, 2)
	require.Equal(t, Breaks, r.judge.Livelock(1).Status, "a link is cut")
	rec.Note = r.intern(trace.Mends)
	r.add(rec).duel(3, 2)
	require.Equal(t, Holds, r.judge.Livelock(2).Status)
	r = newTrace(t).event(trace.Crash, s1).duel(1, 2)
	require.Equal(t, Breaks, r.judge.Livelock(1).Status, "a node is down")
}

func TestNoProgressCheckIgnoresTimeBeforeTheRequest(t *testing.T) {
	r := newTrace(t).issues(c1, "a").getsReply(c1, "a", "a")
	late := trace.New(trace.Note, c2)
	late.At, late.Note, late.Value = 900_000, r.intern(trace.Proposes), r.intern("b")
	r.judge.Event(r.log.Append(late))
	r.judge.End(930_000, false)
	require.Equal(t, Breaks, r.judge.NoProgress(4, 0).Status)
	require.Equal(t, Holds, r.judge.NoProgress(3, 0).Status)
}

func TestChosenValueCountsAsProgressForAClientThatProposes(t *testing.T) {
	r := newTrace(t)
	c := judgeConfig(&r.log)
	c.Proposers = c.Clients
	r.judge.Reset(c)
	r.issues(c1, "c").accepts(s1, 1, "c").end(true)
	require.Equal(t, Holds, r.judge.NoProgress(1, 0).Status)
	r.accepts(s2, 1, "c").end(true)
	require.Equal(t, Breaks, r.judge.NoProgress(1, 0).Status)
}

func TestBlockedCheckReportsTheLongestWaitingNode(t *testing.T) {
	r := newTrace(t).note(s1, trace.Waits, "t").note(s2, trace.Waits, "t").end(true)
	require.Equal(t, 0, r.judge.Blocked(1).Event)
}

func TestProposalLatencyIsMeasuredUntilTheFirstNodeLearnsTheValue(t *testing.T) {
	r := newTrace(t).issues(s1, "v").learns(s1, noSlot, "v").learns(s2, noSlot, "v")
	us, _ := r.judge.Latency(r.intern("v"))
	require.EqualValues(t, 1000, us)
}
