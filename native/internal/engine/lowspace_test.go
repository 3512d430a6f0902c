package engine

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

type fakeSpace struct {
	low, refusing bool
	budget, used  int64 // a budget of 0 stands for plenty
}

func (s *fakeSpace) Low() bool           { return s.low }
func (s *fakeSpace) RefusesWrites() bool { return s.refusing }
func (s *fakeSpace) Budget() int64       { return cmp.Or(s.budget, storage.Plenty) }
func (s *fakeSpace) BudgetUsed() int64   { return s.used }

func (s *fakeSpace) NoteCluster(_ paxos.NodeSet, spareBytes int64) { s.refusing = spareBytes < 0 }

func reportWith(flags frame.Flags) *frame.Frame {
	return &frame.Frame{Kind: frame.Health, Flags: flags}
}

func TestWritesAreRefusedWhenNoQuorumHasSpace(t *testing.T) {
	for name, c := range map[string]struct {
		lacking, down paxos.NodeSet
		after         paxos.Time
		refuses       bool
	}{
		"one voter":             {lacking: 1 << 2},
		"two voters":            {lacking: 1<<2 | 1<<3, refuses: true},
		"this node and another": {lacking: 1<<1 | 1<<3, refuses: true},
		"a voter and a learner": {lacking: 1<<2 | 1<<4},
		"another reconnects":    {lacking: 1 << 2, down: 1 << 3, after: second},
		"another is down":       {lacking: 1 << 2, down: 1 << 3, after: 9 * second, refuses: true},
		"two are only down":     {down: 1<<2 | 1<<3, after: 9 * second},
	} {
		f, space := newFixture(t), &fakeSpace{low: c.lacking.Has(1)}
		d := newLowSpaceTracker(f.Context, f.peers, space)
		for id := paxos.NodeID(2); id <= 4; id++ {
			f.network.peers[id].Up = !c.down.Has(id)
			if c.lacking.Has(id) {
				d.onPeerReport(id, reportWith(frame.LacksSpace))
			}
		}
		f.Turn.Now += c.after
		d.broadcastSpaceStatus(f.network.Status(), 0)
		require.Equal(t, c.refuses, space.refusing, name)
	}
}

func TestRepeatedLowDiskSpaceReportIsNotTreatedAsAChange(t *testing.T) {
	var d lowSpaceTracker
	require.True(t, d.onPeerReport(2, reportWith(frame.LacksSpace)))
	require.False(t, d.onPeerReport(2, reportWith(frame.LacksSpace)))
	require.True(t, d.onPeerReport(2, reportWith(frame.WantsNote)))
	require.Zero(t, d.lowPeers)
}

func TestReportCarriesTheFlagsAndTheBudget(t *testing.T) {
	f := newFixture(t)
	d := newLowSpaceTracker(f.Context, f.peers, &fakeSpace{low: true, budget: 1000})
	d.broadcastSpaceStatus(f.network.Status(), frame.WantsNote)
	require.Equal(t, frame.LacksSpace|frame.WantsNote, f.network.sent[3][0].Flags)
	require.EqualValues(t, 1000, f.network.sent[3][0].Budget)
}

func TestBudgetEndsWithAPlainReport(t *testing.T) {
	f := newFixture(t)
	d := newLowSpaceTracker(f.Context, f.peers, new(fakeSpace))
	limited := &frame.Frame{Kind: frame.HealthAndBudget, Flags: frame.RefusesWrites, Budget: 1}
	d.onPeerReport(2, limited)
	d.onPeerReport(2, reportWith(0))
	d.broadcastSpaceStatus(f.network.Status(), 0)
	require.Zero(t, d.limitedPeers|d.refusingPeers)
}

func TestFollowerWithAnOldLargeStateRefusesNothingForItsPeers(t *testing.T) {
	f, space := newFixture(t), &fakeSpace{budget: 1000, used: 2000}
	d := newLowSpaceTracker(f.Context, f.peers, space)
	for id := paxos.NodeID(2); id <= 3; id++ {
		d.onPeerReport(id, &frame.Frame{Kind: frame.HealthAndBudget, Budget: 1000})
	}
	d.broadcastSpaceStatus(f.network.Status(), 0)
	require.False(t, space.refusing)
}

func TestLeaderHeedsThePeersBudgetBesideAWitness(t *testing.T) {
	f, space := newFixture(t), &fakeSpace{low: true, used: 500}
	f.becomeLeader(t)

	// Voter 3 is alive but has sent no handshake, like a witness.
	peers := peer.NewPeers(f.Context, diskOf(1))
	peers.SetNetwork(f.network)
	peers.NoteHello(&f.network.peers[2].Hello)
	d := newLowSpaceTracker(f.Context, peers, space)
	d.liveVoters = 1<<1 | 1<<2 | 1<<3

	d.onPeerReport(2, &frame.Frame{Kind: frame.HealthAndBudget, Budget: 1000})
	d.updateWriteRefusal()
	require.False(t, space.refusing)

	space.used = 2000
	d.updateWriteRefusal()
	require.True(t, space.refusing)
}

func TestFollowerRefusesWritesOnlyWithItsOwnLeader(t *testing.T) {
	f, space := newFixture(t), new(fakeSpace)
	d := newLowSpaceTracker(f.Context, f.peers, space)
	f.Core.Receive(f.Turn.Now, &paxos.Message{Kind: paxos.Beat, From: 2, To: 1, Life: 1,
		Ballot: paxos.NewBallot(1, 1, 2)})
	require.EqualValues(t, 2, f.Core.LiveLeader())

	d.onPeerReport(3, reportWith(frame.RefusesWrites))
	d.broadcastSpaceStatus(f.network.Status(), 0)
	require.False(t, space.refusing)

	d.onPeerReport(2, reportWith(frame.RefusesWrites))
	d.updateWriteRefusal()
	require.True(t, space.refusing)

	d.onPeerReport(2, reportWith(0))
	d.updateWriteRefusal()
	require.False(t, space.refusing)
}
