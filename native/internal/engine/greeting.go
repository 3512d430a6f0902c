package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/wire"
)

// A greeter lets a leader repeat its latest heartbeat to a node that has just connected. That node
// serves nobody until it knows the leader, and would otherwise wait for the next heartbeat.
//
// To the receiver, the copy is a heartbeat that the network has delayed by less than one interval. It
// only names the leader: the node counts as caught up once a quorum has confirmed a read. Round trips
// are measured with pings, and not with heartbeats.
type greeter struct {
	heartbeat paxos.Message // the latest one, which is the same for all receivers
	waiting   paxos.NodeSet // the nodes that have connected since their latest heartbeat
}

func (g *greeter) noteHandshake(h *wire.Hello) { g.waiting = g.waiting.With(paxos.NodeID(h.Node)) }

func (g *greeter) noteHeartbeat(m *paxos.Message) {
	g.heartbeat = *m
	g.waiting = g.waiting.Without(m.To)
}

// greetNewPeers runs after the core's output has been sent, which may include a new heartbeat or
// the end of this node's leadership.
func (l *eventLoop) greetNewPeers() {
	waiting := l.greeter.waiting
	if waiting == 0 {
		return
	}
	l.greeter.waiting = 0

	// A heartbeat of an earlier term could lead the node to a deposed leader, or order it to campaign.
	m := l.greeter.heartbeat
	if l.core.Role() != paxos.Leader || m.Ballot != l.core.Ballot() {
		return
	}
	waiting &^= l.peers.Excluded()
	for m.To = waiting.Next(0); m.To != paxos.NoNode; m.To = waiting.Next(m.To + 1) {
		l.send(&m)
	}
}
