package check

import (
	"encoding/binary"

	"github.com/synodlab/synod/core/trace"
)

// AppendMemory appends the part of j's state that depends on the order of the records it has seen.
// Suppose that two judges started in the same state, saw the same set of records, and found the
// same properties violated. If their AppendMemory output is also equal, they will reach the same
// verdicts on any further records. A search uses this to identify equivalent states. Crashes,
// restarts, step-downs and messages sent by clients affect verdicts only through this output, so
// they need not be part of that set. A read whose reply has no state must have been issued before
// the start, as every command of a search is.
//
// Most checks contribute nothing, because they compare each record with all earlier ones regardless
// of order. The others contribute the following:
//
//	one-primary            the current leaders
//	lock                   the current holders
//	linearizable           the length of the shown state when each command was issued
//	stable, order, once,   the current and longest sequence of each server that has lost state,
//	reply-durable          or of every server once their sequences have diverged
//	agree … safe-proposal  votes cast before the configuration that governs them was known, and
//	                       which of two values was chosen first under one number
//	promise                the promises of acceptors that were readmitted with an empty disk
func (j *Judge) AppendMemory(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(j.leaders.current))
	if j.propertyStillHolds(propMutualExclusion) {
		dst = binary.AppendUvarint(dst, uint64(j.lockHolders.clients))
	}
	if j.propertyStillHolds(propLinearizable) {
		dst = j.encodeHistoryLengthsAtIssue(dst)
	}
	if j.propertyStillHolds(propStability) || j.propertyStillHolds(propExecutionOrder) ||
		j.propertyStillHolds(propAtMostOnce) || j.propertyStillHolds(propReplyDurable) {
		dst = j.encodeServerHistories(dst)
	}
	dst = j.encodeOrderSensitiveVotes(dst)
	for rest := j.votes.readmittedNodes; rest != 0; rest &= rest - 1 {
		m := &j.promisedBallots[rest.lowestNode()]
		dst = append(dst, 1)
		if m.valid {
			dst = binary.AppendVarint(append(dst, 1), m.number)
		}
	}
	return dst
}

// propertyStillHolds reports whether p is checked in this run and has not been violated.
func (j *Judge) propertyStillHolds(p property) bool {
	return j.isPropertyEnabled(p) && j.verdicts[p].violations == 0
}

// encodeHistoryLengthsAtIssue appends each command's minHistoryLen: the length of the longest
// sequence of executed commands that any client had seen in a reply when the command was issued.
func (j *Judge) encodeHistoryLengthsAtIssue(dst []byte) []byte {
	for v := range j.commands.byValue {
		if c := j.commands.get(trace.Value(v)); c != nil && c.minHistoryLen > 0 {
			dst = binary.AppendUvarint(dst, uint64(v))
			dst = binary.AppendUvarint(dst, uint64(c.minHistoryLen))
		}
	}
	return append(dst, 0)
}

// encodeServerHistories appends the command sequences that the servers have executed. It does so
// only for a server that has lost state in a restart, or once the servers' sequences have diverged.
// In all other cases, the sequences follow from the set of records, whatever their order.
func (j *Judge) encodeServerHistories(dst []byte) []byte {
	for n := range j.servers {
		s := &j.servers[n]
		if s.history == s.longestHistory && !j.executionsDiverged {
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(n)+1)
		dst = binary.AppendUvarint(dst, uint64(s.history))
		dst = binary.AppendUvarint(dst, uint64(s.longestHistory))
	}
	return append(dst, 0)
}

// encodeOrderSensitiveVotes appends the votes whose effect depends on the order of the accepts,
// sorted.
func (j *Judge) encodeOrderSensitiveVotes(dst []byte) []byte {
	var odd []voteTally
	for i := range j.votes.tallies {
		v := &j.votes.tallies[i]
		// The set of accepts normally determines the chosen values. The order matters only if a
		// configuration arrived after an accept that it governs, or if two values were chosen under
		// one number, in which case the first counts.
		if !j.votes.configArrivedLate && (!v.chosen || !j.votes.hasConflictingChoice(v)) {
			continue
		}

		at := len(odd)
		for odd = append(odd, *v); at > 0 && v.less(&odd[at-1]); at-- {
			odd[at] = odd[at-1]
		}
		odd[at] = *v
	}

	for i := range odd {
		v := &odd[i]
		in := j.instances.getOrCreate(odd[i].slot, keyedBySlot)
		first := in.lowestChosenEvent != 0 && in.lowestChosenValue == v.value
		for _, x := range [...]int64{
			v.slot, v.ballot, int64(v.value), int64(v.acceptors),
			boolToInt(v.chosen), boolToInt(first),
		} {
			dst = binary.AppendVarint(dst, x)
		}
	}
	return dst
}

// less orders votes by slot, number and value.
func (v *voteTally) less(o *voteTally) bool {
	if v.slot != o.slot {
		return v.slot < o.slot
	}
	return v.ballot < o.ballot || (v.ballot == o.ballot && v.value < o.value)
}

func boolToInt(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

// hasConflictingChoice reports whether another value was chosen under v's number.
func (t *voteTable) hasConflictingChoice(v *voteTally) bool {
	for at := t.index.get(v.slot, v.ballot); at >= 0; at = int(t.tallies[at].prevSameBallot) - 1 {
		if o := &t.tallies[at]; o.chosen && o.value != v.value {
			return true
		}
	}
	return false
}
