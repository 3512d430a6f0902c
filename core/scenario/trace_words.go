package scenario

import (
	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/trace"
)

// WordsOfTrace is [Run.Words] for events that were read, and name no protocol.
func WordsOfTrace(r *trace.Reader, vocabulary string) *diagram.Words {
	w := &diagram.Words{}
	if r.FromNodes() { // the colour tells whose ballot it is
		for range 1 << 8 {
			w.Kinds = append(w.Kinds, diagram.KindWords{Fields: []diagram.Field{diagram.Value}})
		}
		return w
	}
	return WordsOf(likely(r.Log), vocabulary, r.Log.Kinds)
}

// BeatsOfTrace is [Run.Beats] for events that were read.
func BeatsOfTrace(r *trace.Reader) uint64 {
	beats := uint64(0)
	for i, name := range r.Log.Kinds {
		if name == "beat" || name == "ping" {
			beats |= 1 << i
		}
	}
	return beats
}

// likely returns the protocol that knows the most messages of a log: paxos, unless another one
// knows more.
func likely(l *trace.Log) *protocols.Protocol {
	best, most := protocols.All[0], -1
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
			best, most = p, known
		}
	}
	return best
}
