package paxos

// Propose takes a command for the log, if this node leads and has room, and returns the slot that
// it was given; exactly one Fate will say how it ended. Otherwise it says why not, and nothing is
// done: with NotLeader, Leader() may know whom to ask.
//
// (Client, Seq) is the command's identity, and Client is not 0. The same command may come to be in
// two slots if it is proposed twice: the state machine tells by its identity (B-31 of
// library/pitfalls). Commands of one client that are under way together may be chosen in another
// order than they were proposed in, or the later one alone (B-27). e and its data are borrowed
// until Propose returns.
func (r *Replica) Propose(e *Entry) (Slot, Refusal) {
	if ref, why := r.judgeCommand(e); ref != Taken {
		r.counts[why]++
		return 0, ref
	}
	return r.assignSlot(e)
}

// ProposeAll takes commands as Propose does, one after the other, up to the first that it refuses:
// they get the slots from first on. It returns how many it took, and why not the next one; Taken if
// that was all. It is for a driver that has many: they are judged and kept together.
func (r *Replica) ProposeAll(entries []Entry) (first Slot, taken int, ref Refusal) {
	first = r.proposer.next
	for taken < len(entries) && ref == Taken {
		var n int
		n, ref = r.assignSlots(entries[taken:])
		taken += n
	}
	return first, taken, ref
}

// assignSlots gives the entries at the front, of which there is at least one, the next free slots,
// as many as one record holds. If not even the first entry got a slot, it returns why.
func (r *Replica) assignSlots(entries []Entry) (took int, ref Refusal) {
	s := r.proposer.next
	began, ref, why := r.reserve(entries)
	if began > 0 {
		took = r.acceptor.acceptAll(r.proposer.ballot, s, entries[:began])
		ref, why = Full, RefusedFull
	}
	for at := s + Slot(took); at < r.proposer.next; at++ {
		r.fates.cancel(at)
	}
	r.proposer.next = s + Slot(took)
	if took > 0 {
		return took, Taken
	}
	r.counts[why]++
	return 0, ref
}

// reserve assigns slots to as many of entries as the window, the budget and the configuration of
// the next slot allow, and moves next behind them. It returns their number, and why the next entry
// was refused.
func (r *Replica) reserve(entries []Entry) (n int, ref Refusal, why Counter) {
	// A slot is free for use when the one α before is executed here: then this node knows who votes
	// in it. An accept names one configuration, so a batch ends where the next one begins.
	top := r.applied + r.log.mask + 2
	end := min(top, r.eras.end(r.eras.index(r.proposer.next)))
	bytes := 0
	for n < len(entries) {
		e := &entries[n]
		if ref, why = r.judgeCommand(e); ref != Taken {
			break
		}
		bytes += len(e.Data)
		// What was taken here is not among the open bytes yet.
		if r.proposer.next >= end || !r.fates.free(r.proposer.next) ||
			r.budget != 0 && n > 0 && bytes > r.budget || r.exceedsBudget(bytes) {
			return n, Full, RefusedFull
		}
		r.fates.begin(r.proposer.next, e)
		r.proposer.next++
		n++
	}
	return n, ref, why
}

// assignSlot proposes e, which is valid, in the next free slot.
func (r *Replica) assignSlot(e *Entry) (Slot, Refusal) {
	s := r.proposer.next
	if s > r.applied+r.log.mask+1 || r.exceedsBudget(len(e.Data)) || !r.fates.free(s) ||
		!r.acceptor.vote(r.proposer.ballot, s, e) {
		r.counts[RefusedFull]++
		return 0, Full
	}
	r.proposer.next = s + 1
	r.fates.begin(s, e)
	return s, Taken
}

// judgeCommand returns why e is refused, or Taken, and what counts the refusal. What is wrong with
// e itself comes first: no other leader would take it either, so nobody need be looked for.
func (r *Replica) judgeCommand(e *Entry) (Refusal, Counter) {
	switch {
	case e.Client == 0 || e.Kind != Value:
		return Malformed, RefusedMalformed
	case len(e.Data) > r.config.Genesis.Limits.EntryBytes:
		return TooLarge, RefusedTooLarge
	case r.role == Leader && r.fates.count > 0 && r.fates.has(e):
		return Duplicate, RefusedDuplicate
	}
	return r.mayPropose()
}

// mayPropose returns Taken if this node leads, has proposed again what phase 1 found, and completed
// phase 1 in the configuration of the next slot: before that a new command could take the slot of a
// value that may be chosen (P2c). Otherwise it returns the refusal and its counter.
func (r *Replica) mayPropose() (Refusal, Counter) {
	switch {
	case r.role == Leader && !r.refilling() && r.proposer.next < r.proposer.limit:
		return Taken, 0
	case r.role == Follower && r.elector.leader != NoNode:
		return NotLeader, RefusedNotLeader
	}
	return Electing, RefusedElecting
}

// onAccepted counts a 2b.
func (r *Replica) onAccepted(m *Message) {
	if r.role != Leader || m.Ballot != r.proposer.ballot {
		r.counts[DropStale]++
		return
	}
	if m.Span.Hi > r.proposer.next {
		// It acknowledges slots that this leader never proposed.
		r.counts[DropMalformed]++
		return
	}
	if m.Round == noRoom {
		r.onNoRoom(m) // first, so that a prefix which this answer moves also serves the peer
	}
	if chosen := r.proposer.count(m.From, m.Life, m.Span); chosen.Hi > chosen.Lo {
		r.advancePrefix(chosen.Hi - 1)
	}
	if m.Chosen > r.log.prefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// noRoom is what Message.Round says in an Accepted: votes in later slots fill the sender's window,
// so it can only count on having room for the first open slot.
const noRoom = 1

// onNoRoom serves a peer one slot at a time, at the pace of its answers. Otherwise each slot would
// wait for a heartbeat, and a new leader could take minutes to get through one window.
func (r *Replica) onNoRoom(m *Message) {
	e := &r.elector
	e.crowded = e.crowded.With(m.From)
	// Only now is the peer sure to accept. Sending earlier would start an endless exchange.
	if m.Chosen == r.log.prefix && r.proposer.match[m.From] <= r.log.prefix+1 {
		r.resendToCrowded(NodeSet(0).With(m.From))
	}
}

// resendToCrowded makes the next Drain send each of these peers the first slot that it lacks.
func (r *Replica) resendToCrowded(peers NodeSet) {
	r.elector.silent |= peers
	r.workPending = true
}

// Persisted tells that every record up to LSN to is durable. Answers that waited for them leave at
// the next Drain, and the own vote counts now, not before (B-01).
func (r *Replica) Persisted(to LSN) {
	if to <= r.journal.durable || to > r.journal.sealed {
		return // known, or never handed out to be written
	}
	r.journal.durable, r.ackPending = to, r.ackTo != 0
	r.outbox.Persisted(to)
	if r.role == Leader && r.acceptor.voted == r.proposer.ballot {
		run := r.acceptor.acknowledged(to)
		if chosen := r.proposer.count(r.config.Node, r.incarnation, run); chosen.Hi > chosen.Lo {
			r.advancePrefix(chosen.Hi - 1)
		}
	}
}
