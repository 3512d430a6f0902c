package protocols

import "github.com/synodlab/synod/core/sim"

// proposer is a proposer's state for one round: its number, the replies, and the value to propose.
type proposer struct {
	ballot        int64 // its number, sim.NoNumber if it never began a round
	phase1Done    bool  // phase 1 is complete
	chosen        bool  // phase 2 is complete
	promises      responderSet
	accepts       responderSet
	adoptedBallot int64     // highest number that a promise reported, sim.NoNumber if none
	adoptedValue  sim.Value // the value reported with it
	acceptSentTo  uint64    // set of acceptors that were sent an accept
	proposedValue sim.Value
}

func (t *textbookPaxosNode) canPropose() bool { return t.isProposer }

func (t *textbookPaxosNode) roundInProgress() bool {
	return t.ballot != sim.NoNumber && t.ballot >= t.highestSeenBallot
}

func (t *textbookPaxosNode) hasProposedOrVoted() bool {
	return t.highestUsedBallot != sim.NoNumber || (t.isAcceptor && t.acceptedBallot != sim.NoNumber)
}

func (t *textbookPaxosNode) hasUsedBallotAtLeast(n int64) bool { return n <= t.highestUsedBallot }

func (t *textbookPaxosNode) checkBallot(n int64) string {
	if t.nonUniqueBallots && n == 0 {
		return "ticket numbers start at 1"
	}
	return t.ballotNumbering.checkNumberUsable(n, t.self)
}

// nextBallot returns the number for a new round: the node's lowest number that is higher than seen.
func (t *textbookPaxosNode) nextBallot(seen int64) int64 {
	// With numbers=counter, every proposer counts 1, 2, 3, so two of them may use the same number.
	// That is safe only because an acceptor promises each number to a single proposer (E-30).
	// Scenario B-18 shows what happens otherwise.
	if t.nonUniqueBallots {
		return max(seen, 0) + 1
	}
	return t.ballotNumbering.nextNumberAbove(seen, t.self)
}

// beginRound starts phase 1 with proposal number n. If n is sim.NoNumber, it uses this node's next
// number above all that it has seen.
func (t *textbookPaxosNode) beginRound(n int64, out *sim.Out) {
	if n == sim.NoNumber {
		n = t.nextBallot(max(t.highestSeenBallot, t.highestUsedBallot))
	}
	if t.leading {
		t.leading = false
		out.StepDown(sim.NoNumber)
	}
	t.proposer = proposer{ballot: n, adoptedBallot: sim.NoNumber}
	t.highestUsedBallot = n
	t.highestSeenBallot = max(t.highestSeenBallot, n)
	lsn := t.persistUsedBallot(out)
	out.Round(n)

	first := sim.NewMessage(msgPrepare)
	if t.skipsPhase1 {
		// Deliberately wrong: without promises, the proposer cannot know of a value that is already
		// chosen (B-63).
		t.phase1Done = true
		t.pickValue(out)
		first = sim.NewMessage(msgAccept)
		first.V = t.proposedValue
		t.acceptSentTo = ^uint64(0)
	}
	first.N = n
	for _, to := range t.acceptors {
		t.sendWhenDurable(outboxMessage{lsn: lsn, to: to, message: first, incarnation: t.incarnation})
	}

	out.Stop(timerBackoff)
	t.startRoundTimer(out)
}

// persistUsedBallot ensures that, after a restart, this node does not count replies to the current
// round (B-15). It normally writes the proposal number to disk. If the disk option excludes the
// number, it records the node's incarnation instead, with which every reply is tagged. That is safe
// only if acceptors do not promise the same number to another incarnation (L-17).
func (t *textbookPaxosNode) persistUsedBallot(out *sim.Out) sim.LSN {
	switch {
	case t.durableFields[durableFieldUsedBallot]:
		t.encodeBuf = appendUint64(t.encodeBuf[:0], uint64(t.highestUsedBallot))
		return out.Write(diskFieldUsedBallot, t.encodeBuf)
	case t.checksIncarnation && !t.incarnationWritten:
		t.incarnationWritten = true
		return out.Write(sim.Stream, nil)
	}
	return 0
}

// isReplyToCurrentRound reports whether m is a reply to the current round: it must come from an
// acceptor, and match both the number (B-16) and the incarnation (B-21).
func (t *textbookPaxosNode) isReplyToCurrentRound(m *sim.Message, anyNumber bool) bool {
	return t.isProposer && t.ballot != sim.NoNumber && (m.N == t.ballot || anyNumber) &&
		(!t.checksIncarnation || len(m.Body) == 0 || messageIncarnation(m) == t.incarnation) &&
		t.runConfig.Roles[m.From]&sim.Acceptor != 0
}

// onPromise counts a promise, and sends the accepts once a quorum has promised (phase 2a).
func (t *textbookPaxosNode) onPromise(m *sim.Message, out *sim.Out) {
	if !t.isReplyToCurrentRound(m, t.countsStalePromises) ||
		(t.ignoresLatePromises && m.NA >= t.ballot) {
		return
	}
	if t.learnsFromPromises {
		// Deliberately wrong: a reported value is treated as chosen, although it may have only a
		// single vote (B-25).
		t.learn(m.VA, out)
	}
	if !t.phase1Done {
		t.adoptReportedVote(m)
		t.countPromise(m.From, out)
	} else if t.proposedValue != 0 && t.chosenValue == 0 {
		// With accept-to=responders, an acceptor that promises late has not been sent an accept
		// yet, and its vote may be needed for a quorum (K-20).
		t.sendAccept(m.From, out)
	}
}

// countPromise counts a promise, and starts phase 2 once a quorum has promised.
func (t *textbookPaxosNode) countPromise(from sim.Node, out *sim.Out) {
	t.promises.add(from)
	if t.promises.hasQuorum(t.prepareQuorum, t.countsDuplicateReplies) {
		t.phase1Done = true
		t.propose(out)
	}
}

// adoptReportedVote keeps the value that was reported with the highest number, because it is the
// only value that may already be chosen. The other settings of the adopt option are deliberately
// wrong (E-25).
func (t *textbookPaxosNode) adoptReportedVote(m *sim.Message) {
	first := t.adoptedBallot == sim.NoNumber
	better := m.NA > t.adoptedBallot
	switch t.valueAdoptionRule {
	case "any":
		better = first
	case "lowest":
		better = first || m.NA < t.adoptedBallot
	case "none":
		better = false
	}
	if better && m.NA != sim.NoNumber {
		t.adoptedBallot = m.NA
		t.adoptedValue = m.VA
	}
}

// pickValue begins phase 2 with the adopted value or, if there is none, with the proposer's own.
func (t *textbookPaxosNode) pickValue(out *sim.Out) {
	v := t.adoptedValue
	if v == 0 {
		v = t.defaultProposalValue(out)
	}
	// A proposer that has seen a higher number does not count as the leader, but it continues
	// because a quorum may still accept.
	t.leading = t.highestSeenBallot == t.ballot
	if t.leading {
		out.Lead(t.ballot)
	}
	t.proposedValue = v
}

// propose picks the round's value, and sends the accepts.
func (t *textbookPaxosNode) propose(out *sim.Out) {
	t.pickValue(out)
	for _, to := range t.acceptors {
		if t.sendsAcceptToAll || t.promises.nodes>>to&1 == 1 {
			t.sendAccept(to, out)
		}
	}
}

// sendAccept sends an accept to an acceptor, at most once per round.
func (t *textbookPaxosNode) sendAccept(to sim.Node, out *sim.Out) {
	if t.acceptSentTo>>to&1 == 1 {
		return
	}
	t.acceptSentTo |= 1 << to
	m := sim.NewMessage(msgAccept)
	m.N = t.ballot
	m.V = t.proposedValue
	t.send(out, to, m, t.incarnation)
}

// onAccepted counts an acceptor's vote (phase 2b), both as the proposer of that round and as a
// learner.
func (t *textbookPaxosNode) onAccepted(m *sim.Message, out *sim.Out) {
	mine := t.isProposer && t.ballot != sim.NoNumber && m.N == t.ballot
	if mine && t.isReplyToCurrentRound(m, false) && t.phase1Done {
		t.countAcceptorVote(m.From, out)
	}
	// With learn=leader the proposer has counted the vote above, and announces the choice.
	if !mine || t.learnRule != "leader" {
		t.countVote(m, out)
	}
}

// countAcceptorVote counts an acceptor's vote, and announces the value once a quorum has accepted
// it.
func (t *textbookPaxosNode) countAcceptorVote(from sim.Node, out *sim.Out) {
	t.accepts.add(from)
	if !t.chosen && t.accepts.hasQuorum(t.acceptQuorum, t.countsDuplicateReplies) {
		t.chosen = true
		t.announceChosen(out)
	}
}

// announceChosen runs when the proposer knows that its value is chosen (phase 3). With
// learn=leader, it notifies the learners.
func (t *textbookPaxosNode) announceChosen(out *sim.Out) {
	sentToSelf := false
	for _, to := range t.learners {
		if t.learnRule == "leader" {
			m := sim.NewMessage(msgChosen)
			m.N = t.ballot
			m.V = t.proposedValue
			t.send(out, to, m, t.incarnation)
			sentToSelf = sentToSelf || to == t.self
		}
	}
	if !sentToSelf {
		t.learn(t.proposedValue, out)
	}
}

// onNack handles a rejection. The node may retry later with a higher number (L-18).
func (t *textbookPaxosNode) onNack(m *sim.Message, out *sim.Out) {
	if !t.isProposer || m.N != t.ballot || t.chosenValue != 0 {
		return
	}
	switch {
	case t.countsNacksAsAcks && !t.phase1Done:
		// Deliberately wrong: a rejection is counted as a promise, although it promises nothing and
		// reports no accepted value (E-31).
		t.countPromise(m.From, out)
	case t.countsNacksAsAcks:
		t.countAcceptorVote(m.From, out)
	}
	if t.failsCommandOnNack {
		// Deliberately wrong: the rejected value may still be chosen (B-22).
		t.failWaitingCommands(out)
	}
	if t.backoff.enabled {
		out.Set(timerBackoff, t.backoff.forNode(t.self))
	}
}
