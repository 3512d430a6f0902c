package check

import "github.com/synodlab/synod/core/trace"

// checkExecutionOrder checks the property "order": all servers execute commands in the same order,
// so of any two servers' sequences, one is a prefix of the other (scenarios M-05, E-10, K-03).
// Commands executed before a crash count too (M-51).
//
// A server that contradicts only itself violates the property "stable" instead. Both its longest
// and its current sequence are then compared with those of the other servers.
func (j *Judge) checkExecutionOrder(i int, r *trace.Record, straight bool, state trace.History) {
	if !j.markApplicable(propExecutionOrder) || (straight && !j.orderDiverged) {
		return
	}

	first := !j.orderDiverged
	j.orderDiverged = true
	for n := range trace.Node(trace.MaxNodes) {
		s := &j.servers[n]
		theirs := s.longestHistory
		since := int(s.longestHistoryEvent)
		if j.arePrefixConsistent(theirs, state) {
			theirs = s.history
			since = int(s.lastHistoryChangeEvent)
		}
		if n == r.Node || j.arePrefixConsistent(theirs, state) {
			continue
		}

		// If this is the run's first divergence, j.executedHistory knows the conflicting record.
		event, by := j.executedHistory.findDivergence(&j.traceLog.Histories, state)
		if first && by != r.Node {
			n = by
			since = event
		}

		place, was, is := j.firstDifferingCommands(theirs, state)
		j.addViolation(propExecutionOrder, i, since,
			"command ", place, " of ", n, " is ", was, ", of ", r.Node, " ", is)
		return
	}
}

// firstDifferingCommands returns the first position, from 1, at which a and b have different
// commands, and these commands.
func (j *Judge) firstDifferingCommands(a, b trace.History) (place int64, inA, inB trace.Value) {
	t := &j.traceLog.Histories
	shorter := min(t.Len(a), t.Len(b))
	for t.Len(a) > shorter {
		inA, a = t.Last(a)
	}
	for t.Len(b) > shorter {
		inB, b = t.Last(b)
	}
	for place = int64(shorter) + 1; a != b; place-- {
		inA, a = t.Last(a)
		inB, b = t.Last(b)
	}
	return place, inA, inB
}
