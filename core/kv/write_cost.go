package kv

import (
	"bytes"
	"math"
	"math/bits"
	"slices"
)

// Cost estimates what a command costs. A driver uses it before it proposes the command. It never
// affects execution, so replicas need not agree on it.
type Cost struct {
	// Work is the time, in nanoseconds, that every replica needs for the command.
	Work int64
	// ReadWork is the part of Work that is spent on reading: scanning, comparing, sorting and
	// digesting pairs. Only this part can be far larger than both the command and the store. The
	// rest is for the command's own bytes, and for the keys that it deletes.
	ReadWork int64
	// ResponseBytes is the size of the response, as ApplyShared defines it.
	ResponseBytes int64
	// KeptBytes is the size of the values that puts with IgnoreValue store again.
	KeptBytes int64
}

// The times of the steps of a command, in nanoseconds. BenchmarkCost compares them with reality.
const (
	opWork        = 2500 // to decode and execute one operation or compare
	deletionWork  = 1200 // to delete one key of a range or a lease
	scanWork      = 50   // to visit one key
	elementWork   = 250  // to measure and digest one element of a list
	orderWork     = 30   // to compare two pairs in a sort
	nestedPutWork = 100  // to check a write for overlaps in one more enclosing transaction

	digestedBytesPerNanosecond = 2
	comparedBytesPerNanosecond = 16
)

// maxResultOverhead bounds the encoded size of an operation's result, without its lists.
const maxResultOverhead = 40

// Cost estimates the cost of r in the current state. It assumes that both branches of a transaction
// run. The estimate takes less time than r itself, and ends early once Work, ReadWork or
// ResponseBytes exceeds its value in limit. Only KeptBytes is complete in that case.
func (s *Store) Cost(r *Request, limit Cost) Cost {
	e := costEstimator{store: s, limit: limit, Cost: Cost{ResponseBytes: maxResultOverhead}}
	e.addWrites(r, 0)
	slices.SortFunc(e.puts, func(a, b ownPut) int { return bytes.Compare(a.key, b.key) })
	for i := 1; i < len(e.puts); i++ {
		e.puts[i].bytes += e.puts[i-1].bytes
	}
	e.addReads(r)
	return e.Cost
}

type costEstimator struct {
	Cost
	store *Store
	limit Cost

	puts            []ownPut // in key order, once they have all been added
	deletedKeys     int64
	deletedWithPrev int64 // may count a key several times
}

// An ownPut is a put of the command, which its later ranges can see.
type ownPut struct {
	key   []byte
	bytes int64 // of its pair; after sorting, of all pairs up to this one
}

// A pairTally counts some pairs and their bytes.
type pairTally struct{ pairs, keyBytes, valueBytes, largestPair int64 }

func (t *pairTally) add(v *keyVersion) {
	t.pairs++
	t.keyBytes += int64(v.keyBytes)
	t.valueBytes += int64(v.valueBytes)
	t.largestPair = max(t.largestPair, v.size())
}

func (e *costEstimator) withinLimit() bool {
	return e.Work <= e.limit.Work && e.ReadWork <= e.limit.ReadWork &&
		e.ResponseBytes <= e.limit.ResponseBytes
}

func (e *costEstimator) addReadWork(work int64) {
	e.Work += work
	e.ReadWork += work
}

// addList adds a list of the response.
func (e *costEstimator) addList(elements, size int64) {
	e.ResponseBytes += size + elements*(elementBytes+maxKeyValueOverhead)
	e.addReadWork(elements*elementWork + size/digestedBytesPerNanosecond)
}

// addWrites adds the cost of the changes that r makes.
func (e *costEstimator) addWrites(r *Request, depth int64) {
	e.Work += opWork
	switch s := e.store; r.Op {
	case OpPut:
		size := r.PutBytes()
		e.Work += size / digestedBytesPerNanosecond
		if r.Put.IgnoreValue {
			if old := s.keys.find(r.Put.Key).atRevision(s.revision); old != nil {
				size += int64(old.valueBytes)
				e.KeptBytes += int64(old.valueBytes)
				e.addReadWork(int64(old.valueBytes) / digestedBytesPerNanosecond)
			}
		}
		e.puts = append(e.puts, ownPut{r.Put.Key, size})
	case OpDelete:
		// Ranges may overlap, but no key is deleted twice.
		n := s.countKeys(&Range{Key: r.Delete.Key, End: r.Delete.End}, s.revision)
		n = min(n, s.liveKeys-e.deletedKeys)
		e.deletedKeys += n
		e.Work += n * deletionWork
	case OpTxn:
		e.Work += opWork * int64(len(r.Txn.Compare))
		for _, branch := range [2][]Request{r.Txn.Success, r.Txn.Failure} {
			e.addReadWork(int64(len(branch)) * depth * nestedPutWork)
			for i := range branch {
				e.addWrites(&branch[i], depth+1)
			}
		}
	case OpLeaseRevoke:
		e.addEndOfLease(r.Lease.ID)
	case OpLeaseExpire:
		for i := range r.Leases {
			e.addEndOfLease(r.Leases[i].ID)
		}
	}
}

func (e *costEstimator) addEndOfLease(id int64) {
	e.store.eachLeasedKey(id, func(*keyVersion) bool {
		e.Work += deletionWork
		return e.withinLimit()
	})
}

// addReads adds the cost of everything that r reads.
func (e *costEstimator) addReads(r *Request) {
	switch s := e.store; r.Op {
	case OpRange:
		e.addRange(&r.Range)
	case OpPut:
		if r.Put.PrevKV {
			old := e.scan(&Range{Key: r.Put.Key})
			e.addList(old.pairs, old.keyBytes+old.valueBytes)
		}
	case OpDelete:
		if r.Delete.PrevKV {
			e.addDeletedPairs(&Range{Key: r.Delete.Key, End: r.Delete.End})
		}
	case OpTxn:
		for i := range r.Txn.Compare {
			c := &r.Txn.Compare[i]
			t := e.scan(&Range{Key: c.Key, End: c.End})
			compared := min(t.valueBytes, t.pairs*int64(len(c.Value)))
			e.addReadWork(compared / comparedBytesPerNanosecond)
		}
		for _, branch := range [2][]Request{r.Txn.Success, r.Txn.Failure} {
			for i := 0; i < len(branch) && e.withinLimit(); i++ {
				e.ResponseBytes += maxResultOverhead
				e.addReads(&branch[i])
			}
		}
	case OpHash:
		e.addReadWork(s.numVersions*elementWork + s.keyValueBytes/digestedBytesPerNanosecond)
	case OpLeaseKeepAlive, OpLeaseExpire:
		e.addList(int64(len(r.Leases)), 0)
	case OpLeases:
		e.addList(int64(s.leases.Len()), 0)
	case OpLeaseTimeToLive:
		s.eachLeasedKey(r.Lease.ID, func(v *keyVersion) bool {
			if r.Keys {
				e.addList(1, int64(v.keyBytes))
			}
			return r.Keys && e.withinLimit()
		})
	}
}

// addDeletedPairs adds the cost of returning the pairs that a delete removes.
func (e *costEstimator) addDeletedPairs(q *Range) {
	// Returning a pair once is part of deleting it. Only overlapping deletes can read more pairs
	// than the store has.
	e.deletedWithPrev += e.store.countKeys(q, e.store.revision)
	if e.deletedWithPrev <= e.store.liveKeys {
		before := e.ReadWork
		limit := e.limit.ReadWork
		e.limit.ReadWork = math.MaxInt64
		defer func() {
			e.ReadWork = before
			e.limit.ReadWork = limit
		}()
	}
	t := e.scan(q)
	e.addList(t.pairs, t.keyBytes+t.valueBytes)
}

func (e *costEstimator) addRange(q *Range) {
	s, own := e.store, e.ownPutsIn(q)
	if len(q.End) > 0 && e.withinLimit() {
		// Counting is slow only at a past revision. The command's own writes make the current
		// revision a past one, and leave deleted keys that a scan has to step over.
		budget := int(min((e.limit.Work-e.Work)/scanWork, math.MaxInt32-1) + 1)
		n, rest := s.keys.countLiveKeys(q.Key, q.End, s.readRevisionFor(q), budget)
		e.addReadWork((int64(budget-rest) + 2*(min(n, e.deletedKeys)+own.pairs)) * scanWork)
	}
	if q.CountOnly {
		return
	}
	t := e.scan(q)
	if q.Target != SortByKey {
		e.addSort(q, t.pairs+own.pairs, own.keyBytes+t.keyBytes, t.valueBytes)
	}
	if q.KeysOnly {
		t.valueBytes = 0
	}
	// A limit may select the largest pairs.
	size := min(t.keyBytes+t.valueBytes, q.clampToLimit(t.pairs)*t.largestPair)
	e.addList(q.clampToLimit(t.pairs+own.pairs), size+own.keyBytes)
}

// addSort adds the cost of sorting the pairs of q.
func (e *costEstimator) addSort(q *Range, pairs, keyBytes, valueBytes int64) {
	size := keyBytes
	listed := q.clampToLimit(pairs)
	if q.Target == SortByValue {
		size += valueBytes
	}
	// A list that is not held is sorted once to measure it and once to digest it, and each time in
	// batches that scan the whole range.
	rounds := 2 * (int64(bits.Len64(uint64(listed))) + 2*(listed/maxSortBatch))
	e.addReadWork(rounds * (pairs*orderWork + size/comparedBytesPerNanosecond))
}

// ownPutsIn counts the command's puts in the range of q. It counts their values as part of the
// keys.
func (e *costEstimator) ownPutsIn(q *Range) pairTally {
	first, _ := slices.BinarySearchFunc(e.puts, q.Key, func(p ownPut, key []byte) int {
		return bytes.Compare(p.key, key)
	})
	n, _ := slices.BinarySearchFunc(e.puts[first:], q, func(p ownPut, q *Range) int {
		if keyInRange(p.key, q.Key, q.End) {
			return -1
		}
		return 1
	})
	if n == 0 {
		return pairTally{}
	}
	t := pairTally{pairs: int64(n), keyBytes: e.puts[first+n-1].bytes}
	if first > 0 {
		t.keyBytes -= e.puts[first-1].bytes
	}
	return t
}

// scan adds the cost of scanning the range of q, and counts the pairs that pass its filters. Like
// the real scan, it stops at the limit of a range that is in key order.
func (e *costEstimator) scan(q *Range) (t pairTally) {
	s := e.store
	at := endOfRevision(min(s.readRevisionFor(q), s.revision))
	if len(q.End) == 0 {
		if v := s.keys.find(q.Key).before(at); v != nil {
			t.add(v)
		}
		return t
	}
	s.keys.walk(q.Key, q.End, &keyRangeWalker{
		descending:  q.isDescendingByKey(),
		skipSubtree: func(t *subtreeStats, _ bool) bool { return q.skipsSubtree(t, at) },
		visit: func(chains []versionChain) bool {
			for i := range chains {
				if v := chains[i].before(at); v != nil && q.passesFilters(v) {
					t.add(v)
				}
			}
			e.addReadWork(2 * scanWork * int64(len(chains))) // an omitted list is read twice
			return e.withinLimit() && (q.Target != SortByKey || q.clampToLimit(t.pairs) == t.pairs)
		},
	})
	return t
}
