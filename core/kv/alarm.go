package kv

import "encoding/binary"

// Alarms holds the active alarms. An alarm makes the store refuse certain commands until it is
// cleared. Each field is a set of members, in which bit n represents member n.
type Alarms struct {
	// NoSpace holds the members that are out of space. Puts, transactions that may put, and lease
	// grants are refused with the code NoSpace. Reads, deletes and compactions still work.
	NoSpace uint64
	// Corrupt holds the members whose state differs from that of the others. All writes except
	// lease renewals are refused with the code Corrupt.
	Corrupt uint64
}

// checkAlarms returns the code with which an active alarm refuses r, or OK if none applies.
func (s *Store) checkAlarms(r *Request) Code {
	switch {
	case s.alarms == Alarms{}, r.Op == OpAlarm, r.Op == OpLevel, r.Op == OpLeaseKeepAlive:
	case s.alarms.Corrupt != 0 && !r.ReadOnly():
		return Corrupt
	case s.alarms.NoSpace != 0 && (r.Op == OpLeaseGrant || r.PutBytes() > 0):
		return NoSpace
	}
	return OK
}

// PutBytes returns the total size of the keys and values that r puts. For a transaction, it returns
// the total of the larger branch. As in etcd, a value kept by IgnoreValue does not count.
func (r *Request) PutBytes() int64 {
	switch {
	case r.Op == OpPut:
		return int64(len(r.Put.Key) + len(r.Put.Value))
	case r.Op == OpTxn && r.Txn != nil:
		return max(totalPutBytes(r.Txn.Success), totalPutBytes(r.Txn.Failure))
	}
	return 0
}

func totalPutBytes(ops []Request) (sum int64) {
	for i := range ops {
		sum += ops[i].PutBytes()
	}
	return sum
}

func (s *Store) runAlarmRequest(r *Request, out *Response) {
	a := &s.alarms
	out.Alarms = *a
	a.NoSpace = a.NoSpace&^r.Clear.NoSpace | r.Raise.NoSpace
	a.Corrupt = a.Corrupt&^r.Clear.Corrupt | r.Raise.Corrupt
}

func appendAlarms(dst []byte, a Alarms) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, a.NoSpace), a.Corrupt)
}

func (dec *decoder) alarms() Alarms {
	return Alarms{NoSpace: dec.uvarint("members"), Corrupt: dec.uvarint("members")}
}
