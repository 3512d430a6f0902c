package engine

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// backlog holds old entries that a peer has streamed here before the replica had room for them. The
// replica takes one window of entries for each sync, and a stream sends more than that ahead.
type backlog struct {
	messages []heldMessage // in the order of their slots, without a gap
	bytes    int
	triedAt  progress // when the first one was last given to the replica

	source   paxos.NodeID // the peer that is streaming entries here
	sourceTo paxos.Slot   // its chosen prefix
	sourceAt paxos.Time
	asked    bool // fetchAtOnce has asked a peer
}

type heldMessage struct {
	encoded []byte
	end     paxos.Slot // the slot after its last
}

// progress is everything that can make room in the replica.
type progress struct {
	durable            paxos.LSN
	delivered, applied paxos.Slot
}

var untried = progress{applied: paxos.Forever}

func (l *loop) progress() progress {
	return progress{l.replica.Durable(), l.replica.AppliedTo(), l.machine.Applied}
}

// hold queues a message with chosen entries if it follows what this node has or holds. Any other is
// a duplicate, or comes after a lost one and will be sent again.
func (l *loop) hold(m *paxos.Message, encoded []byte) {
	b, next := &l.backlog, l.replica.Prefix()+1
	if n := len(b.messages); n > 0 {
		next = max(next, b.messages[n-1].end)
	}
	// The source changes only when it has nothing more to give, or its stream would be sent twice.
	if m.From == l.fetchFrom(m.From) {
		b.source, b.sourceTo, b.sourceAt = m.From, m.Chosen, l.turn.Now
	}
	follows := m.Span.Has(next) && b.bytes <= 2*base.MaxInFlight
	// A duplicate means that the peer has seen no progress, so it is worth trying again.
	if len(b.messages) == 0 || !follows {
		b.triedAt = untried
	}
	if !follows {
		return
	}
	b.messages, b.bytes = append(b.messages, heldMessage{bytes.Clone(encoded), m.Span.Hi}),
		b.bytes+len(encoded)
}

// feedBacklog gives the replica as many of the held entries as it has room for.
func (l *loop) feedBacklog(now paxos.Time) {
	b := &l.backlog
	for len(b.messages) > 0 && b.triedAt != l.progress() && !l.overdrawn() {
		first := b.messages[0]
		b.triedAt = l.progress()
		var m paxos.Message
		_, _ = paxos.DecodeMessage(first.encoded, &m, l.arena) // it was decoded before
		dropped := l.replica.Counter(paxos.DropWindow)
		l.replica.Step(now, &m)
		l.drain()
		// Only lack of room passes. A message that is refused for another reason always will be.
		if l.replica.Counter(paxos.DropWindow) == dropped {
			b.messages[0], b.messages = heldMessage{}, b.messages[1:]
			b.bytes, b.triedAt = b.bytes-len(first.encoded), untried
		}
	}
}

// fetchAtOnce asks the first peer that a restarted node reaches for whatever it has missed. The
// replica would wait for a heartbeat, which takes two more round trips.
func (l *loop) fetchAtOnce(from paxos.NodeID) {
	r := l.replica
	if l.backlog.asked || !l.founding.Announced() ||
		!(l.peers.Connected() & l.peers.Current).Has(from) {
		return
	}
	l.backlog.asked = true
	l.send(&paxos.Message{Kind: paxos.Fetch, From: l.cfg.Node, To: from, Life: r.Life(),
		Era: r.Era().Era, Span: paxos.Span{Lo: r.Prefix() + 1, Hi: paxos.Forever}})
}

// fetchFrom returns the peer to ask for entries. The replica asks whichever it has heard last, and
// each would start a stream of its own over the same link.
func (l *loop) fetchFrom(chosen paxos.NodeID) paxos.NodeID {
	b := &l.backlog
	if b.sourceTo > l.replica.Prefix() && l.turn.Now-b.sourceAt < paxos.Time(l.cfg.Election) {
		return b.source
	}
	return chosen
}

// overdrawn reports whether the disk or the machine is too far behind to take more entries.
func (l *loop) overdrawn() bool { return l.storage.Journal.Overdrawn() || l.machine.Overdrawn() }
