package peer

import "github.com/synodlab/synod/core/paxos"

// minCostlyRepeatBytes is the size from which repeating proposals wastes much of a thin link.
const minCostlyRepeatBytes = 16 << 10

// A RepeatFilter drops large copies of proposals that are most likely still on their way to a peer.
// A thin link whose buffers hold all of a leader's proposals reports no backlog. The leader would
// then retransmit them after each heartbeat interval, and a peer that is slightly behind would
// fetch them as chosen entries. Each copy delays the peer further. The zero value is ready to use.
type RepeatFilter struct {
	peers [paxos.MaxNodes]unacknowledged
}

// unacknowledged describes the proposals that one peer has been sent but has not acknowledged.
type unacknowledged struct {
	ballot paxos.Ballot
	first  paxos.Slot // all proposals from this slot on have been sent
	slots  paxos.Span
	since  paxos.Time // when slots last shrank, or ceased to be empty
}

// Drops reports whether a message should not be sent. A copy passes once its receiver has made no
// progress for the time patience.
func (f *RepeatFilter) Drops(now, patience paxos.Time, m *paxos.Message) bool {
	u := &f.peers[m.To]
	switch {
	case m.Kind == paxos.Accept && (m.Ballot != u.ballot || m.Span.Lo > u.slots.Hi):
		*u = unacknowledged{m.Ballot, m.Span.Lo, m.Span, now}
	case m.Kind == paxos.Accept && u.slots.Lo >= u.slots.Hi:
		u.slots = m.Span
		u.since = now
	case m.Kind == paxos.Accept && m.Span.Hi > u.slots.Hi:
		u.slots.Hi = m.Span.Hi
	case m.Kind != paxos.Accept && m.Kind != paxos.Chosen, len(m.Entries) == 0,
		m.Span.Lo < u.first || m.Span.Hi <= u.slots.Lo || m.Span.Lo >= u.slots.Hi:
	case now-u.since < patience:
		bytes := 0
		for i := range m.Entries {
			bytes += len(m.Entries[i].Data)
		}
		return bytes >= minCostlyRepeatBytes
	case m.Kind == paxos.Chosen:
		f.Reset(m.To) // the proposals were lost, so let the peer catch up at full speed
	}
	return false
}

// NoteMessage records the progress that a message from a peer shows.
func (f *RepeatFilter) NoteMessage(now paxos.Time, m *paxos.Message) {
	u := &f.peers[m.From]
	next := paxos.Slot(0)
	switch {
	case m.Kind == paxos.Accepted && m.Round != 0:
		f.Reset(m.From) // the peer is short of memory, and may have discarded proposals
	// An acknowledgment that follows a gap does not show that the missing proposals have arrived.
	case m.Kind == paxos.Accepted && m.Ballot == u.ballot &&
		m.Span.Lo <= max(u.slots.Lo, m.Chosen+1):
		next = m.Span.Hi
	case m.Kind == paxos.Fetch: // a peer does not acknowledge slots that it knows to be chosen
		next = m.Span.Lo
	case m.Kind == paxos.Beat:
		next = m.Chosen + 1
	}
	if next > u.slots.Lo {
		u.slots.Lo = next
		u.since = now
	}
}

// Reset lets the next copy to a peer pass, because earlier messages may have been lost.
func (f *RepeatFilter) Reset(peer paxos.NodeID) { f.peers[peer] = unacknowledged{} }

// RepeatPatience returns how long a peer may make no progress although nothing has been lost.
func (p *Peers) RepeatPatience(peer paxos.NodeID) paxos.Time {
	l := &p.linkLoads[peer]
	return paxos.Time(p.cfg.Election/2 + l.sendTime(l.queuedBytes))
}
