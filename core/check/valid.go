package check

import "github.com/synodlab/synod/core/trace"

// checkValid judges valid: a value is accepted, chosen, learnt or executed only if it was proposed
// (Marshall's first safety property; Lin: "indeed requested by a client", L-22). Clients propose
// commands. A proposer proposes the value that a scenario gave it, or one that it made, as a leader
// makes a view (K-16).
func (j *Judge) checkValid(i int, r *trace.Record) {
	if !j.applies(valid) || j.commands.of(r.Value) != nil || j.isNoOp(r.Value) {
		return
	}
	j.breaks(valid, i, -1, "nobody proposed ", r.Value, ", and ", r.Node, " has it")
}
