package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// Nodes tell each other about their disks, so that one node's trouble stays on that node for as
// long as the others are a quorum.

// shareCondition tells the peers how this node is, and acts on what is known about all of them.
func (l *loop) shareCondition(all []wire.PeerStatus) {
	var flags frame.Flags
	if l.storage.Space.Lacks() {
		flags |= frame.LacksSpace
	}
	up := l.peers.Connected()
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if (up & l.peers.Current).Has(id) {
			l.peers.Send(id, wire.Urgent, frame.AppendCondition(l.peers.Buf[:0], l.peers.Tag,
				flags))
		}
	}
	l.lacking &= up & l.peers.Current
	l.checkSpace(all)
	l.leaveLeadership(up)
}

func (l *loop) onCondition(from paxos.NodeID, flags frame.Flags) {
	if lacks := flags&frame.LacksSpace != 0; lacks != l.lacking.Has(from) {
		l.lacking ^= paxos.NodeSet(0).With(from)
		l.statusAt = 0
	}
}

// checkSpace has writes refused if they would need the vote of a node that lacks space. A voter
// that is down does not count, or writes would use up the reserve of those that are left.
func (l *loop) checkSpace(all []wire.PeerStatus) {
	var lacking paxos.NodeSet
	able := 0
	for _, m := range l.peers.Members(all) {
		switch {
		case m.Life == 0 || !m.Up:
		case l.lacking.Has(m.Node) || m.Node == l.cfg.Node && l.storage.Space.Lacks():
			lacking = lacking.With(m.Node)
		default:
			able++
		}
	}
	if era := l.replica.Era(); able >= era.Members.Accept() {
		lacking = 0
	}
	l.storage.Space.Refuse(lacking)
}

// leaveLeadership hands the leadership over if the others would be better off without this disk.
func (l *loop) leaveLeadership(up paxos.NodeSet) {
	space := l.storage.Space
	switch {
	case l.replica.Role() != paxos.Leader:
		return
	case space.Lacks() && !space.Refuses():
		up &^= l.lacking
	case !space.ShouldNotLead():
		return
	}
	if next := l.transfers.Successor(up); next != paxos.NoNode {
		l.cfg.Logger.Warn("this node hands the leadership over because of its disk",
			"successor", next)
		l.replica.Transfer(next)
	}
}
