package kv

// maxCheapTxnOps is the length of the longest list in a quick transaction.
const maxCheapTxnOps = 4

// commandHeaderBytes is the size of a command's format version and operation.
const commandHeaderBytes = 2

// Quick reports whether a command touches only a few keys, whatever the store holds. That is so for
// an operation on a single key, and for a short transaction of such operations. Quick does not
// allocate, and its result is meaningful only if the command is well-formed.
func Quick(command []byte) bool {
	c := decoder{data: command, offset: commandHeaderBytes}
	op := OpOf(command)
	if op != OpTxn {
		return op == OpPut || c.skipSingleKeyOp(op)
	}
	compares := c.uvarint("")
	if compares > maxCheapTxnOps {
		return false
	}
	for range compares {
		var p Compare
		c.txnCompare(&p)
		if len(p.End) > 0 {
			return false
		}
	}
	success := c.skipSmallSingleKeyBranch()
	return success && c.skipSmallSingleKeyBranch()
}

func (dec *decoder) skipSmallSingleKeyBranch() bool {
	n := dec.uvarint("")
	for range min(n, maxCheapTxnOps) {
		if !dec.skipSingleKeyOp(Op(dec.byte(byte(numOpKinds), ""))) {
			return false
		}
	}
	return n <= maxCheapTxnOps
}

// skipSingleKeyOp reads the arguments of an operation, and reports whether it touches only one key.
func (dec *decoder) skipSingleKeyOp(op Op) bool {
	switch op {
	case OpPut:
		dec.decodePutOp(new(Put))
		return true
	case OpRange:
		var q Range
		dec.decodeRangeOp(&q)
		return len(q.End) == 0
	case OpDelete:
		var d Delete
		dec.decodeDeleteOp(&d)
		return len(d.End) == 0
	}
	return false
}

// WorkOf returns the Work of a command's [Cost], if that is known without a store. This is so if
// the command scans no range or lease, and returns at most a few values, whose keys are not in
// large. WorkOf does not allocate, and its result is meaningful only if the command is well-formed.
func WorkOf(command []byte, large LargeValues) (work int64, known bool) {
	c := decoder{data: command, offset: commandHeaderBytes}
	ops := uint64(1)
	switch op := OpOf(command); op {
	case OpRange, OpPut, OpDelete:
		known = c.skipAndCountValuesRead(op, large) <= 1
	case OpTxn:
		ops, known = c.skipFlatTxn(large)
	case OpHash, OpLeaseRevoke, OpLeaseExpire, OpLeaseTimeToLive, OpLeases:
	default:
		known = true
	}
	return int64(ops)*opWork + int64(len(command))/digestedBytesPerNanosecond, known
}

// skipFlatTxn reads a transaction, and returns the number of its compares and operations. It
// reports false as soon as it finds that the cost depends on the store.
func (dec *decoder) skipFlatTxn(large LargeValues) (ops uint64, flat bool) {
	for n := dec.uvarint(""); n > 0 && dec.err == nil; n, ops = n-1, ops+1 {
		var p Compare
		dec.txnCompare(&p)
		if len(p.End) > 0 {
			return ops, false
		}
	}
	for range 2 {
		values := 0
		for n := dec.uvarint(""); n > 0; n, ops = n-1, ops+1 {
			values += dec.skipAndCountValuesRead(Op(dec.byte(byte(numOpKinds), "")), large)
			if values > maxCheapTxnOps {
				return ops, false
			}
		}
	}
	return ops, true
}

// skipAndCountValuesRead reads the arguments of an operation, and returns how many stored values it
// reads. The result exceeds maxCheapTxnOps if there is no bound, if it may return a large value, or
// if it also stores a value that is not in the command.
func (dec *decoder) skipAndCountValuesRead(op Op, large LargeValues) int {
	const many = maxCheapTxnOps + 1
	switch op {
	case OpPut:
		var p Put
		dec.decodePutOp(&p)
		if !p.IgnoreValue && !(p.PrevKV && large.mayHave(p.Key)) {
			return int(bitOrZero(p.PrevKV, 1))
		}
	case OpRange:
		var q Range
		dec.decodeRangeOp(&q)
		if len(q.End) == 0 && !large.mayHave(q.Key) {
			return 1
		}
	case OpDelete:
		var d Delete
		dec.decodeDeleteOp(&d)
		if len(d.End) == 0 && !(d.PrevKV && large.mayHave(d.Key)) {
			return 1
		}
	}
	return many
}
