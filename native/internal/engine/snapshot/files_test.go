package snapshot

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestPruneKeepsANewerSnapshotThatCouldNotBeRead(t *testing.T) {
	d := memfs.New(4 << 20)
	cfg := &base.Config{Logger: slog.New(slog.DiscardHandler), Codec: testCodec{}}
	files := NewFiles(cfg, disk.SnapshotsIn(d.Mount()))
	writeSnapshot(t, files, 3, 100)
	writeSnapshot(t, files, 7, 100)
	d.FailCalls(func(c memfs.Call) bool { return c.File == disk.SnapshotName(7) })
	recovered, err := files.Recover(paxos.Forever)
	require.NoError(t, err)
	require.EqualValues(t, 3, recovered.Slot())
	d.FailCalls(nil)

	files.Prune()
	require.True(t, files.Inventory().Pruned())
	require.Contains(t, d.Names(), disk.SnapshotName(7))
}

func writeSnapshot(t *testing.T, files *Files, slot paxos.Slot, size int) {
	require.NoError(t, files.Write(&State{Frozen: bytes.NewReader(make([]byte, size)),
		Record: paxos.Record{Kind: paxos.Snapshot, Span: paxos.Span{Lo: 1, Hi: slot + 1},
			Chosen: slot, Entries: []paxos.Entry{
				{Kind: paxos.Configure, Data: make([]byte, diskTableBytes)}}}}, nil))
}
