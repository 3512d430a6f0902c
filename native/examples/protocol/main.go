// Command protocol adds a protocol of its own to Synod's simulator, and searches it for a run in
// which two nodes disagree. It uses only public packages, so you can copy it into your own module.
//
// In this protocol, each acceptor votes for the first value that it receives, and a proposer
// decides when a majority has voted for its value. That is safe if the votes are on disk, although
// a split vote never ends.
package main

import (
	"fmt"
	"log"
	"slices"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
)

const text = `protocol first-vote
proposers P1 P2
acceptors A1 A2 A3

case disk
explore attempts 1 values red blue crashes 1
expect safe agree

case memory
protocol first-vote votes=memory
explore attempts 1 values red blue crashes 1
expect violation agree
`

func main() {
	// The parser and the simulator look protocols up in this list, so extend it first.
	protocols.All = append(protocols.All, &firstVote)

	file, err := scenario.Parse("first-vote.synod", text, scenario.Known())
	if err != nil {
		log.Fatal(err)
	}
	verdict, err := scenario.RunFile(file, scenario.Choice{})
	if err != nil {
		log.Fatal(err)
	}

	for _, c := range verdict.Cases {
		for _, search := range c.Searches {
			fmt.Printf("case %s: %s\n", c.Name, search.Text())
			for _, violation := range search.Breaks {
				fmt.Print(violation.Counterexample())
			}
		}
	}
	if !verdict.Passed {
		log.Fatal("an expectation is not met")
	}
}

// The simulator identifies messages, disk fields and rows by their indexes in the lists of
// firstVote.
const (
	msgAsk    = 0
	msgVote   = 1
	fieldVote = 0
	rowVote   = 0
)

var firstVote = protocols.Protocol{
	Name:  "first-vote",
	Title: "Acceptors keep their first vote",
	Options: []protocols.Option{
		{Name: "votes", Values: []string{"disk", "memory"}, Doc: "where a vote is kept"},
	},
	Kinds: []protocols.Kind{
		{Name: "ask", Words: protocols.Words{"ask"}, Fields: []string{"v"}},
		{Name: "vote", Words: protocols.Words{"vote"}, Fields: []string{"v"}},
	},
	Fields: []string{"vote"},
	Rows:   []protocols.Row{{Name: "vote", Words: protocols.Words{"vote"}}},
	Checks: []string{"agree", "valid"},
	Acts:   protocols.Learns,
	Open: func(place *sim.Place, o protocols.Options) (func(sim.Node) sim.Process, error) {
		if len(place.With(sim.Server)) > 0 {
			return nil, protocols.Error("first-vote needs separate proposers and acceptors")
		}
		return func(n sim.Node) sim.Process {
			if place.Roles[n]&sim.Proposer != 0 {
				return &proposer{place: place}
			}
			return &acceptor{place: place, durable: o.Word("votes") == "disk"}
		}, nil
	},
}

// An acceptor votes for the first value that it is asked about.
type acceptor struct {
	place   *sim.Place
	durable bool
	vote    sim.Value // 0 until it has voted
}

// Step handles one event. A crash replaces the process, so only its disk survives.
func (a *acceptor) Step(in *sim.Input, out *sim.Out) (refusal string) {
	switch in.Kind {
	case sim.Boot:
		a.vote = a.place.Log.Names.OfBytes(in.Disk.Field(fieldVote))
	case sim.Deliver:
		if a.vote == 0 {
			a.vote = in.Message.V
			// The simulator holds the reply back until this write is durable.
			if a.durable {
				out.Write(fieldVote, a.place.Log.Names.Bytes(a.vote))
			}
		}
		reply := sim.NewMessage(msgVote)
		reply.V = a.vote
		out.Send(in.Message.From, reply)
	case sim.Propose:
		return "an acceptor does not propose"
	}
	return ""
}

// AppendState must encode everything that can affect a later Step. The search treats states with
// equal bytes as one, so an omission can hide a violation.
func (a *acceptor) AppendState(dst []byte) []byte {
	return append(dst, a.place.Log.Names.Bytes(a.vote)...)
}

// Rows reports the variables that a scenario can ask about, as in `expect A1.vote = red`.
func (a *acceptor) Rows(cells []sim.Cell) { cells[rowVote] = sim.ValueCell(a.vote) }

// A proposer asks the acceptors to vote for its value.
type proposer struct {
	place  *sim.Place
	value  sim.Value  // 0 until it has proposed
	voters []sim.Node // sorted, so that the order of the votes does not multiply the states
}

// Step handles one event. The checks see only the events that a process reports to out.
func (p *proposer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	acceptors := p.place.With(sim.Acceptor)
	switch in.Kind {
	case sim.Propose:
		if p.value != 0 || in.Value == 0 {
			return "a proposer proposes exactly one value"
		}
		p.value = in.Value
		out.Note(sim.Proposes, p.value)
		ask := sim.NewMessage(msgAsk)
		ask.V = p.value
		out.Broadcast(acceptors, ask)
	case sim.Deliver:
		// The network can duplicate a vote, which must count only once.
		at, counted := slices.BinarySearch(p.voters, in.Message.From)
		if counted || in.Message.V != p.value {
			return ""
		}
		p.voters = slices.Insert(p.voters, at, in.Message.From)
		if len(p.voters) == len(acceptors)/2+1 {
			out.Chosen(sim.NoNumber, p.value)
		}
	}
	return ""
}

// AppendState implements sim.Process.
func (p *proposer) AppendState(dst []byte) []byte {
	return fmt.Appendf(dst, "%q %v", p.place.Log.Names.Text(p.value), p.voters)
}

// Rows implements sim.Process.
func (*proposer) Rows([]sim.Cell) {}
