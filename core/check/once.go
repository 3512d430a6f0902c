package check

import "github.com/synodlab/synod/core/trace"

// checkOnce checks the property "once": no command appears twice in the sequence that a server
// executes (scenarios E-06, M-25, X-01, B-31, B-35). A server that lost its memory in a crash may
// execute its commands again from the start. However, a server must not execute a command that is
// already part of the state that it started from. No-ops, and executions that leave the sequence
// unchanged, do not count.
func (j *Judge) checkOnce(i int, r *trace.Record, s *server, straight bool,
	state trace.History) {
	if !j.markApplicable(propOnce) || j.isNoOp(r.Value) || state == s.state {
		return
	}
	t := &j.log.Histories
	_, before := t.Last(state)
	if straight {
		place := j.executed.positionOf(r.Value)
		if place < int(t.Len(state)) && place > 0 {
			j.addViolation(propOnce, i, int(j.executed.event[place-1]), j.describeRepeat(r, state))
		}
		return
	}
	if t.Has(before, r.Value) {
		j.addViolation(propOnce, i, -1, j.describeRepeat(r, state))
	}
}

func (j *Judge) describeRepeat(r *trace.Record, state trace.History) string {
	return j.sentence(r.Node, " executes ", r.Value, " again: ", state)
}
