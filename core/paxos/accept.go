package paxos

// This file implements phase 2b: how an acceptor handles an Accept message. A standalone Acceptor
// and a Replica share this code. A Replica also records its votes in the journal, and makes further
// checks in onAccept.

// An acceptorVerdict is the result of checking a Prepare or Accept message.
type acceptorVerdict uint8

const (
	verdictOK               acceptorVerdict = iota
	verdictBelowPromise                     // a higher ballot has been promised
	verdictAlreadyVoted                     // repeated Prepare after a vote at its ballot
	verdictMalformed                        // the message is inconsistent or exceeds the limits
	verdictOtherValueChosen                 // a different value is chosen in one of the slots
	verdictConflictingVote                  // a different value was accepted at the same ballot
)

// checkAccept decides whether the acceptor may accept the entries of an Accept message (phase 2a).
// It checks the ballot first, so that a deposed leader learns about the higher ballot even if its
// message is also malformed.
func (a *Acceptor) checkAccept(m *Message) acceptorVerdict {
	switch {
	// The owner of the promised ballot relies on this acceptor's report being final. A vote at a
	// lower ballot could get a value chosen that the new leader does not know about.
	case m.Ballot < a.promised:
		return verdictBelowPromise // B-14
	case m.Kind != Accept || m.Ballot == 0 || !a.log.limits.hasValidEntryPerSlot(m):
		return verdictMalformed
	}
	return verdictOK
}

// Accept handles an Accept message (phase 2a), and reports whether the acceptor accepted it. If it
// did, the entries of m are accepted at m's ballot, from m.Span.Lo up to the first slot that does
// not fit in the acceptor's window (the range of slots that it can hold). The reply is stored in
// out. It acknowledges only consecutive slots accepted at exactly that ballot, and says nothing
// about earlier slots.
//
// Accept returns false and changes nothing if a higher ballot was promised, or if m conflicts with
// a stored value, is malformed, or is outside the window. Accept does not retain m.
func (a *Acceptor) Accept(m, out *Message) bool {
	// The order matters: checkValueConflicts indexes the entries by slot, which is safe only after
	// checkAccept has verified that there is one entry for each slot in m.Span.
	if a.checkAccept(m) != verdictOK || a.checkValueConflicts(m) != verdictOK {
		return false
	}
	if to, _ := a.accept(m); to == m.Span.Lo {
		return false
	}

	m.initReply(Accepted, a.incarnation, out)
	out.From = a.node
	out.Chosen = a.log.chosenPrefix
	// If the ballots differ, all of m's slots were already chosen and no vote was cast.
	if a.votedBallot == m.Ballot {
		out.Span = a.votedSpan
	}
	return true
}

// accept votes for the entries of m in order. The caller has validated m. accept returns the slot
// after the last accepted one; any remaining entries were too far ahead or did not fit in memory.
// again is true if some entries had been accepted before, and can be acknowledged without waiting
// for a new write.
func (a *Acceptor) accept(m *Message) (to Slot, again bool) {
	for i := 0; i < len(m.Entries); i++ {
		s := m.Span.Lo + Slot(i)
		if s <= a.log.highestSlot && a.skipSlotIfAccepted(s, m.Ballot) {
			again = true
			continue
		}

		if !a.vote(m.Ballot, s, &m.Entries[i]) {
			return s, again
		}
		if i+1 < len(m.Entries) {
			i += a.acceptMoreIntoLastRecord(m.Ballot, s+1, m.Entries[i+1:])
		}
	}
	return m.Span.Hi, again
}

// skipSlotIfAccepted reports whether slot s needs no new vote at ballot b, because the slot is
// known to be chosen or was already accepted at b or higher. b must be at least the promised
// ballot.
//
// A leader repeats an Accept when it has missed the acknowledgment. The acceptor acknowledges only
// one range of slots, a.votedSpan, and after a restart that range may start above s. In that case
// skipSlotIfAccepted extends the range down to s, or the leader would retransmit forever.
func (a *Acceptor) skipSlotIfAccepted(s Slot, b Ballot) bool {
	if s <= a.log.chosenPrefix {
		return true
	}

	c := a.log.headerForSlot(s)
	if c == nil || c.ballot < b {
		return false
	}
	if c.ballot == b && s < a.votedSpan.Lo {
		a.addSlotToVotedSpan(b, s)
	}
	return true
}

// checkValueConflicts checks that the entries of m do not conflict with stored entries that can no
// longer change: those that are chosen, and those accepted at the same ballot.
func (a *Acceptor) checkValueConflicts(m *Message) acceptorVerdict {
	for s := m.Span.Lo; s < m.Span.Hi && s <= a.log.highestSlot; s++ {
		c := a.log.headerForSlot(s)
		final := c != nil && (c.ballot == m.Ballot || c.ballot == Certain ||
			s <= a.log.chosenPrefix)
		switch {
		case !final || a.log.entryEquals(s, &m.Entries[s-m.Span.Lo]):
			continue
		case c.ballot == m.Ballot:
			return verdictConflictingVote
		default:
			return verdictOtherValueChosen
		}
	}
	return verdictOK
}

// vote accepts e in slot s at ballot b, and adds the vote to the write-ahead log. b must be at
// least the promised ballot. vote returns false and changes nothing if the slot is too far ahead or
// there is no space.
func (a *Acceptor) vote(b Ballot, s Slot, e *Entry) bool {
	if a.journal == nil {
		return a.storeVote(b, s, e, 0)
	}

	lsn := a.journal.lsnForVote(b, s, len(e.Data))
	if lsn == 0 || !a.storeVote(b, s, e, lsn) {
		return false
	}
	a.journal.addSlotToRecord(Accepted, b, s, len(e.Data), lsn)
	return true
}

// storeVote saves e in slot s as accepted at ballot b, in the record with the given LSN. It returns
// false if the entry does not fit.
func (a *Acceptor) storeVote(b Ballot, s Slot, e *Entry, lsn LSN) bool {
	if s <= a.log.lastReleasedSlot || !a.log.put(s, b, lsn, e) {
		return false
	}

	if a.directlyFollowsVotedSlots(b, s) {
		a.votedSpan.Hi++
	} else {
		// Accepting also raises the promise. Otherwise a delayed Accept at a lower ballot could
		// overwrite this vote, which may be part of the quorum that chose the value (B-14).
		a.promise(b, lsn)
		a.addSlotToVotedSpan(b, s)
	}
	return true
}

// directlyFollowsVotedSlots reports whether slot s, just accepted at ballot b, is the highest slot
// in use and directly follows a.votedSpan, the consecutive slots accepted at b. In this common
// case, a.votedSpan simply grows by one.
func (a *Acceptor) directlyFollowsVotedSlots(b Ballot, s Slot) bool {
	return b == a.votedBallot && s == a.votedSpan.Hi && s == a.log.highestSlot
}

// acceptAll accepts entries in the slots starting at s, which must all belong to one configuration.
// It returns how many it accepted. It stops when the in-memory log or the current disk record is
// full, or at a slot that needs no new vote.
func (a *Acceptor) acceptAll(b Ballot, s Slot, entries []Entry) int {
	switch {
	case !a.vote(b, s, &entries[0]):
		return 0
	case len(entries) == 1:
		return 1
	}
	return 1 + a.acceptMoreIntoLastRecord(b, s+1, entries[1:])
}

// acceptMoreIntoLastRecord accepts the entries that follow the one just accepted, and adds them to
// the same log record. Like acceptAll, it returns how many it accepted.
func (a *Acceptor) acceptMoreIntoLastRecord(b Ballot, s Slot, entries []Entry) int {
	more := entries
	bytes := 0
	lsn := LSN(0)
	if a.journal != nil {
		more, bytes = a.journal.entriesFittingLastRecord(s, entries)
		lsn = a.journal.lsn
	} else {
		bytes = totalPayloadBytes(entries)
	}

	n := a.log.putAll(s, b, lsn, more, bytes)
	if a.votedSpan.Hi == s {
		a.votedSpan.Hi += Slot(n)
		a.absorbOutOfOrderVotes(b)
	}

	if a.journal != nil {
		a.journal.extendLastRecord(n, bytes-totalPayloadBytes(more[n:]))
	}
	return n
}

// onAccept handles an Accept message (phase 2a). It checks, in order, that this node is a voter,
// that it has not promised a higher ballot, that it knows the configuration of the slots, and that
// the entries do not conflict with stored ones. It then accepts the entries, and acknowledges them
// once they are durable.
func (r *Replica) onAccept(m *Message) {
	if !r.isVoter {
		r.counters[DropLearner]++
		// A learner does not vote, but it fetches the entries that the leader reports as chosen.
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
		return
	}

	switch r.acceptor.checkAccept(m) {
	case verdictBelowPromise:
		r.nack(m)
		return
	case verdictMalformed:
		r.counters[DropMalformed]++
		return
	}

	// Follow the leader even if this node does not know the leader's configuration yet. An unknown
	// configuration only means that this node is behind.
	if r.elector.noteLeaderContact(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}

	namesOnlyConfig := r.memberships.count <= 1 && r.memberships.list[0].Era == m.Era
	if !namesOnlyConfig && !r.mayVoteOnAccept(m) {
		// Do not vote under an unknown configuration, because this node cannot tell whether it is a
		// member (B-46). It can still learn from m which slots are chosen.
		r.learnChosenFromLeader(m)
		return
	}
	if m.Span.Lo <= r.log.highestSlot && r.conflictsWithStoredEntries(m) {
		return
	}

	prev := r.acceptor.votedSpan.Hi
	to, again := r.acceptor.accept(m)
	if to < m.Span.Hi {
		r.counters[DropWindow]++
	}
	if again || r.acceptor.votedSpan.Hi <= prev {
		r.ackPending = true // there is no new write to wait for, so acknowledge immediately
	}

	r.scheduleAck(m)
	r.learnChosenFromLeader(m)
}

// conflictsWithStoredEntries reports whether m conflicts with the stored entries, and if so counts
// the reason.
func (r *Replica) conflictsWithStoredEntries(m *Message) bool {
	switch r.acceptor.checkValueConflicts(m) {
	case verdictConflictingVote:
		// A ballot proposes only one value per slot, so some disk must have lost durable data. A
		// second vote could get two different values chosen.
		r.counters[Contradictions]++
	case verdictOtherValueChosen:
		// This is a delayed message from an old leader whose proposal lost. No disk is at fault.
		r.counters[DropStale]++
	default:
		return false
	}
	return true
}

// mayVoteOnAccept reports whether this node may vote on the undecided slots of m. They must all
// belong to the configuration that m names, and this node must be a member of it. The caller skips
// this check if m names the only known configuration.
func (r *Replica) mayVoteOnAccept(m *Message) bool {
	open := max(m.Span.Lo, r.log.chosenPrefix+1)
	if open >= m.Span.Hi {
		return true
	}

	i := r.memberships.indexForSlot(open)
	e := &r.memberships.list[i]
	switch {
	case e.Era != m.Era || m.Span.Hi > r.memberships.firstSlotAfterConfig(i):
		// The sender and this node disagree about the voters of these slots, so the vote could be
		// counted toward the wrong quorum (B-44).
		r.counters[DropEra]++
		return false
	// A node that is not a member for these slots must not help to choose them (B-47).
	case !e.Members.Names(r.config.Node, r.incarnation):
		r.counters[DropLearner]++
		return false
	}
	return true
}

// scheduleAck arranges for m's sender to get an Accepted reply for m's ballot.
func (r *Replica) scheduleAck(m *Message) {
	from := m.From % MaxNodes
	a := &r.sentAcks[from]
	if a.ballot != m.Ballot || a.peerIncarnation != m.Life {
		*a = ackProgress{ballot: m.Ballot, peerIncarnation: m.Life}
		r.ackPending = true
	}
	r.peersToAck = r.peersToAck.With(from)
}
