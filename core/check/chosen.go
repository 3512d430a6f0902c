package check

// checkChosenOnce checks the property "chosen-once": at most one value is ever chosen in a slot. A
// value is chosen when a quorum has accepted it under one proposal number; votes under different
// numbers do not add up (scenario B-20). The check looks only at accepts, so it finds a violation
// even if no node has noticed it (L-03, K-35, T-12).
func (j *Judge) checkChosenOnce(i int, v *vote) {
	in := j.instances.getOrCreate(v.slot, slotKey)
	at, _ := j.votes.choiceOf(v.value, v.slot)
	if in.choice == 0 {
		in.choice = int32(at) + 1
	}
	first := j.votes.choices[in.choice-1]
	if j.markApplicable(propChosenOnce) && first.Value != v.value {
		j.addViolation(propChosenOnce, i, first.Event, first.Value, " was chosen",
			withNumber(" under number ", first.Ballot), ", then ", v.value,
			withNumber(" under number ", v.ballot), withNumber(" in slot ", v.slot))
	}
}
