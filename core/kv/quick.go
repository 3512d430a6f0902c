package kv

// maxQuickOps is the length of the longest list in a quick transaction.
const maxQuickOps = 4

// Quick reports whether a command touches only a few keys, whatever the store holds. That is so for
// an operation on a single key, and for a short transaction of such operations. Quick does not
// allocate, and its result is meaningful only if the command is well-formed.
func Quick(command []byte) bool {
	const header = 2 // the format version and the operation
	c, op := decoder{data: command, offset: header}, OpOf(command)
	if op != OpTxn {
		return op == OpPut || c.singleKey(op)
	}
	compares := c.uvarint("")
	if compares > maxQuickOps {
		return false
	}
	for range compares {
		var p Compare
		if c.compare(&p); len(p.End) > 0 {
			return false
		}
	}
	success := c.quickBranch()
	return success && c.quickBranch()
}

func (c *decoder) quickBranch() bool {
	n := c.uvarint("")
	for range min(n, maxQuickOps) {
		if !c.singleKey(Op(c.byte(byte(numOps), ""))) {
			return false
		}
	}
	return n <= maxQuickOps
}

// singleKey reads the arguments of an operation, and reports whether it touches only one key.
func (c *decoder) singleKey(op Op) bool {
	switch op {
	case OpPut:
		c.put(new(Put))
		return true
	case OpRange:
		var q Range
		c.rangeOp(&q)
		return len(q.End) == 0
	case OpDelete:
		var d Delete
		c.deleteOp(&d)
		return len(d.End) == 0
	}
	return false
}
