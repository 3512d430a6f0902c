package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

const noSlot = trace.NoNumber

// chooses appends the six records of a round in which S1 and S2 accept value under ballot, so that
// it is chosen. In a new run, their indexes are 0 to 5.
func (r *checkedTrace) chooses(ballot int64, value string) *checkedTrace {
	return r.issues(s1, value).promises(s1, ballot).promises(s2, ballot).
		proposes(s1, ballot, value).accepts(s1, ballot, value).accepts(s2, ballot, value)
}

func TestCompleteRoundSatisfiesAllApplicableChecks(t *testing.T) {
	r := newTrace(t).chooses(1, "red").learns(s1, noSlot, "red").learns(s3, noSlot, "red").end(true)
	r.requireStatus(Holds, "agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "decides")
	r.requireStatus(NotApplicable, "order", "prefix", "once", "reply-durable", "lock",
		"one-primary", "atomic", "linearizable", "livelock", "blocked", "all-execute")
	require.Empty(t, r.violations)
	require.Len(t, r.judge.votes.chosenValues, 1)
	require.Equal(t, r.intern("red"), r.judge.votes.chosenValues[0].Value)
	require.Equal(t, 5, r.judge.votes.chosenValues[0].Event)
	require.Equal(t, "chosen", r.log.Names.Text(r.log.Records[5].Note))
	require.Equal(t, []Choice{{Slot: noSlot, Ballot: 1, Value: r.intern("red"), Event: 5, Voters: SetOf(0, 1)}},
		r.judge.Chosen())
}

func TestNoCheckAppliesToAnEmptyRun(t *testing.T) {
	newTrace(t).end(true).requireStatus(NotApplicable, Names()...)
}

func TestAgreementCheckFailsWhenNodesLearnDifferentValues(t *testing.T) {
	r := newTrace(t).learns(s1, noSlot, "v").learns(s2, noSlot, "v").learns(s3, noSlot, "w")
	require.Equal(t, Finding{DifferentDecisions, r.party(s1, "v"), r.party(s3, "w"), noSlot},
		r.requireViolation("agree", 2, 0).Finding)
}

func TestAgreementCheckAllowsDifferentValuesInDifferentSlots(t *testing.T) {
	newTrace(t).learns(s1, 1, "v").learns(s2, 2, "w").requireStatus(Holds, "agree", "stable")
}

func TestAgreementAndStabilityChecksFailWhenANodeLearnsTwoValues(t *testing.T) {
	r := newTrace(t).learns(s1, noSlot, "c1").event(trace.Crash, s1).event(trace.Restart, s1).
		learns(s1, noSlot, "c2")
	r.requireViolation("agree", 3, 0)
	r.requireViolation("stable", 3, 0)
}

func TestAgreementCheckFailsOnTwoConfigurationsForOneView(t *testing.T) {
	r := newTrace(t)
	view := func(n trace.Node, number int64, members string) {
		rec := trace.New(trace.Configure, n)
		rec.Ballot, rec.Value = number, r.intern(members)
		r.add(rec)
	}
	view(s1, 1, "{1,{0,1,2}}")
	view(s2, 2, "{2,{0}}")
	r.requireStatus(Holds, "agree")
	view(s2, 1, "{1,{2,3,4}}")
	r.requireViolation("agree", 2, 0)
}

func TestAgreementCheckFailsWhenServersExecuteDifferentCommands(t *testing.T) {
	newTrace(t).withoutAccepts().executes(s1, "c2").executes(s2, "c1").
		requireViolation("agree", 1, 0)
}

func TestChosenOnceCheckFailsWhenTwoValuesHaveQuorums(t *testing.T) {
	r := newTrace(t).issues(c1, "v0").issues(c2, "v1").
		accepts(s2, 1, "v1").accepts(s3, 1, "v1"). // chosen
		accepts(s3, 0, "v0").accepts(s1, 2, "v0").accepts(s3, 2, "v0")
	require.Equal(t, Finding{TwoValuesChosen, r.vote("v1", 1), r.vote("v0", 2), noSlot},
		r.requireViolation("chosen-once", 6, 3).Finding)
	require.Len(t, r.judge.Chosen(), 2)
}

func TestVotesOfDifferentBallotsDoNotFormAQuorum(t *testing.T) {
	r := newTrace(t).issues(c1, "v").issues(c2, "w").accepts(s1, 1, "v").accepts(s2, 2, "v").
		accepts(s3, 3, "w")
	r.requireStatus(NotApplicable, "chosen-once")
	for _, chosen := range r.judge.votes.chosenValues {
		require.NotEqual(t, r.intern("v"), chosen.Value)
	}
}

func TestVoteCastTwiceCountsOnce(t *testing.T) {
	newTrace(t).accepts(s1, 1, "v").accepts(s1, 1, "v").requireStatus(NotApplicable, "chosen-once")
}

func TestVoteOfANonAcceptorDoesNotCount(t *testing.T) {
	newTrace(t).accepts(s1, 1, "v").accepts(c1, 1, "v").requireStatus(NotApplicable, "chosen-once")
}

func TestVotesWithoutBallotsCanChooseAValue(t *testing.T) {
	newTrace(t).accepts(s1, noSlot, "red").accepts(s2, noSlot, "red").
		accepts(s3, noSlot, "green").accepts(s2, noSlot, "green").
		requireViolation("chosen-once", 3, 1)
}

func TestConfigurationChangesTheQuorumFromItsSlotOn(t *testing.T) {
	r := newTrace(t)
	rec := trace.New(trace.Configure, s1)
	rec.Slot, rec.Ballot, rec.Value = 5, 2, r.intern("S1 C1 C2 S3 S2")
	r.add(rec)
	r.acceptsIn(4, s1, 1, "a").acceptsIn(4, s2, 1, "a")
	r.acceptsIn(5, s1, 1, "b").acceptsIn(5, s2, 1, "b")
	_, before := r.chosenAt("a", 4)
	_, after := r.chosenAt("b", 5)
	require.True(t, before)
	require.False(t, after)
	event, ok := r.acceptsIn(5, c2, 1, "b").chosenAt("b", 5)
	require.True(t, ok)
	require.Equal(t, 5, event)
}

func TestValidityCheckFailsOnAnUnproposedValue(t *testing.T) {
	newTrace(t).issues(c1, "red").accepts(s1, 1, "red").accepts(s2, 1, "blue").
		requireViolation("valid", 2, -1)
}

func TestValidityCheckAllowsUnproposedNoOps(t *testing.T) {
	newTrace(t).accepts(s1, 1, "no-op").accepts(s2, 1, "").requireStatus(Holds, "valid")
}

func TestLearnCheckFailsOnAnUnchosenValue(t *testing.T) {
	newTrace(t).accepts(s1, 1, "red").learns(s1, noSlot, "red").requireViolation("learn", 1, -1)
	newTrace(t).chooses(1, "red").learns(s3, 7, "red").requireViolation("learn", 6, -1)
}

func TestPromiseCheckFailsOnADecreasingPromise(t *testing.T) {
	newTrace(t).promises(s1, 9).promises(s2, 3).event(trace.Crash, s1).event(trace.Restart, s1).
		promises(s1, 8).requireViolation("promise", 4, 0)
}

func TestPromiseBindsAWipedAcceptorUntilItIsReadmitted(t *testing.T) {
	newTrace(t).promises(s1, 9).note(s1, trace.Wiped, "").promises(s1, 2).
		requireViolation("promise", 2, 0)
	r := newTrace(t).promises(s1, 9).note(s1, trace.Wiped, "")
	rec := trace.New(trace.Configure, s2)
	rec.Slot, rec.Value = 10, r.intern("S1 S2 S3")
	r.add(rec).promises(s1, 2).requireStatus(Holds, "promise")
}

func TestPromiseCheckFailsOnAnAcceptBelowThePromise(t *testing.T) {
	newTrace(t).promises(s1, 10).promises(s1, 11).event(trace.Restart, s1).accepts(s1, 10, "x").
		requireViolation("promise", 3, 1)
}

func TestPromiseCheckCountsAnAcceptAsAPromiseOnlyIfConfigured(t *testing.T) {
	newTrace(t).accepts(s3, 1, "v1").accepts(s3, 0, "v0").requireViolation("promise", 1, 0)
	r := newTrace(t)
	c := judgeConfig(&r.log)
	c.AcceptPromises = false
	r.judge.Reset(c)
	r.accepts(s3, 1, "v1").accepts(s3, 0, "v0").requireStatus(Holds, "promise")
}

func TestPromiseForOneSlotBindsNoOther(t *testing.T) {
	r := newTrace(t)
	inSlot := func(slot, ballot int64) {
		rec := trace.New(trace.Promise, s1)
		rec.Slot, rec.Ballot = slot, ballot
		r.add(rec)
	}
	inSlot(1, 7)
	inSlot(2, 3)
	r.acceptsIn(2, s1, 4, "v").acceptsIn(3, s1, 1, "v").requireStatus(Holds, "promise")
	r.acceptsIn(1, s1, 6, "v").requireViolation("promise", 4, 0)
}

func TestUniqueProposalCheckFailsOnTwoValuesInOneBallot(t *testing.T) {
	r := newTrace(t).proposes(s1, 1, "c1").proposes(s1, 1, "c1").proposes(s2, 2, "c2")
	r.requireStatus(Holds, "unique")
	r.proposes(s2, 1, "c2").requireViolation("unique", 3, 0)
}

func TestSafeProposalCheckFailsOnAConflictingHigherBallot(t *testing.T) {
	r := newTrace(t).chooses(2, "c2").proposes(s3, 1, "c1").proposes(s3, 3, "c2")
	r.requireStatus(Holds, "safe-proposal")
	r.proposes(s3, 4, "c1").requireViolation("safe-proposal", 8, 5)
}

func TestSafeProposalCheckIncludesEarlierProposals(t *testing.T) {
	r := newTrace(t).proposes(s1, 1, "x").proposes(s2, 2, "y").
		accepts(s1, 1, "x").accepts(s2, 1, "x")
	require.Equal(t, Finding{UnsafeProposal, r.vote("x", 1), r.vote("y", 2), 0},
		r.requireViolation("safe-proposal", 3, 1).Finding)
}

func TestSafeProposalCheckUsesTheLowestChosenBallot(t *testing.T) {
	newTrace(t).accepts(s1, 5, "c").accepts(s2, 5, "c").accepts(s1, 3, "c").accepts(s2, 3, "c").
		proposes(s3, 4, "d").requireViolation("safe-proposal", 4, 3)
}

func TestProposalConflictChecksSkipProposalsWithoutBallots(t *testing.T) {
	newTrace(t).proposes(s1, noSlot, "red").proposes(s2, noSlot, "blue").
		requireStatus(NotApplicable, "unique", "safe-proposal")
}

func TestPromiseCheckAllowsARepeatedPromise(t *testing.T) {
	newTrace(t).promises(s1, 3).promises(s1, 3).accepts(s1, 3, "v").requireStatus(Holds, "promise")
}

func TestSafeProposalCheckAllowsAConflictingLowerBallot(t *testing.T) {
	newTrace(t).proposes(s1, 1, "x").proposes(s2, 2, "y").accepts(s1, 2, "y").accepts(s2, 2, "y").
		requireStatus(Holds, "safe-proposal", "unique")
}

func TestReadmittingAWipedAcceptorKeepsOthersPromises(t *testing.T) {
	r := newTrace(t).promises(s1, 9).promises(s2, 9).
		note(s1, trace.Wiped, "").note(s2, trace.Wiped, "")
	for slot, members := range []string{"S1 S3", "S2 S3"} {
		rec := trace.New(trace.Configure, s3)
		rec.Slot, rec.Value = int64(slot)+10, r.intern(members)
		r.add(rec).promises(trace.Node(slot), 2)
	}
	r.requireStatus(Holds, "promise")
}

// chosenAt returns the index of the accept record that made a value chosen in a slot.
func (r *checkedTrace) chosenAt(value string, slot int64) (event int, ok bool) {
	at, ok := r.judge.votes.findChosen(r.intern(value), slot)
	if !ok {
		return -1, false
	}
	return r.judge.votes.chosenValues[at].Event, true
}
