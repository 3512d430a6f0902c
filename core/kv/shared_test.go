package kv

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// boundedReplica applies commands like ApplyShared, with sizes that are small enough to test.
type boundedReplica struct {
	*Store
	sizes responseBound
}

// apply applies a command, and checks the result against want, the result of ApplyOnce.
func (r boundedReplica) apply(t require.TestingT, seq uint64, command, want []byte) {
	r.bound = r.sizes
	got, shared := r.applyWithinBound(1, seq, command, nil)
	var response Response
	require.NoError(t, DecodeResponse(want, &response))
	long := len(want) > max(int(r.sizes.encodedBytes), r.limits.ReplyBytes)
	switch {
	case shared != nil:
		require.Empty(t, got)
		require.LessOrEqual(t, responseSize(&response), r.sizes.sharedBytes)
		got = AppendResponse(nil, shared)
	case long && Code(got[1]) == ReplyGone:
		require.Greater(t, responseSize(&response), r.sizes.sharedBytes)
		return
	}
	require.Equal(t, want, got)
}

// responseSize returns the size of a response as ApplyShared defines it.
func responseSize(r *Response) int64 {
	return int64(len(AppendResponse(nil, r)) + elementBytes*countElements(r))
}

func countElements(r *Response) int {
	n := len(r.KVs) + len(r.Keys)
	if r.Op == OpLeases {
		n = len(r.Leases)
	}
	for i := range r.Responses {
		n += countElements(&r.Responses[i])
	}
	return n
}

func TestBoundedResponsesLeaveTheSameStateAsEncodedOnes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limits := Limits{Window: 8, ReplyBytes: rapid.IntRange(4, 40).Draw(t, "reply bytes")}
		plain, bounded := New(limits), boundedReplica{New(limits), responseBound{
			sharedBytes: rapid.SampledFrom([]int64{0, 0, 600, 1200, 1 << 30}).Draw(t, "shared"),
			sortBatch:   rapid.Int64Range(1, 3).Draw(t, "batch")}}
		for seq := range rapid.Uint64Range(1, 60).Draw(t, "commands") {
			r := drawRequest(t, plain.revision, 0)
			command := AppendRequest(nil, &r)
			for range rapid.IntRange(1, 2).Draw(t, "attempts") {
				bounded.apply(t, seq+1, command, plain.ApplyOnce(1, seq+1, command, nil))
				require.Equal(t, plain.Hash(), bounded.Hash())
			}
		}
		require.Equal(t, plain.AppendState(nil), bounded.AppendState(nil))
	})
}

// longListWorkload returns commands with long responses, for a store of about a thousand keys.
type longListWorkload struct {
	*rand.Rand
	revision int64
}

func (w *longListWorkload) bounds(width int) (key, end string) {
	from := w.IntN(1000)
	return fmt.Sprintf("k%04d", from), fmt.Sprintf("k%04d", from+w.IntN(width))
}

func (w *longListWorkload) list() Request {
	r := get(w.bounds(1000))
	q := &r.Range
	q.Target, q.Order, q.KeysOnly = SortTarget(w.IntN(5)), SortOrder(w.IntN(3)), w.IntN(4) == 0
	q.Limit = []int64{0, 0, 1, 7, 200}[w.IntN(5)]
	q.Revision = []int64{0, 0, 0, w.revision, w.revision - 1}[w.IntN(5)]
	q.MinMod = []int64{0, 0, 0, w.revision - 5, w.revision + 1}[w.IntN(5)]
	return r
}

// writes returns a transaction that lists keys before, between and after its writes.
func (w *longListWorkload) writes() Request {
	var ops []Request
	from, to := w.bounds(300)
	for _, i := range w.Perm(1000)[:w.IntN(200)] {
		if key := fmt.Sprintf("k%04d", i); key < from || key >= to {
			r := withLease(w.Int64N(3), put(key, strings.Repeat("v", w.IntN(4)*w.IntN(100))))
			r.Put.PrevKV = w.IntN(2) == 0
			ops = append(ops, r)
		}
	}
	ops = append(ops, del(from, to), del(from+"0", to), w.list(), w.list(), w.list())
	w.Shuffle(len(ops), func(i, j int) { ops[i], ops[j] = ops[j], ops[i] })
	half := len(ops) / 2
	return markLarge(txn(Txn{Success: append(ops[:half:half], txn(Txn{Success: ops[half:]}))}))
}

func (w *longListWorkload) next() []Request {
	switch lease := 1 + w.Int64N(2); w.IntN(16) {
	case 0:
		return []Request{timeToLive(lease), {Op: OpLeases}, grant(0, 60)}
	case 1:
		return []Request{revoke(lease), grant(lease, 60)}
	case 2:
		return []Request{{Op: OpCompact, Revision: w.revision - 2}, w.list()}
	case 3:
		return splitRequest(1, w.writes(), 3000)
	}
	return []Request{w.writes()}
}

// runLongListWorkload applies every command twice to a new store, and passes it to each with its
// response. It returns a digest of all responses and of the store's hash after each.
func runLongListWorkload(limits Limits, each func(seq uint64, command, response []byte)) digest {
	s, w := New(limits), longListWorkload{Rand: rand.New(rand.NewPCG(1, 2))}
	requests := []Request{setLevel(LargeLevel), grant(1, 60), grant(2, 60)}
	var all digest
	for seq := uint64(1); seq <= 200; seq++ {
		w.revision = s.revision
		if len(requests) == 0 {
			requests = w.next()
		}
		command := AppendRequest(nil, &requests[0])
		requests = requests[1:]
		for range 2 {
			response := s.ApplyOnce(1, seq, command, nil)
			all = all.addBytes(response).addUint64(s.Hash())
			each(seq, command, response)
		}
	}
	each(0, nil, s.AppendState(nil))
	return all
}

func TestLongResponsesHaveTheSameDigestsAsInRelease04(t *testing.T) {
	limits := Limits{ReplyBytes: 512}
	var replicas []boundedReplica
	for _, sharedBytes := range []int64{0, 40_000, math.MaxInt64} {
		replicas = append(replicas,
			boundedReplica{New(limits), responseBound{sharedBytes: sharedBytes, sortBatch: 50}})
	}
	all := runLongListWorkload(limits, func(seq uint64, command, response []byte) {
		for _, r := range replicas {
			if seq == 0 {
				require.Equal(t, response, r.AppendState(nil))
			} else {
				r.apply(t, seq, command, response)
			}
		}
	})
	require.Equal(t, digest(0x2532b27aacfc505b), all, "release 0.4 computes this value")
}

func allocatedBytes(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestUnwantedResponseTakesNoMemoryPerPair(t *testing.T) {
	const keys = 20_000
	s := numberedStore(t, keys)
	r := txn(Txn{Success: append(slices.Repeat([]Request{get("k", "l")}, 20), put("marker", ""))})
	command := AppendRequest(nil, &r)
	require.Less(t, allocatedBytes(func() { s.ApplyShared(1, 1, command, nil, 0) }), uint64(2*keys))
}

func TestSharedResponseOutlivesItsCommandAndCopiesNoValues(t *testing.T) {
	s, value := New(Limits{}), strings.Repeat("v", 1<<20)
	do(t, s, put("a", value))
	r := txn(Txn{Success: append(slices.Repeat([]Request{get("a", "b")}, 20), del("a", ""))})
	command := AppendRequest(nil, &r)
	want := s.Clone().Apply(command, nil)
	var shared *Response
	require.Less(t, allocatedBytes(func() { _, shared = s.ApplyShared(1, 1, command, nil, 1<<30) }),
		uint64(len(value)/8))
	clear(command)
	do(t, s, txn(Txn{Success: []Request{put("a", "1"), get("a", "")}}))
	do(t, s, Request{Op: OpCompact, Revision: s.revision})
	require.True(t, slices.Equal(want, AppendResponse(nil, shared)))
}
