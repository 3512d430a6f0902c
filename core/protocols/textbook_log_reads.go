package protocols

import (
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// leaseTime is how long a lease lasts, and how long a server with once=clock remembers a command.
const leaseTime = sim.Micros(100_000)

// leaderReads is a server's state for reads that bypass the log.
type leaderReads struct {
	waiting         []waitingRead
	round           int64      // the last confirmation round that it started
	leaseUntil      sim.Micros // until this time it may answer reads without confirmation
	leaseHeldBefore bool       // it held the lease at the previous event
}

// waitingRead is a read that is waiting for two conditions: a majority must confirm that the leader
// is still the leader (B-38), and this server must have executed every command proposed before the
// read (B-39).
type waitingRead struct {
	value     sim.Value
	round     int64 // the confirmation round that was started for this read
	startedAt sim.Micros
	readIndex int64 // the leader's last slot, which must be executed before the read
	votes     responders
}

// unknownIndex is the read index of a read until the leader reports the real one. It is higher than
// any slot, so the read keeps waiting.
const unknownIndex = maxSlots + 1

// usesLeases reports whether the read rule gives the leader a lease, during which it answers reads
// without confirmation.
func (s *logServer) usesLeases() bool { return strings.HasSuffix(s.readRule, "lease") }

// holdsLease reports whether reads=checked-lease is set and this server holds a lease now. That
// option is deliberately wrong: the server relies on this result during its next event, by which
// time the lease may have expired (B-43).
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

// onRead answers a read at once if the read rule allows it, and otherwise starts a confirmation
// round.
func (s *logServer) onRead(v sim.Value, out *sim.Out) {
	if s.readRule == "local" || s.now < s.leaseUntil || s.leaseHeldBefore {
		s.replyRead(v, s.history, out)
		return
	}
	// Deliberately wrong: this read shares the read index of an earlier one, although the leader
	// may have committed more commands since (B-41).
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
	m := sim.NewMessage(kindTextbookConfirm)
	m.N, m.Seq = s.highestSeen, s.round
	out.Broadcast(s.servers, m)
}

// lastAssigned returns the last slot for which this leader has a value.
func (s *logServer) lastAssigned() int64 {
	return int64(max(len(s.proposals), len(s.reportedVotes)) + len(s.waitingProposals))
}

// onConfirm confirms that this server has promised nothing above the leader's number.
func (s *logServer) onConfirm(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promised {
		return
	}
	// The leader will now answer reads without confirmation, so this server must not promise
	// another leader until the lease expires (B-43).
	if s.usesLeases() {
		s.grantedTo, s.grantedUntil = m.From, s.now+leaseTime
	}
	answer := sim.NewMessage(kindTextbookConfirmed)
	answer.N, answer.Seq = m.N, m.Seq
	if s.leading && s.readsAnywhere() {
		answer.Max = s.lastAssigned()
	}
	out.Send(m.From, answer)
}

// onConfirmed handles a server's confirmation of the leadership. It counts toward every waiting
// read that arrived before its confirmation round started.
func (s *logServer) onConfirmed(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N != s.highestSeen || !s.leading && !s.readsAnywhere() {
		return
	}
	for i := range s.waiting {
		r := &s.waiting[i]
		// Skip a read that arrived after this round started, because another leader may have
		// committed a write in between (B-40).
		if r.round > m.Seq && s.readRule != "any-round" {
			continue
		}
		r.votes.add(m.From)
		if r.readIndex == unknownIndex && m.Max >= 0 {
			r.readIndex = m.Max
		}
		if since := r.startedAt; s.usesLeases() && s.isConfirmed(r) {
			// late-lease is deliberately wrong: it starts the lease when the last confirmation
			// arrives. The followers started their timers earlier, when they sent theirs (B-43).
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
			s.replyRead(r.value, s.history, out)
		} else {
			kept = append(kept, r)
		}
	}
	s.waiting = kept
}

// executedCommand is an executed command and the time of its execution.
type executedCommand struct {
	value      sim.Value
	executedAt sim.Micros
}

// recordExecution records when v was executed, if once=clock is set.
func (s *logServer) recordExecution(v sim.Value) {
	if s.dedupRule == "clock" {
		s.recentCommands = append(s.recentCommands, executedCommand{v, s.now})
	}
}

// expireExecutions removes old commands from the duplicate filter, using this server's own clock.
// Because clocks differ, servers then disagree about whether a resent command is a duplicate
// (B-36).
func (s *logServer) expireExecutions() {
	for len(s.recentCommands) > 0 && s.now-s.recentCommands[0].executedAt >= leaseTime {
		delete(s.answered, s.recentCommands[0].value)
		s.recentCommands = s.recentCommands[1:]
	}
}

// appendReads appends the encoding of the leases, the waiting reads and the execution times of
// remembered commands.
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
	for _, e := range s.recentCommands {
		dst = appendUint64(dst, uint64(e.executedAt))
	}
	return dst
}
