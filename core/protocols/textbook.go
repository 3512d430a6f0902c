package protocols

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// textbookProtocol is a second implementation of single-value Paxos that does not use core/paxos.
// With its default options it produces exactly the same events as the paxos protocol. Each option
// in paxosRuleOptions replaces one rule, either with a published variant or with a mistake that
// real implementations have made.
//
// The protocol fails only if such an option is set. Each option's description names the scenarios
// that show the failure. Some of the variants come from Marshall's slides on Paxos.
var textbookProtocol = Protocol{
	Name:     "textbook",
	Title:    "Textbook Paxos, with options that break its rules",
	Seeds:    []string{"A-T1"},
	Options:  slices.Concat(paxosOptionsWithNaiveCounter(), paxosRuleOptions),
	Kinds:    paxosProtocol.Kinds,
	Rows:     paxosProtocol.Rows,
	Tables:   displayedVariablesByNotation,
	Timers:   paxosProtocol.Timers,
	Fields:   paxosProtocol.Fields,
	Checks:   paxosProtocol.Checks,
	To:       paxosProtocol.To,
	MaxNodes: paxos.MaxNodes,
	Decree:   paxosProtocol.Decree,
	Acts:     Learns | Accepts | Promises | Leads | Rounds,
	Client:   true,
	Judged: func(p *sim.Place, o Options) Judged {
		acceptors := p.With(sim.Acceptor)
		_, quorum := parseQuorumSizes(o, len(acceptors))
		return Judged{
			Acceptors:      acceptors,
			Quorum:         quorum,
			Accept:         msgAccept + 1,
			AcceptPromises: o.Word("raises") == "yes" && o.Word("accept") != "literal",
		}
	},
	Open: openTextbookProtocol,
}

// paxosOptionsWithNaiveCounter returns the options of the paxos protocol, and adds the value
// numbers=counter. With that value, every proposer counts 1, 2, 3, so proposal numbers are not
// unique.
func paxosOptionsWithNaiveCounter() []Option {
	options := slices.Clone(paxosProtocol.Options)
	for i := range options {
		if options[i].Name == "numbers" {
			options[i].Values = append(slices.Clone(options[i].Values), "counter")
		}
	}
	return options
}

func openTextbookProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	d, err := newSingleDecreeSettings("textbook", p, o)
	if err != nil {
		return nil, err
	}
	n := len(d.acceptors)
	r := parsePaxosRules(o, n)
	if min(r.prepareQuorum, r.acceptQuorum) < 1 || max(r.prepareQuorum, r.acceptQuorum) > n {
		return nil, Error("a quorum must be between 1 and the " + strconv.Itoa(n) + " acceptors")
	}
	return d.nodeConstructor(func(n sim.Node) sim.Process {
		t := &textbookPaxosNode{paxosRules: &r}
		t.singleDecreeNode = singleDecreeNode{singleDecreeSettings: &d, self: n, roundRunner: t}
		return t
	}), nil
}

// nextNumberAbove returns the lowest number of node self that is higher than seen, or its first
// number if seen is sim.NoNumber.
func (bn *ballotNumbering) nextNumberAbove(seen int64, self sim.Node) int64 {
	if seen == sim.NoNumber {
		return bn.nextFreeProposalNumber(0, self)
	}
	return bn.nextFreeProposalNumber(bn.toBallot(seen, bn.owner(seen, self)), self)
}

// validBallotOrNone returns n if it is a possible proposal number, and sim.NoNumber otherwise.
func validBallotOrNone(n int64) int64 {
	if n < 0 || n > maxBallotNumber {
		return sim.NoNumber
	}
	return n
}
