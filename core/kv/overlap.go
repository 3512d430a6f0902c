package kv

import (
	"bytes"
	"cmp"
	"slices"
)

// txnWrite describes one write of a transaction: a key to put, or a range of keys to delete.
type txnWrite struct {
	key, rangeEnd []byte
	isPut         bool
	opIndex       int // index of its operation in the branch being checked
}

// appendWrites appends every write that t may perform to ws. It returns false if two writes overlap
// and could both run. The two branches of a transaction are mutually exclusive, so they are not
// checked against each other, only against the transaction's sibling operations.
func (t *Txn) appendWrites(ws []txnWrite) ([]txnWrite, bool) {
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		start := len(ws)
		for i := range branch {
			var ok bool
			before := len(ws)
			if ws, ok = branch[i].appendWrites(ws); !ok {
				return ws, false
			}
			for j := before; j < len(ws); j++ {
				ws[j].opIndex = i
			}
		}
		if len(branch) > 1 && writesOverlap(ws[start:]) {
			return ws, false
		}
	}
	return ws, true
}

func (r *Request) appendWrites(ws []txnWrite) ([]txnWrite, bool) {
	switch r.Op {
	case OpPut:
		return append(ws, txnWrite{key: r.Put.Key, isPut: true}), true
	case OpDelete:
		return append(ws, txnWrite{key: r.Delete.Key, rangeEnd: r.Delete.End}), true
	case OpTxn:
		return r.Txn.appendWrites(ws)
	}
	return ws, true
}

// writesOverlap reports whether a key is put by one operation, and put or deleted by another.
// Deleting a key twice is harmless. It sorts ws.
func writesOverlap(ws []txnWrite) bool {
	slices.SortFunc(ws, func(a, b txnWrite) int {
		return cmp.Or(bytes.Compare(a.key, b.key),
			int(bitOrZero(a.isPut, 1))-int(bitOrZero(b.isPut, 1)))
	})

	// Of the range deletions seen so far, first has the highest end, and second has the highest end
	// among those from other operations. Two are needed because a deletion does not conflict with a
	// put from the same operation (a nested transaction).
	var first, second *txnWrite
	for i := range ws {
		w := &ws[i]
		switch {
		case w.isPut:
			if (i > 0 && ws[i-1].isPut && ws[i-1].opIndex != w.opIndex &&
				bytes.Equal(ws[i-1].key, w.key)) ||
				first.conflictsWithPut(w) || second.conflictsWithPut(w) {
				return true
			}
		case w.keyRangeEndsAfter(first):
			if first != nil && first.opIndex != w.opIndex {
				second = first
			}
			first = w
		case w.opIndex != first.opIndex && w.keyRangeEndsAfter(second):
			second = w
		}
	}
	return false
}

// conflictsWithPut reports whether the deletion w covers the key of put and comes from a different
// operation. It returns false if w is nil.
func (w *txnWrite) conflictsWithPut(put *txnWrite) bool {
	return w != nil && w.opIndex != put.opIndex && keyInRange(put.key, w.key, w.rangeEnd)
}

// keyRangeEndsAfter reports whether a deletion ends after another one, which may be nil.
func (w *txnWrite) keyRangeEndsAfter(other *txnWrite) bool {
	if other == nil || isUnboundedRangeEnd(w.rangeEnd) || isUnboundedRangeEnd(other.rangeEnd) {
		return other == nil || !isUnboundedRangeEnd(other.rangeEnd)
	}
	order := bytes.Compare(w.keyRangeUpperBound(), other.keyRangeUpperBound())
	// a single key is inclusive, a range end is not
	return order > 0 || (order == 0 && len(w.rangeEnd) == 0)
}

func (w *txnWrite) keyRangeUpperBound() []byte {
	if len(w.rangeEnd) == 0 {
		return w.key
	}
	return w.rangeEnd
}
