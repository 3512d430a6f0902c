package scenario

import (
	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/trace"
)

// WordsOfTrace is like [Run.Words], but for a recorded trace, which does not name its protocol.
func WordsOfTrace(r *trace.Reader, vocabulary string) *diagram.Words {
	w := &diagram.Words{}
	if r.FromNodes() { // omit ballots from the labels, because the color identifies them
		for range 1 << 8 {
			w.Kinds = append(w.Kinds, diagram.KindWords{Fields: []diagram.Field{diagram.Value}})
		}
		return w
	}
	return WordsOf(guessProtocol(r.Log), vocabulary, r.Log.Kinds)
}

// BeatsOfTrace is like [Run.Beats], but for a recorded trace.
func BeatsOfTrace(r *trace.Reader) uint64 {
	beats := uint64(0)
	for i, name := range r.Log.Kinds {
		if name == "beat" || name == "ping" {
			beats |= 1 << i
		}
	}
	return beats
}

// guessProtocol guesses the protocol of a trace by picking the one that defines the most of its
// message types. Paxos wins a tie.
func guessProtocol(l *trace.Log) *protocols.Protocol {
	best := protocols.All[0]
	most := -1
	for _, p := range append([]*protocols.Protocol{protocols.Find("paxos")}, protocols.All...) {
		known := 0
		for _, name := range l.Kinds {
			for i := range p.Kinds {
				if p.Kinds[i].Name == name {
					known++
				}
			}
		}
		if known > most {
			best = p
			most = known
		}
	}
	return best
}
