package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

const ms = paxos.Time(time.Millisecond)

// simulateFetch simulates a peer's request for the entries that start at slot lacks. It sends as
// much as the stream allows, and returns the number of ten-slot batches sent.
func (s *catchUpStream) simulateFetch(now paxos.Time, from paxos.Slot) (batches int) {
	s.onFetch(now, &paxos.Supply{Life: 1, Span: paxos.Span{Lo: from, Hi: 1 << 20}}, frame.Tag{},
		Link{ResendTimeout: 1000 * ms})
	for ; s.readDue; batches++ {
		s.noteSent(10, maxCatchUpMessageBytes)
	}
	return batches
}

func TestCatchUpSendWindowDoublesEachRoundTripUpToItsLimit(t *testing.T) {
	var s catchUpStream
	var sent []int
	for trip := range paxos.Time(8) {
		sent = append(sent, s.simulateFetch(trip*60*ms, max(s.nextSlot, 1)))
	}
	require.Equal(t, []int{8, 16, 32, 64, 64, 64, 64, 64}, sent)
	require.Equal(t, base.MaxInFlight, s.inFlightBytes)
}

func TestCatchUpEntriesAreResentOnlyWhenThePeerMakesNoProgress(t *testing.T) {
	var s catchUpStream
	require.Equal(t, 8, s.simulateFetch(0, 1))
	require.Zero(t, s.simulateFetch(100*ms, 1))
	require.Equal(t, 2, s.simulateFetch(900*ms, 11))
	require.Zero(t, s.simulateFetch(1800*ms, 11))
	require.Equal(t, 9, s.simulateFetch(2000*ms, 11))
	require.EqualValues(t, 101, s.nextSlot)
}

func TestSnapshotAndLogAreKeptWhileAPeerFetchesThem(t *testing.T) {
	var all peerRetentions
	held := func(now paxos.Time) [2]paxos.Slot {
		snapshots, after := all.slotsToKeep(now, 0)
		return [2]paxos.Slot{snapshots[2], after}
	}
	from := func(slot paxos.Slot) *paxos.Supply {
		return &paxos.Supply{To: 2, Span: paxos.Span{Lo: slot, Hi: 1000}}
	}
	all.noteSnapshotFetch(0, 2, 500)
	all.noteEntryFetch(ms, from(7)) // it has not installed the snapshot yet
	require.Equal(t, [2]paxos.Slot{500, 500}, held(ms))
	all.noteEntryFetch(2*ms, from(601))
	require.Equal(t, [2]paxos.Slot{0, 600}, held(peerRetentionPeriod))
	_, after := all.slotsToKeep(peerRetentionPeriod, paxos.NodeSet(0).With(2))
	require.Equal(t, paxos.Forever, after, "it lacks space")
	for _, now := range []paxos.Time{peerRetentionPeriod + 2*ms, peerRetentionPeriod + 3*ms} {
		all.noteEntryFetch(now-ms, from(601)) // it makes no progress
		require.Equal(t, [2]paxos.Slot{0, paxos.Forever}, held(now))
	}
}

func TestCatchUpStreamEndsWhenThePeersIncarnationChanges(t *testing.T) {
	var s catchUpStream
	s.simulateFetch(0, 1)
	s.confirm(ms, 1, 11)
	require.True(t, s.active(ms))
	s.confirm(2*ms, 2, 21)
	require.False(t, s.active(2*ms))
}
