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
// they need not be part of that set.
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
	dst = binary.AppendUvarint(dst, uint64(j.leaders.acting))
	if j.stillHolds(propLock) {
		dst = binary.AppendUvarint(dst, uint64(j.holders.set))
	}
	if j.stillHolds(propLinearizable) {
		dst = j.appendMinStateLens(dst)
	}
	if j.stillHolds(propStable) || j.stillHolds(propOrder) || j.stillHolds(propOnce) ||
		j.stillHolds(propReplyDurable) {
		dst = j.appendExecuted(dst)
	}
	dst = j.appendVotes(dst)
	for rest := j.votes.readmitted; rest != 0; rest &= rest - 1 {
		m := &j.promised[rest.first()]
		if dst = append(dst, 1); m.set {
			dst = binary.AppendVarint(append(dst, 1), m.number)
		}
	}
	return dst
}

// stillHolds reports whether p is checked in this run and has not been violated.
func (j *Judge) stillHolds(p property) bool {
	return j.isEnabled(p) && j.verdicts[p].violations == 0
}

// appendMinStateLens appends each command's floor field: the length of the longest sequence of
// executed commands that any client had seen in a reply when the command was issued.
func (j *Judge) appendMinStateLens(dst []byte) []byte {
	for v := range j.commands.byValue {
		if c := j.commands.get(trace.Value(v)); c != nil && c.minStateLen > 0 {
			dst = binary.AppendUvarint(dst, uint64(v))
			dst = binary.AppendUvarint(dst, uint64(c.minStateLen))
		}
	}
	return append(dst, 0)
}

// appendExecuted appends the command sequences that the servers have executed. It does so only for
// a server that has lost state in a restart, or once the servers' sequences have diverged. In all
// other cases, the sequences follow from the set of records, whatever their order.
func (j *Judge) appendExecuted(dst []byte) []byte {
	for n := range j.servers {
		s := &j.servers[n]
		if s.state == s.longest && !j.diverged {
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(n)+1)
		dst = binary.AppendUvarint(dst, uint64(s.state))
		dst = binary.AppendUvarint(dst, uint64(s.longest))
	}
	return append(dst, 0)
}

// appendVotes appends the votes whose effect depends on the order of the accepts, sorted.
func (j *Judge) appendVotes(dst []byte) []byte {
	var odd []vote
	for i := range j.votes.list {
		v := &j.votes.list[i]
		// The set of accepts normally determines the chosen values. The order matters only if a
		// configuration arrived after an accept that it governs, or if two values were chosen under
		// one number, in which case the first counts.
		if !j.votes.configuredLate && (!v.chosen || !j.votes.hasRival(v)) {
			continue
		}
		at := len(odd)
		for odd = append(odd, *v); at > 0 && v.isBelow(&odd[at-1]); at-- {
			odd[at] = odd[at-1]
		}
		odd[at] = *v
	}
	for i := range odd {
		v, in := &odd[i], j.instances.getOrCreate(odd[i].slot, slotKey)
		first := in.lowestAt != 0 && in.lowestValue == v.value
		for _, x := range [...]int64{v.slot, v.ballot, int64(v.value), int64(v.acceptors),
			boolToInt(v.chosen), boolToInt(first)} {
			dst = binary.AppendVarint(dst, x)
		}
	}
	return dst
}

// isBelow orders votes by slot, number and value.
func (v *vote) isBelow(o *vote) bool {
	if v.slot != o.slot {
		return v.slot < o.slot
	}
	return v.ballot < o.ballot || v.ballot == o.ballot && v.value < o.value
}

func boolToInt(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

// hasRival reports whether another value was chosen under v's number.
func (s *votes) hasRival(v *vote) bool {
	for at := s.index.get(v.slot, v.ballot); at >= 0; at = int(s.list[at].next) - 1 {
		if o := &s.list[at]; o.chosen && o.value != v.value {
			return true
		}
	}
	return false
}
