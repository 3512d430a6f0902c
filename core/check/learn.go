package check

import "github.com/synodlab/synod/core/trace"

// checkLearnedIsChosen checks the property "learn": a node learns that a value is chosen only if it
// really is (scenario T-05). A quorum must already have accepted the value under one proposal
// number, in the slot for which the node learns it.
func (j *Judge) checkLearnedIsChosen(i int, r *trace.Record) {
	if j.cfg.Quorum == 0 || !j.markApplicable(propLearnedIsChosen) {
		return
	}
	if _, ok := j.votes.findChosen(r.Value, r.Slot); ok {
		return
	}
	j.addViolation(propLearnedIsChosen, i, -1, Finding{
		Kind:   LearnedUnchosen,
		Second: Party{Node: r.Node, Value: r.Value},
		Slot:   r.Slot,
	})
}
