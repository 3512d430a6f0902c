package protocols

import "github.com/synodlab/synod/core/sim"

// proposer is a proposer's state for one round: its number, the replies, and the value to propose.
type proposer struct {
	n             int64 // its number, sim.NoNumber if it never began a round
	phase1Done    bool  // phase 1 is complete
	chosen        bool  // phase 2 is complete
	promises      responders
	accepts       responders
	adoptedNumber int64     // highest number that a promise reported, sim.NoNumber if none
	adoptedValue  sim.Value // the value reported with it
	askedToAccept uint64    // set of acceptors that were sent an accept
	proposedValue sim.Value
}

func (t *textbookNode) canPropose() bool { return t.isProposer }

func (t *textbookNode) roundInProgress() bool { return t.n != sim.NoNumber && t.n >= t.highestSeen }

func (t *textbookNode) hasProposedOrVoted() bool {
	return t.highestUsed != sim.NoNumber || t.isAcceptor && t.accepted != sim.NoNumber
}

func (t *textbookNode) hasUsedAtLeast(n int64) bool { return n <= t.highestUsed }

func (t *textbookNode) numberRefusal(n int64) string {
	if t.countsTickets && n == 0 {
		return "ticket numbers start at 1"
	}
	return t.numbers.refusal(n, t.self)
}

// nextNumber returns the number for a new round: the node's lowest number that is higher than seen.
func (t *textbookNode) nextNumber(seen int64) int64 {
	// With numbers=counter, every proposer counts 1, 2, 3, so two of them may use the same number.
	// That is safe only because an acceptor promises each number to a single proposer (E-30).
	// Scenario B-18 shows what happens otherwise.
	if t.countsTickets {
		return max(seen, 0) + 1
	}
	return t.numbers.nextAbove(seen, t.self)
}

// beginRound starts phase 1 with proposal number n. If n is sim.NoNumber, it uses this node's next
// number above all that it has seen.
func (t *textbookNode) beginRound(n int64, out *sim.Out) {
	if n == sim.NoNumber {
		n = t.nextNumber(max(t.highestSeen, t.highestUsed))
	}
	if t.leading {
		t.leading = false
		out.StepDown(sim.NoNumber)
	}
	t.proposer = proposer{n: n, adoptedNumber: sim.NoNumber}
	t.highestUsed, t.highestSeen = n, max(t.highestSeen, n)
	lsn := t.writeNumber(out)
	out.Round(n)
	for _, to := range t.acceptors {
		m := sim.NewMessage(kindPrepare)
		m.N = n
		t.holdMessage(heldMessage{lsn: lsn, to: to, message: m, incarnation: t.incarnation})
	}
	out.Stop(timerBackoff)
	t.startRoundTimer(out)
}

// writeNumber ensures that, after a restart, this node does not count replies to the current round
// (B-15). It normally writes the proposal number to disk. If the disk option excludes the number,
// it records the node's incarnation instead. That works because every reply is tagged with the
// incarnation that sent the request.
func (t *textbookNode) writeNumber(out *sim.Out) sim.LSN {
	switch {
	case t.durableFields[diskNumber]:
		t.buffer = appendUint64(t.buffer[:0], uint64(t.highestUsed))
		return out.Write(fieldNumber, t.buffer)
	case t.checksIncarnation && !t.incarnationWritten:
		t.incarnationWritten = true
		return out.Write(sim.Stream, nil)
	}
	return 0
}

// answersRound reports whether m is a reply to the current round: it must come from an acceptor,
// and match both the number (B-16) and the incarnation (B-21).
func (t *textbookNode) answersRound(m *sim.Message, anyNumber bool) bool {
	return t.isProposer && t.n != sim.NoNumber && (m.N == t.n || anyNumber) &&
		(!t.checksIncarnation || len(m.Body) == 0 || incarnationOf(m) == t.incarnation) &&
		t.place.Roles[m.From]&sim.Acceptor != 0
}

// onPromise counts a promise, and sends the accepts once a quorum has promised (phase 2a).
func (t *textbookNode) onPromise(m *sim.Message, out *sim.Out) {
	if !t.answersRound(m, t.countsStale) || t.strictPromises && m.NA >= t.n {
		return
	}
	if t.learnsFromPromises {
		// Deliberately wrong: a reported value is treated as chosen, although it may have only a
		// single vote (B-25).
		t.learn(m.VA, out)
	}
	if !t.phase1Done {
		t.adoptReport(m)
		t.countPromise(m.From, out)
	} else if t.proposedValue != 0 && t.chosenValue == 0 {
		// With accept-to=responders, an acceptor that promises late has not been sent an accept
		// yet, and its vote may be needed for a quorum (K-20).
		t.sendAccept(m.From, out)
	}
}

// countPromise counts a promise, and starts phase 2 once a quorum has promised.
func (t *textbookNode) countPromise(from sim.Node, out *sim.Out) {
	t.promises.add(from)
	if t.promises.hasQuorum(t.prepareQuorum, t.countsMessages) {
		t.phase1Done = true
		t.propose(out)
	}
}

// adoptReport keeps the value that was reported with the highest number, because it is the only
// value that may already be chosen. The other settings of the adopt option are deliberately wrong
// (E-25).
func (t *textbookNode) adoptReport(m *sim.Message) {
	first := t.adoptedNumber == sim.NoNumber
	better := m.NA > t.adoptedNumber
	switch t.adoptRule {
	case "any":
		better = first
	case "lowest":
		better = first || m.NA < t.adoptedNumber
	case "none":
		better = false
	}
	if better && m.NA != sim.NoNumber {
		t.adoptedNumber, t.adoptedValue = m.NA, m.VA
	}
}

// propose sends accepts for the adopted value or, if there is none, for the proposer's own value.
func (t *textbookNode) propose(out *sim.Out) {
	v := t.adoptedValue
	if v == 0 {
		v = t.fallbackValue(out)
	}
	// A proposer that has seen a higher number does not count as the leader, but it continues
	// because a quorum may still accept.
	t.leading = t.highestSeen == t.n
	if t.leading {
		out.Lead(t.n)
	}
	t.proposedValue = v
	for _, to := range t.acceptors {
		if t.acceptToAll || t.promises.nodes>>to&1 == 1 {
			t.sendAccept(to, out)
		}
	}
}

// sendAccept sends an accept to an acceptor, at most once per round.
func (t *textbookNode) sendAccept(to sim.Node, out *sim.Out) {
	if t.askedToAccept>>to&1 == 1 {
		return
	}
	t.askedToAccept |= 1 << to
	m := sim.NewMessage(kindAccept)
	m.N, m.V = t.n, t.proposedValue
	t.send(out, to, m, t.incarnation)
}

// onAccepted counts an acceptor's vote (phase 2b), both as the proposer of that round and as a
// learner.
func (t *textbookNode) onAccepted(m *sim.Message, out *sim.Out) {
	mine := t.isProposer && t.n != sim.NoNumber && m.N == t.n
	if mine && t.answersRound(m, false) && t.phase1Done {
		t.countAccept(m.From, out)
	}
	// With learn=leader the proposer has counted the vote above, and announces the choice.
	if !mine || t.learnRule != "leader" {
		t.countVote(m, out)
	}
}

// countAccept counts an acceptor's vote, and announces the value once a quorum has accepted it.
func (t *textbookNode) countAccept(from sim.Node, out *sim.Out) {
	t.accepts.add(from)
	if !t.chosen && t.accepts.hasQuorum(t.acceptQuorum, t.countsMessages) {
		t.chosen = true
		t.announceChosen(out)
	}
}

// announceChosen runs when the proposer knows that its value is chosen (phase 3). With
// learn=leader, it notifies the learners.
func (t *textbookNode) announceChosen(out *sim.Out) {
	sentToSelf := false
	for _, to := range t.learners {
		if t.learnRule == "leader" {
			m := sim.NewMessage(kindChosen)
			m.N, m.V = t.n, t.proposedValue
			t.send(out, to, m, t.incarnation)
			sentToSelf = sentToSelf || to == t.self
		}
	}
	if !sentToSelf {
		t.learn(t.proposedValue, out)
	}
}

// onNack handles a rejection. The node may retry later with a higher number (L-18).
func (t *textbookNode) onNack(m *sim.Message, out *sim.Out) {
	if !t.isProposer || m.N != t.n || t.chosenValue != 0 {
		return
	}
	switch {
	case t.countsNacks && !t.phase1Done:
		// Deliberately wrong: a rejection is counted as a promise, although it promises nothing and
		// reports no accepted value (E-31).
		t.countPromise(m.From, out)
	case t.countsNacks:
		t.countAccept(m.From, out)
	}
	if t.reportsFailure {
		// Deliberately wrong: the rejected value may still be chosen (B-22).
		t.replyFailed(out)
	}
	if t.backoff.enabled {
		out.Set(timerBackoff, t.backoff.forNode(t.self))
	}
}
