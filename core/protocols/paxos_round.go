package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// This file runs the rounds of a paxosNode. Safety requires two things. A proposal number must be
// on disk before it is sent, so that no later incarnation reuses it (B-15). And a proposer must
// propose the highest-numbered value that the promises reported, which core/paxos ensures.

func (p *paxosNode) canPropose() bool { return p.proposer != nil }

func (p *paxosNode) roundInProgress() bool {
	return p.proposer.Ballot() != 0 && p.proposer.Ballot() >= p.highestSeenBallot
}

func (p *paxosNode) hasProposedOrVoted() bool {
	var e paxos.Entry
	return p.highestUsedBallot != 0 || (p.acceptor != nil && p.acceptor.Accepted(1, &e) != 0)
}

func (p *paxosNode) hasUsedBallotAtLeast(n int64) bool {
	return p.ballotNumbering.toBallot(n, p.self) <= p.highestUsedBallot
}

func (p *paxosNode) checkBallot(n int64) string {
	return p.ballotNumbering.checkNumberUsable(n, p.self)
}

// beginRound starts phase 1 with proposal number n. If n is sim.NoNumber, it uses this node's next
// number above all that it has seen.
func (p *paxosNode) beginRound(n int64, out *sim.Out) {
	if n == sim.NoNumber {
		n = p.ballotNumbering.nextFreeProposalNumber(
			max(p.highestSeenBallot, p.highestUsedBallot), p.self)
	}
	if p.leading {
		p.leading = false
		out.StepDown(sim.NoNumber)
	}

	b := p.ballotNumbering.toBallot(n, p.self)
	if !p.proposer.Begin(b, 0) {
		panic("protocols: a proposer's new ballot is not higher than its previous one")
	}
	p.highestUsedBallot = b
	p.highestSeenBallot = max(p.highestSeenBallot, b)
	p.proposedValue = 0
	p.acceptSentTo = 0

	// The prepares wait until this record is durable. Otherwise the node could crash, reuse the
	// number, and count replies to its earlier prepares (B-15).
	lsn := out.Write(diskFieldUsedBallot, appendUint64(nil, uint64(b)))
	out.Round(n)
	for _, to := range p.acceptors {
		var m paxos.Message
		p.proposer.Prepare(paxos.NodeID(to), &m)
		p.outbox.Hold(&m, paxos.LSN(lsn))
	}

	out.Stop(timerBackoff)
	p.startRoundTimer(out)
}

// onPromise counts a promise, and sends the accepts once a majority has promised (phase 2a).
func (p *paxosNode) onPromise(m *paxos.Message, out *sim.Out) {
	switch {
	case p.proposer == nil:
	case p.proposer.Promise(m):
		p.propose(out)
	case p.proposer.Ready() && m.Ballot == p.proposer.Ballot() && p.proposedValue != 0 &&
		p.chosenValue == 0:
		// Phase 1 is already complete. With accept-to=responders, this acceptor has not been sent
		// an accept yet, and its vote may be needed for a majority (K-20).
		p.sendAccept(sim.Node(m.From), out)
	}
}

// propose sends the accepts of a ballot whose phase 1 is complete.
func (p *paxosNode) propose(out *sim.Out) {
	var e paxos.Entry
	// A value reported in a promise may already be chosen, so the proposer may use its own value
	// only if none was reported (K-19).
	if p.proposer.Adopted(1, &e) == 0 {
		v := p.defaultProposalValue(out)
		e = paxos.Entry{
			Kind:   paxos.Value,
			Client: placeholderClientID,
			Seq:    1,
			Data:   p.runConfig.Log.Names.Bytes(v),
		}
	}

	// A proposer that has seen a higher number does not count as the leader, but it continues
	// because a quorum may still accept.
	p.leading = p.highestSeenBallot == p.proposer.Ballot()
	if p.leading {
		out.Lead(p.ballotNumbering.toNumber(p.proposer.Ballot()))
	}

	p.proposedValue = p.runConfig.Log.Names.OfBytes(e.Data)
	p.proposedEntry = e
	p.proposedEntry.Data = p.runConfig.Log.Names.Bytes(p.proposedValue)

	promised := p.proposer.Promises()
	for _, to := range p.acceptors {
		if p.sendsAcceptToAll || promised.Has(paxos.NodeID(to)) {
			p.sendAccept(to, out)
		}
	}
}

// sendAccept sends an accept to an acceptor, at most once per ballot.
func (p *paxosNode) sendAccept(to sim.Node, out *sim.Out) {
	var m paxos.Message
	if p.acceptSentTo.Has(paxos.NodeID(to)) ||
		!p.proposer.Accept(paxos.NodeID(to), 1, []paxos.Entry{p.proposedEntry}, &m) {
		return
	}
	p.acceptSentTo = p.acceptSentTo.With(paxos.NodeID(to))
	p.send(out, to, &m)
}

// onAccepted counts an acceptor's vote (phase 2b), both as the proposer of that ballot and as a
// learner.
func (p *paxosNode) onAccepted(m *paxos.Message, out *sim.Out) {
	mine := p.proposer != nil && p.proposer.Ballot() == m.Ballot
	if mine && p.proposer.Accepted(m).Len() > 0 {
		p.announceChosen(m, out)
	}
	// With learn=leader the proposer has counted the vote above, and announces the choice.
	if !mine || p.learnRule != "leader" {
		p.countVote(m, out)
	}
}

// announceChosen runs when the proposer knows that its value is chosen (phase 3). With
// learn=leader, it notifies the learners.
func (p *paxosNode) announceChosen(m *paxos.Message, out *sim.Out) {
	chosen := paxos.Message{
		Kind:    paxos.Chosen,
		From:    paxos.NodeID(p.self),
		Life:    firstIncarnation,
		Ballot:  m.Ballot,
		Span:    m.Span,
		Entries: m.Entries,
	}
	if p.learnRule != "leader" {
		p.learn(p.runConfig.Log.Names.OfBytes(m.Entries[0].Data), out)
		return
	}
	for _, to := range p.learners {
		chosen.To = paxos.NodeID(to)
		p.send(out, to, &chosen)
	}
	if !slices.Contains(p.learners, p.self) {
		p.learn(p.runConfig.Log.Names.OfBytes(m.Entries[0].Data), out)
	}
}

// countVote passes a vote to the learner, if this node has that role or learn=all is set.
func (p *paxosNode) countVote(m *paxos.Message, out *sim.Out) {
	if p.runConfig.Roles[p.self]&sim.Learner != 0 || p.learnRule == "all" {
		p.passToLearner(m, out)
	}
}

// passToLearner passes a vote or a Chosen message to the learner, and records the value once the
// learner knows it.
func (p *paxosNode) passToLearner(m *paxos.Message, out *sim.Out) {
	p.learner.Learn(m)
	var e paxos.Entry
	if p.learner.Chosen(1, &e) {
		p.learn(p.runConfig.Log.Names.OfBytes(e.Data), out)
	}
}

// learn records the chosen value in memory and on disk (L-20), and answers the waiting clients.
func (p *paxosNode) learn(v sim.Value, out *sim.Out) {
	if p.chosenValue == 0 {
		out.Write(diskFieldChosenValue, p.runConfig.Log.Names.Bytes(v))
		p.setChosen(v, out)
	}
}

// onNack handles a rejection. The node may retry later with a higher number (L-18). It does not
// report a failure to the client, because the rejected value may still be chosen (B-22).
func (p *paxosNode) onNack(m *paxos.Message, out *sim.Out) {
	if p.proposer == nil || m.Ballot != p.proposer.Ballot() || p.chosenValue != 0 {
		return
	}
	if p.backoff.enabled {
		out.Set(timerBackoff, p.backoff.forNode(p.self))
	}
}
