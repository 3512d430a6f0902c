package kv

import "bytes"

// Check says whether r can be executed at all, whatever the store holds: OK, or the reason why
// every replica refuses it. An endpoint asks before it spends a slot of the log; Apply asks again,
// because a command comes from a peer. It allocates only for transactions that write.
func (r *Request) Check() Code {
	switch r.Op {
	case OpCompact, OpHash, OpLeaseRevoke, OpLeaseTimeToLive, OpLeases, OpLevel,
		OpAlarm:
		return OK
	case OpMemo:
		if r.Memo == nil || max(len(r.Memo.Old), len(r.Memo.New)) > MaxMemoBytes {
			return Malformed
		}
		return OK
	case OpPart:
		return r.Part.check()
	case OpAuth:
		if r.Auth == nil || r.Auth.Action >= authActions {
			return Malformed
		}
		return OK
	case OpLeaseGrant:
		return r.Lease.check()
	case OpLeaseKeepAlive, OpLeaseExpire:
		if len(r.Leases) > MaxLeaseBatch {
			return TooManyLeases
		}
		return OK
	}
	total, b := 0, boundsOf(r.Large)
	if code := r.checkOp(b, b.txnOps, 0, &total); code != OK {
		return code
	}
	if r.Op != OpTxn || r.ReadOnly() || distinct(r.Txn.Success) && distinct(r.Txn.Failure) {
		return OK
	}
	if _, ok := r.Txn.writes(nil); !ok {
		return DuplicateKey
	}
	return OK
}

// LongestKey returns how many bytes the longest key in r takes, or end of a range. It tells which
// bound a request exceeds that is TooLarge.
func (r *Request) LongestKey() int {
	longest := max(len(r.Range.Key), len(r.Range.End), len(r.Put.Key),
		len(r.Delete.Key), len(r.Delete.End))
	if r.Txn == nil {
		return longest
	}
	for i := range r.Txn.Compare {
		longest = max(longest, len(r.Txn.Compare[i].Key), len(r.Txn.Compare[i].End))
	}
	for _, branch := range [2][]Request{r.Txn.Success, r.Txn.Failure} {
		for i := range branch {
			longest = max(longest, branch[i].LongestKey())
		}
	}
	return longest
}

// checkOp judges one operation that may stand in a transaction of the given depth. room is what
// the enclosing transactions left of MaxTxnOps; total counts towards MaxTotalOps.
func (r *Request) checkOp(b *bounds, room, depth int, total *int) Code {
	switch r.Op {
	case OpRange:
		return r.Range.check(b)
	case OpPut:
		return r.Put.check(b)
	case OpDelete:
		return b.checkKeys(r.Delete.Key, r.Delete.End)
	case OpTxn:
		if r.Txn == nil {
			return Malformed
		}
		return r.Txn.check(b, room, depth+1, total)
	case 0:
		return KeyNotFound // etcd's word for an operation of no kind
	}
	return Malformed
}

// checkKeys judges a key and the end of its range.
func (b *bounds) checkKeys(key, end []byte) Code {
	switch {
	case len(key) == 0:
		return EmptyKey
	case len(key) > b.keyBytes || len(end) > b.keyBytes:
		return TooLarge
	}
	return OK
}

func (q *Range) check(b *bounds) Code {
	code := b.checkKeys(q.Key, q.End)
	if code == OK && (q.Order > SortDescend || q.Target > SortByValue) {
		return InvalidSort
	}
	return code
}

func (p *Put) check(b *bounds) Code {
	switch {
	case len(p.Key) == 0:
		return EmptyKey
	case len(p.Key) > b.keyBytes || len(p.Value) > b.commandBytes:
		return TooLarge
	case p.IgnoreValue && len(p.Value) != 0:
		return ValueProvided
	case p.IgnoreLease && p.Lease != 0:
		return LeaseProvided
	}
	return OK
}

func (t *Txn) check(b *bounds, room, depth int, total *int) Code {
	ops := max(len(t.Compare), len(t.Success), len(t.Failure))
	*total += len(t.Compare) + len(t.Success) + len(t.Failure)
	if ops > room || depth > b.depth || *total > b.totalOps {
		return TooManyOps
	}
	for i := range t.Compare {
		if code := t.Compare[i].check(b); code != OK {
			return code
		}
	}
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		for i := range branch {
			if code := branch[i].checkOp(b, room-ops, depth, total); code != OK {
				return code
			}
		}
	}
	return OK
}

func (c *Compare) check(b *bounds) Code {
	code := b.checkKeys(c.Key, c.End)
	switch {
	case code != OK:
		return code
	case c.Target > CompareLease || c.Result > NotEqual:
		return InvalidCompare
	case len(c.Value) > b.commandBytes:
		return TooLarge
	}
	return OK
}

// distinct reports whether a short branch only reads and puts, and puts no key twice. Most do, and
// are spared the sorting of their writes.
func distinct(branch []Request) bool {
	if len(branch) > MaxTxnOps {
		return false
	}
	var table [2 * MaxTxnOps]uint8 // by the hash of a key: 1 + the index of its put
	for i := range branch {
		if op := branch[i].Op; op == OpRange {
			continue
		} else if op != OpPut {
			return false
		}
		key := branch[i].Put.Key
		at := int(mix(uint64(digest(0).bytes(key))) % uint64(len(table)))
		for ; table[at] != 0; at = (at + 1) % len(table) {
			if bytes.Equal(branch[table[at]-1].Put.Key, key) {
				return false
			}
		}
		table[at] = uint8(i + 1)
	}
	return true
}

// within says whether a range of key and end, in the protocol's convention, holds k.
func within(k, key, end []byte) bool {
	switch {
	case len(end) == 0:
		return bytes.Equal(k, key)
	case unbounded(end):
		return bytes.Compare(k, key) >= 0
	}
	return bytes.Compare(k, key) >= 0 && bytes.Compare(k, end) < 0
}

// unbounded says whether end means every key from the first on: one zero byte, which could not
// otherwise end a range that holds anything.
func unbounded(end []byte) bool { return len(end) == 1 && end[0] == 0 }
