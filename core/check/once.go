package check

import "github.com/synodlab/synod/core/trace"

// checkAtMostOnce checks the property "once": no command appears twice in the sequence that a
// server executes (scenarios E-06, M-25, X-01, B-31, B-35). A server that lost its memory in a
// crash may execute its commands again from the start. However, a server must not execute a command
// that is already part of the state that it started from. No-ops, and executions that leave the
// sequence unchanged, do not count.
func (j *Judge) checkAtMostOnce(i int, r *trace.Record, s *serverExecutionState, straight bool,
	state trace.History) {
	if !j.markApplicable(propAtMostOnce) || j.isNoOp(r.Value) || state == s.history {
		return
	}
	t := &j.traceLog.Histories
	_, before := t.Last(state)
	if straight {
		place := j.executedHistory.positionOf(r.Value)
		if place < int(t.Len(state)) && place > 0 {
			j.addViolation(propAtMostOnce, i, int(j.executedHistory.addedByEvent[place-1]),
				reexecution(r, state))
		}
		return
	}
	if t.Has(before, r.Value) {
		j.addViolation(propAtMostOnce, i, -1, reexecution(r, state))
	}
}

func reexecution(r *trace.Record, state trace.History) Finding {
	return Finding{Kind: ExecutedTwice, Second: Party{Node: r.Node, Value: r.Value, History: state}}
}
