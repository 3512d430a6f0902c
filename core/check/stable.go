package check

import "github.com/synodlab/synod/core/trace"

// checkStableValue checks the property "stable" for learned values: the value that a node has
// learned for a slot never changes, even across a restart (M-58, L-20).
func (j *Judge) checkStableValue(i int, r *trace.Record) {
	if !j.markApplicable(propStable) {
		return
	}
	was := j.learnt.get(r.Slot, int64(r.Node))
	if was == nil {
		j.learnt.add(r.Slot, int64(r.Node), pairEntry{number: int64(r.Value), event: int32(i)})
		return
	}
	if trace.Value(was.number) != r.Value {
		j.addViolation(propStable, i, int(was.event), r.Node, " learnt ", trace.Value(was.number),
			" and now ", r.Value, withNumber(" in slot ", r.Slot))
	}
}

// checkStableState checks "stable" for executed sequences. While a server is up, its sequence only
// grows. After a restart it may execute from the beginning again, but only the same commands in the
// same order as before (E-11, M-58). Losing state in a crash is not in itself a violation.
func (j *Judge) checkStableState(i int, r *trace.Record, s *server, state trace.History) {
	t := &j.log.Histories
	defer s.updateLongest(t, i, state)
	if !j.markApplicable(propStable) {
		return
	}
	if s.state != 0 && !j.isPrefix(s.state, state) {
		j.addViolation(propStable, i, int(s.stateAt), r.Node, " had executed ", s.state,
			" and now ", state)
		return
	}
	if !j.comparable(s.longest, state) {
		j.addViolation(propStable, i, int(s.longestAt),
			r.Node, " once had executed ", s.longest, " and now ", state)
	}
}
