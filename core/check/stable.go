package check

import "github.com/synodlab/synod/core/trace"

// checkLearnedValueUnchanged checks the property "stable" for learned values: the value that a node
// has learned for a slot never changes, even across a restart (M-58, L-20).
func (j *Judge) checkLearnedValueUnchanged(i int, r *trace.Record) {
	if !j.markApplicable(propStability) {
		return
	}
	was := j.learnedValues.get(r.Slot, int64(r.Node))
	if was == nil {
		j.learnedValues.add(r.Slot, int64(r.Node),
			intPairMapEntry{value: int64(r.Value), eventIndex: int32(i)})
		return
	}
	if trace.Value(was.value) != r.Value {
		j.addViolation(propStability, i, int(was.eventIndex), Finding{
			Kind:   LearnedAnother,
			First:  Party{Value: trace.Value(was.value)},
			Second: Party{Node: r.Node, Value: r.Value},
			Slot:   r.Slot,
		})
	}
}

// checkExecutionAppendOnly checks "stable" for executed sequences. While a server is up, its
// sequence only grows. After a restart it may execute from the beginning again, but only the same
// commands in the same order as before (E-11, M-58). Losing state in a crash is not in itself a
// violation.
func (j *Judge) checkExecutionAppendOnly(
	i int, r *trace.Record, s *serverExecutionState, state trace.History,
) {
	t := &j.traceLog.Histories
	defer s.updateLongestExecuted(t, i, state)
	if !j.markApplicable(propStability) {
		return
	}
	if s.history != 0 && !j.isHistoryPrefixOf(s.history, state) {
		j.addViolation(propStability, i, int(s.lastHistoryChangeEvent), Finding{
			Kind:   HistoryChanged,
			First:  Party{History: s.history},
			Second: Party{Node: r.Node, History: state},
		})
		return
	}
	if !j.arePrefixConsistent(s.longestHistory, state) {
		j.addViolation(propStability, i, int(s.longestHistoryEvent), Finding{
			Kind:   HistoryChanged,
			First:  Party{History: s.longestHistory},
			Second: Party{Node: r.Node, History: state},
		})
	}
}
