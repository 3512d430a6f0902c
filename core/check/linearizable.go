package check

import "github.com/synodlab/synod/core/trace"

// checkLinearizable checks the property "linearizable" on replies that show a state, that is, the
// sequence of commands executed so far (E-11, B-38, B-40). These replies are linearizable if and
// only if all of the following hold:
//
//   - The states are prefixes of one sequence.
//   - Each command appears in that sequence once.
//   - Each command follows all commands that clients had been shown before it was issued.
//
// A command that is missing from the state in its own reply is a read. That state must include all
// commands that clients had been shown before the read was issued. The states reveal the order, so
// no search for a linearization is needed.
func (j *Judge) checkLinearizable(i int, r *trace.Record, straight bool, c *issuedCommand) {
	if !j.needsLinearizabilityCheck() {
		return
	}

	t := &j.traceLog.Histories
	if !straight {
		other, by := j.repliedHistory.findDivergence(t, r.State)
		j.addViolation(propLinearizable, i, other, Finding{
			Kind:   UnorderedReplies,
			First:  Party{Node: by},
			Second: Party{Node: r.Node},
		})
		return
	}

	// Only a reply that extended the sequence can have added a duplicate command to it.
	if r.State == j.repliedHistory.fullSequence() &&
		int(j.repliedHistory.addedByEvent[j.repliedHistory.len()-1]) == i {
		j.checkNoDuplicateEffects(i)
	}

	if c == nil || !j.needsLinearizabilityCheck() {
		return
	}
	n := int(t.Len(r.State))
	place := j.repliedHistory.positionOf(r.Value)
	switch floor := int(c.minHistoryLen); {
	case place > floor && place <= n, place == 0 && n >= floor, place > n && n >= floor:
	default:
		j.addViolation(propLinearizable, i, int(j.repliedHistory.addedByEvent[floor-1]), Finding{
			Kind:   StaleState,
			First:  Party{History: j.repliedHistory.prefixes[floor-1]},
			Second: Party{Node: r.Node, Value: r.Value, History: r.State},
		})
	}
}

// checkNoDuplicateEffects checks that no command takes effect twice. It looks at the commands that
// reply i added to the longest sequence that clients have seen. There is no need to check that they
// follow all previously seen commands, because the sequence grows only at its end.
func (j *Judge) checkNoDuplicateEffects(i int) {
	for d := j.repliedHistory.len() - 1; d >= 0 && int(j.repliedHistory.addedByEvent[d]) == i; d-- {
		v, _ := j.traceLog.Histories.Last(j.repliedHistory.prefixes[d])
		place := j.repliedHistory.positionOf(v)
		if place != d+1 && !j.isNoOp(v) && j.needsLinearizabilityCheck() {
			j.addViolation(propLinearizable, i, int(j.repliedHistory.addedByEvent[place-1]),
				Finding{Kind: TookEffectTwice, Second: Party{Value: v}})
		}
	}
}

// needsLinearizabilityCheck reports whether the states in replies still need checking. A violation
// found by checkReadValue does not end that, because the first stale state is part of a link's
// trace hash.
func (j *Judge) needsLinearizabilityCheck() bool {
	return j.markApplicable(propLinearizable) ||
		(j.sawStaleRead && j.verdicts[propLinearizable].violations == 1)
}
