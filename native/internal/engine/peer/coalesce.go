package peer

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// maxCoalesceDelay and maxCoalescedBytes limit how long, and for how many bytes, non-urgent
	// messages to a peer are delayed.
	maxCoalesceDelay  = 5 * paxos.Time(time.Millisecond)
	maxCoalescedBytes = sendQueueRoundingBytes * 3 / 4 // more would look like a slow link
)

// Coalescer decides which messages a busy leader may delay and batch, so that the receiver wakes up
// and syncs once for several of them. It delays notifications that slots are chosen. It also delays
// requests to slow peers, meaning those whose last reply arrived after the quorum was complete.
// Every message is still sent, in order. If a fast peer falls silent, a slow peer's reply is needed
// for the quorum, and requests to that peer are no longer delayed.
type Coalescer struct {
	lastRequestAt      paxos.Time    // when the last Accept or Read request was sent
	leaderBusy         bool          // the last two requests were less than maxCoalesceDelay apart
	peersOutsideQuorum paxos.NodeSet // peers whose last reply was not needed for the quorum
	lastQuorumPeer     paxos.NodeID  // the peer whose reply was needed most recently
	peersWithClients   paxos.NodeSet // peers that forward commands for their own clients
}

// Delays reports whether a message that is about to be sent may be delayed.
func (c *Coalescer) Delays(now paxos.Time, m *paxos.Message) bool {
	asks := m.Kind == paxos.Accept || m.Kind == paxos.Read
	if asks && now != c.lastRequestAt {
		c.lastRequestAt, c.leaderBusy = now, now-c.lastRequestAt < maxCoalesceDelay
	}
	if !c.leaderBusy || c.peersWithClients.Has(m.To) {
		return false
	}
	asksSparePeer := asks && c.peersOutsideQuorum.Has(m.To)
	onlyAnnounces := m.Kind == paxos.Chosen && len(m.Entries) == 0
	return asksSparePeer || onlyAnnounces
}

// NoteAnswer records whether a peer's reply was still needed for a quorum.
func (c *Coalescer) NoteAnswer(from paxos.NodeID, needed bool) {
	if needed {
		c.peersOutsideQuorum = c.peersOutsideQuorum.Without(from)
		c.lastQuorumPeer = from
	} else if from != c.lastQuorumPeer { // a duplicate reply must not mark the fast peer as slow
		c.peersOutsideQuorum = c.peersOutsideQuorum.With(from)
	}
}

// Reset clears the record of which peers are slow and which have waiting clients. Without this, a
// peer whose requests are delayed could never become the fastest again.
func (c *Coalescer) Reset() {
	c.peersOutsideQuorum = 0
	c.peersWithClients = 0
}

// NoteServing records that a peer has clients waiting for this leader, so that messages to it are
// not delayed.
func (c *Coalescer) NoteServing(peer paxos.NodeID) {
	c.peersWithClients = c.peersWithClients.With(peer)
}
