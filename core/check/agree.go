package check

import "github.com/synodlab/synod/core/trace"

// checkAgree judges agree: no two nodes learn, execute or decide different values for the same
// instance (all five documents; Karp's "nodes with different v_a receive Q3", E-23, K-31). The
// instance is the slot of the record, the only one if it has no slot, or the view of a
// configuration (K-14). A node that learns two different values breaks it alone: it acted on both
// (E-41). Executions without a slot are judged by checkAgreeByPosition.
func (j *Judge) checkAgree(i int, r *trace.Record, key int64) {
	if !j.applies(agree) {
		return
	}
	number := r.Slot
	if key == viewKey {
		number = r.Ballot
	}
	in := j.instances.of(number, key)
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
	j.breaks(agree, i, int(in.learntAt)-1, in.learntBy, " has ", in.learnt, ", ", r.Node, " has ",
		r.Value, numbered(word, number))
}

// checkAgreeByPosition judges agree for executions without slots: the k-th command that one server
// executes is the k-th of every other. If a protocol executes a single stored command, it is that
// one (E-23, E-25).
func (j *Judge) checkAgreeByPosition(i int, r *trace.Record, straight bool, state trace.History) {
	if !j.applies(agree) || straight {
		return
	}
	event, by := j.executed.divergence(&j.log.Histories, state)
	place, was, is := j.firstDifference(j.executed.tip(), state)
	j.breaks(agree, i, event, "command ", place, " of ", by, " is ", was, ", of ", r.Node, " ", is)
}
