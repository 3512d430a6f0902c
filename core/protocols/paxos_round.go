package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// This file runs the rounds of a paxosNode. Safety requires two things. A proposal number must be
// on disk before it is sent, so that no later incarnation reuses it (B-15). And a proposer must
// propose the highest-numbered value that the promises reported, which core/paxos ensures.

func (a *paxosNode) canPropose() bool { return a.proposer != nil }

func (a *paxosNode) roundInProgress() bool {
	return a.proposer.Ballot() != 0 && a.proposer.Ballot() >= a.highestSeenBallot
}

func (a *paxosNode) hasProposedOrVoted() bool {
	var e paxos.Entry
	return a.highestUsedBallot != 0 || (a.acceptor != nil && a.acceptor.Accepted(1, &e) != 0)
}

func (a *paxosNode) hasUsedBallotAtLeast(n int64) bool {
	return a.ballotNumbering.toBallot(n, a.self) <= a.highestUsedBallot
}

func (a *paxosNode) checkBallot(n int64) string {
	return a.ballotNumbering.checkNumberUsable(n, a.self)
}

// beginRound starts phase 1 with proposal number n. If n is sim.NoNumber, it uses this node's next
// number above all that it has seen.
func (a *paxosNode) beginRound(n int64, out *sim.Out) {
	if n == sim.NoNumber {
		n = a.ballotNumbering.nextFreeProposalNumber(
			max(a.highestSeenBallot, a.highestUsedBallot), a.self)
	}
	if a.leading {
		a.leading = false
		out.StepDown(sim.NoNumber)
	}
	b := a.ballotNumbering.toBallot(n, a.self)
	if !a.proposer.Begin(b, 0) {
		panic("protocols: a proposer's new ballot is not higher than its previous one")
	}
	a.highestUsedBallot, a.highestSeenBallot = b, max(a.highestSeenBallot, b)
	a.proposedValue, a.acceptSentTo = 0, 0
	// The prepares wait until this record is durable. Otherwise the node could crash, reuse the
	// number, and count replies to its earlier prepares (B-15).
	lsn := out.Write(diskFieldUsedBallot, appendUint64(nil, uint64(b)))
	out.Round(n)
	for _, to := range a.acceptors {
		var m paxos.Message
		a.proposer.Prepare(paxos.NodeID(to), &m)
		a.outbox.Hold(&m, paxos.LSN(lsn))
	}
	out.Stop(timerBackoff)
	a.startRoundTimer(out)
}

// onPromise counts a promise, and sends the accepts once a majority has promised (phase 2a).
func (a *paxosNode) onPromise(m *paxos.Message, out *sim.Out) {
	switch {
	case a.proposer == nil:
	case a.proposer.Promise(m):
		a.propose(out)
	case a.proposer.Ready() && m.Ballot == a.proposer.Ballot() && a.proposedValue != 0 &&
		a.chosenValue == 0:
		// Phase 1 is already complete. With accept-to=responders, this acceptor has not been sent
		// an accept yet, and its vote may be needed for a majority (K-20).
		a.sendAccept(sim.Node(m.From), out)
	}
}

// propose sends the accepts of a ballot whose phase 1 is complete.
func (a *paxosNode) propose(out *sim.Out) {
	var e paxos.Entry
	// A value reported in a promise may already be chosen, so the proposer may use its own value
	// only if none was reported (K-19).
	if a.proposer.Adopted(1, &e) == 0 {
		v := a.defaultProposalValue(out)
		e = paxos.Entry{Kind: paxos.Value, Client: placeholderClientID, Seq: 1,
			Data: a.runConfig.Log.Names.Bytes(v)}
	}
	// A proposer that has seen a higher number does not count as the leader, but it continues
	// because a quorum may still accept.
	a.leading = a.highestSeenBallot == a.proposer.Ballot()
	if a.leading {
		out.Lead(a.ballotNumbering.toNumber(a.proposer.Ballot()))
	}
	a.proposedValue = a.runConfig.Log.Names.OfBytes(e.Data)
	a.proposedEntry = e
	a.proposedEntry.Data = a.runConfig.Log.Names.Bytes(a.proposedValue)
	promised := a.proposer.Promises()
	for _, to := range a.acceptors {
		if a.sendsAcceptToAll || promised.Has(paxos.NodeID(to)) {
			a.sendAccept(to, out)
		}
	}
}

// sendAccept sends an accept to an acceptor, at most once per ballot.
func (a *paxosNode) sendAccept(to sim.Node, out *sim.Out) {
	var m paxos.Message
	if a.acceptSentTo.Has(paxos.NodeID(to)) ||
		!a.proposer.Accept(paxos.NodeID(to), 1, []paxos.Entry{a.proposedEntry}, &m) {
		return
	}
	a.acceptSentTo = a.acceptSentTo.With(paxos.NodeID(to))
	a.send(out, to, &m)
}

// onAccepted counts an acceptor's vote (phase 2b), both as the proposer of that ballot and as a
// learner.
func (a *paxosNode) onAccepted(m *paxos.Message, out *sim.Out) {
	mine := a.proposer != nil && a.proposer.Ballot() == m.Ballot
	if mine && a.proposer.Accepted(m).Len() > 0 {
		a.announceChosen(m, out)
	}
	// With learn=leader the proposer has counted the vote above, and announces the choice.
	if !mine || a.learnRule != "leader" {
		a.countVote(m, out)
	}
}

// announceChosen runs when the proposer knows that its value is chosen (phase 3). With
// learn=leader, it notifies the learners.
func (a *paxosNode) announceChosen(m *paxos.Message, out *sim.Out) {
	chosen := paxos.Message{Kind: paxos.Chosen, From: paxos.NodeID(a.self), Life: firstIncarnation,
		Ballot: m.Ballot, Span: m.Span, Entries: m.Entries}
	if a.learnRule != "leader" {
		a.learn(a.runConfig.Log.Names.OfBytes(m.Entries[0].Data), out)
		return
	}
	for _, to := range a.learners {
		chosen.To = paxos.NodeID(to)
		a.send(out, to, &chosen)
	}
	if !slices.Contains(a.learners, a.self) {
		a.learn(a.runConfig.Log.Names.OfBytes(m.Entries[0].Data), out)
	}
}

// countVote passes a vote to the learner, if this node has that role or learn=all is set.
func (a *paxosNode) countVote(m *paxos.Message, out *sim.Out) {
	if a.runConfig.Roles[a.self]&sim.Learner != 0 || a.learnRule == "all" {
		a.passToLearner(m, out)
	}
}

// passToLearner passes a vote or a Chosen message to the learner, and records the value once the
// learner knows it.
func (a *paxosNode) passToLearner(m *paxos.Message, out *sim.Out) {
	a.learner.Learn(m)
	var e paxos.Entry
	if a.learner.Chosen(1, &e) {
		a.learn(a.runConfig.Log.Names.OfBytes(e.Data), out)
	}
}

// learn records the chosen value in memory and on disk (L-20), and answers the waiting clients.
func (a *paxosNode) learn(v sim.Value, out *sim.Out) {
	if a.chosenValue == 0 {
		out.Write(diskFieldChosenValue, a.runConfig.Log.Names.Bytes(v))
		a.setChosen(v, out)
	}
}

// onNack handles a rejection. The node may retry later with a higher number (L-18). It does not
// report a failure to the client, because the rejected value may still be chosen (B-22).
func (a *paxosNode) onNack(m *paxos.Message, out *sim.Out) {
	if a.proposer == nil || m.Ballot != a.proposer.Ballot() || a.chosenValue != 0 {
		return
	}
	if a.backoff.enabled {
		out.Set(timerBackoff, a.backoff.forNode(a.self))
	}
}
