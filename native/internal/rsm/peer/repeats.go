package peer

import "github.com/synodlab/synod/core/paxos"

// minCostlyRepeatBytes is the size from which repeating proposals wastes much of a thin link.
const minCostlyRepeatBytes = 16 << 10

// A RepeatFilter drops large retransmissions of proposals that are most likely still on their way.
// The replica retransmits after one heartbeat interval without an acknowledgment, unless the link
// reports a backlog. A thin link whose buffers hold all of a leader's proposals reports none, and
// would spend half of its time on copies. The zero value is ready to use.
type RepeatFilter struct {
	peers [paxos.MaxNodes]unacknowledged
}

// unacknowledged describes the proposals that one peer has been sent but has not acknowledged.
type unacknowledged struct {
	ballot paxos.Ballot
	slots  paxos.Span
	since  paxos.Time // when slots last shrank, or ceased to be empty
}

// Drops reports whether a message should not be sent. A retransmission passes once its receiver has
// made no progress for the time patience.
func (f *RepeatFilter) Drops(now, patience paxos.Time, m *paxos.Message) bool {
	if m.Kind != paxos.Accept {
		return false
	}
	u := &f.peers[m.To]
	switch {
	case m.Ballot != u.ballot || u.slots.Lo >= u.slots.Hi:
		*u = unacknowledged{m.Ballot, m.Span, now}
	case m.Span.Hi > u.slots.Hi:
		u.slots.Hi = m.Span.Hi
	case m.Span.Lo >= u.slots.Lo && now-u.since < patience:
		bytes := 0
		for i := range m.Entries {
			bytes += len(m.Entries[i].Data)
		}
		return bytes >= minCostlyRepeatBytes
	}
	return false
}

// NoteAccepted records an acknowledgment.
func (f *RepeatFilter) NoteAccepted(now paxos.Time, m *paxos.Message) {
	switch u := &f.peers[m.From]; {
	case m.Round != 0: // the peer is short of memory, and may have discarded proposals
		f.Reset(m.From)
	case m.Ballot == u.ballot && m.Span.Hi > u.slots.Lo:
		u.slots.Lo, u.since = m.Span.Hi, now
	}
}

// Reset lets the next retransmission to a peer pass, because earlier messages may have been lost.
func (f *RepeatFilter) Reset(peer paxos.NodeID) { f.peers[peer] = unacknowledged{} }
