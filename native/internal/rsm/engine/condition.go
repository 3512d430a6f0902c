package engine

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// condition tracks which peers lack disk space, and how long this node has been without a leader.
// Nodes exchange their conditions twice a second.
type condition struct {
	lacking paxos.NodeSet // the peers whose latest report says that they lack disk space

	servedAt paxos.Time // when a leader was last known to work
	unserved paxos.Time // total time without a working leader
	hasNote  bool       // a peer has sent the data of a base.NoteSharer, such as lease ages
}

// shareCondition tells the peers whether this node lacks disk space. It then decides, from the
// reports of all nodes, whether to refuse writes.
func (l *loop) shareCondition(all []wire.PeerStatus) {
	var flags frame.Flags
	if l.storage.Space.Lacks() {
		flags |= frame.LacksSpace
	}
	if _, ok := l.cfg.Codec.(base.NoteSharer); ok && !l.hasNote {
		flags |= frame.WantsNote
	}
	up := l.peers.Connected()
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if (up & l.peers.Current()).Has(id) {
			l.peers.Send(id, wire.Urgent, frame.AppendCondition(l.peers.Buffer(), l.peers.Tag(),
				flags))
		}
	}
	l.lacking &= l.peers.Current()
	l.checkSpace(all)
}

func (l *loop) onCondition(from paxos.NodeID, flags frame.Flags) {
	if lacks := flags&frame.LacksSpace != 0; lacks != l.lacking.Has(from) {
		l.lacking ^= paxos.NodeSet(0).With(from)
		l.statusAt = 0
	}
	// Send the requested state machine data, such as the ages of leases, only while this node has a
	// leader. The data depends on the length of each outage, which is unknown until the outage
	// ends.
	if m, ok := l.cfg.Codec.(base.NoteSharer); ok && flags&frame.WantsNote != 0 &&
		l.turn.Now-l.servedAt <= l.minOutage() {
		if b := m.Note(l.unserved); b != nil {
			l.peers.Send(from, wire.Bulk, frame.AppendNote(l.peers.Buffer(), l.peers.Tag(), b))
		}
	}
}

// onNote passes data from a peer's state machine, such as the ages of leases, to this node's. A
// node that is still catching up keeps asking for newer data.
func (l *loop) onNote(from paxos.NodeID, note []byte) {
	if m, ok := l.cfg.Codec.(base.NoteSharer); ok {
		m.OnNote(note)
		l.hasNote = !l.reporter.Status().Behind
	} else {
		l.copies.Results.OnNote(from, note)
	}
}

// minOutage returns how long the leader must be silent before that counts as an outage. Every
// outage extends all leases, so normal delays must not count. The result therefore exceeds a few
// heartbeat intervals, and also the longest sleep of an idle event loop.
func (l *loop) minOutage() paxos.Time {
	return max(4*paxos.Time(l.cfg.Beat), base.StatusPeriod*3/2)
}

// noteService accumulates the time during which this node knew of no working leader. This includes
// the time until the leader's failure was detected, and any time for which this process was frozen.
func (l *loop) noteService() {
	at := l.turn.Now
	switch leader := l.replica.LiveLeader(); leader {
	case paxos.NoNode:
		return
	case l.cfg.Node:
	default:
		at = l.peers.Info(leader).HeardAt
	}
	if gap := at - l.servedAt; gap > l.minOutage() {
		l.unserved += gap
		l.hasNote, l.statusAt = false, 0 // ask the peers again: they may have had no outage
	}
	l.servedAt = max(l.servedAt, at)
}

// checkSpace makes this node refuse writes if no quorum can be formed without a voter that lacks
// disk space. Voters that are down do not count toward that quorum; otherwise writes would use up
// the reserved space of the remaining voters.
func (l *loop) checkSpace(all []wire.PeerStatus) {
	var lacking paxos.NodeSet
	able, reconnect := 0, paxos.Time(l.cfg.Stretch(2*time.Second))
	for _, m := range l.peers.Members(all) {
		// A brief reconnection must not cause writes to be refused, so a peer counts as down only
		// after some time.
		seenAt := l.peers.Info(m.Node).SeenAt
		switch {
		case m.Life == 0 || !m.Up && (seenAt == 0 || l.turn.Now-seenAt > reconnect):
		case l.lacking.Has(m.Node) || m.Node == l.cfg.Node && l.storage.Space.Lacks():
			lacking = lacking.With(m.Node)
		default:
			able++
		}
	}
	era := l.replica.Era()
	l.storage.Space.NoteCluster(lacking, lacking != 0 && able < era.Members.Accept())
}
