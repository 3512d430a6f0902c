package engine

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/wire"
)

// lowSpaceTracker tracks which nodes lack disk space, and decides whether this node refuses writes.
// Nodes exchange their conditions twice a second.
type lowSpaceTracker struct {
	cfg        *base.Config
	loopTurn   *base.Turn
	replica    *recording.Replica
	peers      *peer.Peers
	localSpace spaceMonitor
	ownHealth  func() *frame.HealthReport // it travels in the same frame

	lowPeers paxos.NodeSet // the peers whose latest report says that they lack disk space
}

// spaceMonitor has the methods of storage.Space that lowSpaceTracker uses.
type spaceMonitor interface {
	Low() bool
	NoteCluster(lacking paxos.NodeSet, refuses bool)
}

func newLowSpaceTracker(c base.Context, p *peer.Peers, space spaceMonitor) *lowSpaceTracker {
	return &lowSpaceTracker{
		cfg:        c.Config,
		loopTurn:   c.Turn,
		replica:    c.Replica,
		peers:      p,
		localSpace: space,
		ownHealth:  func() *frame.HealthReport { return new(frame.HealthReport) },
	}
}

// broadcastSpaceStatus tells the peers whether this node lacks disk space, in a frame that also
// carries the given flags. It then decides, from the reports of all nodes, whether to refuse
// writes.
func (t *lowSpaceTracker) broadcastSpaceStatus(all []wire.PeerStatus, flags frame.Flags) {
	t.sendCondition(flags)
	t.lowPeers &= t.peers.Current()
	t.updateWriteRefusal(all)
}

func (t *lowSpaceTracker) sendCondition(flags frame.Flags) {
	if t.localSpace.Low() {
		flags |= frame.LacksSpace
	}
	to, report := t.peers.Connected()&t.peers.Current(), t.ownHealth()
	for id := to.Next(0); id != paxos.NoNode; id = to.Next(id + 1) {
		if buf, tag := t.peers.Buffer(), t.peers.Tag(); t.peers.SharingHealth().Has(id) {
			t.peers.Send(id, wire.Urgent, frame.AppendHealth(buf, tag, flags, report))
		} else {
			t.peers.Send(id, wire.Urgent, frame.AppendCondition(buf, tag, flags))
		}
	}
}

// onPeerReport records a peer's condition, and reports whether it has changed.
func (t *lowSpaceTracker) onPeerReport(from paxos.NodeID, flags frame.Flags) (changed bool) {
	if lacks := flags&frame.LacksSpace != 0; lacks == t.lowPeers.Has(from) {
		return false
	}
	t.lowPeers ^= paxos.NodeSet(0).With(from)
	return true
}

// updateWriteRefusal makes this node refuse writes if no quorum can be formed without a voter that
// lacks disk space. Voters that are down do not count toward that quorum; otherwise writes would
// use up the reserved space of the remaining voters.
func (t *lowSpaceTracker) updateWriteRefusal(all []wire.PeerStatus) {
	var lacking paxos.NodeSet
	able := 0
	reconnect := paxos.Time(t.cfg.ScaleTimeout(2 * time.Second))
	for _, m := range t.peers.Members(all) {
		// A brief reconnection must not cause writes to be refused, so a peer counts as down only
		// after some time.
		seenAt := t.peers.Info(m.Node).SeenAt
		gone := !m.Up && (seenAt == 0 || t.loopTurn.Now-seenAt > reconnect)
		switch {
		case m.Life == 0 || gone:
		case t.lowPeers.Has(m.Node) || (m.Node == t.cfg.Node && t.localSpace.Low()):
			lacking = lacking.With(m.Node)
		default:
			able++
		}
	}
	era := t.replica.Era()
	t.localSpace.NoteCluster(lacking, lacking != 0 && able < era.Members.Accept())
}
