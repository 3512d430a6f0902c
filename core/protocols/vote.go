package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// voteProtocol lets a majority choose a value by votes, without promises.
//
// Taught by Lin (examples 1 to 4; L-02 to L-06), before promises. What breaks it: acceptors that
// keep their first vote may split for ever (mode=stick, L-02); acceptors that vote for everything
// choose two values (mode=many, L-03); and a proposer that first asks for votes, and adopts the one
// with the largest number, may have asked too early (mode=adopt, L-06). An acceptor must remember
// that it was asked: that is the promise.
var voteProtocol = Protocol{
	Name:  "vote",
	Title: "Majority voting without promises",
	Seeds: []string{"A-L1", "A-L2", "A-L3"},
	Options: []Option{{Name: "mode", Values: []string{"stick", "many", "adopt"},
		Doc: "how an acceptor votes: once; for every proposal; or once, after the proposer has " +
			"asked a majority for its votes and adopted the one with the highest number"}},
	Kinds: []Kind{prepareKind, promiseKind, acceptKind, acceptedKind},
	Rows:  []Row{rowAccepted, rowAcceptedValue, rowNumber, rowProposed, rowValue},
	Tables: [6][]string{
		2: {"accepted", "accepted_value", "value"},
	},
	Fields: []string{"accepted", "n", "value"},
	Checks: []string{"agree", "chosen-once", "valid", "learn", "stable", "unique", "decides",
		"no-progress"},
	MaxNodes: paxos.MaxNodes,
	Judged: func(p *sim.Place, _ Options) Judged {
		acceptors := p.With(sim.Acceptor)
		return Judged{Acceptors: acceptors, Quorum: len(acceptors)/2 + 1, Accept: voteAccept + 1}
	},
	Acts: Learns | Accepts | Rounds,
	Open: openVote,
}

const (
	votePrepare uint8 = iota
	votePromise
	voteAccept
	voteAccepted
)

const (
	voteFieldAccepted uint8 = iota
	voteFieldNumber
	voteFieldValue
)

// voteRun is what all nodes of one run share.
type voteRun struct {
	place     *sim.Place
	mode      string
	numbers   *numbering
	acceptors []sim.Node
	listeners []sim.Node // hear every vote
}

func openVote(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	s := &voteRun{place: p, mode: o.Word("mode"), acceptors: p.With(sim.Acceptor),
		listeners: p.With(sim.Learner | sim.Proposer)}
	if len(s.acceptors) == 0 || len(p.With(sim.Proposer)) == 0 {
		return nil, Error("vote needs a proposer and an acceptor: servers S1 S2 S3, " +
			"or proposers P1 and acceptors A1 A2 A3")
	}
	var err error
	s.numbers, err = newNumbering(p, "plain")
	return func(n sim.Node) sim.Process { return &voteNode{voteRun: s, self: n} }, err
}
