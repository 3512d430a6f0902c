package protocols

import (
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// leaseDuration is how long a lease lasts, and how long a server with once=clock remembers a
// command.
const leaseDuration = sim.Micros(100_000)

// leaderReadState is a server's state for reads that bypass the log.
type leaderReadState struct {
	waitingReads         []waitingRead
	confirmationRound    int64      // the last confirmation round that it started
	leaseUntil           sim.Micros // until this time it may answer reads without confirmation
	heldLeaseAtLastEvent bool       // it held the lease at the previous event
}

// waitingRead is a read that is waiting for two conditions: a majority must confirm that the leader
// is still the leader (B-38), and this server must have executed every command proposed before the
// read (B-39).
type waitingRead struct {
	command           sim.Value
	confirmationRound int64 // the confirmation round that was started for this read
	startedAt         sim.Micros
	readIndex         int64 // the leader's last slot, which must be executed before the read
	confirmations     responderSet
}

// unknownReadIndex is the read index of a read until the leader reports the real one. It is higher
// than any slot, so the read keeps waiting.
const unknownReadIndex = maxLogSlots + 1

// usesLeases reports whether the read rule gives the leader a lease, during which it answers reads
// without confirmation.
func (s *textbookLogServer) usesLeases() bool { return strings.HasSuffix(s.readRule, "lease") }

// holdsLease reports whether reads=checked-lease is set and this server holds a lease now. That
// option is deliberately wrong: the server relies on this result during its next event, by which
// time the lease may have expired (B-43).
func (s *textbookLogServer) holdsLease() bool {
	return s.readRule == "checked-lease" && s.now < s.leaseUntil
}

// followersServeReads reports whether every server answers reads.
func (s *textbookLogServer) followersServeReads() bool {
	return s.readRule == "anywhere" || s.readRule == "together"
}

// roundsPerStart is more than the number of confirmation rounds that a run can have.
const roundsPerStart = 10_000_000

// skipRoundsOfEarlierStarts keeps a restarted follower from taking the answer to one of its earlier
// rounds for that of a new read (B-41). A real server would store how often it has started. A
// leader needs no such count, because it has a new ballot after every restart.
func (s *textbookLogServer) skipRoundsOfEarlierStarts(starts int64) {
	if s.followersServeReads() {
		s.confirmationRound = starts * roundsPerStart
	}
}

// isRead reports whether v is a read that takes no slot.
func (s *textbookLogServer) isRead(v sim.Value) bool {
	return s.readRule != "log" && strings.HasPrefix(s.runConfig.Word(v), "get(")
}

// onRead answers a read at once if the read rule allows it, and otherwise starts a confirmation
// round.
func (s *textbookLogServer) onRead(v sim.Value, out *sim.Out) {
	if s.readRule == "local" || s.now < s.leaseUntil || s.heldLeaseAtLastEvent {
		s.replyToRead(v, s.history, out)
		return
	}

	// Deliberately wrong: this read shares the read index of an earlier one, although the leader
	// may have committed more commands since (B-41).
	if n := len(s.waitingReads); n > 0 && s.readRule == "together" {
		with := s.waitingReads[n-1]
		with.command = v
		s.waitingReads = append(s.waitingReads, with)
		return
	}

	s.confirmationRound++
	r := waitingRead{
		command:           v,
		confirmationRound: s.confirmationRound,
		startedAt:         s.now,
		readIndex:         unknownReadIndex,
	}
	if s.leading {
		r.readIndex = s.lastAssignedSlot()
	}
	s.waitingReads = append(s.waitingReads, r)

	m := sim.NewMessage(msgTextbookConfirmLeader)
	m.N = s.highestSeenBallot
	m.Seq = s.confirmationRound
	out.Broadcast(s.servers, m)
}

// lastAssignedSlot returns the last slot for which this leader has a value.
func (s *textbookLogServer) lastAssignedSlot() int64 {
	return int64(max(len(s.proposals), len(s.reportedVotes)) + len(s.waitingProposals))
}

// onLeadershipCheck confirms that this server has promised nothing above the leader's number.
func (s *textbookLogServer) onLeadershipCheck(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N < s.promisedBallot {
		return
	}
	// The leader will now answer reads without confirmation, so this server must not promise
	// another leader until the lease expires (B-43).
	if s.usesLeases() {
		s.leaseGrantedTo = m.From
		s.leaseGrantedUntil = s.now + leaseDuration
	}
	answer := sim.NewMessage(msgTextbookLeaderConfirmed)
	answer.N = m.N
	answer.Seq = m.Seq
	if s.leading && s.followersServeReads() {
		answer.Max = s.lastAssignedSlot()
	}
	out.Send(m.From, answer)
}

// onLeadershipCheckAck handles a server's confirmation of the leadership. It counts toward every
// waiting read that arrived before its confirmation round started.
func (s *textbookLogServer) onLeadershipCheckAck(m *sim.Message, out *sim.Out) {
	if m.N == sim.NoNumber || m.N != s.highestSeenBallot ||
		(!s.leading && !s.followersServeReads()) {
		return
	}

	for i := range s.waitingReads {
		r := &s.waitingReads[i]
		// Skip a read that arrived after this round started, because another leader may have
		// committed a write in between (B-40).
		if r.confirmationRound > m.Seq && s.readRule != "any-round" {
			continue
		}

		r.confirmations.add(m.From)
		if r.readIndex == unknownReadIndex && m.Max >= 0 {
			r.readIndex = m.Max
		}
		if since := r.startedAt; s.usesLeases() && s.isReadConfirmed(r) {
			// late-lease is deliberately wrong: it starts the lease when the last confirmation
			// arrives. The followers started their timers earlier, when they sent theirs (B-43).
			if s.readRule == "late-lease" {
				since = s.now
			}
			s.leaseUntil = max(s.leaseUntil, since+leaseDuration)
		}
	}

	s.answerReads(out)
}

// isReadConfirmed reports whether a majority has confirmed the read.
func (s *textbookLogServer) isReadConfirmed(r *waitingRead) bool {
	return r.confirmations.hasMajorityOf(s.membersAtSlot(int64(s.executedCount) + 1))
}

// answerReads answers the reads that need not wait any longer.
func (s *textbookLogServer) answerReads(out *sim.Out) {
	kept := s.waitingReads[:0]
	for _, r := range s.waitingReads {
		if s.isReadConfirmed(&r) && int64(s.executedCount) >= r.readIndex {
			s.replyToRead(r.command, s.history, out)
		} else {
			kept = append(kept, r)
		}
	}
	s.waitingReads = kept
}

// executedCommand is an executed command and the time of its execution.
type executedCommand struct {
	value      sim.Value
	executedAt sim.Micros
}

// recordExecutionTime records when v was executed, if once=clock is set.
func (s *textbookLogServer) recordExecutionTime(v sim.Value) {
	if s.dedupRule == "clock" {
		s.recentCommands = append(s.recentCommands, executedCommand{v, s.now})
	}
}

// expireDedupEntries removes old commands from the duplicate filter, using this server's own clock.
// Because clocks differ, servers then disagree about whether a resent command is a duplicate
// (B-36).
func (s *textbookLogServer) expireDedupEntries() {
	for len(s.recentCommands) > 0 && s.now-s.recentCommands[0].executedAt >= leaseDuration {
		delete(s.resultByCommand, s.recentCommands[0].value)
		s.recentCommands = s.recentCommands[1:]
	}
}

// encodeLeasesAndPendingReads appends the encoding of the leases, the waiting reads and the
// execution times of remembered commands.
func (s *textbookLogServer) encodeLeasesAndPendingReads(dst []byte) []byte {
	dst = appendUint64(appendUint64(dst, uint64(s.leaseGrantedUntil)), uint64(s.leaseUntil))
	if s.holdsLease() {
		dst = append(dst, 'c')
	}
	// The last round decides which confirmations are too old for the next read.
	if s.confirmationRound > 0 {
		dst = appendUint64(append(dst, 'r'), uint64(s.confirmationRound))
	}
	for i := range s.waitingReads {
		r := &s.waitingReads[i]
		dst = appendUint64(appendUint64(dst, uint64(r.readIndex)), r.confirmations.nodes)
		dst = append(append(appendUint64(dst, uint64(r.confirmationRound)), '<'),
			s.runConfig.Log.Names.Bytes(r.command)...)
	}
	for _, e := range s.recentCommands {
		dst = appendUint64(dst, uint64(e.executedAt))
	}
	return dst
}
