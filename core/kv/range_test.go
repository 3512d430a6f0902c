package kv

import (
	"fmt"
	"math/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// joinKeys joins the keys of an answer, in order.
func joinKeys(out Response) string {
	var b strings.Builder
	for _, p := range out.KVs {
		b.Write(p.Key)
	}
	return b.String()
}

// storeForSorting holds keys whose value, version, create and mod revision sort differently:
//
//	key  value  version  create  mod
//	a    3      1        2       2
//	b    1      3        3       8
//	c    2      2        4       7
//	d    2      1        9       9     (deleted at 6 after being created at 5)
func storeForSorting(t *testing.T) *Store {
	s := New(Limits{})
	for _, r := range []Request{
		put("a", "3"), put("b", "0"), put("c", "0"), put("d", "0"), // 2, 3, 4, 5
		del("d", ""), // 6
	} {
		require.Equal(t, OK, do(t, s, r).Code)
	}
	do(t, s, txn(Txn{Success: []Request{put("c", "2"), put("b", "0")}})) // 7
	do(t, s, put("b", "1"))                                              // 8
	do(t, s, put("d", "2"))                                              // 9
	return s
}

func TestRangeReturnsTheKeysWithinItsBounds(t *testing.T) {
	s := storeForSorting(t)
	for _, c := range []struct{ key, end, want string }{
		{"a", "", "a"},
		{"x", "", ""},
		{"a", "c", "ab"},
		{"b", "\x00", "bcd"},
		{"\x00", "\x00", "abcd"},
		{"c", "b", ""},
		{"b", "b", ""},
		{"aa", "cc", "bc"},
		{"d", "e", "d"},
	} {
		out := do(t, s, get(c.key, c.end))
		require.Equal(t, c.want, joinKeys(out), "[%q, %q)", c.key, c.end)
		require.EqualValues(t, len(c.want), out.Count)
		require.False(t, out.More)
	}
}

func TestPrefixRangeReturnsAllKeysWithThePrefix(t *testing.T) {
	s := New(Limits{})
	for _, k := range []string{"ab", "b", "ba", "b\xff", "c"} {
		do(t, s, put(k, "1"))
	}
	require.Equal(t, "bbab\xff", joinKeys(do(t, s, get("b", "c"))))
}

func TestRangeSortIsStableInBothDirections(t *testing.T) {
	s := storeForSorting(t)
	for _, c := range []struct {
		target SortTarget
		order  SortOrder
		want   string
	}{
		{SortByKey, SortNone, "abcd"},
		{SortByKey, SortAscend, "abcd"},
		{SortByKey, SortDescend, "dcba"},
		{SortByVersion, SortNone, "adcb"},
		{SortByVersion, SortAscend, "adcb"},
		{SortByVersion, SortDescend, "bcad"},
		{SortByCreate, SortDescend, "dcba"},
		{SortByMod, SortAscend, "acbd"},
		{SortByValue, SortAscend, "bcda"},
		{SortByValue, SortDescend, "acdb"},
	} {
		out := do(t, s, with(get("\x00", "\x00"), func(r *Request) {
			r.Range.Target, r.Range.Order = c.target, c.order
		}))
		require.Equal(t, c.want, joinKeys(out), "target %d order %d", c.target, c.order)
	}
}

func TestRangeLimitAppliesAfterSortingAndKeepsTheCount(t *testing.T) {
	s := storeForSorting(t)
	for _, c := range []struct {
		limit int64
		order SortOrder
		want  string
		more  bool
	}{
		{0, SortNone, "abcd", false}, {-1, SortNone, "abcd", false},
		{2, SortNone, "ab", true}, {4, SortNone, "abcd", false}, {9, SortNone, "abcd", false},
		{3, SortDescend, "dcb", true}, {4, SortDescend, "dcba", false},
	} {
		out := do(t, s, with(get("\x00", "\x00"), func(r *Request) {
			r.Range.Limit, r.Range.Order = c.limit, c.order
		}))
		require.Equal(t, c.want, joinKeys(out), "limit %d", c.limit)
		require.Equal(t, c.more, out.More, "limit %d", c.limit)
		require.EqualValues(t, 4, out.Count)
	}
}

func TestRangeRevisionFiltersDoNotAffectTheCount(t *testing.T) {
	s := storeForSorting(t)
	for _, c := range []struct {
		minMod, maxMod, minCreate, maxCreate int64
		want                                 string
	}{
		{8, 0, 0, 0, "bd"}, {0, 7, 0, 0, "ac"}, {7, 8, 0, 0, "bc"},
		{0, 0, 4, 0, "cd"}, {0, 0, 0, 3, "ab"}, {3, 0, 0, 4, "bc"}, {100, 0, 0, 0, ""},
	} {
		out := do(t, s, with(get("\x00", "\x00"), func(r *Request) {
			r.Range.MinMod, r.Range.MaxMod = c.minMod, c.maxMod
			r.Range.MinCreate, r.Range.MaxCreate = c.minCreate, c.maxCreate
		}))
		require.Equal(t, c.want, joinKeys(out), "%+v", c)
		require.EqualValues(t, 4, out.Count)
	}
}

func TestKeysOnlyOmitsValuesAndCountOnlyOmitsKeys(t *testing.T) {
	s := storeForSorting(t)
	out := do(t, s, with(get("\x00", "\x00"), func(r *Request) { r.Range.KeysOnly = true }))
	require.Equal(t, "abcd", joinKeys(out))
	require.Equal(t, keyValue("b", "", 3, 8, 3), out.KVs[1])
	out = do(t, s, with(get("\x00", "\x00"), func(r *Request) { r.Range.CountOnly = true }))
	require.Empty(t, out.KVs)
	require.EqualValues(t, 4, out.Count)
	require.Equal(t, "3", string(do(t, s, get("a", "")).KVs[0].Value), "the store keeps its values")
}

func TestRangeReadsPastRevisions(t *testing.T) {
	s := storeForSorting(t)
	for rev, want := range map[int64]string{
		1: "", 2: "a", 5: "abcd", 6: "abc", 8: "abc", 9: "abcd",
	} {
		out := do(t, s, with(get("\x00", "\x00"), func(r *Request) { r.Range.Revision = rev }))
		require.Equal(t, want, joinKeys(out), "revision %d", rev)
		require.EqualValues(t, 9, out.Revision, "the header tells the present revision")
	}
	out := do(t, s, with(get("b", ""), func(r *Request) { r.Range.Revision = 7 }))
	require.Equal(t, []KeyValue{keyValue("b", "0", 3, 7, 2)}, out.KVs)
}

func TestInvalidSortOptionsAreRefused(t *testing.T) {
	for _, q := range []Range{
		{Key: []byte("a"), Order: SortDescend + 1}, {Key: []byte("a"), Target: SortByValue + 1},
	} {
		r := Request{Op: OpRange, Range: q}
		require.Equal(t, InvalidSort, r.Check())
	}
}

// Store.Range must return the same result as the equivalent command, for every combination of
// options.
func TestDirectRangeReadMatchesTheEncodedRangeCommand(t *testing.T) {
	s := storeForSorting(t)
	do(t, s, Request{Op: OpCompact, Revision: 6})
	rng := rand.New(rand.NewSource(1))
	refused, pairs := 0, 0
	for range 3000 {
		pick := func(bound int64) int64 { return max(rng.Int63n(2*bound)-bound, 0) }
		q := Range{Key: []byte("abcd")[rng.Intn(4):][:1], Limit: pick(4), Revision: pick(12),
			MinMod: pick(9), MaxMod: pick(9), MinCreate: pick(9), MaxCreate: pick(9),
			Order: SortOrder(rng.Intn(3)), Target: SortTarget(rng.Intn(5)),
			KeysOnly: rng.Intn(4) == 0, CountOnly: rng.Intn(4) == 0}
		if rng.Intn(4) > 0 {
			q.End = []byte{0}
		}
		want := do(t, s, Request{Op: OpRange, Range: q})
		var kvs []KeyValue
		got := s.Range(&q, func(p *KeyValue) { kvs = append(kvs, *p) })
		require.Equal(t, joinKeys(want), joinKeys(Response{KVs: kvs}), "%+v", q)
		for i := range kvs {
			require.Equal(t, string(want.KVs[i].Value), string(kvs[i].Value))
			require.Equal(t, want.KVs[i].Mod, kvs[i].Mod)
		}
		want.KVs = nil
		require.Equal(t, want, got, "%+v", q)
		pairs += len(kvs)
		if got.Code != OK {
			refused++
		}
	}
	require.Greater(t, pairs, 500)
	require.Greater(t, refused, 100)
}

func TestScannedKeysCountsTheWorkOfSmallCommands(t *testing.T) {
	const keys = 1000
	s := New(Limits{})
	for i := range keys {
		do(t, s, put(fmt.Sprint("k", i), "old"))
	}
	past := s.Stats().Revision
	for i := range keys {
		do(t, s, put(fmt.Sprint("k", i), "new"))
	}
	require.Zero(t, s.ScannedKeys())

	all := func(change func(*Range)) Request {
		return with(get("k", "l"), func(r *Request) { change(&r.Range) })
	}
	compare := Compare{Key: []byte("k"), End: []byte("l"), Target: CompareMod, Result: Greater}
	for name, c := range map[string]struct {
		request     Request
		least, most int64
	}{
		"one key":     {get("k1", ""), 0, 0},
		"a few keys":  {all(func(q *Range) { q.Limit = 3 }), 3, keys / 4},
		"comparison":  {txn(Txn{Compare: []Compare{compare}}), keys, keys},
		"filter":      {all(func(q *Range) { q.MaxCreate = 1 }), keys, 2 * keys},
		"older state": {all(func(q *Range) { q.Revision = past / 2 }), keys / 2, 2 * keys},
		"sort":        {all(func(q *Range) { q.Target = SortByValue }), 5 * keys, 20 * keys},
	} {
		before := s.ScannedKeys()
		do(t, s, c.request)
		require.GreaterOrEqual(t, s.ScannedKeys()-before, c.least, name)
		require.LessOrEqual(t, s.ScannedKeys()-before, c.most, name)
	}
}

func TestScannedKeysIsNoPartOfTheState(t *testing.T) {
	idle := storeForSorting(t)
	busy := idle.Clone()
	do(t, busy, get("a", "z"))
	require.Greater(t, busy.ScannedKeys(), idle.ScannedKeys())
	require.Equal(t, idle.Hash(), busy.Hash())

	// Goroutines may share a clone for Range, so it must not even count.
	before := busy.ScannedKeys()
	busy.Range(&Range{Key: []byte("a"), End: []byte("z")}, func(*KeyValue) {})
	require.Equal(t, before, busy.ScannedKeys())
}
