package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// majorityVoteProtocol chooses a value by majority vote, without promises. Every one of its modes
// fails:
//
//   - With mode=stick, acceptors keep their first vote, so the vote may stay split forever
//     (scenario L-02).
//   - With mode=many, they vote for every proposal, so two values may be chosen (L-03).
//   - With mode=adopt, a proposer first asks for existing votes and adopts the one with the largest
//     number. It may miss a vote that is cast just afterward (L-06).
//
// The fix is for an acceptor to remember that it was asked, which is the promise of Paxos. The
// modes are examples 1 to 4 in Lin's article on Paxos (L-02 to L-06).
var majorityVoteProtocol = Protocol{
	Name:  "vote",
	Title: "Majority voting without promises",
	Seeds: []string{"A-L1", "A-L2", "A-L3"},
	Options: []Option{{
		Name:   "mode",
		Values: []string{"stick", "many", "adopt"},
		Doc:    "how an acceptor votes: once; for every proposal; or once, after the proposer has asked a majority for its votes and adopted the one with the highest number",
	}},
	Kinds: []Kind{prepareMsgKind, promiseMsgKind, acceptMsgKind, acceptedMsgKind},
	Rows: []Row{
		acceptedDisplayRow, acceptedValueDisplayRow, proposalNumberDisplayRow,
		proposedValueDisplayRow, chosenValueDisplayRow,
	},
	Tables: [6][]string{
		2: {"accepted", "accepted_value", "value"},
	},
	Fields: []string{"accepted", "n", "value"},
	Checks: []string{
		"agree", "chosen-once", "valid", "learn", "stable", "unique", "decides",
		"no-progress",
	},
	MaxNodes: paxos.MaxNodes,
	Judged: func(p *sim.Place, _ Options) Judged {
		acceptors := p.With(sim.Acceptor)
		return Judged{Acceptors: acceptors, Quorum: len(acceptors)/2 + 1, Accept: msgVoteAccept + 1}
	},
	Acts: Learns | Accepts | Rounds,
	Open: openMajorityVoteProtocol,
}

const (
	msgVotePrepare uint8 = iota
	msgVotePromise
	msgVoteAccept
	msgVoteAccepted
)

const (
	voterDiskFieldAccepted uint8 = iota
	voterDiskFieldBallot
	voterDiskFieldChosen
)

// majorityVoteSettings holds the state that all nodes of one run share.
type majorityVoteSettings struct {
	runConfig       *sim.Place
	votingRule      string
	ballotNumbering *ballotNumbering
	acceptors       []sim.Node
	voteRecipients  []sim.Node // nodes that receive every vote
}

func openMajorityVoteProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	s := &majorityVoteSettings{
		runConfig:      p,
		votingRule:     o.Word("mode"),
		acceptors:      p.With(sim.Acceptor),
		voteRecipients: p.With(sim.Learner | sim.Proposer),
	}
	if len(s.acceptors) == 0 || len(p.With(sim.Proposer)) == 0 {
		return nil, Error(
			"vote needs a proposer and an acceptor: servers S1 S2 S3, or proposers P1 and acceptors A1 A2 A3")
	}
	var err error
	s.ballotNumbering, err = newBallotNumbering(p, "plain")
	return func(n sim.Node) sim.Process {
		return &majorityVoteNode{majorityVoteSettings: s, self: n}
	}, err
}
