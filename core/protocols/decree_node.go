package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// singleDecreeNode is the part that paxosNode and textbookPaxosNode share. It handles clients,
// timers and suspicion, and so decides when a round starts. It is safe to start a round at any
// time, as long as each number belongs to one node and is used only once (B-15).
type singleDecreeNode struct {
	*singleDecreeSettings
	self            sim.Node
	roundRunner     paxosRoundRunner // the node that embeds this one
	ownValue        sim.Value        // the value that it was given to propose
	chosenValue     sim.Value        // the chosen value; 0: unknown
	suspectedNodes  uint64
	waitingCommands []sim.Value // client requests that it has yet to answer
}

// A paxosRoundRunner is the implementation of Paxos whose rounds a singleDecreeNode starts.
type paxosRoundRunner interface {
	// canPropose reports whether the node's role and its disk allow it to propose.
	canPropose() bool
	// beginRound starts phase 1 with proposal number n. If n is sim.NoNumber, it uses the node's
	// next number above all that it has seen.
	beginRound(n int64, out *sim.Out)
	// roundInProgress reports whether the node has started a round and seen no higher number.
	roundInProgress() bool
	// hasProposedOrVoted reports whether the node remembers starting a round or accepting a value.
	hasProposedOrVoted() bool
	// hasUsedBallotAtLeast reports whether the node remembers using number n or a higher one.
	hasUsedBallotAtLeast(n int64) bool
	// checkBallot returns the reason why the node may not use number n, or "" if it may.
	checkBallot(n int64) string
}

// tryToLeadOnDemand starts a round at the scenario's request.
func (d *singleDecreeNode) tryToLeadOnDemand(in *sim.Input, out *sim.Out) string {
	if d.runConfig.Roles[d.self]&sim.Proposer == 0 {
		return "the node is not a proposer"
	}
	if !d.roundRunner.canPropose() {
		return "the node has lost its disk, so it may never propose again: it could reuse a ballot"
	}
	if in.N != sim.NoNumber {
		if in.N >= 0 && in.N <= maxBallotNumber && d.roundRunner.hasUsedBallotAtLeast(in.N) {
			return "the node has already used a number at least this high; every attempt needs a higher one"
		}
		if why := d.roundRunner.checkBallot(in.N); why != "" {
			return why
		}
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		d.ownValue = in.Value
	}
	if in.Kind == sim.Propose && d.electsLeader && d.leader() != d.self {
		d.forward(d.leader(), d.ownValue, out)
		return ""
	}
	d.roundRunner.beginRound(in.N, out)
	return ""
}

// leader returns the distinguished proposer: the first that this node does not suspect (T-11).
func (d *singleDecreeNode) leader() sim.Node {
	for _, n := range d.proposers {
		if d.suspectedNodes>>n&1 == 0 {
			return n
		}
	}
	return d.self
}

// startRoundTimer starts the timeout for a round in which this node takes part. If the timer fires,
// the node starts a round of its own (K-21).
func (d *singleDecreeNode) startRoundTimer(out *sim.Out) {
	if d.retriesRoundOnTimeout && d.roundRunner.canPropose() && d.chosenValue == 0 {
		out.Set(timerPhaseTimeout, d.runConfig.Timeout)
	}
}

// onTimer starts a new round, either because the previous one timed out or because the delay after
// a rejection or a suspicion has passed.
func (d *singleDecreeNode) onTimer(timer uint8, out *sim.Out) {
	if d.roundRunner.canPropose() && d.chosenValue == 0 &&
		(timer == timerStartRound || d.mayStartRound()) {
		d.roundRunner.beginRound(sim.NoNumber, out)
	}
}

// mayStartRound reports whether this node may start a round on its own. It may if it has a value
// to propose, has accepted one, has started a round before, or proposes views, and in any scenario
// without clients. When clients supply the values, a node that has only seen a prepare has nothing
// to propose.
func (d *singleDecreeNode) mayStartRound() bool {
	return d.ownValue != 0 || d.proposesMemberLists || d.roundRunner.hasProposedOrVoted() ||
		len(d.runConfig.With(sim.Client)) == 0
}

// onFailureDetector handles a report from the failure detector.
func (d *singleDecreeNode) onFailureDetector(in *sim.Input, out *sim.Out) {
	led := d.leader()
	for _, p := range in.Peers {
		if in.Kind == sim.Suspect {
			d.suspectedNodes |= 1 << p
		} else {
			d.suspectedNodes &^= 1 << p
		}
	}
	if !d.roundRunner.canPropose() || d.chosenValue != 0 || in.Kind == sim.Trust {
		return
	}
	takesOver := d.electsLeader && led != d.self && d.leader() == d.self
	switch {
	case d.electsLeader && !takesOver:
		// Start no round, because this node has not just become the leader. Two active proposers
		// would preempt each other (L-10).
	case d.campaignDelay.enabled:
		out.Set(timerStartRound, d.campaignDelay.forNode(d.self))
	case takesOver && d.mayStartRound():
		d.roundRunner.beginRound(sim.NoNumber, out)
	}
}

// defaultProposalValue returns the value to propose if no promise reported one. That is normally
// the value that the node was given. Otherwise it is a view: a list of the nodes that seem alive.
func (d *singleDecreeNode) defaultProposalValue(out *sim.Out) sim.Value {
	if d.ownValue != 0 && !d.proposesMemberLists {
		return d.ownValue
	}
	v := d.runConfig.Log.Names.Of(formatView(d.runConfig, 1, d.unsuspectedAcceptors()))
	out.Note(sim.Proposes, v)
	return v
}

// unsuspectedAcceptors returns the acceptors that this node does not suspect (K-16).
func (d *singleDecreeNode) unsuspectedAcceptors() []sim.Node {
	return slices.DeleteFunc(slices.Clone(d.acceptors), func(n sim.Node) bool {
		return d.suspectedNodes>>n&1 == 1
	})
}

// onRequest handles a client's command. If a value has been chosen, the node answers with it.
// Otherwise it proposes the command or forwards it to the leader.
func (d *singleDecreeNode) onRequest(v sim.Value, out *sim.Out) {
	switch leader := d.leader(); {
	case d.chosenValue != 0:
		d.replyChosen(v, out)
	case d.roundRunner.canPropose() && (!d.electsLeader || leader == d.self):
		d.proposeCommand(v, out)
	case leader != d.self:
		d.forward(leader, v, out)
	default:
		// This node cannot propose, and suspects every node that can. The client will retry.
	}
}

// onForwardedValue handles a value that another node forwarded. The value is never forwarded again,
// because two nodes that each consider the other the leader would pass it back and forth forever.
func (d *singleDecreeNode) onForwardedValue(v sim.Value, out *sim.Out) {
	if d.chosenValue != 0 {
		d.replyChosen(v, out)
	} else if d.roundRunner.canPropose() {
		d.proposeCommand(v, out)
	}
}

func (d *singleDecreeNode) forward(to sim.Node, v sim.Value, out *sim.Out) {
	m := sim.NewMessage(msgForward)
	m.V = v
	out.Send(to, m)
}

// proposeCommand proposes v, and remembers to answer its client.
func (d *singleDecreeNode) proposeCommand(v sim.Value, out *sim.Out) {
	again := slices.Contains(d.waitingCommands, v)
	if client, _ := d.runConfig.Command(v); client != sim.NoNode && !again {
		d.waitingCommands = append(d.waitingCommands, v)
	}
	// A round in progress will answer all waiting commands, and a second round would only interrupt
	// it. But if the client resends a command, that round has probably failed.
	inProgress := d.roundRunner.roundInProgress()
	if !inProgress || d.ownValue == 0 {
		d.ownValue = v
	}
	if again || !inProgress {
		d.roundRunner.beginRound(sim.NoNumber, out)
	}
}

// setChosen records the chosen value in memory, stops the timers, and answers the waiting clients.
func (d *singleDecreeNode) setChosen(v sim.Value, out *sim.Out) {
	d.chosenValue = v
	out.Chosen(sim.NoNumber, v)
	out.Stop(timerPhaseTimeout)
	out.Stop(timerBackoff)
	out.Stop(timerStartRound)
	for _, w := range d.waitingCommands {
		d.replyChosen(w, out)
	}
	d.waitingCommands = nil
}

// replyChosen answers the client of command v. The reply's history holds only the chosen value.
func (d *singleDecreeNode) replyChosen(v sim.Value, out *sim.Out) {
	client, _ := d.runConfig.Command(v)
	if client == sim.NoNode {
		return
	}
	m := sim.NewMessage(msgReply)
	m.V = v
	m.H = d.runConfig.Log.Histories.Then(0, d.chosenValue)
	out.Send(client, m)
}
