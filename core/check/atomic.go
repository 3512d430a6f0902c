package check

import "github.com/synodlab/synod/core/trace"

// outcomes keeps the first commit and the first abort of each transaction.
type outcomes struct {
	list     []outcome // indexed by the transaction's trace.Value
	nonEmpty bool
}

type outcome struct {
	events [2]int32 // record of the first abort and of the first commit, plus 1
	nodes  [2]trace.Node
}

func (s *outcomes) reset() { *s = outcomes{list: s.list[:0]} }

func (s *outcomes) copyFrom(o *outcomes) {
	s.list, s.nonEmpty = copyInto(s.list, o.list), o.nonEmpty
}

// checkAtomic checks the property "atomic": no site commits a transaction that any site aborts
// (two- and three-phase commit; K-02, T-02, E-18).
func (j *Judge) checkAtomic(i int, r *trace.Record, commit bool) {
	j.outcomes.nonEmpty = true
	j.noteProgress(i, r)
	j.commands.noteChosen(r.Value, r.At)
	mine, theirs, did, does := 0, 1, " committed ", " aborts "
	if commit {
		mine, theirs, did, does = 1, 0, " aborted ", " commits "
	}
	o := elementAt(&j.outcomes.list, int(r.Value))
	if o.events[mine] == 0 {
		o.events[mine], o.nodes[mine] = int32(i)+1, r.Node
	}
	if j.markApplicable(propAtomic) && o.events[theirs] != 0 {
		j.addViolation(propAtomic, i, int(o.events[theirs])-1,
			o.nodes[theirs], did, r.Value, ", ", r.Node, does, r.Value)
	}
}
