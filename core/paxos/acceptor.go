package paxos

// An Acceptor implements the acceptor role of Paxos. It stores one promise, which covers all slots,
// and one accepted entry per slot.
//
// It follows two rules. It promises a ballot only if it has not promised a higher one, and
// afterwards accepts nothing at a lower ballot (phase 1b). It accepts an entry only if it has not
// promised a higher ballot, and accepting also raises its promise to that ballot (phase 2b, B-14).
// The promised ballot and the ballot of each accepted entry are stored and reported separately
// (B-19).
//
// An acceptor must not forget a reply in a crash. Hold each reply in an Outbox until the records
// that it depends on are durable (B-01). An Acceptor can be used on its own, and every Replica
// contains one.
type Acceptor struct {
	node              NodeID
	incarnation       Life
	promised          Ballot
	promiseLSN        LSN    // the record that stores the promise
	firstRetainedSlot Slot   // oldest slot whose entry this node can still send to a peer
	votedBallot       Ballot // highest ballot of any accepted entry; never above promised
	votedSpan         Span   // consecutive slots accepted at the highest ballot (a.votedBallot)
	durableVotesEnd   Slot   // the votes in a.votedSpan are durable below this slot
	log               *logRing
	promiseEntries    []Entry    // backs the entries that Report returns
	journal           *walBuffer // records the votes; nil for a standalone acceptor

	unreadableVotes *unreadableVotes // nil unless the disk has lost votes
}

// NewAcceptor returns an acceptor that has made no promise and accepted no entry. It allocates the
// acceptor's memory up front.
func NewAcceptor(node NodeID, life Life, limits Limits) (*Acceptor, error) {
	a := &Acceptor{}
	if err := a.Renew(node, life, limits); err != nil {
		return nil, err
	}
	return a, nil
}

// Renew resets a to the state that NewAcceptor returns, reusing its memory. If Renew returns an
// error, a is unchanged.
func (a *Acceptor) Renew(node NodeID, life Life, limits Limits) error {
	if err := limits.validate(); err != nil {
		return err
	}
	a.init(node, life, reuseLogRing(a.log, &limits))
	return nil
}

// init resets the acceptor, so that it has promised nothing. It will store its entries in log,
// which must be empty.
func (a *Acceptor) init(node NodeID, life Life, log *logRing) {
	*a = Acceptor{
		node:              node,
		incarnation:       life,
		log:               log,
		firstRetainedSlot: 1,
		promiseEntries:    reuseSlice(a.promiseEntries, log.limits.BatchEntries),
	}
}

// Promised returns the highest ballot promised, either in reply to a Prepare or by accepting an
// entry.
func (a *Acceptor) Promised() Ballot { return a.promised }

// Accepted returns the ballot at which slot s was accepted, or 0 if the slot is empty. It stores
// the entry in e, whose Data is valid until the next call on the acceptor.
func (a *Acceptor) Accepted(s Slot, e *Entry) Ballot {
	c := a.log.headerForSlot(s)
	if c == nil {
		return 0
	}
	*e = *a.log.entry(s)
	return c.ballot
}

// Prepare handles a Prepare message (phase 1a), and reports whether the acceptor promised. If it
// did, out holds the first part of the promise. Call Report for the next part for as long as
// out.Span.Hi is below m.Span.Hi. If it did not, the acceptor is unchanged, and Nack builds the
// rejection.
//
// A repeated Prepare at the promised ballot gets an identical reply, until an entry is accepted at
// that ballot. This lets a candidate recover from a lost promise, and is safe because only the
// ballot's owner sends that Prepare (B-18). Prepare does not retain m, and out.Entries is valid
// until the next call on the acceptor.
func (a *Acceptor) Prepare(m, out *Message) bool {
	if a.checkPrepare(m) != verdictOK {
		return false
	}

	a.promise(m.Ballot, 0)
	a.Report(m, m.Span.Lo, out)
	return true
}

// checkPrepare decides whether the acceptor may promise the ballot of a Prepare (phase 1a). It
// checks the ballot first, so that an outdated candidate learns about the higher ballot even if its
// message is also malformed.
func (a *Acceptor) checkPrepare(m *Message) acceptorVerdict {
	switch {
	case m.Ballot < a.promised:
		// A higher ballot has this acceptor's promise, and its owner relies on the acceptor taking
		// no part in lower ballots.
		return verdictBelowPromise
	case m.Kind != Prepare || m.Ballot == 0 || m.Span.Lo == 0 || m.Span.Lo >= m.Span.Hi:
		return verdictMalformed
	case m.Ballot == a.promised && a.votedBallot == a.promised:
		// The acceptor has accepted entries at this ballot since it promised, so a second promise
		// would report different entries than the first one did (B-18).
		return verdictAlreadyVoted
	}
	return verdictOK
}

// promise raises the promised ballot to b, which is stored in the record with the given LSN. No
// other function changes the promised ballot, so it can never decrease.
func (a *Acceptor) promise(b Ballot, lsn LSN) {
	if b > a.promised {
		a.promised = b
		a.promiseLSN = lsn
	}
}

// Report stores in out one message of the reply to the Prepare m. The message reports the accepted
// entries starting at slot from. If the acceptor already knows that slot to be chosen, the message
// covers no slots and carries only the chosen prefix (the commit index). The candidate must then
// fetch the chosen entries first (B-33). Call Report only while Prepare would still succeed for m.
func (a *Acceptor) Report(m *Message, from Slot, out *Message) {
	m.initReply(Promise, a.incarnation, out)
	out.From = a.node
	out.Chosen = a.log.chosenPrefix
	out.Round = uint64(a.firstRetainedSlot)

	// The entries of chosen slots may have been discarded. Reporting such a slot as empty would let
	// the candidate propose a different value in it (B-33).
	if from <= a.log.chosenPrefix {
		out.Span = Span{from, from}
		return
	}

	// No message covers a slot whose vote the disk has lost, because that would report it as empty.
	for a.unreadableVoteBallot(from) != 0 {
		from++
	}
	out.Entries, out.VBallot = a.entriesForPromise(from, m.Span.Hi)

	end := min(a.log.windowEnd(), m.Span.Hi)
	hi := from + Slot(len(out.Entries))
	for hi < end && a.log.headerForSlot(hi) == nil && a.unreadableVoteBallot(hi) == 0 {
		hi++
	}
	if hi >= end {
		hi = m.Span.Hi
	}
	out.Span = Span{from, hi}
}

// entriesForPromise returns the consecutive entries from slot s on that were accepted at the same
// ballot, together with that ballot. It returns at most as many as fit in one message.
func (a *Acceptor) entriesForPromise(s, end Slot) ([]Entry, Ballot) {
	n := 0
	bytes := 0
	var b Ballot
	for ; s < end && n < len(a.promiseEntries); s++ {
		c := a.log.headerForSlot(s)
		if c == nil || (n > 0 && c.ballot != b) {
			break
		}

		bytes += a.log.payloadSize(s)
		if n > 0 && bytes > a.log.limits.BatchBytes {
			break
		}

		b = c.ballot
		a.promiseEntries[n] = *a.log.entry(s)
		n++
	}
	return a.promiseEntries[:n:n], b
}

// addSlotToVotedSpan adds slot s, accepted at ballot b, to a.votedSpan, the range of consecutive
// slots that the acceptor acknowledges to the leader. It starts a new range at s in three cases: b
// is a new ballot, s is below the range, or the whole range is already chosen and s does not
// directly follow it.
func (a *Acceptor) addSlotToVotedSpan(b Ballot, s Slot) {
	gapAfterChosenSpan := a.votedSpan.Hi < s && a.votedSpan.Hi <= a.log.chosenPrefix
	if b != a.votedBallot || s < a.votedSpan.Lo || gapAfterChosenSpan {
		a.votedBallot = b
		a.votedSpan = Span{s, s}
		a.durableVotesEnd = s
	}

	if a.votedSpan.Hi == s {
		a.votedSpan.Hi++
	}
	a.absorbOutOfOrderVotes(b)
}

// absorbOutOfOrderVotes extends a.votedSpan, the range of slots to acknowledge, over the directly
// following slots that are already accepted at ballot b. Such slots exist if Accept messages
// arrived out of order.
func (a *Acceptor) absorbOutOfOrderVotes(b Ballot) {
	for a.votedSpan.Hi <= a.log.highestSlot && a.acceptedAtBallot(a.votedSpan.Hi, b) {
		a.votedSpan.Hi++
	}
}

// acceptedAtBallot reports whether slot s was accepted at exactly ballot b. An entry accepted at
// another ballot may be a different value, so it must not count as a vote for b's proposal (B-19).
func (a *Acceptor) acceptedAtBallot(s Slot, b Ballot) bool {
	c := a.log.headerForSlot(s)
	return c != nil && c.ballot == b
}

// acceptedThrough returns the highest slot, at most to, such that every slot from s+1 up to it was
// accepted at exactly ballot b. It returns s if there is no such slot.
func (a *Acceptor) acceptedThrough(s, to Slot, b Ballot) Slot {
	for s < to && a.acceptedAtBallot(s+1, b) {
		s++
	}
	return s
}

// Nack stores in out the rejection of m, with the rejected ballot in Ballot and the promised ballot
// in VBallot. Like any reply, it must not be sent until the promise is durable.
func (a *Acceptor) Nack(m, out *Message) {
	m.initReply(Nack, a.incarnation, out)
	out.From = a.node
	out.VBallot = a.promised
	out.Chosen = a.log.chosenPrefix
}

// durablyAcceptedSlots returns the slots that the acceptor may acknowledge, given that its log is
// durable up to lsn. All of them were accepted at a.votedBallot, the highest ballot at which it has
// voted.
func (a *Acceptor) durablyAcceptedSlots(lsn LSN) Span {
	// Chosen slots need no more votes. If the whole range to acknowledge (a.votedSpan) is chosen,
	// start a new range at the first undecided slot.
	if a.votedSpan.Hi <= a.log.chosenPrefix {
		a.votedSpan = Span{a.log.chosenPrefix + 1, a.log.chosenPrefix + 1}
		a.durableVotesEnd = a.votedSpan.Lo
		a.absorbOutOfOrderVotes(a.votedBallot)
	}

	if lsn >= a.log.lastLSN {
		a.durableVotesEnd = max(a.durableVotesEnd, a.votedSpan.Hi)
	}

	for a.durableVotesEnd < a.votedSpan.Hi {
		c := a.log.headerForSlot(a.durableVotesEnd)
		// Stop at the first vote that is not durable. If the leader counted it and this node then
		// crashed, a chosen value could be lost (B-01).
		if c != nil && c.lsn > lsn {
			break
		}
		a.durableVotesEnd++
	}
	return Span{a.votedSpan.Lo, a.durableVotesEnd}
}

// Restore replays one Promised or Accepted record after a restart. Pass the records in the order in
// which they were written. The promise becomes the highest ballot in any of them (B-06). After an
// error, the acceptor must not be used. Restore does not retain rec.
func (a *Acceptor) Restore(rec *Record) error {
	switch {
	case rec.Ballot == 0 || rec.Ballot < a.promised:
		return errRecordBallotOrder
	case rec.Kind == Promised:
		a.promise(rec.Ballot, rec.LSN)
		return nil
	case rec.Kind != Accepted:
		return errWrongRecordKind
	case rec.Span.Lo == 0 || rec.Span.Len() != uint64(len(rec.Entries)):
		return errRecordSpanMismatch
	}

	a.log.submittedLSN = max(a.log.submittedLSN, rec.LSN)
	for i := range rec.Entries {
		e := &rec.Entries[i]
		if !a.log.limits.validEntry(e) ||
			!a.storeVote(rec.Ballot, rec.Span.Lo+Slot(i), e, rec.LSN) {
			return errRecordExceedsLimits
		}
	}
	return nil
}
