package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

func TestCommandThatRequiresDurabilityIsExecutedOnlyAfterTheSync(t *testing.T) {
	g := paxos.Genesis{Name: "test", Limits: paxos.Limits{Window: 64, EntryBytes: 4096,
		WindowBytes: 64 << 10, BatchEntries: 16, BatchBytes: 8 << 10}}
	g.Founders[1], g.Founders[2] = paxos.DiskID{1}, paxos.DiskID{2}
	r := recording.New(nil)
	require.NoError(t, r.Open(&paxos.Config{Genesis: g, Node: 1, Disk: g.Founders[1], Life: 1,
		Election: 1000, Beat: 100}))
	r.Start(0)
	q := &Queue{cfg: new(base.Config), core: r, durabilityGate: logSyncWaitQueue{core: r}}
	h := &q.durabilityGate
	h.commandNeedsSync = func([]byte) bool { return true }
	learn := func(e paxos.Entry) (held bool) {
		s := r.Prefix() + 1
		r.Receive(0, &paxos.Message{Kind: paxos.Chosen, From: 2, To: 1, Life: 1, Echo: 1,
			Span: paxos.Span{Lo: s, Hi: s + 1}, Entries: []paxos.Entry{e}})
		_, held = q.Drain()
		return held
	}
	require.False(t, learn(paxos.Entry{Kind: paxos.Noop}))
	require.True(t, learn(paxos.Entry{Kind: paxos.Value, Client: 1}))
	lsn := r.Written()
	require.True(t, learn(paxos.Entry{Kind: paxos.Noop}), "later entries wait behind it")

	var rec paxos.Record
	require.True(t, h.fillSnapshotMeta(&rec), "a full disk needs a snapshot to get on")
	require.Equal(t, paxos.Slot(1), rec.Chosen)

	require.Empty(t, h.releaseTasksUpToLSN(nil, lsn-1))
	require.Len(t, h.releaseTasksUpToLSN(nil, lsn), 2)
}
