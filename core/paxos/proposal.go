package paxos

// Propose proposes a command for the log and returns the slot assigned to it. Output.Fates will
// later report the command's outcome, exactly once. If this node is not the leader or has no space,
// Propose does nothing and returns the reason. After NotLeader, [Replica.Leader] suggests which
// node to try.
//
// Client and Seq identify the command, and Client must not be 0. Never give two different commands
// the same identity, even after a restart. A command that is proposed twice may be chosen in two
// slots, so the state machine must detect duplicates by their identity (B-31).
// If a client has several commands in flight, they may be chosen in a different order, or only a
// later one may be chosen (B-27). Propose does not retain e or its data.
func (r *Replica) Propose(e *Entry) (Slot, Refusal) {
	if ref, counter := r.checkCommand(e); ref != Taken {
		r.counters[counter]++
		return 0, ref
	}
	return r.assignSlot(e)
}

// ProposeAll proposes the commands in order, as Propose would, and stops at the first one that it
// refuses. The accepted commands get consecutive slots starting at first. It returns how many it
// took, and the reason for refusing the next one, or Taken if it took all of them. It is faster
// than calling Propose for each command.
func (r *Replica) ProposeAll(entries []Entry) (first Slot, taken int, ref Refusal) {
	first = r.proposer.nextSlot
	for taken < len(entries) && ref == Taken {
		var n int
		n, ref = r.assignSlots(entries[taken:])
		taken += n
	}
	return first, taken, ref
}

// assignSlots assigns the next free slots to as many leading entries as fit in one record, and
// returns their number. If it cannot assign even the first entry, it returns the reason. entries
// must not be empty.
func (r *Replica) assignSlots(entries []Entry) (took int, ref Refusal) {
	s := r.proposer.nextSlot
	began, ref, counter := r.reserveSlots(entries)
	if began > 0 {
		took = r.acceptor.acceptAll(r.proposer.ballot, s, entries[:began])
		ref = Full
		counter = RefusedFull
	}

	for at := s + Slot(took); at < r.proposer.nextSlot; at++ {
		r.proposals.cancel(at)
	}
	r.proposer.nextSlot = s + Slot(took)

	if took > 0 {
		return took, Taken
	}
	r.counters[counter]++
	return 0, ref
}

// reserveSlots reserves slots for the leading entries, and advances the proposer's next slot. It
// stops at the limit on undecided slots, at the end of the current configuration, or at the byte
// limit for slow links. It returns the number of reserved slots, and the reason for refusing the
// next entry.
func (r *Replica) reserveSlots(entries []Entry) (n int, ref Refusal, counter Counter) {
	// Slot s may be used only after slot s - Limits.Window has been applied, because only then are
	// its voters known. An Accept message names one configuration, so a batch also ends where the
	// next configuration begins.
	top := r.appliedSlot + r.log.slotMask + 2
	end := min(top,
		r.memberships.firstSlotAfterConfig(r.memberships.indexForSlot(r.proposer.nextSlot)))

	bytes := 0
	for n < len(entries) {
		e := &entries[n]
		ref, counter = r.checkCommand(e)
		if ref != Taken {
			break
		}

		bytes += len(e.Data)
		next := r.proposer.nextSlot
		batchTooLarge := r.maxInflightBytes != 0 && n > 0 && bytes > r.maxInflightBytes
		// The entries reserved in this loop are not stored yet, so pass their total size to
		// exceedsInflightLimit.
		if next >= end || !r.proposals.canTrackSlot(next) ||
			batchTooLarge || r.exceedsInflightLimit(bytes) {
			return n, Full, RefusedFull
		}

		r.proposals.track(next, e)
		r.proposer.nextSlot++
		n++
	}
	return n, ref, counter
}

// assignSlot proposes the already validated entry e in the next free slot.
func (r *Replica) assignSlot(e *Entry) (Slot, Refusal) {
	s := r.proposer.nextSlot
	// The voters of slot s are known only once slot s - Limits.Window has been applied (B-44).
	if s > r.appliedSlot+r.log.slotMask+1 || r.exceedsInflightLimit(len(e.Data)) ||
		!r.proposals.canTrackSlot(s) || !r.acceptor.vote(r.proposer.ballot, s, e) {
		r.counters[RefusedFull]++
		return 0, Full
	}

	r.proposer.nextSlot = s + 1
	r.proposals.track(s, e)
	return s, Taken
}

// checkCommand returns Taken if e can be proposed, and otherwise the refusal and its counter. It
// checks e itself first, so that a client does not go looking for the leader with a command that
// every leader would refuse.
func (r *Replica) checkCommand(e *Entry) (Refusal, Counter) {
	switch {
	case e.Client == 0 || e.Kind != Value:
		return Malformed, RefusedMalformed
	case len(e.Data) > r.config.Genesis.Limits.EntryBytes:
		return TooLarge, RefusedTooLarge
	case r.role == Leader && r.proposals.count > 0 && r.proposals.has(e):
		return Duplicate, RefusedDuplicate
	}
	return r.mayPropose()
}

// mayPropose returns Taken if this node may propose a new command, and otherwise the refusal and
// its counter. The node must be the leader, and must have completed phase 1 in the configuration of
// the next slot. It must also have proposed again all entries that phase 1 reported. Before that, a
// new command could take the slot of a value that is already chosen.
func (r *Replica) mayPropose() (Refusal, Counter) {
	switch {
	case r.role == Leader && !r.reproposing() && r.proposer.nextSlot < r.proposer.phase1EndSlot:
		return Taken, 0
	case r.role == Follower && r.elector.leader != NoNode:
		return NotLeader, RefusedNotLeader
	}
	return Electing, RefusedElecting
}

// onAccepted handles an Accepted message (phase 2b) by counting its votes.
func (r *Replica) onAccepted(m *Message) {
	// A vote at another ballot may be for a different value, so it must not count (B-16).
	if r.role != Leader || m.Ballot != r.proposer.ballot {
		r.counters[DropStale]++
		return
	}
	if m.Span.Hi > r.proposer.nextSlot {
		// The message acknowledges slots that this leader never proposed.
		r.counters[DropMalformed]++
		return
	}

	if m.Round == ackStatusBufferFull {
		// Record that the peer is short of memory before counting its votes. If the votes get a
		// slot chosen, advanceChosenPrefix then sends the peer the next slot.
		r.onPeerWindowFull(m, m.Chosen)
	} else if m.Round == ackStatusWitnessBufferFull && r.rulesVersion > 0 {
		r.onPeerWindowFull(m, m.Span.Lo-1)
	}

	chosen := r.proposer.countVotes(m.From, m.Life, m.Span)
	if chosen.Hi > chosen.Lo {
		r.advanceChosenPrefix(chosen.Hi - 1)
	}

	if m.Chosen > r.log.chosenPrefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// ackStatusBufferFull is the value of Message.Round in an Accepted reply from a peer whose memory
// for undecided entries is nearly used up by later slots. Such a peer is guaranteed to have space
// only for the first undecided slot.
const ackStatusBufferFull = 1

// ackStatusWitnessBufferFull is like ackStatusBufferFull, but comes from a witness, whose Accepted
// replies give its chosen prefix only as the start of their span.
const ackStatusWitnessBufferFull = 2

// onPeerWindowFull handles a reply from a peer that has space only for the first undecided slot.
// The leader sends such a peer one slot at a time, each in response to the previous reply.
// Otherwise each slot would wait for a heartbeat, and a new leader could take minutes to get all
// undecided slots chosen. prefix is the peer's chosen prefix.
func (r *Replica) onPeerWindowFull(m *Message, prefix Slot) {
	e := &r.elector
	e.windowFullPeers = e.windowFullPeers.With(m.From)
	// The peer is guaranteed to have space for the leader's first undecided slot only once it knows
	// all earlier slots to be chosen. Resending before that would start an endless exchange of
	// messages. So would resending to a peer that votes only in later slots.
	first := r.log.chosenPrefix + 1
	if prefix == r.log.chosenPrefix && r.proposer.ackedSlotsEnd[m.From] <= first &&
		r.memberships.forSlot(first).Members.Names(m.From, m.Life) {
		r.scheduleAcceptResend(NodeSet(0).With(m.From))
	}
}

// scheduleAcceptResend makes the next Drain send each of these peers the first slot that it lacks.
func (r *Replica) scheduleAcceptResend(peers NodeSet) {
	r.elector.resendTargets |= peers
	r.slowPathPending = true
}

// Persisted tells the replica that all records up to and including LSN to are durable. The next
// Drain sends the replies that were waiting for these records. A leader counts its own votes only
// at this point, because a crash could still have erased them before (B-01).
func (r *Replica) Persisted(to LSN) {
	if to <= r.journal.durableLSN || to > r.journal.submittedLSN {
		return // the LSN is already durable, or Drain has not returned it yet
	}

	r.journal.durableLSN = to
	r.ackPending = r.peersToAck != 0
	r.outbox.Persisted(to)

	if r.role == Leader && r.acceptor.votedBallot == r.proposer.ballot {
		run := r.acceptor.durablyAcceptedSlots(to)
		chosen := r.proposer.countVotes(r.config.Node, r.incarnation, run)
		if chosen.Hi > chosen.Lo {
			r.advanceChosenPrefix(chosen.Hi - 1)
		}
	}
}
