package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

func ballotOf(leader paxos.NodeID) paxos.Ballot { return paxos.NewBallot(uint64(leader), 1, leader) }

func TestQuickReplacementOfASilentLeaderCountsAsTheWholeTimeout(t *testing.T) {
	for silence, want := range map[paxos.Time]paxos.Time{second / 5: 3 * second / 2, second / 8: 0} {
		f := newFixture(t)
		o := newLeaderOutageTracker(f.Context, f.peers)
		o.startMeasuring(3 * second / 2)
		f.peers.NoteHeartbeat(2, 0)
		o.updateLeaderlessTime(2, ballotOf(2))
		lastHeartbeat := f.Turn.Now

		for f.Turn.Now += silence; f.Turn.Now < lastHeartbeat+3*second/2; f.Turn.Now += second / 10 {
			f.peers.NoteHeartbeat(3, 0)
			require.False(t, o.updateLeaderlessTime(3, ballotOf(3)))
			require.Equal(t, want != 0, o.outage.pending)
			require.False(t, o.leaderSilent)
		}
		require.Equal(t, want != 0, o.updateLeaderlessTime(3, ballotOf(3)))
		require.Equal(t, want, o.downtime)
	}
}

func TestLeaderOutageIsMeasuredBetweenOldAndNewLeaderHeartbeats(t *testing.T) {
	f := newFixture(t)
	o := newLeaderOutageTracker(f.Context, f.peers)
	o.startMeasuring(3 * second / 2)
	f.Turn.Now += o.outageThreshold()
	f.peers.NoteHeartbeat(2, 0)
	require.False(t, o.updateLeaderlessTime(2, ballotOf(2)), "a short silence is not an outage")
	f.Turn.Now += second
	require.False(t, o.updateLeaderlessTime(2, ballotOf(2)), "the leader's failure has not been detected yet")
	f.Turn.Now += second
	require.False(t, o.updateLeaderlessTime(paxos.NoNode, 0))
	require.Zero(t, o.downtime)
	f.peers.NoteHeartbeat(3, 0)
	require.True(t, o.updateLeaderlessTime(3, ballotOf(3)))
	require.Equal(t, 2*second, o.downtime)
}

func TestNodeAsksPeersForLeaseAgesWhileLaggingOrAfterLeaderLoss(t *testing.T) {
	f := newFixture(t)
	o := newLeaderOutageTracker(f.Context, f.peers)
	o.onSoftStateFromPeer([]byte("ages"), true)
	require.Equal(t, frame.WantsNote, o.softStateRequestFlag())
	o.onSoftStateFromPeer([]byte("ages"), false)
	require.Zero(t, o.softStateRequestFlag())
	f.Turn.Now += 2 * second
	o.updateLeaderlessTime(1, ballotOf(1))
	require.Equal(t, frame.WantsNote, o.softStateRequestFlag())
}

func TestLeaseAgesAreNotSentToPeersWhileThereIsNoLeader(t *testing.T) {
	f := newFixture(t)
	o := newLeaderOutageTracker(f.Context, f.peers)
	f.machine.note = []byte("ages")
	f.Turn.Now += 2 * second
	o.sendSoftStateIfAsked(2, frame.WantsNote)
	require.Empty(t, f.network.sent[2])
	o.updateLeaderlessTime(1, ballotOf(1))
	o.sendSoftStateIfAsked(2, frame.WantsNote)
	require.Equal(t, f.machine.note, f.network.sent[2][0].Body)
}
