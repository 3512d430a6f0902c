package kv

import (
	"bytes"
	"cmp"
	"slices"
)

// write describes one write of a transaction: a key to put, or a range of keys to delete.
type write struct {
	key, end []byte
	isPut    bool
	opIndex  int // index of its operation in the branch being checked
}

// writes appends every write that t may perform to ws. It returns false if two writes overlap and
// could both run. The two branches of a transaction are mutually exclusive, so they are not checked
// against each other, only against the transaction's sibling operations.
func (t *Txn) writes(ws []write) ([]write, bool) {
	for _, branch := range [2][]Request{t.Success, t.Failure} {
		start := len(ws)
		for i := range branch {
			var ok bool
			before := len(ws)
			if ws, ok = branch[i].writes(ws); !ok {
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

func (r *Request) writes(ws []write) ([]write, bool) {
	switch r.Op {
	case OpPut:
		return append(ws, write{key: r.Put.Key, isPut: true}), true
	case OpDelete:
		return append(ws, write{key: r.Delete.Key, end: r.Delete.End}), true
	case OpTxn:
		return r.Txn.writes(ws)
	}
	return ws, true
}

// writesOverlap reports whether a key is put by one operation, and put or deleted by another.
// Deleting a key twice is harmless. It sorts ws.
func writesOverlap(ws []write) bool {
	slices.SortFunc(ws, func(a, b write) int {
		return cmp.Or(bytes.Compare(a.key, b.key), int(flagIf(a.isPut, 1))-int(flagIf(b.isPut, 1)))
	})
	// Of the range deletions seen so far, first has the highest end, and second has the highest end
	// among those from other operations. Two are needed because a deletion does not conflict with a
	// put from the same operation (a nested transaction).
	var first, second *write
	for i := range ws {
		w := &ws[i]
		switch {
		case w.isPut:
			if i > 0 && ws[i-1].isPut && ws[i-1].opIndex != w.opIndex &&
				bytes.Equal(ws[i-1].key, w.key) ||
				first.deletes(w) || second.deletes(w) {
				return true
			}
		case w.reachesBeyond(first):
			if first != nil && first.opIndex != w.opIndex {
				second = first
			}
			first = w
		case w.opIndex != first.opIndex && w.reachesBeyond(second):
			second = w
		}
	}
	return false
}

// deletes reports whether the deletion w covers the key of put and comes from a different
// operation. It returns false if w is nil.
func (w *write) deletes(put *write) bool {
	return w != nil && w.opIndex != put.opIndex && keyInRange(put.key, w.key, w.end)
}

// reachesBeyond reports whether a deletion ends after another one, which may be nil.
func (w *write) reachesBeyond(other *write) bool {
	if other == nil || isOpenEnd(w.end) || isOpenEnd(other.end) {
		return other == nil || !isOpenEnd(other.end)
	}
	order := bytes.Compare(w.last(), other.last())
	// a single key is inclusive, a range end is not
	return order > 0 || order == 0 && len(w.end) == 0
}

func (w *write) last() []byte {
	if len(w.end) == 0 {
		return w.key
	}
	return w.end
}
