package kv

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"slices"
)

// checkRevision returns OK if rev is neither compacted nor in the future. A rev of 0 or less means
// the current revision.
func (s *Store) checkRevision(rev int64) Code {
	switch {
	case rev > s.revision:
		return FutureRevision
	case rev > 0 && rev < s.compactRevision:
		return Compacted
	}
	return OK
}

// readRevisionFor returns the revision at which q reads.
func (s *Store) readRevisionFor(q *Range) int64 {
	if q.Revision > 0 {
		return q.Revision
	}
	return s.visibleRevision()
}

// endOfRevision returns the position that follows all changes of a revision.
func endOfRevision(rev int64) Position { return Position{Revision: rev + 1} }

// scanRange calls visit with the version that each key in the range of q had just before a
// position, until visit returns false. Only a position in the newest revision may have a Sub. The
// scan goes by ascending key, unless q asks for descending keys, and may leave out versions before
// q.MinMod. visit must not modify the store.
func (s *Store) scanRange(q *Range, at Position, visit func(*keyVersion) bool) {
	if len(q.End) == 0 {
		if v := s.keys.find(q.Key).before(at); v != nil {
			visit(v)
		}
		return
	}

	descending := q.isDescendingByKey()
	scanned := 0
	s.keys.walk(q.Key, q.End, &keyRangeWalker{
		descending:  descending,
		skipSubtree: func(t *subtreeStats, _ bool) bool { return q.skipsSubtree(t, at) },
		visit: func(chains []versionChain) bool {
			for i := range chains {
				scanned++
				if descending {
					i = len(chains) - 1 - i
				}
				if v := chains[i].before(at); v != nil && !visit(v) {
					return false
				}
			}
			return true
		},
	})
	s.noteScanned(scanned)
}

// skipsSubtree reports whether a scan for r can leave out the subtree with these stats.
func (r *Range) skipsSubtree(t *subtreeStats, at Position) bool {
	return t.hasNoKeysBefore(at) || t.maxModRevision < r.MinMod
}

// runRange executes q.
func (s *Store) runRange(q *Range, out *Response) {
	rev := s.readRevisionFor(q)
	if len(q.End) == 0 {
		if v := s.keys.find(q.Key).atRevision(rev); v != nil {
			out.Count = 1
			if !q.CountOnly && q.passesFilters(v) {
				out.KVs = append(out.KVs, q.pairOf(v))
			}
		}
		return
	}
	// As in etcd, Count covers the whole range regardless of the limit and the filters.
	out.Count = s.countKeys(q, rev)
	if !q.CountOnly {
		s.listPairs(q, out)
	}
}

// countKeys returns the number of keys that the range of q had at a revision.
func (s *Store) countKeys(q *Range, rev int64) (n int64) {
	if len(q.End) > 0 {
		var budgetLeft int
		n, budgetLeft = s.keys.countLiveKeys(q.Key, q.End, rev, math.MaxInt)
		s.noteScanned(math.MaxInt - budgetLeft)
	} else if s.keys.find(q.Key).atRevision(rev) != nil {
		n = 1
	}
	return n
}

// listPairs sets out.KVs and out.More, unless the list is too long to hold. out.Count must be the
// number of keys in the range of q.
func (s *Store) listPairs(q *Range, out *Response) {
	most := q.clampToLimit(out.Count)
	if !s.mayHold(most) {
		s.omit(out, *q)
		return
	}
	// Without filters, the size of the answer is known, so one allocation is enough.
	if !q.hasFilters() && most > int64(cap(out.KVs)) {
		out.KVs = make([]KeyValue, 0, most)
	}
	out.More = s.eachRangeResult(q, endOfRevision(s.readRevisionFor(q)), most,
		func(v *keyVersion) { out.KVs = append(out.KVs, q.pairOf(v)) })
}

// eachRangeResult calls visit for each pair that q selects just before a position, in the order
// that q asks for. It reports whether q.Limit has left out any pairs. If they have to be sorted, it
// holds pointers to at most twice sortBatch of them.
func (s *Store) eachRangeResult(
	q *Range, at Position, sortBatch int64, visit func(*keyVersion),
) (more bool) {
	if q.Target != SortByKey {
		return s.eachSortedResult(q, at, sortBatch, visit)
	}
	visited := int64(0)
	s.scanRange(q, at, func(v *keyVersion) bool {
		if !q.passesFilters(v) {
			return true
		}
		more = q.Limit > 0 && visited == q.Limit
		if !more {
			visited++
			visit(v)
		}
		return !more
	})
	return more
}

// eachSortedResult implements eachRangeResult for an order other than that of the keys. It scans
// the range once for each batch, and keeps the first pairs that follow the previous batch.
func (s *Store) eachSortedResult(
	q *Range, at Position, batch int64, visit func(*keyVersion),
) (more bool) {
	best := make([]*keyVersion, 0, 32) // on the stack
	var previous *keyVersion           // the last pair of the previous batch
	for left := q.clampToLimit(math.MaxInt64); left > 0; left -= int64(len(best)) {
		keep := int(min(max(batch, 1), left))
		var bound *keyVersion // the first pair that is known not to be in this batch
		sortAndCut := func() {
			slices.SortFunc(best, q.compareVersions)
			s.noteScanned(len(best) * bits.Len(uint(len(best)))) // about that many comparisons
			if len(best) > keep {
				best, bound = best[:keep], best[keep]
			}
		}

		best = best[:0]
		s.scanRange(q, at, func(v *keyVersion) bool {
			if q.passesFilters(v) && (previous == nil || q.compareVersions(previous, v) < 0) &&
				(bound == nil || q.compareVersions(v, bound) < 0) {
				best = append(best, v)
				if len(best)/2 == keep {
					sortAndCut()
				}
			}
			return true
		})
		sortAndCut()

		for _, previous = range best {
			visit(previous)
		}
		if bound == nil {
			return false
		}
	}
	return true
}

// Range executes q like Read, but passes the pairs to visit, in the requested order, instead of
// putting them in the response. The pairs share memory with the store: the caller may keep them but
// must not modify them. Range does not change the store.
func (s *Store) Range(q *Range, visit func(*KeyValue)) Response {
	r := Request{Op: OpRange, Range: *q}
	code := r.Check()
	if code == OK {
		code = s.checkRevision(q.Revision)
	}
	out := Response{Code: code, Revision: s.revision}
	if code != OK {
		return out
	}

	rev := s.readRevisionFor(q)
	out.Op = OpRange
	out.Count = s.countKeys(q, rev)
	if q.CountOnly {
		return out
	}

	var pairs keyValueSlab
	out.More = s.eachRangeResult(q, endOfRevision(rev), out.Count, func(v *keyVersion) {
		pair := pairs.alloc(v)
		if q.KeysOnly {
			pair.Value = nil
		}
		visit(pair)
	})
	return out
}

// pairOf returns v as r asks for it.
func (r *Range) pairOf(v *keyVersion) KeyValue {
	pair := v.keyValue()
	if r.KeysOnly {
		pair.Value = nil
	}
	return pair
}

func (r *Range) isDescendingByKey() bool { return r.Target == SortByKey && r.Order == SortDescend }

// passesFilters reports whether v passes r's filters on the create and mod revisions.
func (r *Range) passesFilters(v *keyVersion) bool {
	return (r.MinMod == 0 || v.modRevision >= r.MinMod) &&
		(r.MaxMod == 0 || v.modRevision <= r.MaxMod) &&
		(r.MinCreate == 0 || v.createRevision >= r.MinCreate) &&
		(r.MaxCreate == 0 || v.createRevision <= r.MaxCreate)
}

// hasFilters reports whether r has a filter on the create or mod revision.
func (r *Range) hasFilters() bool { return r.MinMod|r.MaxMod|r.MinCreate|r.MaxCreate != 0 }

// clampToLimit returns how many of n pairs fit within the limit of r.
func (r *Range) clampToLimit(n int64) int64 {
	if r.Limit > 0 {
		return min(n, r.Limit)
	}
	return n
}

// compareVersions orders two pairs as r asks for, if that is not by key. etcd does not specify the
// order of pairs that compare equal, but all replicas must agree, so they go by ascending key.
func (r *Range) compareVersions(a, b *keyVersion) (order int) {
	switch r.Target {
	case SortByVersion:
		order = cmp.Compare(a.putCount, b.putCount)
	case SortByCreate:
		order = cmp.Compare(a.createRevision, b.createRevision)
	case SortByMod:
		order = cmp.Compare(a.modRevision, b.modRevision)
	case SortByValue:
		order = bytes.Compare(a.value(), b.value())
	}
	switch {
	case order == 0:
		return bytes.Compare(a.key(), b.key())
	case r.Order == SortDescend:
		return -order
	}
	return order
}

// runHashKV sums the digests of all versions that are visible between the compacted revision and
// rev. Two members can thus be compared at the same revision, even if one has applied more commands
// or freed more compacted versions than the other.
func (s *Store) runHashKV(rev int64, out *Response) {
	if rev <= 0 {
		rev = s.visibleRevision()
	}
	s.keys.ascend(nil, func(c *versionChain) bool {
		i := c.countUpToRevision(rev) - 1
		for ; i >= 0 && c.version(i).modRevision > s.compactRevision; i-- {
			out.Hash += c.version(i).digest()
		}
		if v := c.version(i).liveOrNil(); v != nil {
			out.Hash += v.digest()
		}
		return true
	})
	s.noteScanned(int(s.numVersions))
	out.CompactRevision = s.compactRevision
}
