package kv

import (
	"bytes"
	"cmp"
	"math"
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

// scanRange calls visit with the version at revision rev of each key in the range of q, until visit
// returns false. It goes by ascending key, unless q asks for descending keys, and may leave out
// versions before q.MinMod. visit must not modify the store.
func (s *Store) scanRange(q *Range, rev int64, visit func(*keyVersion) bool) {
	if len(q.End) == 0 {
		if v := s.keys.find(q.Key).atRevision(rev); v != nil {
			visit(v)
		}
		return
	}
	descending := q.Target == SortByKey && q.Order == SortDescend
	s.keys.walk(q.Key, q.End, &keyRangeWalker{
		descending: descending,
		skipSubtree: func(t *subtreeStats, _ bool) bool {
			live, known := t.liveKeysAt(rev)
			return known && live == 0 || t.maxModRevision < q.MinMod
		},
		visit: func(chains []versionChain) bool {
			for i := range chains {
				if descending {
					i = len(chains) - 1 - i
				}
				if v := chains[i].atRevision(rev); v != nil && !visit(v) {
					return false
				}
			}
			return true
		},
	})
}

// runRange executes q.
func (s *Store) runRange(q *Range, out *Response) {
	s.eachRangeResult(q, out, func(v *keyVersion) {
		// Without filters, the size of the answer is known, so one allocation is enough.
		if len(out.KVs) == 0 && !q.hasFilters() && q.clampToLimit(out.Count) > int64(cap(out.KVs)) {
			out.KVs = make([]KeyValue, 0, q.clampToLimit(out.Count))
		}
		out.KVs = append(out.KVs, v.keyValue())
		// A query that is not in key order sees all pairs, but needs to keep only the best.
		if q.Limit > 0 && int64(len(out.KVs)/2) > q.Limit {
			q.sortAndLimit(out)
		}
	})
	q.sortAndLimit(out)
	if q.KeysOnly {
		for i := range out.KVs {
			out.KVs[i].Value = nil
		}
	}
}

// eachRangeResult sets out.Count, and calls visit for each pair that q selects, in the order of
// scanRange. If q is ordered by key, it stops at q.Limit and sets out.More. As in etcd, Count
// covers the whole range regardless of the limit and the filters.
func (s *Store) eachRangeResult(q *Range, out *Response, visit func(*keyVersion)) {
	rev, visited := s.readRevisionFor(q), int64(0)
	if len(q.End) > 0 {
		out.Count, _ = s.keys.countLiveKeys(q.Key, q.End, rev, math.MaxInt)
	}
	s.scanRange(q, rev, func(v *keyVersion) bool {
		if len(q.End) == 0 {
			out.Count = 1
		}
		switch {
		case q.CountOnly:
			return false
		case !q.passesFilters(v):
		case q.Limit > 0 && visited == q.Limit && q.Target == SortByKey:
			out.More = true
			return false
		default:
			visited++
			visit(v)
		}
		return true
	})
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
	out.Op = OpRange
	if q.Target != SortByKey {
		s.runRange(q, &out)
		for i := range out.KVs {
			visit(&out.KVs[i])
		}
		out.KVs = nil
		return out
	}
	var pairs keyValueSlab
	s.eachRangeResult(q, &out, func(v *keyVersion) {
		pair := pairs.alloc(v)
		if q.KeysOnly {
			pair.Value = nil
		}
		visit(pair)
	})
	return out
}

// passesFilters reports whether v passes q's filters on the create and mod revisions.
func (q *Range) passesFilters(v *keyVersion) bool {
	return (q.MinMod == 0 || v.modRevision >= q.MinMod) &&
		(q.MaxMod == 0 || v.modRevision <= q.MaxMod) &&
		(q.MinCreate == 0 || v.createRevision >= q.MinCreate) &&
		(q.MaxCreate == 0 || v.createRevision <= q.MaxCreate)
}

// hasFilters reports whether q has a filter on the create or mod revision.
func (q *Range) hasFilters() bool { return q.MinMod|q.MaxMod|q.MinCreate|q.MaxCreate != 0 }

// clampToLimit returns how many of n pairs fit within the limit of q.
func (q *Range) clampToLimit(n int64) int64 {
	if q.Limit > 0 {
		return min(n, q.Limit)
	}
	return n
}

// sortAndLimit puts the pairs from eachRangeResult in the order that q asks for, and drops those
// beyond its limit. The sort is stable. etcd does not specify the order of pairs that compare
// equal, but all replicas must return the same order.
func (q *Range) sortAndLimit(out *Response) {
	kvs := out.KVs
	switch {
	case q.Target == SortByKey:
	case q.Order == SortDescend:
		slices.SortStableFunc(kvs, func(a, b KeyValue) int { return q.compareBySortTarget(&b, &a) })
	default:
		slices.SortStableFunc(kvs, func(a, b KeyValue) int { return q.compareBySortTarget(&a, &b) })
	}
	if q.Limit > 0 && int64(len(kvs)) > q.Limit {
		out.KVs, out.More = kvs[:q.Limit], true
	}
}

func (q *Range) compareBySortTarget(a, b *KeyValue) int {
	switch q.Target {
	case SortByVersion:
		return cmp.Compare(a.Version, b.Version)
	case SortByCreate:
		return cmp.Compare(a.Create, b.Create)
	case SortByMod:
		return cmp.Compare(a.Mod, b.Mod)
	case SortByValue:
		return bytes.Compare(a.Value, b.Value)
	}
	return bytes.Compare(a.Key, b.Key)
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
	out.CompactRevision = s.compactRevision
}
