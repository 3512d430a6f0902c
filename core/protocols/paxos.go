package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// paxosProtocol is Paxos for a single value. Each node runs the proposer, acceptor and learner of
// core/paxos, according to its roles. A real node shares the first two, but has no paxos.Learner.
//
// No crash, loss or delay can cause two values to be chosen. However, two proposers may preempt
// each other forever (scenarios L-08, T-10), and nothing is chosen without a majority (E-36).
//
// The options select the numbering scheme, the recipients of each answer, and when a node retries.
// They can drop messages or send them to more nodes, but cannot break a rule of Paxos. The protocol
// named textbook has options for that.
//
// The introductions to Paxos that the scenario library follows all teach this algorithm.
var paxosProtocol = Protocol{
	Name:  "paxos",
	Title: "Paxos for a single value",
	Seeds: []string{"A-M16", "A-K3", "A-L4", "A-L5", "A-L6", "A-T2", "A-E6", "A-E7", "A-E9"},
	Options: []Option{
		{
			Name:   "numbers",
			Values: []string{"plain", "karp", "modular"},
			Doc:    "how proposals are numbered",
		},
		{
			Name:   "refuse",
			Values: []string{"silent", "nack"},
			Doc:    "how an acceptor answers a number that is too low",
		},
		{
			Name:   "accept-to",
			Values: []string{"all", "responders"},
			Doc:    "which acceptors a proposer asks to accept",
		},
		{
			Name:   "learn",
			Values: []string{"leader", "acceptors", "all"},
			Doc:    "who announces the chosen value: the leader, acceptors to learners, or acceptors to all nodes",
		},
		{
			Name:   "value",
			Values: []string{"given", "view"},
			Doc:    "what a proposer proposes if no promise reports a value: the value that it was given, or the next view",
		},
		{Name: "leader", Values: []string{"anyone", "elected"}, Doc: "which nodes may propose"},
		{
			Name:   "backoff",
			Values: []string{"never", "RANGE"},
			Doc:    "how long a rejected proposer waits before it retries",
		},
		{
			Name:   "restart",
			Values: []string{"never", "timeout"},
			Doc:    "whether a round that times out is restarted",
		},
		{
			Name:   "start-delay",
			Values: []string{"never", "RANGE", "id*RANGE"},
			Doc:    "how long a node waits after it suspects the leader before it tries to lead",
		},
	},
	Kinds: []Kind{
		requestMsgKind, replyMsgKind, prepareMsgKind, promiseMsgKind, acceptMsgKind,
		acceptedMsgKind, chosenMsgKind, nackMsgKind, forwardMsgKind,
	},
	Rows: []Row{
		promisedDisplayRow, acceptedDisplayRow, acceptedValueDisplayRow,
		proposalNumberDisplayRow, proposedValueDisplayRow, decidedDisplayRow, chosenValueDisplayRow,
		viewDisplayRow, primaryDisplayRow, replyDisplayRow,
	},
	Tables: displayedVariablesByNotation,
	Timers: []string{"retry", "phase", "backoff", "start"},
	Fields: []string{"promised", "accepted", "n", "value"},
	Checks: []string{
		"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "once", "prefix", "decides", "no-progress", "livelock",
	},
	Acts:     Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first proposer that is not suspected",
	MaxNodes: paxos.MaxNodes,
	Decree:   []uint8{msgPrepare, msgPromise, msgAccept, msgAccepted, msgChosen},
	Client:   true,
	Judged: func(p *sim.Place, _ Options) Judged {
		acceptors := p.With(sim.Acceptor)
		return Judged{
			Acceptors:      acceptors,
			Quorum:         len(acceptors)/2 + 1,
			Accept:         msgAccept + 1,
			AcceptPromises: true,
		}
	},
	Open: openPaxosProtocol,
}

// displayedVariablesByNotation lists the state variables that the state table shows in each
// notation, indexed like [Vocabularies]. Each notation comes from an introduction to Paxos, and
// shows only the variables that its author uses (scenarios K-15, L-19, E-28, M-49).
var displayedVariablesByNotation = [6][]string{
	1: {"accepted", "accepted_value", "promised", "done"},
	2: {"promised", "accepted", "accepted_value", "value"},
	3: {"promised", "accepted", "accepted_value", "value"},
	4: {"promised", "accepted_value", "accepted", "v", "n"},
	5: {"promised", "accepted", "accepted_value", "value"},
}

var forwardMsgKind = Kind{Name: "forward", Words: Words{"forward"}, Fields: []string{"v"}}

const (
	msgPrepare uint8 = iota + msgReply + 1
	msgPromise
	msgAccept
	msgAccepted
	msgChosen
	msgNack
	msgForward
)

const (
	timerPhaseTimeout = iota + timerClientRetry + 1
	timerBackoff
	timerStartRound
)

const (
	diskFieldPromised = iota
	diskFieldAccepted
	diskFieldUsedBallot
	diskFieldChosenValue
)

// maxValueBytes is the maximum size of a value, which is a single word in a scenario.
const maxValueBytes = 1024

func openPaxosProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	d, err := newSingleDecreeSettings("paxos", p, o)
	if err != nil {
		return nil, err
	}
	var voters []paxos.Member
	for _, n := range d.acceptors {
		voters = append(voters, paxos.Member{Node: paxos.NodeID(n), Life: firstIncarnation})
	}
	members, err := paxos.Majority(voters...)
	if err != nil {
		return nil, err
	}
	return d.nodeConstructor(func(n sim.Node) sim.Process {
		a := &paxosNode{members: &members}
		a.singleDecreeNode = singleDecreeNode{singleDecreeSettings: &d, self: n, roundRunner: a}
		return a
	}), nil
}
