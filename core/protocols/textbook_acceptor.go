package protocols

import "github.com/synodlab/synod/core/sim"

// acceptor is the state of an acceptor: the highest number promised, and the last value accepted
// with its number. The two numbers must be separate variables, because a promise must not change
// the number under which the value was accepted (B-19). sim.NoNumber means none.
type acceptor struct {
	promisedBallot int64
	promisedTo     proposerIncarnation // the proposer that received the promise
	acceptedBallot int64               // number under which value was accepted
	acceptedValue  sim.Value
}

// proposerIncarnation identifies one incarnation of a proposer.
type proposerIncarnation struct {
	node        sim.Node
	incarnation uint64
}

// mayPromise reports whether the acceptor answers prepare(n) (Phase1b).
func (a *acceptor) mayPromise(r *paxosRules, n int64, from proposerIncarnation) bool {
	bound := a.promisedBallot
	if r.comparesPrepareToAccepted {
		bound = a.acceptedBallot
	}
	switch {
	case n == sim.NoNumber:
		return false
	case n > bound:
		return true
	case n < bound:
		return false
	case r.prepareRule == "above":
		// The prepare repeats the promised number. Answer the same proposer again, because the
		// first reply may have been lost (B-13). Do not answer if a value has since been accepted
		// under n, because the reply would then differ. Never answer a different proposer with the
		// same number, or both could have their values chosen (B-18).
		return a.promisedTo == from && a.acceptedBallot < n
	}
	return r.prepareRule == "at-least"
}

// mayAccept reports whether the acceptor accepts a proposal with number n (Phase2b). By default it
// does unless it has promised a higher number.
func (a *acceptor) mayAccept(r *paxosRules, n int64) bool {
	switch {
	case n == sim.NoNumber:
		return false
	case r.acceptRule == "equal":
		return n == a.promisedBallot
	case r.acceptRule == "above":
		// Deliberately wrong: the acceptor rejects even the number that it promised, so nothing is
		// ever chosen (B-18).
		return n > a.promisedBallot
	case r.acceptRule == "any":
		return true
	}
	return n >= a.promisedBallot
}

// onPrepare promises a number and reports the accepted value (phase 1b).
func (t *textbookPaxosNode) onPrepare(m *sim.Message, out *sim.Out) {
	a := &t.acceptor
	from := proposerIncarnation{m.From, messageIncarnation(m)}
	if !t.isAcceptor {
		return
	}
	if !a.mayPromise(t.paxosRules, m.N, from) {
		t.rejectBallot(m, out)
		return
	}

	answer := sim.NewMessage(msgPromise)
	answer.N = m.N
	if t.promiseReportsVote && a.acceptedBallot != sim.NoNumber {
		answer.NA = a.acceptedBallot
		answer.VA = a.acceptedValue
	}

	// With answer-against=accepted, a prepare below the promised number is answered too, but the
	// reply is not a new promise (T-06).
	silent := m.N < a.promisedBallot
	if m.N > a.promisedBallot {
		a.promisedBallot = m.N
		a.promisedTo = from
		t.persistPromise(out)
	}
	// Deliberately wrong: with a single variable for both numbers, the accepted value now looks
	// newer than it is (B-19).
	if t.promiseRaisesAcceptedBallot && a.acceptedValue != 0 && m.N > a.acceptedBallot {
		a.acceptedBallot = m.N
		t.persistAccepted(out)
	}

	t.replyWhenDurable(out, m.From, answer, from.incarnation, silent)
	t.startRoundTimer(out)
}

// onAccept accepts or rejects a proposal (phase 2b). The reply includes the value, so that learners
// can count the vote too.
func (t *textbookPaxosNode) onAccept(m *sim.Message, out *sim.Out) {
	a := &t.acceptor
	if !t.isAcceptor || m.V == 0 {
		return
	}
	if !a.mayAccept(t.paxosRules, m.N) {
		t.rejectBallot(m, out)
		return
	}

	fresh := a.acceptedBallot != m.N || a.acceptedValue != m.V
	if fresh && !(t.keepsHighestVote && m.N < a.acceptedBallot) {
		a.acceptedBallot = m.N
		a.acceptedValue = m.V
		// Accepting a proposal also promises its number. Otherwise a delayed accept with a lower
		// number could replace a chosen value (B-14, T-12).
		if t.acceptRaisesPromise && m.N > a.promisedBallot {
			a.promisedBallot = m.N
			a.promisedTo = proposerIncarnation{m.From, messageIncarnation(m)}
		}
		t.persistAccepted(out)
	}

	answer := sim.NewMessage(msgAccepted)
	answer.N = m.N
	answer.V = m.V
	t.replyWhenDurable(out, m.From, answer, messageIncarnation(m), false)
	t.startRoundTimer(out)
}

// rejectBallot rejects m because its number is too low. With refuse=nack, it notifies the sender.
func (t *textbookPaxosNode) rejectBallot(m *sim.Message, out *sim.Out) {
	out.Refuse(m.From, m.N, t.promisedBallot)
	if t.sendsNacks {
		answer := sim.NewMessage(msgNack)
		answer.N = m.N
		answer.Max = t.promisedBallot
		t.replyWhenDurable(out, m.From, answer, messageIncarnation(m), false)
	}
}

// replyWhenDurable queues a reply until the records that it depends on are durable (B-01).
func (t *textbookPaxosNode) replyWhenDurable(
	out *sim.Out, to sim.Node, m sim.Message, incarnation uint64, noNewPromise bool,
) {
	lsn := t.acceptorStateLSN
	if t.repliesBeforeSync {
		lsn = 0
	}
	h := outboxMessage{
		lsn:                 lsn,
		to:                  to,
		message:             m,
		incarnation:         incarnation,
		skipsPromiseTracing: noNewPromise,
	}
	if !out.Kept() || !t.isInOutbox(&h) {
		t.sendWhenDurable(h)
	}
}

// isInOutbox reports whether an equal answer waits in the outbox.
func (t *textbookPaxosNode) isInOutbox(h *outboxMessage) bool {
	for i := range t.outbox {
		o := &t.outbox[i]
		a, b := &o.message, &h.message
		if o.to == h.to && o.incarnation == h.incarnation &&
			o.skipsPromiseTracing == h.skipsPromiseTracing &&
			a.Kind == b.Kind && a.N == b.N && a.NA == b.NA && a.Max == b.Max &&
			a.V == b.V && a.VA == b.VA {
			return true
		}
	}
	return false
}

// persistPromise writes the promised number and its proposer to disk. Without this record, a
// restarted acceptor would accept lower numbers again (B-02).
func (t *textbookPaxosNode) persistPromise(out *sim.Out) {
	if t.durableFields[durableFieldPromised] {
		t.encodeBuf = appendUint64(t.encodeBuf[:0], uint64(t.promisedBallot))
		t.encodeBuf = append(appendUint64(t.encodeBuf, t.promisedTo.incarnation),
			byte(t.promisedTo.node))
		t.acceptorStateLSN = out.Write(diskFieldPromised, t.encodeBuf)
	}
}

// persistAccepted writes the accepted number and value as one record, which also implies the
// promise. If the promise needed a second record, a crash between the two could keep the vote and
// lose the promise (B-06).
func (t *textbookPaxosNode) persistAccepted(out *sim.Out) {
	if t.durableFields[durableFieldAccepted] || t.durableFields[durableFieldAcceptedValue] {
		t.encodeBuf = appendUint64(t.encodeBuf[:0], uint64(t.acceptedBallot))
		t.encodeBuf = append(t.encodeBuf, t.runConfig.Log.Names.Bytes(t.acceptedValue)...)
		t.acceptorStateLSN = out.Write(diskFieldAccepted, t.encodeBuf)
	}
}

// restoreAcceptor restores the acceptor's state from disk.
func (t *textbookPaxosNode) restoreAcceptor(d *sim.Disk) {
	a := &t.acceptor
	*a = acceptor{promisedBallot: sim.NoNumber, acceptedBallot: sim.NoNumber}
	if b := d.Field(diskFieldPromised); b != nil {
		a.promisedBallot = int64(getUint64(b))
		a.promisedTo = proposerIncarnation{sim.Node(b[16]), getUint64(b[8:])}
	}
	if b := d.Field(diskFieldAccepted); b != nil {
		if t.durableFields[durableFieldAccepted] {
			a.acceptedBallot = int64(getUint64(b))
		}
		if t.durableFields[durableFieldAcceptedValue] {
			a.acceptedValue = t.runConfig.Log.Names.OfBytes(b[8:])
		}
	}
	// An accept also promises its number, but writes no separate promise record (B-06).
	if t.restoresPromiseFromVote && t.acceptRaisesPromise {
		a.promisedBallot = max(a.promisedBallot, a.acceptedBallot)
	}
}
