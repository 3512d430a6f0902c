package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// deposedLeader returns a deposed leader with three commands in flight that no other node has
// accepted. Their identities are (1, 1) to (1, 3).
func deposedLeader(t *testing.T) *soloReplica {
	s := newSolo(t, 3, 0)
	s.elect(1)
	s.propose(3)
	b := s.r.Ballot()
	s.step(Message{Kind: Nack, From: 2, To: 0, Life: 1, Echo: 1, Ballot: b, VBallot: b + 1<<24})
	require.Empty(t, s.drain().Fates, "a Nack does not decide the outcome (B-22)")
	return s
}

// A command's outcome depends only on its own slot. A command with the same identity that is chosen
// in another slot does not count as success.
func TestProposalSucceedsOnlyIfChosenInItsAssignedSlot(t *testing.T) {
	s := deposedLeader(t)
	s.stepChosen(2, value(8, 1, "other"), value(1, 1, "elsewhere"))
	require.Equal(t, []Fate{{Value, 1, 1, 1, Lost}, {Value, 1, 2, 2, Lost}}, s.drain().Fates)
	s.stepChosen(2, value(1, 3, "x"), value(1, 1, "again"), value(1, 2, "again"))
	require.Equal(t, []Fate{{Value, 1, 3, 3, Decided}}, s.drain().Fates, "only one outcome each")
}

// B-26: a command is also lost if a no-op is chosen in its slot.
func TestCommandReplacedByANoOpIsReportedAsLost(t *testing.T) {
	s := deposedLeader(t)
	s.stepChosen(2, Entry{Kind: Noop})
	require.Equal(t, []Fate{{Value, 1, 1, 1, Lost}}, s.drain().Fates)
}

// A command is never mistaken for a configuration, even if Client and Seq are the same.
func TestCommandAndMembershipChangeWithEqualIDsStayDistinct(t *testing.T) {
	s := newLargeSolo(t)
	m := majorityOf(t, 0, 1, 3)
	slot, ref := s.r.Reconfigure(1, &m)
	require.Equal(t, Taken, ref)
	twin := value(uint64(s.r.Ballot()), uint64(slot), "x")
	_, ref = s.r.Propose(&twin)
	require.Equal(t, Taken, ref, "no duplicate")
	s.persist()
	s.stepChosen(2, twin, Entry{Kind: Noop})
	b := uint64(s.r.Ballot())
	require.Equal(t, []Fate{{Configure, b, 1, 1, Lost}, {Value, b, 1, 2, Lost}}, s.drain().Fates)
	require.EqualValues(t, 1, s.r.Era().Era)
}

// An outcome is reported no earlier than the chosen entry, so a client that is notified can read
// its own write.
func TestProposalOutcomeIsReportedTogetherWithItsChosenEntry(t *testing.T) {
	s := newSolo(t, 3, 0)
	s.elect(1)
	s.propose(2)
	s.step(s.accepted(1, 1, 2))
	s.drain()
	require.EqualValues(t, 1, s.out.First)
	require.Len(t, s.out.Chosen, 1)
	require.Equal(t, []Fate{{Value, 1, 1, 1, Decided}}, s.out.Fates)
	require.Empty(t, s.drain().Fates)
}
