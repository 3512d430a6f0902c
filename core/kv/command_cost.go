package kv

// maxCheapTxnOps is the length of the longest list in a quick transaction.
const maxCheapTxnOps = 4

// Quick reports whether a command touches only a few keys, whatever the store holds. That is so for
// an operation on a single key, and for a short transaction of such operations. Quick does not
// allocate, and its result is meaningful only if the command is well-formed.
func Quick(command []byte) bool {
	const header = 2 // the format version and the operation
	c, op := decoder{data: command, offset: header}, OpOf(command)
	if op != OpTxn {
		return op == OpPut || c.skipSingleKeyOp(op)
	}
	compares := c.uvarint("")
	if compares > maxCheapTxnOps {
		return false
	}
	for range compares {
		var p Compare
		if c.txnCompare(&p); len(p.End) > 0 {
			return false
		}
	}
	success := c.skipSmallSingleKeyBranch()
	return success && c.skipSmallSingleKeyBranch()
}

func (c *decoder) skipSmallSingleKeyBranch() bool {
	n := c.uvarint("")
	for range min(n, maxCheapTxnOps) {
		if !c.skipSingleKeyOp(Op(c.byte(byte(numOpKinds), ""))) {
			return false
		}
	}
	return n <= maxCheapTxnOps
}

// skipSingleKeyOp reads the arguments of an operation, and reports whether it touches only one key.
func (c *decoder) skipSingleKeyOp(op Op) bool {
	switch op {
	case OpPut:
		c.decodePutOp(new(Put))
		return true
	case OpRange:
		var q Range
		c.decodeRangeOp(&q)
		return len(q.End) == 0
	case OpDelete:
		var d Delete
		c.decodeDeleteOp(&d)
		return len(d.End) == 0
	}
	return false
}
