package peer

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/wire"
)

// testCodec records the nodes that were reported as diverged.
type testCodec struct {
	base.Codec
	diverged paxos.NodeSet
}

func (*testCodec) Format() base.Format              { return base.Format{} }
func (c *testCodec) OnDiverged(nodes paxos.NodeSet) { c.diverged = nodes }

// newTestPeers returns the Peers of node 1 before its cluster is bootstrapped.
func newTestPeers() *Peers {
	cfg := &base.Config{Node: 1, Election: time.Second, Logger: slog.New(slog.DiscardHandler)}
	return NewPeers(base.Context{Config: cfg, Turn: new(base.Turn), Core: recording.New(nil),
		Counters: new(base.Counters)}, paxos.DiskID{1})
}

func TestOnlyABusyLeaderDelaysNonUrgentMessages(t *testing.T) {
	var k Coalescer
	now := maxCoalesceDelay
	delays := func(kind paxos.Kind, to paxos.NodeID) bool {
		return k.Delays(now, &paxos.Message{Kind: kind, To: to})
	}
	k.NoteAnswer(2, true)
	k.NoteAnswer(2, false)
	k.NoteAnswer(3, false)
	require.False(t, delays(paxos.Accept, 2) || delays(paxos.Accept, 3) || delays(paxos.Chosen, 2))
	now++
	require.False(t, delays(paxos.Accept, 2) || delays(paxos.Beat, 3) || delays(paxos.Prepare, 3))
	require.True(t, delays(paxos.Accept, 3) && delays(paxos.Read, 3) && delays(paxos.Chosen, 2))
	k.NoteAnswer(3, true)
	require.False(t, delays(paxos.Accept, 3), "the other one fell silent")
	k.peersWithClients = k.peersWithClients.With(2)
	require.False(t, delays(paxos.Chosen, 2))
}

func TestPeerIsReportedToHaveLostLogRecordsOnlyWhenCertain(t *testing.T) {
	hello := func(writers ...wire.Writer) *wire.Hello {
		h := &wire.Hello{Disk: [16]byte{1}}
		copy(h.Writers[:], writers)
		return h
	}
	now := hello(wire.Writer{Incarnation: 5, After: 10}, wire.Writer{Incarnation: 6, After: 20})
	require.Zero(t, logEndFromHello(now, 10), "it was written by a process that nobody knows")
	require.Equal(t, durableLogEnd{paxos.DiskID{1}, 5, 20, false}, logEndFromHello(now, 20))
	end := logEndFromHello(now, 25)
	require.Equal(t, durableLogEnd{paxos.DiskID{1}, 6, 25, false}, end)
	other := hello(wire.Writer{Incarnation: 6, After: 20}, wire.Writer{Incarnation: 7, After: 24})
	other.Disk = [16]byte{2}
	for what, c := range map[string]struct {
		hello *wire.Hello
		is    bool
	}{
		"the same process":             {now, true},
		"another disk":                 {other, true},
		"a program that tells nothing": {hello(), true},
		"started again": {hello(wire.Writer{Incarnation: 6, After: 20},
			wire.Writer{Incarnation: 7, After: 25}), true},
		"started so often that its writer is told no more": {hello(
			wire.Writer{Incarnation: 8, After: 25}), true},
		"its writer's last record is gone": {hello(wire.Writer{Incarnation: 6, After: 20},
			wire.Writer{Incarnation: 7, After: 24}), false},
		"its writer is gone, and the log has grown since": {hello(
			wire.Writer{Incarnation: 5, After: 10}, wire.Writer{Incarnation: 7, After: 20},
			wire.Writer{Incarnation: 8, After: 99}), false},
	} {
		require.Equal(t, c.is, end.isStillInLog(c.hello), what)
	}
}
