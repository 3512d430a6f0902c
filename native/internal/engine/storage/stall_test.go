package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestSuspendedProcessDoesNotBlameItsDisk(t *testing.T) {
	cfg := &base.Config{Dir: "unused", Cluster: "test", Node: 1, Codec: testCodec{},
		Files: memfs.New(1 << 20).Mount(), SegmentBytes: 256 << 10,
		Peers: map[paxos.NodeID]string{1: placeholderPeerAddress},
		Limits: paxos.Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10,
			BatchEntries: 16, BatchBytes: 8 << 10}}
	require.NoError(t, cfg.Fill())
	s, err := Open(base.NewContext(cfg), nil, nil)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Log.Close()) }()

	isStalledAfter := func(d time.Duration) bool {
		s.loopTurn.Now += paxos.Time(d)
		s.Space.updateWriteStallFlag()
		return s.Space.Stalled()
	}
	s.loopTurn.Start(&s.Journal.writeJob)
	require.False(t, isStalledAfter(time.Minute), "the process has only just resumed")
	for range 4 {
		require.False(t, isStalledAfter(500*time.Millisecond))
	}
	require.True(t, isStalledAfter(500*time.Millisecond))
	require.True(t, isStalledAfter(time.Minute), "a pause does not end a stall")
}
