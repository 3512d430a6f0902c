package kv

import "bytes"

// Check validates r independently of the store's contents. It returns OK, or the code with which
// every replica would refuse r. A server calls it before spending a log slot on r. Apply calls it
// again, because the command may come from a peer. Check allocates only for transactions that
// write.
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
		return r.Part.validateArgs()
	case OpAuth:
		if r.Auth == nil || r.Auth.Action >= numAuthActions {
			return Malformed
		}
		return OK
	case OpLeaseGrant:
		return r.Lease.validateArgs()
	case OpLeaseKeepAlive, OpLeaseExpire:
		if len(r.Leases) > MaxLeaseBatch {
			return TooManyLeases
		}
		return OK
	}

	total := 0
	b := commandLimitsFor(r.Large)
	if code := r.checkOp(b, b.txnOps, 0, &total); code != OK {
		return code
	}

	if r.Op != OpTxn || r.ReadOnly() ||
		(isTriviallyOverlapFree(r.Txn.Success) && isTriviallyOverlapFree(r.Txn.Failure)) {
		return OK
	}
	if _, ok := r.Txn.appendWrites(nil); !ok {
		return DuplicateKey
	}
	return OK
}

// checkOp validates one operation at the given transaction depth. opsLeft is the part of MaxTxnOps
// that the enclosing transactions have not used, and total is the running count for MaxTotalOps.
func (r *Request) checkOp(b *commandLimits, opsLeft, depth int, total *int) Code {
	switch r.Op {
	case OpRange:
		return r.Range.validateArgs(b)
	case OpPut:
		return r.Put.validateArgs(b)
	case OpDelete:
		return b.checkKeyRange(r.Delete.Key, r.Delete.End)
	case OpTxn:
		if r.Txn == nil {
			return Malformed
		}
		return r.Txn.validateArgs(b, opsLeft, depth+1, total)
	case 0:
		return KeyNotFound // etcd returns this error for an empty operation
	}
	return Malformed
}

// checkKeyRange validates a key and the end of its range.
func (l *commandLimits) checkKeyRange(key, end []byte) Code {
	switch {
	case len(key) == 0:
		return EmptyKey
	case len(key) > l.keyBytes || len(end) > l.keyBytes:
		return TooLarge
	}
	return OK
}

func (r *Range) validateArgs(b *commandLimits) Code {
	code := b.checkKeyRange(r.Key, r.End)
	if code == OK && (r.Order > SortDescend || r.Target > SortByValue) {
		return InvalidSort
	}
	return code
}

func (p *Put) validateArgs(b *commandLimits) Code {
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

func (t *Txn) validateArgs(b *commandLimits, opsLeft, depth int, total *int) Code {
	ops := max(len(t.Compare), len(t.Success), len(t.Failure))
	*total += len(t.Compare) + len(t.Success) + len(t.Failure)
	if ops > opsLeft || depth > b.txnDepth || *total > b.totalOps {
		return TooManyOps
	}
	for i := range t.Compare {
		if code := t.Compare[i].validateArgs(b); code != OK {
			return code
		}
	}
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		for i := range branch {
			if code := branch[i].checkOp(b, opsLeft-ops, depth, total); code != OK {
				return code
			}
		}
	}
	return OK
}

func (c *Compare) validateArgs(b *commandLimits) Code {
	code := b.checkKeyRange(c.Key, c.End)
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

// isTriviallyOverlapFree reports whether branch is short, contains only reads and puts, and puts no
// key twice. This is the common case, and it avoids sorting the writes to look for overlaps.
func isTriviallyOverlapFree(branch []Request) bool {
	if len(branch) > MaxTxnOps {
		return false
	}
	var table [2 * MaxTxnOps]uint8 // hash table of keys; an entry is 1 + the index of the put
	for i := range branch {
		if op := branch[i].Op; op == OpRange {
			continue
		} else if op != OpPut {
			return false
		}
		key := branch[i].Put.Key
		at := int(mixHashBits(uint64(digest(0).addBytes(key))) % uint64(len(table)))
		for ; table[at] != 0; at = (at + 1) % len(table) {
			if bytes.Equal(branch[table[at]-1].Put.Key, key) {
				return false
			}
		}
		table[at] = uint8(i + 1)
	}
	return true
}

// keyInRange reports whether k is in the range given by key and end, which are interpreted as in
// Range.
func keyInRange(k, key, end []byte) bool {
	switch {
	case len(end) == 0:
		return bytes.Equal(k, key)
	case isUnboundedRangeEnd(end):
		return bytes.Compare(k, key) >= 0
	}
	return bytes.Compare(k, key) >= 0 && bytes.Compare(k, end) < 0
}

// isUnboundedRangeEnd reports whether end is a single zero byte, which etcd uses for a range
// without an upper bound. Taken literally, that end would always give an empty range.
func isUnboundedRangeEnd(end []byte) bool { return len(end) == 1 && end[0] == 0 }
