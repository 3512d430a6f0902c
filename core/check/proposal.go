package check

import "github.com/synodlab/synod/core/trace"

// proposalTable holds the accept messages that were sent, with one entry for each combination of
// slot, proposal number and value.
type proposalTable struct {
	list  []proposal
	index hashTable // by slot and ballot: index in list of the latest proposal
}

type proposal struct {
	ballot         int64
	value          trace.Value
	sendEvent      int32
	prevSameBallot int32 // 1 + index of the previous proposal with the same slot and number
	prevSameSlot   int32 // 1 + index of the previous proposal in the same slot
}

// find returns the first proposal with the same slot and proposal number as r. known reports
// whether r's value has already been proposed with that slot and number.
func (t *proposalTable) find(r *trace.Record) (first *proposal, known bool) {
	for at := t.index.get(r.Slot, r.Ballot); at >= 0; at = int(t.list[at].prevSameBallot) - 1 {
		first = &t.list[at]
		known = known || first.value == r.Value
	}
	return first, known
}

func (t *proposalTable) reset() {
	t.list = t.list[:0]
	t.index.reset()
}

func (t *proposalTable) copyFrom(o *proposalTable) {
	t.list = cloneSliceInto(t.list, o.list)
	t.index.copyFrom(&o.index)
}

// onPropose runs the checks for the sending of an accept message.
//
// It checks the property "unique": at most one value is proposed in a slot under one proposal
// number (scenarios E-30, E-41, L-17, B-15).
func (j *Judge) onPropose(i int, r *trace.Record) {
	first, known := j.proposals.find(r)
	if known {
		return
	}
	if j.markApplicable(propUniqueProposal) && first != nil {
		j.addViolation(propUniqueProposal, i, int(first.sendEvent), Finding{
			Kind:   BallotReused,
			First:  Party{Value: first.value},
			Second: Party{Value: r.Value, Ballot: r.Ballot},
			Slot:   r.Slot,
		})
	}
	in := j.instances.getOrCreate(r.Slot, keyedBySlot)
	s := &j.proposals
	s.list = append(s.list, proposal{
		ballot:         r.Ballot,
		value:          r.Value,
		sendEvent:      int32(i),
		prevSameBallot: int32(s.index.get(r.Slot, r.Ballot)) + 1,
		prevSameSlot:   in.lastProposal,
	})
	s.index.set(r.Slot, r.Ballot, len(s.list)-1)
	in.lastProposal = int32(len(s.list))
	j.checkSafeProposal(i, r, in)
}

// checkSafeProposal checks the property "safe-proposal" for a proposal sent after a value was
// chosen. Once a value is chosen under proposal number t, every proposal with a number above t must
// have the same value. This is invariant P2b in Lamport's "Paxos Made Simple" (scenarios E-27,
// E-33, K-26, M-45).
func (j *Judge) checkSafeProposal(i int, r *trace.Record, in *consensusInstance) {
	if in.lowestChosenEvent == 0 || !j.markApplicable(propSafeProposal) {
		return
	}
	if r.Ballot > in.lowestChosenBallot && r.Value != in.lowestChosenValue {
		j.addViolation(propSafeProposal, i, int(in.lowestChosenEvent)-1, Finding{
			Kind:   UnsafeProposal,
			First:  Party{Value: in.lowestChosenValue, Ballot: in.lowestChosenBallot},
			Second: Party{Value: r.Value, Ballot: r.Ballot},
		})
	}
}

// checkProposalsOnChosen checks the property "safe-proposal" when the value of v becomes chosen.
// Every proposal with a higher number must have the same value, even one that was sent earlier.
func (j *Judge) checkProposalsOnChosen(i int, v *voteTally) {
	in := j.instances.getOrCreate(v.slot, keyedBySlot)
	if in.lowestChosenEvent == 0 || v.ballot < in.lowestChosenBallot {
		in.lowestChosenBallot = v.ballot
		in.lowestChosenValue = v.value
		in.lowestChosenEvent = int32(i) + 1
	}
	at := in.lastProposal
	for ; at != 0 && j.markApplicable(propSafeProposal); at = j.proposals.list[at-1].prevSameSlot {
		p := &j.proposals.list[at-1]
		if p.ballot > v.ballot && p.value != v.value {
			j.addViolation(propSafeProposal, i, int(p.sendEvent), Finding{
				Kind:   UnsafeProposal,
				First:  Party{Value: v.value, Ballot: v.ballot},
				Second: Party{Value: p.value, Ballot: p.ballot},
			})
		}
	}
}
