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

		j.addViolation(propExecutionOrder, i, since, j.findDifferentCommands(n, theirs, r.Node, state))
		return
	}
}

// findDifferentCommands finds the first position at which the sequences a and b of two servers have
// different commands.
func (j *Judge) findDifferentCommands(
	serverA trace.Node, a trace.History, serverB trace.Node, b trace.History,
) Finding {
	var inA, inB trace.Value
	t := &j.traceLog.Histories
	shorter := min(t.Len(a), t.Len(b))
	for t.Len(a) > shorter {
		inA, a = t.Last(a)
	}
	for t.Len(b) > shorter {
		inB, b = t.Last(b)
	}
	place := int64(shorter) + 1
	for ; a != b; place-- {
		inA, a = t.Last(a)
		inB, b = t.Last(b)
	}
	return Finding{
		Kind:   DifferentCommands,
		First:  Party{Node: serverA, Value: inA},
		Second: Party{Node: serverB, Value: inB},
		Slot:   place,
	}
}
