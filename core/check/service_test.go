package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

func TestDivergentExecutionViolatesOrderAndPrefixConsistency(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c1, "m1").issues(c2, "m2").
		executes(s1, "m1").executes(s2, "m2").
		executes(s1, "m1", "m2").executes(s2, "m2", "m1").
		getsReply(c1, "m1", "m1").getsReply(c2, "m2", "m2").
		getsReply(c2, "m2", "m1", "m2").getsReply(c1, "m1", "m2", "m1")
	require.Equal(t, Finding{DifferentCommands, r.party(s1, "m1"), r.party(s2, "m2"), 1},
		r.requireViolation("order", 3, 2).Finding)
	r.requireViolation("agree", 3, 2)
	r.requireViolation("prefix", 7, 6)
	pairs := [][2]int{}
	for _, v := range r.violations {
		if v.Name == "prefix" {
			pairs = append(pairs, [2]int{v.Event, v.Other})
		}
	}
	require.Equal(t, [][2]int{{7, 6}, {8, 7}, {9, 6}}, pairs, "C2 saw σ2, σ12; C1 saw σ1, σ21")
	require.Equal(t, 2, r.judge.RolledBack())
}

func TestLaggingServerViolatesNoProperty(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c2, "m2").executes(s1, "m2").getsReply(c2, "m2", "m2").
		issues(c1, "m1").executes(s1, "m2", "m1").getsReply(c1, "m1", "m2", "m1").
		executes(s2, "m2").getsReply(c2, "m2", "m2").end(true)
	r.requireStatus(Holds, "order", "agree", "prefix", "once", "reply-durable", "stable",
		"linearizable")
	require.Empty(t, r.violations)
	require.Zero(t, r.judge.RolledBack())
}

func TestStabilityCheckFailsOnADifferentHistoryAfterRestart(t *testing.T) {
	r := newTrace(t).withoutAccepts().executes(s1, "m1").
		event(trace.Crash, s1).event(trace.Restart, s1).
		executes(s1, "m2")
	r.requireViolation("stable", 3, 0)
	r.requireStatus(Holds, "order")
	r.executes(s2, "m1").requireViolation("order", 4, 3)
}

func TestStabilityCheckAllowsReplayAfterRestart(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c1, "a").issues(c1, "b").
		executes(s1, "a").executes(s1, "a", "b").
		event(trace.Crash, s1).event(trace.Restart, s1).executes(s1, "a").executes(s1, "a", "b")
	r.requireStatus(Holds, "stable", "once", "order")
}

func TestStabilityCheckFailsWhenALiveServersHistoryShrinks(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "a").executes(s1, "a", "b").executes(s1, "a").
		requireViolation("stable", 2, 1)
}

func TestOrderCheckIncludesCrashedServers(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s2, "m1").event(trace.Crash, s2).executes(s3, "m2").
		requireViolation("order", 2, 0)
}

func TestAtMostOnceCheckFailsOnDuplicateExecution(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "x").executes(s1, "x", "y").
		executes(s1, "x", "y", "x").
		requireViolation("once", 2, 0)
}

func TestAtMostOnceCheckIncludesCommandsInRestoredState(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "c").executes(s1, "c", "d").event(trace.Crash, s2).
		event(trace.Restart, s2).executes(s2, "c", "d", "c").requireViolation("once", 4, 0)
}

func TestAtMostOnceCheckStillAppliesAfterServersDiverge(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "a").executes(s2, "b").executes(s2, "b", "c").
		executes(s2, "b", "c", "b").requireViolation("once", 3, -1)
}

func TestReplyDurabilityCheckFailsOnAConflictingExecution(t *testing.T) {
	r := newTrace(t).withoutAccepts().executes(s1, "m1").getsReply(c1, "m1", "m1").
		event(trace.Crash, s1)
	r.requireStatus(Holds, "reply-durable")
	r.executes(s2, "m2").requireViolation("reply-durable", 3, 1)
}

func TestReplyDurabilityCheckFailsOnAConflictingReply(t *testing.T) {
	r := newTrace(t).withoutAccepts().getsReply(c1, "m1", "m1").getsReply(c2, "m2", "m2")
	r.requireViolation("reply-durable", 1, 0)
	r.requireViolation("prefix", 1, 0)
}

func TestDurabilityCheckAllowsLosingAnUnacknowledgedCommand(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "m1").event(trace.Crash, s1).executes(s2, "m2").
		getsReply(c2, "m2", "m2").end(true).requireStatus(Holds, "reply-durable")
}

func TestReplyDurabilityCheckFailsOnAConflictingFinalState(t *testing.T) {
	r := newTrace(t).withoutAccepts().executes(s2, "m2").executes(s1, "m1").
		getsReply(c1, "m1", "m1")
	r.requireStatus(Holds, "reply-durable")
	r.end(true).requireViolation("reply-durable", 0, 2)
}

func TestLockCheckFailsWithTwoHolders(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c1, "C1:acquire").issues(c2, "C2:acquire").
		getsResult(c1, "C1:acquire", "granted").getsResult(c2, "C2:acquire", "granted")
	require.Equal(t, Finding{TwoLockHolders, Party{Node: c1}, Party{Node: c2}, 0},
		r.requireViolation("lock", 3, 2).Finding)
}

func TestLockIsFreeOnceAReleaseIsSent(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c1, "C1:acquire").issues(c2, "acquire(C2)").
		getsResult(c1, "C1:acquire", "granted").sends(c1, "C1:release").
		getsResult(c1, "C1:acquire", "granted"). // a delayed duplicate of the first grant
		getsResult(c2, "acquire(C2)", "granted")
	r.requireStatus(Holds, "lock")
}

func TestLockCheckIgnoresALateGrantAfterRelease(t *testing.T) {
	r := newTrace(t).withoutAccepts().issues(c1, "C1:acquire").issues(c1, "C1:release").
		sends(c1, "C1:release").getsResult(c1, "C1:release", "released").
		getsResult(c1, "C1:acquire", "granted"). // a slow server's grant arrives after the release
		issues(c2, "C2:acquire").getsResult(c2, "C2:acquire", "granted")
	r.requireStatus(Holds, "lock")
	r.issues(c1, "C1:acquire#4").getsResult(c1, "C1:acquire#4", "granted")
	require.Equal(t, Finding{TwoLockHolders, Party{Node: c2}, Party{Node: c1}, 0},
		r.requireViolation("lock", 8, 6).Finding)
}

func TestLockIsFreeOnceReleaseIsAcknowledged(t *testing.T) {
	newTrace(t).getsResult(c1, "a", "granted").getsResult(c1, "r", "released").
		getsResult(c2, "b", "granted").
		requireStatus(Holds, "lock")
	newTrace(t).getsResult(c1, "a", "busy").requireStatus(NotApplicable, "lock")
}

func TestLockCheckRecognizesReleaseCommands(t *testing.T) {
	for _, text := range []string{"release", "release(C1)", "C1:release", "C1:release(x)"} {
		require.True(t, isLockRelease([]byte(text)), text)
	}
	for _, text := range []string{"", "acquire", "released", "put(a:release,b)", "C1:acquire"} {
		require.False(t, isLockRelease([]byte(text)), text)
	}
}

func TestOnePrimaryCheckFailsOnConcurrentPrimaries(t *testing.T) {
	r := newTrace(t).leads(s1, noSlot).leads(s2, noSlot)
	r.requireViolation("one-primary", 1, 0)
	require.Equal(t, SetOf(s1, s2), r.judge.Leaders())
}

func TestOnePrimaryCheckAllowsSuccessorAfterStepDownOrCrash(t *testing.T) {
	r := newTrace(t).leads(s1, noSlot).event(trace.StepDown, s1).leads(s2, noSlot).
		event(trace.Crash, s2).leads(s3, noSlot).leads(s3, noSlot)
	r.requireStatus(Holds, "one-primary")
	require.Equal(t, SetOf(s3), r.judge.Leaders())
}

func TestOnePrimaryCheckFailsOnTwoPrimariesInOneView(t *testing.T) {
	r := newTrace(t).leads(s1, 1).leads(s2, 2).event(trace.Crash, s1)
	r.requireStatus(Holds, "one-primary")
	r.leads(s3, 1).requireViolation("one-primary", 3, 0)
}

func TestAtomicityCheckFailsOnMixedCommitAndAbort(t *testing.T) {
	r := newTrace(t).note(s1, trace.Commits, "t1").note(s2, trace.Aborts, "t2")
	r.requireStatus(Holds, "atomic")
	require.Equal(t, Finding{AbortedAfterCommit, Party{Node: s1}, r.party(s3, "t1"), 0},
		r.note(s3, trace.Aborts, "t1").requireViolation("atomic", 2, 0).Finding)
	newTrace(t).note(s1, trace.Aborts, "t").note(s2, trace.Commits, "t").
		requireViolation("atomic", 1, 0)
}

func TestStaleReadViolatesLinearizability(t *testing.T) {
	r := newTrace(t).issues(c1, "a").getsReply(c1, "a", "a").issues(c2, "get").getsReply(c2, "get")
	r.requireStatus(Holds, "linearizable")
	r = newTrace(t).issues(c1, "a").issues(c1, "b").
		getsReply(c1, "a", "a").getsReply(c1, "b", "a", "b").
		issues(c2, "get").getsReply(c2, "get", "a")
	r.requireViolation("linearizable", 5, 3)
	r.requireStatus(Holds, "prefix", "reply-durable")
}

func TestConcurrentReadMayReturnTheOldState(t *testing.T) {
	newTrace(t).issues(c2, "get").issues(c1, "a").issues(c1, "b").getsReply(c1, "a", "a").
		getsReply(c1, "b", "a", "b").getsReply(c2, "get", "a").requireStatus(Holds, "linearizable")
}

func TestReorderingAcknowledgedCommandsViolatesLinearizability(t *testing.T) {
	newTrace(t).issues(c1, "a").getsReply(c1, "a", "a").
		issues(c2, "b").getsReply(c2, "b", "b", "a").
		requireViolation("linearizable", 3, 1)
	r := newTrace(t).issues(c1, "a").getsReply(c1, "a", "z", "a").issues(c2, "z")
	r.getsReply(c2, "z", "z", "a").requireViolation("linearizable", 3, 1)
}

func TestDuplicateCommandViolatesLinearizability(t *testing.T) {
	newTrace(t).issues(c1, "x").getsReply(c1, "x", "x", "y", "x").
		requireViolation("linearizable", 1, 1)
}

func TestPrefixViolationPrefersCitingRepliesToTheSameClient(t *testing.T) {
	r := newTrace(t).getsReply(c1, "a", "a").getsReply(c2, "a", "a").
		getsReply(c1, "a", "a").getsReply(c2, "b", "b")
	r.requireViolation("prefix", 3, 1)
}

func TestAtMostOnceCheckIgnoresDuplicatesWithoutEffect(t *testing.T) {
	newTrace(t).issues(c1, "a").executes(s1, "b", "a").executes(s1, "b", "a").
		requireStatus(Holds, "once")
	r := newTrace(t).executes(s1, "a").executes(s1, "a", "b")
	again := trace.New(trace.Execute, s1)
	again.Value, again.State = r.intern("a"), r.history("a", "b")
	r.add(again).requireStatus(Holds, "once")
}

func TestLockHolderMayBeGrantedTheLockAgain(t *testing.T) {
	newTrace(t).issues(c1, "a").issues(c1, "b").getsResult(c1, "a", "granted").
		getsResult(c1, "b", "granted").
		requireStatus(Holds, "lock")
}

func TestOnePrimaryCheckAllowsARepeatedAnnouncement(t *testing.T) {
	newTrace(t).leads(s1, 1).leads(s1, 1).requireStatus(Holds, "one-primary")
}

func TestFinalStateCheckIgnoresCrashedServers(t *testing.T) {
	newTrace(t).executes(s2, "m2").executes(s1, "m1").getsReply(c1, "m1", "m1").
		event(trace.Crash, s2).end(true).requireStatus(Holds, "reply-durable")
}
