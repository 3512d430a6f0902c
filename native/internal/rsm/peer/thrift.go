package peer

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// thriftTime and thriftBytes bound what waits for a peer though nothing needs it yet.
	thriftTime  = 5 * paxos.Time(time.Millisecond)
	thriftBytes = queuedStep * 3 / 4 // more would pass for a link that is too slow
)

// Thrift decides which messages of a busy leader may wait for the next ones to the same peer, so
// that the peer wakes and syncs once for several: the news that something is chosen, and questions
// to a peer whose last answer came after the quorum's. Every message is still sent, in its order;
// if the quick peer falls silent, the other one's answer counts, and it is the quick one.
type Thrift struct {
	askedAt paxos.Time    // when peers were asked last, to accept or to confirm
	busy    bool          // that was within thriftTime of the time before
	spare   paxos.NodeSet // whose last answer was not needed
	quick   paxos.NodeID  // whose answer was needed last
	serving paxos.NodeSet // whose own clients wait for this leader
}

// Delays reports whether a message that is made now may wait.
func (t *Thrift) Delays(now paxos.Time, m *paxos.Message) bool {
	asks := m.Kind == paxos.Accept || m.Kind == paxos.Read
	if asks && now != t.askedAt {
		t.askedAt, t.busy = now, now-t.askedAt < thriftTime
	}
	if !t.busy || t.serving.Has(m.To) {
		return false
	}
	return asks && t.spare.Has(m.To) || m.Kind == paxos.Chosen && len(m.Entries) == 0
}

// NoteAnswer notes whether a peer's answer was still waited for.
func (t *Thrift) NoteAnswer(from paxos.NodeID, needed bool) {
	if needed {
		t.spare, t.quick = t.spare.Without(from), from
	} else if from != t.quick { // an answer may come twice, and somebody must be asked at once
		t.spare = t.spare.With(from)
	}
}

// Forget lets all peers race again: one that is asked late can hardly be the first.
func (t *Thrift) Forget() { t.spare, t.serving = 0, 0 }

// NoteServing notes that a peer's own clients wait for this leader.
func (t *Thrift) NoteServing(peer paxos.NodeID) { t.serving = t.serving.With(peer) }
