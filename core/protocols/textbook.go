package protocols

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// textbookProtocol is Paxos for a single value once more, written out by hand. By default it does
// event for event what paxos does. Each option from raises on replaces one rule: by the one that a
// document states, or by a mistake that implementations made.
//
// Taught by Marshall (A-T1), whose slides state some of these rules. What breaks it: the options.
// Each one's text names the scenario that shows how.
var textbookProtocol = Protocol{
	Name:     "textbook",
	Title:    "Textbook Paxos, with options that break its rules",
	Seeds:    []string{"A-T1"},
	Options:  slices.Concat(textbookHabits(), textbookRules),
	Kinds:    paxosProtocol.Kinds,
	Rows:     paxosProtocol.Rows,
	Tables:   paxosTables,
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
		_, quorum := quorums(o, len(acceptors))
		return Judged{Acceptors: acceptors, Quorum: quorum, Accept: kindAccept + 1,
			AcceptPromises: o.Word("raises") == "yes" && o.Word("accept") != "literal"}
	},
	Open: openTextbook,
}

// textbookHabits returns the options of paxos. The numbers of Algorithm 1.13 come on top.
func textbookHabits() []Option {
	habits := slices.Clone(paxosProtocol.Options)
	for i := range habits {
		if habits[i].Name == "numbers" {
			habits[i].Values = append(slices.Clone(habits[i].Values), "counter")
		}
	}
	return habits
}

// textbookRun is what all nodes of one run share.
type textbookRun struct {
	rules
	decreeRun
}

func openTextbook(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	var b textbookRun
	var err error
	if b.decreeRun, err = newDecreeRun("textbook", p, o); err != nil {
		return nil, err
	}
	n := len(b.acceptors)
	b.rules = parseRules(o, n)
	if min(b.prepareQuorum, b.acceptQuorum) < 1 || max(b.prepareQuorum, b.acceptQuorum) > n {
		return nil, Error("a quorum must be between 1 and the " + strconv.Itoa(n) + " acceptors")
	}
	return b.constructor(func(n sim.Node) sim.Process {
		return &textbookNode{textbookRun: &b, self: n}
	}), nil
}

// nextNumber returns the number of a new round: the node's least own one above all that it has
// seen.
func (b *textbookRun) nextNumber(seen int64, self sim.Node) int64 {
	// Wattenhofer's clients all count 1, 2, 3: two of them may hold the same number. It is safe
	// only because an acceptor gives each number to one client (E-30; B-18 if it does not).
	if b.countsTickets {
		return max(seen, 0) + 1
	}
	return b.numbers.nextAbove(seen, self)
}

// nextAbove returns the least number of a node above another number, or its first.
func (s *numbering) nextAbove(seen int64, self sim.Node) int64 {
	if seen == sim.NoNumber {
		return s.next(0, self)
	}
	return s.next(s.ballot(seen, s.owner(seen, self)), self)
}

// validNumber returns the number of a message, or none if no proposer can have it.
func validNumber(n int64) int64 {
	if n < 0 || n > maxNumber {
		return sim.NoNumber
	}
	return n
}
