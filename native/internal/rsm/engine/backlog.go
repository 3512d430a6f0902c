package engine

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// backlog buffers the chosen entries that a peer streams to this node during catch-up, until the
// replica can take them. The replica takes at most Limits.Window entries per disk sync, and the
// peer sends more than that at a time.
type backlog struct {
	messages []heldMessage // in the order of their slots, without a gap
	bytes    int
	triedAt  progress // the progress when the replica was last offered messages[0]
	asked    bool     // fetchAtOnce has asked a peer
}

type heldMessage struct {
	encoded []byte
	end     paxos.Slot // one past the message's last slot
}

// progress records how far the log and the state machine have advanced. When any field grows, the
// replica may have space for more entries.
type progress struct {
	durable            paxos.LSN
	delivered, applied paxos.Slot
}

var untried = progress{applied: paxos.Forever}

func (l *loop) progress() progress {
	return progress{l.replica.Durable(), l.replica.AppliedTo(), l.machine.Applied}
}

// hold buffers a message with chosen entries, if they directly follow the entries that this node
// already has. Any other message is dropped. It is either a duplicate, or it follows a lost message
// and will be sent again.
func (l *loop) hold(m *paxos.Message, encoded []byte) {
	b, next := &l.backlog, l.replica.Prefix()+1
	if n := len(b.messages); n > 0 {
		next = max(next, b.messages[n-1].end)
	}
	follows := m.Span.Has(next) && b.bytes <= 2*base.MaxInFlight
	// A peer sends duplicates when it sees no progress. In that case, try again to pass the
	// buffered entries to the replica.
	if len(b.messages) == 0 || !follows {
		b.triedAt = untried
	}
	if !follows {
		return
	}
	b.messages, b.bytes = append(b.messages, heldMessage{bytes.Clone(encoded), m.Span.Hi}),
		b.bytes+len(encoded)
}

// feedBacklog gives the replica as many of the buffered entries as it has space for.
func (l *loop) feedBacklog(now paxos.Time) {
	b := &l.backlog
	for len(b.messages) > 0 && b.triedAt != l.progress() && !l.overdrawn() {
		first := b.messages[0]
		b.triedAt = l.progress()
		var m paxos.Message
		_, _ = paxos.DecodeMessage(first.encoded, &m, l.arena) // it was decoded before
		again := l.replica.Receive(now, &m)
		l.drain()
		if !again {
			b.messages[0], b.messages = heldMessage{}, b.messages[1:]
			b.bytes, b.triedAt = b.bytes-len(first.encoded), untried
		}
	}
}

// fetchAtOnce asks the first peer that connects after a restart for the entries that this node has
// missed. Otherwise the replica would wait for a heartbeat, which costs two more round trips.
func (l *loop) fetchAtOnce(from paxos.NodeID) {
	if l.backlog.asked || !l.founding.Announced() ||
		!(l.peers.Connected() & l.peers.Current()).Has(from) {
		return
	}
	l.backlog.asked = true
	m := l.replica.FetchMessage(from, paxos.Forever, 0)
	l.send(&m)
}

// overdrawn reports whether the log writer or the state machine is so far behind that this node
// must not take more entries.
func (l *loop) overdrawn() bool { return l.storage.Journal.Overdrawn() || l.machine.Overdrawn() }
