package peer

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// coalesceDelay and coalesceBytes limit how long, and for how many bytes, non-urgent messages
	// to a peer are delayed.
	coalesceDelay = 5 * paxos.Time(time.Millisecond)
	coalesceBytes = queuedStep * 3 / 4 // a larger backlog would look like a slow link
)

// Coalescer decides which messages a busy leader may delay and batch, so that the receiver wakes up
// and syncs once for several of them. It delays notifications that slots are chosen. It also delays
// requests to slow peers, meaning those whose last reply arrived after the quorum was complete.
// Every message is still sent, in order. If a fast peer falls silent, a slow peer's reply is needed
// for the quorum, and requests to that peer are no longer delayed.
type Coalescer struct {
	requestedAt paxos.Time    // when the last Accept or Read request was sent
	busy        bool          // the last two requests were less than coalesceDelay apart
	unneeded    paxos.NodeSet // peers whose last reply was not needed for the quorum
	lastNeeded  paxos.NodeID  // the peer whose reply was needed most recently
	withClients paxos.NodeSet // peers that forward commands for their own clients
}

// Delays reports whether a message that is about to be sent may be delayed.
func (t *Coalescer) Delays(now paxos.Time, m *paxos.Message) bool {
	asks := m.Kind == paxos.Accept || m.Kind == paxos.Read
	if asks && now != t.requestedAt {
		t.requestedAt, t.busy = now, now-t.requestedAt < coalesceDelay
	}
	if !t.busy || t.withClients.Has(m.To) {
		return false
	}
	return asks && t.unneeded.Has(m.To) || m.Kind == paxos.Chosen && len(m.Entries) == 0
}

// NoteAnswer records whether a peer's reply was still needed for a quorum.
func (t *Coalescer) NoteAnswer(from paxos.NodeID, needed bool) {
	if needed {
		t.unneeded, t.lastNeeded = t.unneeded.Without(from), from
	} else if from != t.lastNeeded { // a duplicate reply must not mark the fast peer as slow
		t.unneeded = t.unneeded.With(from)
	}
}

// Reset clears the record of which peers are slow and which have waiting clients. Without this, a
// peer whose requests are delayed could never become the fastest again.
func (t *Coalescer) Reset() { t.unneeded, t.withClients = 0, 0 }

// NoteServing records that a peer has clients waiting for this leader, so that messages to it are
// not delayed.
func (t *Coalescer) NoteServing(peer paxos.NodeID) { t.withClients = t.withClients.With(peer) }
