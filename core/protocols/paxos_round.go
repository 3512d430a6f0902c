package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// The rounds of a node: when it starts one, what it proposes, when it tries again, and what it does
// with the chosen value. Most of this is about progress, and may be wrong without harm. Safety
// needs two things: a number is on disk before anybody hears of it, so that no later incarnation
// uses it again (B-15), and a proposer keeps to an adopted value (P2c). core/paxos ensures the
// second.

// onLead starts a round because the scenario says so.
func (a *paxosNode) onLead(in *sim.Input, out *sim.Out) string {
	if a.proposer == nil {
		return "the node is not a proposer"
	}
	if in.N != sim.NoNumber {
		if in.N >= 0 && in.N <= maxNumber && a.numbers.ballot(in.N, a.self) <= a.highestUsed {
			return "the node has already used a number at least this high; every attempt needs a " +
				"higher one"
		}
		if why := a.numbers.refusal(in.N, a.self); why != "" {
			return why
		}
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		a.setOwnValue(in.Value)
	}
	if in.Kind == sim.Propose && a.electsLeader && a.leader() != a.self {
		m := sim.NewMessage(kindForward)
		m.V = a.ownValue
		out.Send(a.leader(), m)
		return ""
	}
	a.beginRound(in.N, out)
	return ""
}

// setOwnValue takes in a value to propose.
func (a *paxosNode) setOwnValue(v sim.Value) { a.ownValue = v }

// leader returns the distinguished proposer: the first that this node does not suspect (T-11).
func (a *paxosNode) leader() sim.Node {
	for _, n := range a.proposers {
		if a.suspected>>n&1 == 0 {
			return n
		}
	}
	return a.self
}

// beginRound begins phase 1 with number n, or with the next of its own numbers above all that it
// has seen.
func (a *paxosNode) beginRound(n int64, out *sim.Out) {
	if n == sim.NoNumber {
		n = a.numbers.next(max(a.highestSeen, a.highestUsed), a.self)
	}
	if a.leading {
		a.leading = false
		out.StepDown(sim.NoNumber)
	}
	b := a.numbers.ballot(n, a.self)
	if !a.proposer.Begin(b, 0) {
		panic("protocols: a proposer begins a ballot that is not above its last")
	}
	a.highestUsed, a.highestSeen, a.proposed, a.askedToAccept = b, max(a.highestSeen, b), 0, 0
	// The prepares wait for this record. If they left first, a crash could make the node ask again
	// under the same number, and count answers to the first question (B-15).
	lsn := out.Write(fieldNumber, appendUint64(nil, uint64(b)))
	out.Round(n)
	for _, to := range a.acceptors {
		var m paxos.Message
		a.proposer.Prepare(paxos.NodeID(to), &m)
		a.outbox.Hold(&m, paxos.LSN(lsn))
	}
	out.Stop(timerBackoff)
	a.startRoundTimer(out)
}

// startRoundTimer limits the wait for the end of a round that this node takes part in. When it
// ends, the node begins its own (K-21).
func (a *paxosNode) startRoundTimer(out *sim.Out) {
	if a.restartsRounds && a.proposer != nil && a.learnt == 0 {
		out.Set(timerPhase, a.place.Timeout)
	}
}

// onPromise is phase 2a, once a majority has promised.
func (a *paxosNode) onPromise(m *paxos.Message, out *sim.Out) {
	switch {
	case a.proposer == nil:
	case a.proposer.Promise(m):
		a.propose(out)
	case a.proposer.Ready() && m.Ballot == a.proposer.Ballot() && a.proposed != 0 && a.learnt == 0:
		// The majority is complete. With accept-to=responders this acceptor was not asked yet, and
		// may be needed for the majority that accepts (K-20).
		a.sendAccept(sim.Node(m.From), out)
	}
}

// propose sends the accepts of a ballot whose phase 1 is complete.
func (a *paxosNode) propose(out *sim.Out) {
	var e paxos.Entry
	// A reported value may be chosen already: only if there is none, the proposer is free (P2c;
	// K-19).
	if a.proposer.Adopted(1, &e) == 0 {
		e = a.freeValue(out)
	}
	// After a higher number was seen, it goes on without leading: a quorum may still accept.
	a.leading = a.highestSeen == a.proposer.Ballot()
	if a.leading {
		out.Lead(a.numbers.number(a.proposer.Ballot()))
	}
	a.proposed = a.place.Log.Names.OfBytes(e.Data)
	a.entry = e
	a.entry.Data = a.place.Log.Names.Bytes(a.proposed)
	promised := a.proposer.Promises()
	for _, to := range a.acceptors {
		if a.acceptToAll || promised.Has(paxos.NodeID(to)) {
			a.sendAccept(to, out)
		}
	}
}

// sendAccept asks an acceptor to accept, once.
func (a *paxosNode) sendAccept(to sim.Node, out *sim.Out) {
	var m paxos.Message
	if a.askedToAccept.Has(paxos.NodeID(to)) ||
		!a.proposer.Accept(paxos.NodeID(to), 1, []paxos.Entry{a.entry}, &m) {
		return
	}
	a.askedToAccept = a.askedToAccept.With(paxos.NodeID(to))
	a.send(out, to, &m)
}

// freeValue returns what a proposer proposes if no value was reported: the value that it was given,
// or else the next view.
func (a *paxosNode) freeValue(out *sim.Out) paxos.Entry {
	v := a.ownValue
	if v == 0 || a.proposesViews {
		v = a.place.Log.Names.Of(viewText(a.place, 1, a.pingable()))
		out.Note(sim.Proposes, v)
	}
	return paxos.Entry{Kind: paxos.Value, Client: anyClient, Seq: 1,
		Data: a.place.Log.Names.Bytes(v)}
}

// pingable returns the acceptors that this node does not suspect (K-16).
func (a *paxosNode) pingable() []sim.Node {
	return slices.DeleteFunc(slices.Clone(a.acceptors), func(n sim.Node) bool {
		return a.suspected>>n&1 == 1
	})
}

// onAccepted counts a 2b: as the proposer of its ballot, and as a learner.
func (a *paxosNode) onAccepted(m *paxos.Message, out *sim.Out) {
	mine := a.proposer != nil && a.proposer.Ballot() == m.Ballot
	if mine && a.proposer.Accepted(m).Len() > 0 {
		a.announceChosen(m, out)
	}
	// With learn=leader the proposer has counted the vote above, and announces the choice.
	if !mine || a.learning != "leader" {
		a.countVote(m, out)
	}
}

// announceChosen is phase 3: the proposer knows that its value is chosen.
func (a *paxosNode) announceChosen(m *paxos.Message, out *sim.Out) {
	chosen := paxos.Message{Kind: paxos.Chosen, From: paxos.NodeID(a.self), Life: firstIncarnation,
		Ballot: m.Ballot, Span: m.Span, Entries: m.Entries}
	if a.learning != "leader" {
		a.learn(a.place.Log.Names.OfBytes(m.Entries[0].Data), out)
		return
	}
	for _, to := range a.learners {
		chosen.To = paxos.NodeID(to)
		a.send(out, to, &chosen)
	}
	if !slices.Contains(a.learners, a.self) {
		a.learn(a.place.Log.Names.OfBytes(m.Entries[0].Data), out)
	}
}

// countVote lets the learner count a vote.
func (a *paxosNode) countVote(m *paxos.Message, out *sim.Out) {
	if a.place.Roles[a.self]&sim.Learner != 0 || a.learning == "all" {
		a.onChoice(m, out)
	}
}

// onChoice takes in a message that helps to learn the choice: a vote, or the announcement.
func (a *paxosNode) onChoice(m *paxos.Message, out *sim.Out) {
	a.learner.Learn(m)
	var e paxos.Entry
	if a.learner.Chosen(1, &e) {
		a.learn(a.place.Log.Names.OfBytes(e.Data), out)
	}
}

// learn keeps the chosen value, on disk too (L-20), and answers the clients that wait for it.
func (a *paxosNode) learn(v sim.Value, out *sim.Out) {
	if a.learnt != 0 {
		return
	}
	a.learnt = v
	out.Write(fieldValue, a.place.Log.Names.Bytes(v))
	out.Chosen(sim.NoNumber, v)
	out.Stop(timerPhase)
	out.Stop(timerBackoff)
	out.Stop(timerStart)
	for _, w := range a.waitingCommands {
		a.replyChosen(w, out)
	}
	a.waitingCommands = nil
}

// onRequest takes in a client's command. If a value is chosen, that is the answer. Otherwise the
// command is proposed.
func (a *paxosNode) onRequest(v sim.Value, out *sim.Out) {
	switch {
	case a.learnt != 0:
		a.replyChosen(v, out)
	case a.proposer == nil || a.electsLeader && a.leader() != a.self:
		if a.leader() == a.self {
			// It cannot propose, and suspects every node that can. The client will ask again.
			return
		}
		m := sim.NewMessage(kindForward)
		m.V = v
		out.Send(a.leader(), m)
	default:
		a.proposeCommand(v, out)
	}
}

// onForward takes in a value that another node sent on. It stays here: two nodes that take each
// other for the leader would forward it for ever.
func (a *paxosNode) onForward(v sim.Value, out *sim.Out) {
	switch {
	case a.learnt != 0:
		a.replyChosen(v, out)
	case a.proposer != nil:
		a.proposeCommand(v, out)
	}
}

// proposeCommand proposes v.
func (a *paxosNode) proposeCommand(v sim.Value, out *sim.Out) {
	again := slices.Contains(a.waitingCommands, v)
	if client, _ := a.place.Command(v); client != sim.NoNode && !again {
		a.waitingCommands = append(a.waitingCommands, v)
	}
	// A round under way will decide for all commands that wait. A second round would only interrupt
	// it. A repeated command shows that it came to nothing.
	underWay := a.proposer.Ballot() != 0 && a.proposer.Ballot() >= a.highestSeen
	if !underWay || a.ownValue == 0 {
		a.setOwnValue(v)
	}
	if again || !underWay {
		a.beginRound(sim.NoNumber, out)
	}
}

// replyChosen answers a client with the chosen value, as the only command of the state.
func (a *paxosNode) replyChosen(v sim.Value, out *sim.Out) {
	client, _ := a.place.Command(v)
	if client == sim.NoNode {
		return
	}
	m := sim.NewMessage(kindReply)
	m.V, m.H = v, a.place.Log.Histories.Then(0, a.learnt)
	out.Send(client, m)
}

// onNack takes in a refusal. The node may try again later, with a higher number (L-18). It tells
// the client nothing: the refused value may still be chosen (B-22).
func (a *paxosNode) onNack(m *paxos.Message, out *sim.Out) {
	if a.proposer == nil || m.Ballot != a.proposer.Ballot() || a.learnt != 0 {
		return
	}
	if a.backoff.given {
		out.Set(timerBackoff, a.backoff.forNode(a.self))
	}
}

// onTimer starts a round: the last one took too long, or the wait after a refusal or a suspicion is
// over.
func (a *paxosNode) onTimer(timer uint8, out *sim.Out) string {
	if a.proposer != nil && a.learnt == 0 && (timer == timerStart || a.hasReasonToStart()) {
		a.beginRound(sim.NoNumber, out)
	}
	return ""
}

// hasReasonToStart reports whether this node may begin a round by itself: it has a value to propose
// or accepted one, began a round before, or makes views. Where clients provide the values, a node
// that only heard of a round has nothing to propose.
func (a *paxosNode) hasReasonToStart() bool {
	var e paxos.Entry
	return a.ownValue != 0 || a.proposesViews || a.highestUsed != 0 ||
		len(a.place.With(sim.Client)) == 0 || a.acceptor != nil && a.acceptor.Accepted(1, &e) != 0
}

// onDetector takes in a verdict of the failure detector.
func (a *paxosNode) onDetector(in *sim.Input, out *sim.Out) {
	led := a.leader()
	for _, p := range in.Peers {
		if in.Kind == sim.Suspect {
			a.suspected |= 1 << p
		} else {
			a.suspected &^= 1 << p
		}
	}
	if a.proposer == nil || a.learnt != 0 || in.Kind == sim.Trust {
		return
	}
	takesOver := a.electsLeader && led != a.self && a.leader() == a.self
	switch {
	case a.electsLeader && !takesOver:
		// Another node is the distinguished proposer. Two of them interrupt each other (L-10).
	case a.startDelay.given:
		out.Set(timerStart, a.startDelay.forNode(a.self))
	case takesOver && a.hasReasonToStart():
		a.beginRound(sim.NoNumber, out)
	}
}
