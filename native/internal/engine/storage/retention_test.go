package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

func TestLogIsKeptForAsLongAsAPeerRestoresASnapshot(t *testing.T) {
	const gone, step = 100, paxos.Time(10 * time.Second)
	var peers restoringPeers
	now := step
	report := func(applied, chosen paxos.Slot) paxos.Slot {
		now += step
		peers.noteReport(now, 2, applied, chosen, gone)
		return peers.logToKeep(now, 0)
	}
	require.Equal(t, paxos.Forever, report(7, 7), "it has not fetched the snapshot yet")
	for range 100 {
		require.EqualValues(t, 150, report(7, 150))
	}
	require.Equal(t, paxos.Forever, peers.logToKeep(now, paxos.NodeSet(0).With(2)), "no space")
	require.Equal(t, paxos.Forever, peers.logToKeep(now+peerRetentionPeriod, 0), "it is gone")

	require.EqualValues(t, 150, report(120, 150), "it needs a moment to resume fetching")
	for range 10 {
		report(150, 200)
	}
	require.Equal(t, paxos.Forever, report(150, 200), "a stalled disk must not fill the others")
}

func TestReplicaLosesItsFilesBeforeAVoterWould(t *testing.T) {
	const voter, replica, now = 2, 4, paxos.Time(time.Second)
	ss := &Snapshots{
		storage:  &Storage{cfg: &base.Config{SnapshotBytes: base.DefaultSnapshotBytes}},
		Replicas: paxos.NodeSet(0).With(replica),
	}
	ss.retention.noteSnapshotFetch(now, replica, 10)
	ss.retention.noteSnapshotFetch(now, voter, 20)
	ss.restoringPeers[replica].keepLogAfter = 5
	ss.restoringPeers[replica].expiresAt = now + peerRetentionPeriod
	keptAfter := func(logBytes, snapshotBytes int64) paxos.Slot {
		ss.limitLogForReplicas(logBytes, snapshotBytes)
		_, after := ss.retention.slotsToKeep(now, 0)
		return min(after, ss.restoringPeers.logToKeep(now, 0))
	}

	require.EqualValues(t, 5, keptAfter(768<<20, 1<<20))
	require.EqualValues(t, 5, keptAfter(3<<30, 1<<30))
	require.EqualValues(t, 20, keptAfter(769<<20, 1<<20))
}

func TestRecencySaysNothingAboutALogThatHasLostItsSlot(t *testing.T) {
	r := Recency{UnixMilli: 5000, Slot: 7}
	require.Equal(t, time.UnixMilli(5000), r.CompleteAt(7))
	require.Zero(t, r.CompleteAt(6))
	require.Zero(t, Recency{}.CompleteAt(7))
}
