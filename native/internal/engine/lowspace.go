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
	return &lowSpaceTracker{cfg: c.Config, loopTurn: c.Turn, replica: c.Replica, peers: p,
		localSpace: space,
		ownHealth:  func() *frame.HealthReport { return new(frame.HealthReport) }}
}

// broadcastSpaceStatus tells the peers whether this node lacks disk space, in a frame that also
// carries the given flags. It then decides, from the reports of all nodes, whether to refuse
// writes.
func (d *lowSpaceTracker) broadcastSpaceStatus(all []wire.PeerStatus, flags frame.Flags) {
	d.sendCondition(flags)
	d.lowPeers &= d.peers.Current()
	d.updateWriteRefusal(all)
}

func (d *lowSpaceTracker) sendCondition(flags frame.Flags) {
	if d.localSpace.Low() {
		flags |= frame.LacksSpace
	}
	to, report := d.peers.Connected()&d.peers.Current(), d.ownHealth()
	for id := to.Next(0); id != paxos.NoNode; id = to.Next(id + 1) {
		if buf, tag := d.peers.Buffer(), d.peers.Tag(); d.peers.SharingHealth().Has(id) {
			d.peers.Send(id, wire.Urgent, frame.AppendHealth(buf, tag, flags, report))
		} else {
			d.peers.Send(id, wire.Urgent, frame.AppendCondition(buf, tag, flags))
		}
	}
}

// onPeerReport records a peer's condition, and reports whether it has changed.
func (d *lowSpaceTracker) onPeerReport(from paxos.NodeID, flags frame.Flags) (changed bool) {
	if lacks := flags&frame.LacksSpace != 0; lacks == d.lowPeers.Has(from) {
		return false
	}
	d.lowPeers ^= paxos.NodeSet(0).With(from)
	return true
}

// updateWriteRefusal makes this node refuse writes if no quorum can be formed without a voter that
// lacks disk space. Voters that are down do not count toward that quorum; otherwise writes would
// use up the reserved space of the remaining voters.
func (d *lowSpaceTracker) updateWriteRefusal(all []wire.PeerStatus) {
	var lacking paxos.NodeSet
	able, reconnect := 0, paxos.Time(d.cfg.ScaleTimeout(2*time.Second))
	for _, m := range d.peers.Members(all) {
		// A brief reconnection must not cause writes to be refused, so a peer counts as down only
		// after some time.
		seenAt := d.peers.Info(m.Node).SeenAt
		gone := !m.Up && (seenAt == 0 || d.loopTurn.Now-seenAt > reconnect)
		switch {
		case m.Life == 0 || gone:
		case d.lowPeers.Has(m.Node) || (m.Node == d.cfg.Node && d.localSpace.Low()):
			lacking = lacking.With(m.Node)
		default:
			able++
		}
	}
	era := d.replica.Era()
	d.localSpace.NoteCluster(lacking, lacking != 0 && able < era.Members.Accept())
}
