package engine

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/wire"
)

const second = paxos.Time(time.Second)

// A fixture holds the lower components of node 1, without an event loop. Nodes 1 to 3 are voters,
// and node 4 is a learner. All of them are connected.
type fixture struct {
	base.Context
	machine *fakeMachine
	network *fakeNetwork
	queue   *apply.Queue
	storage *storage.Storage
	peers   *peer.Peers
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{machine: new(fakeMachine), network: new(fakeNetwork)}
	cfg := &base.Config{Dir: "unused", Cluster: "test", Node: 1, Codec: f.machine,
		Files: memfs.New(1 << 20).Mount(), Peers: map[paxos.NodeID]string{1: "node1:2380"},
		SegmentBytes: 256 << 10, Limits: paxos.Limits{Window: 64, EntryBytes: 4096,
			WindowBytes: 64 << 10, BatchEntries: 16, BatchBytes: 8 << 10}}
	require.NoError(t, cfg.Fill())
	f.Context = base.NewContext(cfg)
	f.Turn.Now = second
	f.queue = apply.NewQueue(f.Context, f.machine)
	var err error
	f.storage, err = storage.Open(f.Context, f.queue, nil)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.storage.Log.Close()) })
	require.NoError(t, f.Core.Open(cfg.Core(*f.genesis(1, 2, 3), diskOf(1), 0)))
	f.Core.Start(f.Turn.Now)
	f.drain()
	f.peers = peer.NewPeers(f.Context, diskOf(1))
	f.peers.SetNetwork(f.network)
	for id := paxos.NodeID(2); id <= 4; id++ {
		f.connect(id, diskOf(id))
	}
	return f
}

func diskOf(id paxos.NodeID) paxos.DiskID { return paxos.DiskID{byte(id)} }

func (f *fixture) genesis(voters ...paxos.NodeID) *paxos.Genesis {
	g := f.Config.Genesis()
	for _, id := range voters {
		g.Founders[id] = diskOf(id)
	}
	return &g
}

func (f *fixture) connect(id paxos.NodeID, disk paxos.DiskID) {
	h := wire.Hello{Node: uint8(id), Disk: disk, Messages: frame.Revision, Level: 1}
	f.network.peers[id] = wire.PeerStatus{Node: h.Node, Up: true, Hello: h}
	f.peers.NoteHello(&h)
}

// becomeLeader holds an election between node 1 and a core of node 2.
func (f *fixture) becomeLeader(t *testing.T) {
	cfg := *f.Config
	cfg.Node = 2
	cfg.Election *= 4 // so that node 1 stands first
	voter := base.NewContext(&cfg).Core
	require.NoError(t, voter.Open(cfg.Core(*f.genesis(1, 2, 3), diskOf(2), 0)))
	voter.Start(f.Turn.Now)

	step := func(from, to *recording.Core, receiver paxos.NodeID) {
		from.Tick(f.Turn.Now)
		out := from.Drain()
		for _, m := range out.Send {
			if m.To == receiver {
				to.Receive(f.Turn.Now, &m)
			}
		}
		if out.Sync {
			from.Persisted(out.Write[len(out.Write)-1].LSN)
		}
	}
	for ; f.Core.Role() != paxos.Leader; f.Turn.Now += second / 100 {
		require.Less(t, f.Turn.Now, 30*second, "node 1 is not elected")
		step(f.Core, voter, 2)
		step(voter, f.Core, 1)
	}
}

func (f *fixture) drain() {
	for more := true; more; {
		_, more = f.queue.Drain()
	}
}

// chosenMessage returns a message from node 2 with no-ops for the slots from lo up to hi,
// exclusive.
func chosenMessage(lo, hi paxos.Slot) *paxos.Message {
	m := &paxos.Message{Kind: paxos.Chosen, From: 2, To: 1, Life: 1, Echo: 1,
		Span: paxos.Span{Lo: lo, Hi: hi}}
	for range hi - lo {
		m.Entries = append(m.Entries, paxos.Entry{Kind: paxos.Noop})
	}
	return m
}

// fakeMachine holds every command, and passes on the last note that it has received.
type fakeMachine struct {
	base.Machine
	note []byte
}

func (*fakeMachine) Format() base.Format {
	return base.Format{Magic: "synodts1", Level: 1}
}

func (*fakeMachine) Summary() base.Summary    { return base.Summary{} }
func (*fakeMachine) MustHold([]byte) bool     { return true }
func (m *fakeMachine) Note(paxos.Time) []byte { return m.note }
func (m *fakeMachine) OnNote(note []byte)     { m.note = note }

// fakeNetwork records the frames that are sent to each node.
type fakeNetwork struct {
	base.Network
	peers [5]wire.PeerStatus
	sent  [5][]frame.Frame
}

func (n *fakeNetwork) Status() []wire.PeerStatus      { return n.peers[2:] }
func (n *fakeNetwork) Queue(to uint8, b []byte) error { return n.Send(to, wire.Bulk, b) }

func (n *fakeNetwork) Send(to uint8, _ wire.Lane, b []byte) error {
	f, err := frame.Decode(bytes.Clone(b))
	n.sent[to] = append(n.sent[to], f)
	return err
}
