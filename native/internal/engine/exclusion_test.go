package engine

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
)

// newMemberRemovals returns the component as it is after a start, and the removals that it has
// proposed.
func (f *fixture) newMemberRemovals() (*memberRemovalTracker, *[]member.Removal) {
	roster := peer.NewRoster(f.Config, f.storage.Log.ID(), 1)
	var proposed []member.Removal
	k := &memberRemovalTracker{cfg: f.Config, loopTurn: f.Turn, core: f.Core,
		applyQueue: f.queue, storage: f.storage, peers: f.peers, roster: roster,
		onChange: func() {},
		propose:  func(r member.Removal) { proposed = append(proposed, r) }}
	k.load()
	return k, &proposed
}

func (f *fixture) members(t *testing.T, voters ...paxos.NodeID) paxos.Members {
	m, err := f.genesis(voters...).Members()
	require.NoError(t, err)
	return m
}

// recordRemoval puts the removal of a node's disk into the replicated state.
func (f *fixture) recordRemoval(id paxos.NodeID) {
	f.queue.Summary.Memo = string(new(member.Plans).Memo([]member.Removal{removalOf(id)}))
}

func removalOf(id paxos.NodeID) member.Removal { return member.NewRemoval(id, diskOf(id), "") }

func TestFollowerProposesAMemberRemovalUntilItIsRecorded(t *testing.T) {
	f := newFixture(t)
	k, proposed := f.newMemberRemovals()
	k.onNewConfiguration(f.members(t, 1, 2, 3), true)
	k.onNewConfiguration(f.members(t, 1, 2), true)
	k.proposeNextRemoval()
	require.Empty(t, *proposed, "the leader goes first")
	for range 2 {
		f.Turn.Now += followerRemovalDelay
		k.proposeNextRemoval()
		require.Equal(t, []member.Removal{removalOf(3)}, *proposed, "one attempt at a time")
	}
	k.onProposalDone()
	k.proposeNextRemoval()
	require.Len(t, *proposed, 2)
	f.recordRemoval(3)
	k.proposeNextRemoval()
	require.Empty(t, k.Pending)
}

func TestMemberRemovalSeenDuringCatchUpIsNotProposedAgain(t *testing.T) {
	f := newFixture(t)
	k, _ := f.newMemberRemovals()
	k.onNewConfiguration(f.members(t, 1, 2, 3), false)
	k.onNewConfiguration(f.members(t, 1, 2), false)
	require.Empty(t, k.Pending)
}

func TestPendingMemberRemovalIsDroppedIfTheNodeIsAVoterAgain(t *testing.T) {
	f := newFixture(t)
	k, proposed := f.newMemberRemovals()
	k.addPending(removalOf(3), 0)
	k.onNewConfiguration(f.members(t, 1, 2, 3), true)
	k.proposeNextRemoval()
	require.Empty(t, k.Pending)
	require.Empty(t, *proposed)
}

func TestPendingMemberRemovalSurvivesARestartUnlessItsFileIsDamaged(t *testing.T) {
	f := newFixture(t)
	k, _ := f.newMemberRemovals()
	k.addPending(removalOf(4), 0)
	f.storage.SideFiles.Work()
	require.NoError(t, f.Turn.RunStarted())
	k, _ = f.newMemberRemovals()
	require.Equal(t, []member.Removal{removalOf(4)}, k.Pending)

	b, err := f.storage.Log.ReadFile(datafile.Removals)
	require.NoError(t, err)
	b = bytes.Replace(b, []byte(`"node":4`), []byte(`"node":5`), 1)
	require.NoError(t, f.storage.Log.WriteFile(datafile.Removals, b))
	k, _ = f.newMemberRemovals()
	require.Empty(t, k.Pending)
}

func TestRemovedMemberIsNotifiedAndGetsNoEntriesUntilItHasANewDisk(t *testing.T) {
	f := newFixture(t)
	k, _ := f.newMemberRemovals()
	entries := chosenMessage(1, 4).Entries
	f.recordRemoval(4)
	require.Empty(t, k.chosenEntriesAllowedFor(4, 1, entries))
	k.sendRemovalNotices()
	require.Equal(t, frame.Removed, f.network.sent[4][0].Kind)
	require.Empty(t, f.network.sent[3])

	f.connect(4, paxos.DiskID{44})
	k.updateClusterExclusions()
	require.Equal(t, entries, k.chosenEntriesAllowedFor(4, 1, entries),
		"a new disk is not excluded")
}

func TestLearnerGetsNoEntriesBeyondACommandThatAwaitsDurability(t *testing.T) {
	f := newFixture(t)
	k, _ := f.newMemberRemovals()
	k.onNewConfiguration(f.members(t, 1, 2, 3), true)
	m := chosenMessage(1, 5)
	m.Entries[1] = paxos.Entry{Kind: paxos.Value, Client: 1}
	f.Core.Receive(f.Turn.Now, m)
	f.drain()
	require.Len(t, k.chosenEntriesAllowedFor(4, 1, m.Entries), 2)
	require.Empty(t, k.chosenEntriesAllowedFor(4, 4, m.Entries[3:]))
	require.Len(t, k.chosenEntriesAllowedFor(3, 1, m.Entries), 4, "a voter gets everything")
}

func TestNodeTrustsARemovalNoticeOnlyUntilItCatchesUp(t *testing.T) {
	f := newFixture(t)
	k, _ := f.newMemberRemovals()
	k.onRemovalNotice(7, diskOf(2))
	require.False(t, k.selfRemoved())
	k.onRemovalNotice(7, diskOf(1))
	k.proposeNextRemoval()
	require.True(t, k.selfRemoved() && f.peers.Removed())
	f.queue.Applied = 7
	k.proposeNextRemoval()
	require.False(t, k.selfRemoved() || f.peers.Removed())
}
