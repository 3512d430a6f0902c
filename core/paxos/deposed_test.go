package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeposedLeaderCommitsNoStaleEntryAfterFetching(t *testing.T) {
	testDeposedLeader(t, func(a *soloReplica) { a.stepChosen(3, value(2, 1, "chosen")) })
}

func TestDeposedLeaderCommitsNoStaleEntryAfterASnapshot(t *testing.T) {
	testDeposedLeader(t, func(a *soloReplica) {
		require.NoError(t, a.r.Installed(firstSlotSnapshot(t)))
	})
}

// firstSlotSnapshot returns the record of a snapshot that includes slot 1, in a cluster of five.
func firstSlotSnapshot(t *testing.T) *Record {
	other := newSolo(t, 5, 2)
	other.stepChosen(3, value(2, 1, "chosen"))
	other.drain()
	other.r.Applied(1)
	var rec Record
	require.True(t, other.r.Checkpoint(&rec))
	return &rec
}

// B-57: a leader steps down if it installs a snapshot of slots that it did not propose. Another
// leader must have filled those slots, and may have used later ones too.
func TestIdleLeaderThatInstallsASnapshotStepsDown(t *testing.T) {
	a := newSolo(t, 5, 0)
	a.campaign()
	a.promise(1, a.emptyPromise())
	a.promise(2, a.emptyPromise())
	a.persist()
	require.Equal(t, Leader, a.r.Role())
	require.NoError(t, a.r.Installed(firstSlotSnapshot(t)))
	require.Equal(t, Follower, a.r.Role())
}

// B-56: a leader that hands over leadership must not announce slots that it learned to be chosen
// after stepping down. Its successor would wrongly treat its own votes in those slots as chosen.
func TestLeadershipTransferOmitsSlotsLearnedAfterSteppingDown(t *testing.T) {
	a := newSolo(t, 3, 0)
	a.elect(1)
	a.propose(1)
	ballot := a.r.Ballot()
	require.Equal(t, Taken, a.r.Transfer(1))
	a.stepChosen(2, value(2, 1, "other"))
	a.drain()
	heartbeats := a.sent(Beat, 1)
	require.NotEmpty(t, heartbeats)
	last := heartbeats[len(heartbeats)-1]
	require.Equal(t, ballot, last.Ballot)
	require.Zero(t, last.Chosen)
}

// B-58: if a membership change takes effect while a read waits, the read index must cover all slots
// of the old configuration. A quorum of the new members proves nothing about those slots.
func TestReadDuringAMembershipChangeSeesTheOldMembersCommits(t *testing.T) {
	s := newLargeSolo(t)
	s.reconfigure(majorityOf(t, 0))
	s.propose(7) // slots 2 to 8; the new configuration begins with 9
	round := s.read()
	s.step(s.accepted(2, 2, 9))
	require.EqualValues(t, 8, s.r.Prefix())
	s.now += 50 * millisecond
	s.r.Tick(s.now)
	reads := s.drain().Reads
	require.Len(t, reads, 1)
	require.Equal(t, round, reads[0].Round)
	require.EqualValues(t, 8, reads[0].Index)
}

func testDeposedLeader(t *testing.T, learn func(leader *soloReplica)) {
	a, b := newSolo(t, 5, 0), newSolo(t, 5, 1)
	a.campaign()
	a.promise(1, a.emptyPromise())
	a.promise(2, a.emptyPromise())
	e := value(1, 1, "lost")
	a.r.Propose(&e)
	a.drain()
	b.step(a.sent(Accept, 1)[0])
	a.persist()
	b.persist()
	// Nodes 2, 3 and 4 choose another value at a higher ballot, and node 0 learns it.
	learn(a)
	a.drain()
	for _, m := range a.sent(Chosen, 1) {
		b.step(m)
	}
	require.Empty(t, b.drain().Chosen, "it has only the value that lost")
}
