package kv

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var noCostLimit = Cost{Work: math.MaxInt64, ReadWork: math.MaxInt64, ResponseBytes: math.MaxInt64}

var allKeysExist = Compare{Key: []byte("k"), End: []byte("l"), Result: Greater}

func repeatedInTxn(n int, r Request, more ...Request) Request {
	return txn(Txn{Success: append(slices.Repeat([]Request{r}, n), more...)})
}

func TestCostBoundsTheResponseAndTheGrowthOfTheStore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(Limits{})
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			r := drawRequest(t, s.revision, 0)
			if r.Op == OpPut && !r.Put.IgnoreValue {
				r.Put.Value = make([]byte, rapid.IntRange(0, 3).Draw(t, "kB")*1000)
			}
			hash, before := s.Hash(), s.Stats()
			cost := s.Cost(&r, noCostLimit)
			require.Equal(t, hash, s.Hash())
			out := do(t, s, r)
			require.LessOrEqual(t, responseSize(&out), cost.ResponseBytes)
			const deletedKeyBytes = 10 // of all keys that drawKey returns
			require.LessOrEqual(t, s.Stats().Bytes-before.Bytes,
				r.PutBytes()+cost.KeptBytes+deletedKeyBytes)
			if _, known := WorkOf(AppendRequest(nil, &r), s.LargeValues()); known {
				require.Zero(t, cost.KeptBytes)
				require.LessOrEqual(t, countElements(&out), maxCheapTxnOps)
			}
		}
	})
}

func TestCostOfCommonWritesIsKnownWithoutAStore(t *testing.T) {
	batch, large := manyPuts(MaxTxnOps), LargeValues{}.with([]byte("other"))
	commands := [][]byte{conditionalUpdate(), AppendRequest(nil, &batch)}
	for _, r := range []Request{withLease(1, put("a", "1")), del("a", ""), keepAlive(1, 2)} {
		commands = append(commands, AppendRequest(nil, &r))
	}
	require.Zero(t, testing.AllocsPerRun(10, func() {
		for _, command := range commands {
			if work, known := WorkOf(command, large); !known || work > 1e6 {
				t.Errorf("the work of %q is %d, known: %v", command, work, known)
			}
		}
	}))
}

func TestCostOfReturningALargeValueIsNotKnownWithoutAStore(t *testing.T) {
	s := New(Limits{})
	before := s.LargeValues()
	do(t, s, put("a", string(make([]byte, largeValueBytes))))
	do(t, s, put("a", "small now, but a read may ask for the earlier revision"))
	restored, err := restoreStore(s.AppendState(nil))
	require.NoError(t, err)

	key := []byte("a")
	for _, command := range [][]byte{conditionalUpdate(),
		AppendRequest(nil, &Request{Op: OpPut, Put: Put{Key: key, PrevKV: true}}),
		AppendRequest(nil, &Request{Op: OpDelete, Delete: Delete{Key: key, PrevKV: true}}),
	} {
		for _, large := range []LargeValues{before, s.LargeValues(), restored.LargeValues()} {
			_, known := WorkOf(command, large)
			require.Equal(t, large == before, known, "%q", command)
		}
	}
}

func TestLargeValuesHasAllItsKeysAndFewOthers(t *testing.T) {
	const keys = 10_000
	key := func(i int) []byte { return fmt.Appendf(nil, "/registry/pods/default/web-%d", i) }
	var large LargeValues
	for i := range keys {
		large = large.with(key(i))
	}
	others := 0
	for i := range keys {
		require.True(t, large.mayHave(key(i)))
		others += int(bitOrZero(large.mayHave(key(keys+i)), 1))
	}
	require.Less(t, others, keys/50)
}

func TestReadWorkCountsRepeatedReadsButNotDeletions(t *testing.T) {
	const keys = 2000
	s := numberedStore(t, keys)
	readWork := func(r Request) int64 { return s.Cost(&r, noCostLimit).ReadWork }
	require.Zero(t, readWork(del("k", "l")))
	require.Greater(t, s.Cost(new(del("k", "l")), noCostLimit).Work, int64(keys*deletionWork))
	page := with(get("k", "l"), func(r *Request) { r.Range.Limit = 1 })
	require.Less(t, readWork(repeatedInTxn(100, page)), int64(10*keys*scanWork))

	ownKeys := manyPuts(keys).Txn.Success
	for i := range ownKeys {
		ownKeys[i].Put.Key[0] = 'x'
	}
	for name, r := range map[string]Request{
		"lists":    repeatedInTxn(100, get("k", "l")),
		"compares": txn(Txn{Compare: slices.Repeat([]Compare{allKeysExist}, 100)}),
		"filters":  repeatedInTxn(100, with(page, func(r *Request) { r.Range.MaxMod = 1 })),
		"sorts":    repeatedInTxn(100, with(page, func(r *Request) { r.Range.Target = SortByMod })),
		"counts in the past": repeatedInTxn(100,
			with(page, func(r *Request) { r.Range.CountOnly, r.Range.Revision = true, 2 })),
		"overlapping deletes":   repeatedInTxn(100, del("k", "l")),
		"pages of deleted keys": repeatedInTxn(100, page, del("k", "l")),
		"lists of its own puts": repeatedInTxn(100, get("x", "y"), ownKeys...),
		"nested lists":          txn(Txn{Failure: []Request{repeatedInTxn(100, get("k", "l"))}}),
	} {
		require.Greater(t, readWork(r), int64(90*keys*scanWork), name)
		limit := Cost{Work: math.MaxInt64, ReadWork: 1000, ResponseBytes: math.MaxInt64}
		require.Less(t, s.Cost(&r, limit).ReadWork, readWork(r)/10, "%s: it ends early", name)
	}
}

func TestLeasePermissionCoversEveryKeyOfTheLease(t *testing.T) {
	key := func(i int) string { return fmt.Sprintf("k%03d", i) }
	rapid.Check(t, func(t *rapid.T) {
		s, number := storeWithAuth(t), rapid.IntRange(0, 100)
		for from := 0; from < 100; {
			to := from + 1 + number.Draw(t, "width")
			role := rapid.SampledFrom([]string{"x", "y"}).Draw(t, "role")
			changeAuth(t, s, grantAccess(role, MayWrite, key(from), key(to)))
			from = to + rapid.SampledFrom([]int{0, 0, 1, -1}).Draw(t, "gap")
		}
		do(t, s, asCaller(trustedCaller, grant(1, 60)))
		do(t, s, asCaller(trustedCaller, grant(2, 60)))
		ann, want := s.auth.User("ann"), true
		for i := range 102 {
			lease := rapid.SampledFrom([]int64{1, 1, 1, 2}).Draw(t, "lease")
			do(t, s, asCaller(trustedCaller, withLease(lease, put(key(i), ""))))
			want = want && (lease == 2 || s.auth.permitsRange(ann, MayWrite, []byte(key(i)), nil))
			require.Equal(t, want, s.permitsAllKeysOfLease(ann, MayWrite, 1))
		}
	})
}

// BenchmarkCost reports how the estimate of each expensive shape compares with its real time, on a
// replica that does not answer.
func BenchmarkCost(b *testing.B) {
	s := numberedStore(b, 300_000)
	do(b, s, setLevel(LargeLevel))
	do(b, s, put("v", strings.Repeat("v", 1<<20)))
	all := get("k", "l")
	sorted := with(all, func(r *Request) { r.Range.Target = SortByMod })
	for name, r := range map[string]Request{
		"list":    all,
		"sort":    sorted,
		"first":   with(sorted, func(r *Request) { r.Range.Limit = 1 }),
		"filter":  with(all, func(r *Request) { r.Range.MaxMod = 1 }),
		"compare": txn(Txn{Compare: []Compare{allKeysExist}}),
		"values":  repeatedInTxn(100, get("v", "")),
		"delete":  del("k", "l"),
		"puts":    markLarge(manyPuts(30_000)),
	} {
		b.Run(name, func(b *testing.B) {
			command := AppendRequest(nil, &r)
			for b.Loop() {
				s.Clone().ApplyShared(1, 1, command, nil, 0)
			}
			b.ReportMetric(float64(s.Cost(&r, noCostLimit).Work), "estimated-ns/op")
		})
	}
}
