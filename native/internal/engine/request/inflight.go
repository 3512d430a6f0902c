package request

import (
	"iter"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// inFlightTable holds this node's commands by their sequence numbers. No two of them share a
// position, because hasSequenceNumberFor keeps those numbers less than PendingCommands apart.
type inFlightTable struct {
	ring   [base.PendingCommands]*Proposal
	count  int
	newest uint64 // the highest sequence number so far
}

// get returns the command with a sequence number, or nil.
func (t *inFlightTable) get(seq uint64) *Proposal {
	if p := t.ring[seq%base.PendingCommands]; p != nil && p.id.Seq == seq {
		return p
	}
	return nil
}

func (t *inFlightTable) add(p *Proposal) {
	position := &t.ring[p.id.Seq%base.PendingCommands]
	if *position != nil {
		panic("engine: two commands in flight have the same position")
	}
	*position = p
	t.newest = p.id.Seq
	t.count++
}

func (t *inFlightTable) remove(seq uint64) {
	if t.get(seq) != nil {
		t.ring[seq%base.PendingCommands] = nil
		t.count--
	}
}

// all iterates over the commands, newest first. The loop must not add or remove any.
func (t *inFlightTable) all() iter.Seq[*Proposal] {
	return func(yield func(*Proposal) bool) {
		for seq, left := t.newest, t.count; left > 0; seq-- {
			p := t.ring[seq%base.PendingCommands]
			if p == nil {
				continue
			}
			left--
			if !yield(p) {
				return
			}
		}
	}
}
