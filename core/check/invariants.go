package check

import "github.com/synodlab/synod/core/trace"

// checkInvariants judges invariants: the production replica sends and writes only what the disks
// justify. The trace does not hold enough of a message to decide that, so the replica's driver asks
// core/invariant and reports a violation as a note.
func (j *Judge) checkInvariants(i int, r *trace.Record) {
	if j.applies(invariants) {
		j.breaks(invariants, i, -1, r.Node, " ", r.Value)
	}
}
