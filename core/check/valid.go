package check

import "github.com/synodlab/synod/core/trace"

// checkValidity checks the property "valid": a value is accepted, chosen, learned or executed only
// if it was proposed (scenario L-22). Clients propose commands. A proposer proposes the value that
// a scenario gave it, or a value that it created itself, such as a leader's new view (K-16).
func (j *Judge) checkValidity(i int, r *trace.Record) {
	if !j.markApplicable(propValidity) || j.commands.get(r.Value) != nil || j.isNoOp(r.Value) {
		return
	}
	j.addViolation(propValidity, i, -1,
		Finding{Kind: NeverProposed, Second: Party{Node: r.Node, Value: r.Value}})
}
