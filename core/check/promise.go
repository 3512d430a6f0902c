package check

import "github.com/synodlab/synod/core/trace"

// onPromise checks the property "promise" when an acceptor promises: the proposal numbers that it
// promises never decrease, even across restarts (scenarios B-02, B-05). A promise with a slot
// applies to that slot alone (E-39), and a promise without a slot applies to all slots.
func (j *Judge) onPromise(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes || r.Ballot == trace.NoNumber ||
		!j.markApplicable(propPromiseKept) {
		return
	}
	bound, at := j.highestPromise(r)
	if r.Ballot < bound {
		j.addViolation(propPromiseKept, i, at, Finding{
			Kind:   PromisedLower,
			First:  Party{Ballot: bound},
			Second: Party{Node: r.Node, Ballot: r.Ballot},
		})
		return
	}
	j.notePromise(i, r, r.Slot)
}

// checkPromise checks the property "promise" when an acceptor accepts: it never accepts a proposal
// number below one that it has promised (scenarios K-20, K-35).
func (j *Judge) checkPromise(i int, r *trace.Record) {
	if r.Node >= trace.MaxNodes || r.Ballot == trace.NoNumber ||
		!j.markApplicable(propPromiseKept) {
		return
	}
	bound, at := j.highestPromise(r)
	if r.Ballot < bound {
		j.addViolation(propPromiseKept, i, at, Finding{
			Kind:   AcceptedLower,
			First:  Party{Ballot: bound},
			Second: Party{Node: r.Node, Value: r.Value, Ballot: r.Ballot},
		})
		return
	}
	// Only in some protocols does accepting a number also promise it; see [Config].
	if j.cfg.AcceptPromises {
		j.notePromise(i, r, j.slotPromisedByAccept(r))
	}
}

// readmitWipedAcceptors handles a new configuration. A member whose disk was wiped counts as a new
// acceptor from now on, which has promised nothing. Until then, its old promise still binds it
// (B-11).
func (j *Judge) readmitWipedAcceptors(config *memberConfig) {
	members := config.members
	// A configuration that was proposed before the wipe still lists the witness's lost disk.
	if config.witnessDisk != j.votes.witnessDisk {
		members &^= j.cfg.Witnesses
	}
	for again := members & j.votes.wipedNodes; again != 0; again &= again - 1 {
		j.promisedBallots[again.lowestNode()] = promisedBallot{}
	}
	j.votes.readmittedNodes |= members & j.votes.wipedNodes
	j.votes.wipedNodes &^= members
}

// slotPromisedByAccept returns the slot for which accept r also counts as a promise. If this run's
// acceptors promise slot by slot, that is r's own slot. Otherwise it is NoNumber, which means all
// slots. A promise precedes every accept, so the promises seen so far show which of the two
// applies.
func (j *Judge) slotPromisedByAccept(r *trace.Record) int64 {
	if len(j.slotPromises.list) > 0 {
		return r.Slot
	}
	return trace.NoNumber
}

// highestPromise returns the highest number that r.Node has promised for r.Slot or for all slots,
// and the record of that promise.
func (j *Judge) highestPromise(r *trace.Record) (number int64, event int) {
	number = trace.NoNumber
	event = -1
	if m := &j.promisedBallots[r.Node]; m.valid {
		number = m.number
		event = int(m.eventIndex)
	}
	if l := j.slotPromises.get(r.Slot, int64(r.Node)); l != nil && l.value > number {
		number = l.value
		event = int(l.eventIndex)
	}
	return number, event
}

// notePromise records the promise that r makes for slot, or for all slots if slot is NoNumber.
func (j *Judge) notePromise(i int, r *trace.Record, slot int64) {
	if slot == trace.NoNumber {
		j.promisedBallots[r.Node] = promisedBallot{
			number:     r.Ballot,
			eventIndex: int32(i),
			valid:      true,
		}
		return
	}
	if l := j.slotPromises.get(slot, int64(r.Node)); l != nil {
		l.value = r.Ballot
		l.eventIndex = int32(i)
		return
	}
	j.slotPromises.add(slot, int64(r.Node), intPairMapEntry{value: r.Ballot, eventIndex: int32(i)})
}
