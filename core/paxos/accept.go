package paxos

// Phase 2b: what an acceptor does with a 2a. An Acceptor alone and the one of a Replica go the same
// way; the latter has a journal, and onAccept before it.

// A verdict is what an acceptor thinks of a 1a or 2a before it does anything.
type verdict uint8

const (
	sound           verdict = iota
	outbid                  // a higher ballot is promised
	alreadyAnswered         // its promise may not be given again
	malformed               // it contradicts itself or the limits
	overtaken               // another value is chosen in one of its slots
	contradictory           // another value was accepted at the same ballot
)

// judgeAccept judges an Accept message (2a) by the promise, and then by its form: a leader that was
// overtaken is to hear of it, whatever else is wrong with its message.
func (a *Acceptor) judgeAccept(m *Message) verdict {
	switch {
	case m.Ballot < a.promised:
		return outbid // B-14
	case m.Kind != Accept || m.Ballot == 0 || !a.log.limits.fillsSpan(m):
		return malformed
	}
	return sound
}

// Accept judges a 2a. If it returns true, all of m's slots that lie in the acceptor's window from
// m.Span.Lo up to the first that does not are accepted at m's ballot, now or before, and out is the
// answer: the longest run held at exactly that ballot (never "all below"). False: refused for a
// higher promise or for another value at the same ballot, malformed, or outside the window; nothing
// changed. m is borrowed until Accept returns.
func (a *Acceptor) Accept(m, out *Message) bool {
	// In this order: judgeValues finds entries by the span, which only a sound message fills.
	if a.judgeAccept(m) != sound || a.judgeValues(m) != sound {
		return false
	}
	if to, _ := a.accept(m); to == m.Span.Lo {
		return false
	}
	m.answer(Accepted, a.incarnation, out)
	out.From = a.node
	out.Chosen = a.log.prefix
	if a.voted == m.Ballot { // else all of m's slots are known to be chosen, and were not voted on
		out.Span = a.run
	}
	return true
}

// accept votes for the entries of m, which is sound and contradicts nothing, from the first on. It
// returns the slot after the last that is accepted: the rest is outside the window or has no room.
// again says that some were accepted before, so that there is something to acknowledge at once.
func (a *Acceptor) accept(m *Message) (to Slot, again bool) {
	for i := 0; i < len(m.Entries); i++ {
		s := m.Span.Lo + Slot(i)
		if s <= a.log.high && a.skipAccepted(s, m.Ballot) {
			again = true
			continue
		}
		if !a.vote(m.Ballot, s, &m.Entries[i]) {
			return s, again
		}
		if i+1 < len(m.Entries) {
			i += a.extendRecord(m.Ballot, s+1, m.Entries[i+1:])
		}
	}
	return m.Span.Hi, again
}

// skipAccepted reports whether slot s needs no vote at ballot b, which is at least the promise: the
// slot is known to be chosen, or was accepted at b or above. A repeated accept means that our
// acknowledgement was lost. After a restart the acknowledged run may begin above s: it is extended
// down to s, or the leader would ask for ever.
func (a *Acceptor) skipAccepted(s Slot, b Ballot) bool {
	if s <= a.log.prefix {
		return true
	}
	c := a.log.cell(s)
	if c == nil || c.ballot < b {
		return false
	}
	if c.ballot == b && s < a.run.Lo {
		a.extendRun(b, s)
	}
	return true
}

// judgeValues compares the entries of m with those that are held here.
func (a *Acceptor) judgeValues(m *Message) verdict {
	for s := m.Span.Lo; s < m.Span.Hi && s <= a.log.high; s++ {
		c := a.log.cell(s)
		final := c != nil && (c.ballot == m.Ballot || c.ballot == Certain || s <= a.log.prefix)
		switch {
		case !final || a.log.same(s, &m.Entries[s-m.Span.Lo]):
		case c.ballot == m.Ballot:
			return contradictory
		default:
			return overtaken
		}
	}
	return sound
}

// vote accepts e in slot s at ballot b, which is at least the promise, and has the journal record
// it. It reports false, and changes nothing, if the slot is outside the window or there is no room.
func (a *Acceptor) vote(b Ballot, s Slot, e *Entry) bool {
	if a.journal == nil {
		return a.store(b, s, e, 0)
	}
	lsn := a.journal.nextLSN(b, s, len(e.Data))
	if lsn == 0 || !a.store(b, s, e, lsn) {
		return false
	}
	a.journal.put(Accepted, b, s, len(e.Data), lsn)
	return true
}

// store puts e, accepted at ballot b by the record lsn, into slot s, if that has room.
func (a *Acceptor) store(b Ballot, s Slot, e *Entry, lsn LSN) bool {
	if s <= a.log.base || !a.log.put(s, b, lsn, e) {
		return false
	}
	if a.appendsToRun(b, s) {
		a.run.Hi++
	} else {
		a.promise(b, lsn)
		a.extendRun(b, s)
	}
	return true
}

// appendsToRun reports whether slot s, accepted at ballot b just now, is the next one of the run
// and the highest slot in use: then the run grows by one, and nothing else needs a look.
func (a *Acceptor) appendsToRun(b Ballot, s Slot) bool {
	return b == a.voted && s == a.run.Hi && s == a.log.high
}

// acceptAll accepts entries in the slots from s on, which one configuration governs. It returns how
// many were accepted: it stops where there is no room, where the record is full, and at a slot that
// needs no vote.
func (a *Acceptor) acceptAll(b Ballot, s Slot, entries []Entry) int {
	switch {
	case !a.vote(b, s, &entries[0]):
		return 0
	case len(entries) == 1:
		return 1
	}
	return 1 + a.extendRecord(b, s+1, entries[1:])
}

// extendRecord accepts entries that follow one accepted just now, and adds them to its record. It
// returns how many were accepted, as acceptAll does.
func (a *Acceptor) extendRecord(b Ballot, s Slot, entries []Entry) int {
	more, bytes, lsn := entries, 0, LSN(0)
	if a.journal != nil {
		more, bytes = a.journal.fitting(s, entries)
		lsn = a.journal.lsn
	} else {
		bytes = dataBytes(entries)
	}
	n := a.log.putAll(s, b, lsn, more, bytes)
	if a.run.Hi == s {
		a.run.Hi += Slot(n)
		a.joinRun(b)
	}
	if a.journal != nil {
		a.journal.extend(n, bytes-dataBytes(more[n:]))
	}
	return n
}

// onAccept takes in a 2a. It asks first whether this node has a vote; then whether the sender still
// leads, which the promise decides; and only of a leader that it follows, whether the configuration
// is known here and the values agree with what was accepted. What is accepted is acknowledged when
// it is durable.
func (r *Replica) onAccept(m *Message) {
	if !r.voter {
		r.counts[DropLearner]++
		// It has no vote, and still learns from what the leader says is chosen.
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
		return
	}
	switch r.acceptor.judgeAccept(m) {
	case outbid:
		r.nack(m)
		return
	case malformed:
		r.counts[DropMalformed]++
		return
	}
	// A leader is followed even if its configuration is not known here: then this node is behind,
	// and nothing is wrong with the leader.
	if r.elector.heardLeader(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	if e := &r.eras; (e.n > 1 || e.list[0].Era != m.Era) && !r.mayVoteOn(m) {
		// No vote under a configuration that this node does not know (B-46). What is chosen is so
		// all the same.
		r.certify(m)
		return
	}
	if m.Span.Lo <= r.log.high && r.refusesValues(m) {
		return
	}
	was := r.acceptor.run.Hi
	to, again := r.acceptor.accept(m)
	if to < m.Span.Hi {
		r.counts[DropWindow]++
	}
	if again || r.acceptor.run.Hi <= was {
		r.ackPending = true // nothing that must be durable first
	}
	r.scheduleAck(m)
	r.certify(m)
}

// refusesValues reports whether m conflicts with what is held here, and counts the reason.
func (r *Replica) refusesValues(m *Message) bool {
	switch r.acceptor.judgeValues(m) {
	case contradictory:
		// One ballot has one value, so a disk has lost what was durable. A second vote could get
		// two values chosen.
		r.counts[Contradictions]++
	case overtaken:
		// This is a late message of a leader whose proposal lost. No disk is at fault.
		r.counts[DropStale]++
	default:
		return false
	}
	return true
}

// mayVoteOn reports whether one configuration, the one that m states, governs all of m's slots that
// are not chosen here, and names this node: only then its vote counts. With a single configuration,
// which m states, that is always so.
func (r *Replica) mayVoteOn(m *Message) bool {
	open := max(m.Span.Lo, r.log.prefix+1)
	if open >= m.Span.Hi {
		return true
	}
	i := r.eras.index(open)
	e := &r.eras.list[i]
	switch {
	case e.Era != m.Era || m.Span.Hi > r.eras.end(i):
		r.counts[DropEra]++
		return false
	case !e.Members.Names(r.config.Node, r.incarnation):
		r.counts[DropLearner]++
		return false
	}
	return true
}

// scheduleAck records that m's sender is to be told what is accepted at its ballot.
func (r *Replica) scheduleAck(m *Message) {
	from := m.From % MaxNodes
	if a := &r.replies[from]; a.ballot != m.Ballot || a.echo != m.Life {
		*a = reply{ballot: m.Ballot, echo: m.Life}
		r.ackPending = true
	}
	r.ackTo = r.ackTo.With(from)
}
