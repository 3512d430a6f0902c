package kv

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// modelKeys is enough for an index of three levels.
const modelKeys = 3000

func randomBounds(r *rand.Rand) (key, end string) {
	key = edgeCaseKey(r, modelKeys)
	return key, []string{"", "\x00", key + "\xff", edgeCaseKey(r, modelKeys)}[r.IntN(4)]
}

func randomRange(r *rand.Rand, s *Store) Range {
	oldest := max(s.compactRevision, 1)
	revision := func(oneIn int) int64 {
		if r.IntN(oneIn) > 0 {
			return 0
		}
		return s.revision - r.Int64N(s.revision-oldest+1)>>r.IntN(8)
	}
	q := get(randomBounds(r)).Range
	q.Revision, q.MinMod, q.MaxCreate = revision(2), revision(5), revision(8)
	q.Limit, q.CountOnly, q.KeysOnly = r.Int64N(40)>>r.IntN(5), r.IntN(8) == 0, r.IntN(4) == 0
	if r.IntN(3) == 0 {
		q.Order = SortDescend
	}
	if r.IntN(5) == 0 {
		q.Target = SortByVersion
	}
	return q
}

// naiveRange answers q by looking at every key.
func naiveRange(s *Store, q *Range) Response {
	out := Response{Op: OpRange, Revision: s.revision}
	s.keys.ascend(nil, func(c *versionChain) bool {
		if v := c.atRevision(s.readRevisionFor(q)); v != nil && keyInRange(v.key(), q.Key, q.End) {
			out.Count++
			if q.passesFilters(v) && !q.CountOnly {
				out.KVs = append(out.KVs, v.keyValue())
			}
		}
		return true
	})
	slices.SortStableFunc(out.KVs, func(a, b KeyValue) int {
		if q.Order == SortDescend {
			a, b = b, a
		}
		if q.Target == SortByKey {
			return bytes.Compare(a.Key, b.Key)
		}
		return int(a.Version - b.Version)
	})
	out.More = q.Limit > 0 && len(out.KVs) > int(q.Limit)
	if out.More {
		out.KVs = out.KVs[:q.Limit]
	}
	for i := 0; q.KeysOnly && i < len(out.KVs); i++ {
		out.KVs[i].Value = nil
	}
	return out
}

func checkRandomRange(t *testing.T, r *rand.Rand, s *Store) {
	q := randomRange(r, s)
	want := naiveRange(s, &q)
	got := s.Read(AppendRequest(nil, &Request{Op: OpRange, Range: q}), nil)
	require.Equal(t, AppendResponse(nil, &want), got, "%+v", q)
	var pairs []KeyValue
	streamed := s.Range(&q, func(p *KeyValue) { pairs = append(pairs, *p) })
	streamed.KVs = pairs
	require.Equal(t, got, AppendResponse(nil, &streamed), "%+v", q)
}

func checkRandomWatch(t *testing.T, r *rand.Rand, s *Store) {
	q := randomRange(r, s)
	w := Watch{Key: q.Key, End: q.End, PrevKV: true, NoPut: q.KeysOnly, Fragment: r.IntN(2) == 0}
	at := Position{Revision: max(q.Revision, s.compactRevision)}
	var want, got []Event
	s.Changes(at.Revision-1, func(deleted bool, pair, prev KeyValue) bool {
		if w.matches(pair.Key, deleted) {
			e := Event{Delete: deleted, KV: new(pair)}
			if prev.Key != nil {
				e.Prev = new(prev)
			}
			want = append(want, e)
		}
		return true
	})
	for at.Revision <= s.revision {
		got, at, _ = s.Watch(&w, at, 100<<r.IntN(12), got)
		require.True(t, w.Fragment || at.Sub == 0)
	}
	require.True(t, reflect.DeepEqual(want, got), "%+v from %d", w, q.Revision)
}

func writeAtRandom(t *testing.T, r *rand.Rand, s *Store) {
	switch key, n := edgeCaseKey(r, modelKeys), r.IntN(2000); {
	case n == 0:
		do(t, s, Request{Op: OpCompact, Revision: s.revision - r.Int64N(min(s.revision, 500))})
	case n == 1:
		do(t, s, del(randomBounds(r)))
	case n < 10: // a range sees the earlier writes of its transaction
		count := with(get("\x00", "\x00"), func(r *Request) { r.Range.CountOnly = true })
		out := do(t, s, txn(Txn{Success: []Request{del(key, key+"\xff"), count}}))
		require.Equal(t, s.liveKeys, out.Responses[1].Count)
	case n < 200:
		do(t, s, del(key, ""))
	default:
		do(t, s, put(key, "value"))
	}
}

func TestRangesAndWatchesUsingSubtreeStatsMatchAFullScan(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(3) {
		r, s := rand.New(rand.NewPCG(seed, 1)), New(Limits{})
		for round := range 16 {
			before := s.Clone()
			for range r.IntN(2000) {
				writeAtRandom(t, r, s)
			}
			switch round {
			case 8:
				var err error
				s, err = restoreStore(s.AppendState(nil))
				require.NoError(t, err)
			case 12:
				s = rebuildFromHistory(t, s)
			}
			for range 12 {
				checkRandomRange(t, r, s)
				checkRandomRange(t, r, before)
				checkRandomWatch(t, r, s)
			}
		}
	}
}

// numberedStore returns a store with the keys "k000000" and so on.
func numberedStore(t require.TestingT, keys int) *Store {
	s := New(Limits{})
	putNumbered(t, s, keys, keys)
	return s
}

// putNumbered writes to the keys of a numbered store in scattered order.
func putNumbered(t require.TestingT, s *Store, keys, puts int) {
	for i := range int64(puts) {
		do(t, s, put(fmt.Sprintf("k%06d", i*7919%int64(keys)), "value"))
	}
}

func TestCountAtAPastRevisionScansFewKeysEvenIfAllWereUpdated(t *testing.T) {
	const keys = 5000
	s := numberedStore(t, keys)
	listed := s.revision
	putNumbered(t, s, keys, keys)
	do(t, s, del("k002500", ""))
	n, rest := s.keys.countLiveKeys(toBytes("k"), toBytes("l"), listed, math.MaxInt)
	require.EqualValues(t, keys, n)
	require.LessOrEqual(t, math.MaxInt-rest, 5*btreeFanout)
}

func TestOnlyReadsThatScanFewKeysAreClassifiedAsCheap(t *testing.T) {
	s, all := numberedStore(t, 2*maxCheapReadKeys), get("k", "l")
	page := with(all, func(r *Request) { r.Range.Limit = 500 })
	for i, r := range []Request{
		get("k", ""), get("k0001", "k0002"), page, txn(Txn{Success: []Request{page}}),
		with(all, func(r *Request) { r.Range.CountOnly = true }),
	} {
		require.True(t, s.Brief(&r), i)
	}
	for i, r := range []Request{
		all, put("k", ""), {Op: OpHash}, {Op: OpTxn},
		with(page, func(r *Request) { r.Range.Target = SortByMod }),
		with(page, func(r *Request) { r.Range.MaxMod = 1 }),
		with(page, func(r *Request) { r.Range.Revision = 1 }),
		txn(Txn{Failure: slices.Repeat([]Request{page}, 5)}),
		txn(Txn{Compare: []Compare{{Key: toBytes("k"), End: toBytes("l")}}}),
	} {
		require.False(t, s.Brief(&r), i)
	}
}
