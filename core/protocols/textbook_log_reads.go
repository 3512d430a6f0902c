package protocols

import (
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// leaseTime is how long a lease lasts, and how long a server with once=clock remembers a command.
const leaseTime = sim.Micros(100_000)

// leaderReads is what a server keeps of reads that it answers without a slot of their own.
type leaderReads struct {
	waiting         []waitingRead
	round           int64      // the last round of confirmations that it began
	leaseUntil      sim.Micros // until then it may answer alone
	leaseHeldBefore bool       // it held the lease at the event before
}

// waitingRead is a read that waits for two things: a majority confirms that the leader still leads
// (B-38), and all that was proposed before the read is executed here (B-39).
type waitingRead struct {
	value     sim.Value
	round     int64 // the round of confirmations that began with the read
	startedAt sim.Micros
	readIndex int64 // slots that must be executed first: what the leader had
	votes     responders
}

// unknownIndex is more than any server can have executed.
const unknownIndex = maxSlots + 1

// leases reports whether a leader may answer reads alone for a while.
func (s *logServer) leases() bool { return strings.HasSuffix(s.readRule, "lease") }

// holdsLease reports whether this server holds a lease now. With checked-lease it relies on that at
// the next event, however much later that is (B-43).
func (s *logServer) holdsLease() bool {
	return s.readRule == "checked-lease" && s.now < s.leaseUntil
}

// readsAnywhere reports whether every server answers reads.
func (s *logServer) readsAnywhere() bool {
	return s.readRule == "anywhere" || s.readRule == "together"
}

// isRead reports whether v is a read that takes no slot.
func (s *logServer) isRead(v sim.Value) bool {
	return s.readRule != "log" && strings.HasPrefix(s.logRun.place.Word(v), "get(")
}

// onRead takes in a read.
func (s *logServer) onRead(v sim.Value, out *sim.Out) {
	if s.readRule == "local" || s.now < s.leaseUntil || s.leaseHeldBefore {
		s.replyRead(v, out)
		return
	}
	// The wrong rule: the answer of the leader was for the first read, and it may have more by now
	// (B-41).
	if n := len(s.waiting); n > 0 && s.readRule == "together" {
		with := s.waiting[n-1]
		with.value = v
		s.waiting = append(s.waiting, with)
		return
	}
	s.round++
	r := waitingRead{value: v, round: s.round, startedAt: s.now, readIndex: unknownIndex}
	if s.leading {
		r.readIndex = s.lastAssigned()
	}
	s.waiting = append(s.waiting, r)
	m := sim.NewMessage(kindBookConfirm)
	m.N, m.Seq = s.highestSeen, s.round
	out.Broadcast(s.servers, m)
}

// lastAssigned returns the last slot for which this leader has a value.
func (s *logServer) lastAssigned() int64 {
	return int64(max(len(s.proposals), len(s.reported)) + len(s.waitingProposals))
}

// onConfirm confirms that this server has promised nothing above the leader's number.
func (s *logServer) onConfirm(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promised {
		return
	}
	// The leader will read alone. Until that ends, this server must not help another one to lead
	// (B-43).
	if s.leases() {
		s.grantedUntil = s.now + leaseTime
	}
	answer := sim.NewMessage(kindBookConfirmed)
	answer.N, answer.Seq = m.N, m.Seq
	if s.leading && s.readsAnywhere() {
		answer.Max = s.lastAssigned()
	}
	out.Send(m.From, answer)
}

// onConfirmed counts a confirmation for the reads that came before its round began.
func (s *logServer) onConfirmed(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N != s.highestSeen || !s.leading && !s.readsAnywhere() {
		return
	}
	for i := range s.waiting {
		r := &s.waiting[i]
		// It was given before the read came: another leader may have written since (B-40).
		if r.round > m.Seq && s.readRule != "any-round" {
			continue
		}
		r.votes.add(m.From)
		if r.readIndex == unknownIndex && m.Max >= 0 {
			r.readIndex = m.Max
		}
		if since := r.startedAt; s.leases() && s.isConfirmed(r) {
			// The wrong rule lets the lease begin with the last answer. For the others it began
			// when they answered, which is earlier (B-43).
			if s.readRule == "late-lease" {
				since = s.now
			}
			s.leaseUntil = max(s.leaseUntil, since+leaseTime)
		}
	}
	s.answerReads(out)
}

// isConfirmed reports whether a majority has confirmed the read.
func (s *logServer) isConfirmed(r *waitingRead) bool {
	return r.votes.hasMajorityOf(s.membersOf(int64(s.executed) + 1))
}

// answerReads answers the reads that need not wait any longer.
func (s *logServer) answerReads(out *sim.Out) {
	kept := s.waiting[:0]
	for _, r := range s.waiting {
		if s.isConfirmed(&r) && int64(s.executed) >= r.readIndex {
			s.replyRead(r.value, out)
		} else {
			kept = append(kept, r)
		}
	}
	s.waiting = kept
}

// executedCommand is a command that was executed, and when.
type executedCommand struct {
	value sim.Value
	at    sim.Micros
}

// remember notes when v was executed, if servers forget by the clock.
func (s *logServer) remember(v sim.Value) {
	if s.onceRule == "clock" {
		s.remembered = append(s.remembered, executedCommand{v, s.now})
	}
}

// forget forgets the commands that were executed too long ago by this server's clock. Other clocks
// differ, so that servers disagree on which repetition is new (B-36).
func (s *logServer) forget() {
	for len(s.remembered) > 0 && s.now-s.remembered[0].at >= leaseTime {
		delete(s.answered, s.remembered[0].value)
		s.remembered = s.remembered[1:]
	}
}

// appendReads appends the state of reads and of forgetting.
func (s *logServer) appendReads(dst []byte) []byte {
	dst = appendUint64(appendUint64(dst, uint64(s.grantedUntil)), uint64(s.leaseUntil))
	if s.holdsLease() {
		dst = append(dst, 'c')
	}
	for i := range s.waiting {
		r := &s.waiting[i]
		dst = appendUint64(appendUint64(dst, uint64(r.readIndex)), r.votes.nodes)
		dst = append(append(appendUint64(dst, uint64(r.round)), '<'),
			s.logRun.place.Log.Names.Bytes(r.value)...)
	}
	for _, e := range s.remembered {
		dst = appendUint64(dst, uint64(e.at))
	}
	return dst
}
