package check

import "github.com/synodlab/synod/core/trace"

// checkAgreement checks the property "agree": no two nodes learn, execute or decide different
// values in the same consensus instance (scenarios E-23, K-31).
//
// Each log slot is one instance, and a protocol without slots has only one. For a configuration,
// the instance is its view number (K-14). A single node that learns two different values also
// violates the property, because it acted on both (E-41). checkSlotlessAgreement handles
// executions without a slot.
func (j *Judge) checkAgreement(i int, r *trace.Record, key int64) {
	if !j.markApplicable(propAgreement) {
		return
	}
	kind := DifferentDecisions
	number := r.Slot
	if key == keyedByView {
		kind = DifferentViews
		number = r.Ballot
	}
	in := j.instances.getOrCreate(number, key)
	if in.learnedEvent == 0 {
		in.learnedValue = r.Value
		in.learnedEvent = int32(i) + 1
		in.learnedBy = r.Node
		return
	}
	if in.learnedValue == r.Value {
		return
	}
	j.addViolation(propAgreement, i, int(in.learnedEvent)-1, Finding{
		Kind:   kind,
		First:  Party{Node: in.learnedBy, Value: in.learnedValue},
		Second: Party{Node: r.Node, Value: r.Value},
		Slot:   number,
	})
}

// checkSlotlessAgreement checks "agree" for executions without slots: all servers execute the
// same k-th command. This includes protocols that execute only a single stored command (E-23,
// E-25). The argument straight is true if state is consistent with all executions so far.
func (j *Judge) checkSlotlessAgreement(
	i int, r *trace.Record, straight bool, state trace.History,
) {
	if !j.markApplicable(propAgreement) || straight {
		return
	}
	event, by := j.executedHistory.findDivergence(&j.traceLog.Histories, state)
	j.addViolation(propAgreement, i, event,
		j.findDifferentCommands(by, j.executedHistory.fullSequence(), r.Node, state))
}
