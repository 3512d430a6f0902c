package check

// checkOneValueChosenPerSlot checks the property "chosen-once": at most one value is ever chosen in
// a slot. A value is chosen when a quorum has accepted it under one proposal number; votes under
// different numbers do not add up (scenario B-20). The check looks only at accepts, so it finds a
// violation even if no node has noticed it (L-03, K-35, T-12).
func (j *Judge) checkOneValueChosenPerSlot(i int, v *voteTally) {
	in := j.instances.getOrCreate(v.slot, keyedBySlot)
	at, _ := j.votes.findChosen(v.value, v.slot)
	if in.firstChosenIndex == 0 {
		in.firstChosenIndex = int32(at) + 1
	}
	first := j.votes.chosenValues[in.firstChosenIndex-1]
	if j.markApplicable(propChosenOnce) && first.Value != v.value {
		j.addViolation(propChosenOnce, i, first.Event, Finding{
			Kind:   TwoValuesChosen,
			First:  Party{Value: first.Value, Ballot: first.Ballot},
			Second: Party{Value: v.value, Ballot: v.ballot},
			Slot:   v.slot,
		})
	}
}
