package check

import "github.com/synodlab/synod/core/trace"

// checkAgree checks the property "agree": no two nodes learn, execute or decide different values in
// the same consensus instance (scenarios E-23, K-31).
//
// Each log slot is one instance, and a protocol without slots has only one. For a configuration,
// the instance is its view number (K-14). A single node that learns two different values also
// violates the property, because it acted on both (E-41). checkAgreeByPosition handles executions
// without a slot.
func (j *Judge) checkAgree(i int, r *trace.Record, key int64) {
	if !j.markApplicable(propAgree) {
		return
	}
	number := r.Slot
	if key == viewKey {
		number = r.Ballot
	}
	in := j.instances.getOrCreate(number, key)
	if in.learntAt == 0 {
		in.learnt, in.learntAt, in.learntBy = r.Value, int32(i)+1, r.Node
		return
	}
	if in.learnt == r.Value {
		return
	}
	word := " for slot "
	if key == viewKey {
		word = " for view "
	}
	j.addViolation(propAgree, i, int(in.learntAt)-1, in.learntBy, " has ", in.learnt, ", ", r.Node,
		" has ", r.Value, withNumber(word, number))
}

// checkAgreeByPosition checks "agree" for executions without slots: all servers execute the same
// k-th command. This includes protocols that execute only a single stored command (E-23, E-25). The
// argument straight is true if state is consistent with all executions so far.
func (j *Judge) checkAgreeByPosition(i int, r *trace.Record, straight bool, state trace.History) {
	if !j.markApplicable(propAgree) || straight {
		return
	}
	event, by := j.executed.divergence(&j.log.Histories, state)
	place, was, is := j.firstDifference(j.executed.tip(), state)
	j.addViolation(propAgree, i, event, "command ", place, " of ", by, " is ", was, ", of ", r.Node,
		" ", is)
}
