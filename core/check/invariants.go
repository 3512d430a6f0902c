package check

import "github.com/synodlab/synod/core/trace"

// checkInvariants checks the property "invariants": every message and write of the production
// replica is justified by the contents of the disks. The trace lacks the details to check this
// here. Instead, the code that runs the replica calls package core/invariant, and adds a record
// such as r to the trace for each violation.
func (j *Judge) checkInvariants(i int, r *trace.Record) {
	if j.markApplicable(propInvariants) {
		j.addViolation(propInvariants, i, -1,
			Finding{Kind: BrokenInvariant, Second: Party{Node: r.Node, Value: r.Value}})
	}
}
