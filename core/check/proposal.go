package check

import "github.com/synodlab/synod/core/trace"

// proposals holds the accept messages that were sent, with one entry for each combination of slot,
// proposal number and value.
type proposals struct {
	list  []proposal
	index hashTable // by slot and ballot: index in list of the latest proposal
}

type proposal struct {
	ballot       int64
	value        trace.Value
	event        int32
	prevInBallot int32 // 1 + index of the previous proposal with the same slot and number
	prevInSlot   int32 // 1 + index of the previous proposal in the same slot
}

// find returns the first proposal with the same slot and proposal number as r. known reports
// whether r's value has already been proposed with that slot and number.
func (s *proposals) find(r *trace.Record) (first *proposal, known bool) {
	for at := s.index.get(r.Slot, r.Ballot); at >= 0; at = int(s.list[at].prevInBallot) - 1 {
		first = &s.list[at]
		known = known || first.value == r.Value
	}
	return first, known
}

func (s *proposals) reset() {
	s.list = s.list[:0]
	s.index.reset()
}

func (s *proposals) copyFrom(o *proposals) {
	s.list = copyInto(s.list, o.list)
	s.index.copyFrom(&o.index)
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
	if j.markApplicable(propUnique) && first != nil {
		j.addViolation(propUnique, i, int(first.event), first.value, " and ", r.Value,
			" are both proposed under number ", r.Ballot, withNumber(" in slot ", r.Slot))
	}
	in := j.instances.getOrCreate(r.Slot, slotKey)
	s := &j.proposals
	s.list = append(s.list, proposal{ballot: r.Ballot, value: r.Value, event: int32(i),
		prevInBallot: int32(s.index.get(r.Slot, r.Ballot)) + 1, prevInSlot: in.lastProposal})
	s.index.set(r.Slot, r.Ballot, len(s.list)-1)
	in.lastProposal = int32(len(s.list))
	j.checkSafeProposal(i, r, in)
}

// checkSafeProposal checks the property "safe-proposal" for a proposal sent after a value was
// chosen. Once a value is chosen under proposal number t, every proposal with a number above t must
// have the same value. This is invariant P2b in Lamport's "Paxos Made Simple" (scenarios E-27,
// E-33, K-26, M-45).
func (j *Judge) checkSafeProposal(i int, r *trace.Record, in *instance) {
	if in.lowestAt == 0 || !j.markApplicable(propSafeProposal) {
		return
	}
	if r.Ballot > in.lowestBallot && r.Value != in.lowestValue {
		j.addViolation(propSafeProposal, i, int(in.lowestAt)-1,
			j.unsafeProposal(in.lowestValue, in.lowestBallot, r.Value, r.Ballot))
	}
}

// checkEarlierProposals checks the property "safe-proposal" when the value of v becomes chosen.
// Every proposal with a higher number must have the same value, even one that was sent earlier.
func (j *Judge) checkEarlierProposals(i int, v *vote) {
	in := j.instances.getOrCreate(v.slot, slotKey)
	if in.lowestAt == 0 || v.ballot < in.lowestBallot {
		in.lowestBallot, in.lowestValue, in.lowestAt = v.ballot, v.value, int32(i)+1
	}
	at := in.lastProposal
	for ; at != 0 && j.markApplicable(propSafeProposal); at = j.proposals.list[at-1].prevInSlot {
		p := &j.proposals.list[at-1]
		if p.ballot > v.ballot && p.value != v.value {
			j.addViolation(propSafeProposal, i, int(p.event),
				j.unsafeProposal(v.value, v.ballot, p.value, p.ballot))
		}
	}
}

// unsafeProposal returns the explanation for a proposal that conflicts with a chosen value.
func (j *Judge) unsafeProposal(
	chosen trace.Value, low int64, proposed trace.Value, high int64,
) string {
	return j.sentence(chosen, " is chosen under number ", low, ", ", proposed,
		" is proposed under ", high)
}
