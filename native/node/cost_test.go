package node

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// listingWrite returns a transaction that puts a key, and lists the keys of startWithKeys n times.
func listingWrite(n int) kv.Request {
	list := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte("k"), End: []byte("l")}}
	marker := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("marker")}}
	return kv.Request{Op: kv.OpTxn,
		Txn: &kv.Txn{Success: append(slices.Repeat([]kv.Request{list}, n), marker)}}
}

// startWithKeys starts a cluster that holds 100 keys with values of 3 kB.
func startWithKeys(t *testing.T, size int, change func(*Config)) *cluster {
	c := newCluster(t, size, change)
	c.startAll()
	for i := range 100 {
		do(t, c.nodes[1], put(fmt.Sprint("k", i), strings.Repeat("v", 3000)))
	}
	return c
}

func TestCostLimitAppliesOnlyWhereACommandIsProposed(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 3, func(c *Config) {
		c.MaxWriteWork = time.Millisecond
		if c.Node == 2 {
			c.MaxWriteWork = -1
		}
	})
	strict, costly := c.nodes[1], encode(listingWrite(100))
	require.False(t, strict.Start(costly, new(testWaiter)))
	_, err := strict.Do(t.Context(), costly)
	require.ErrorIs(t, err, ErrTooCostly)
	require.Empty(t, read(t, strict, get("marker")).KVs)
	do(t, strict, encode(listingWrite(1)))

	require.Len(t, do(t, c.nodes[2], costly).Responses[99].KVs, 100)
	c.awaitSameState()
	c.stop(1)
	c.start(1)
	c.awaitSameState()
}

func TestCompareAndSwapDeclaresWorkOnlyIfItMayReturnALargeValue(t *testing.T) {
	t.Parallel()
	n := startWithKeys(t, 1, func(c *Config) {
		c.Limits, c.SegmentBytes = DefaultLimits(), 0
	}).nodes[1]
	do(t, n, put("large", strings.Repeat("v", 1e6)))
	swap := func(key string) []byte {
		return encode(kv.Request{Op: kv.OpTxn, Txn: &kv.Txn{
			Compare: []kv.Compare{{Key: []byte(key), Target: kv.CompareMod}},
			Success: []kv.Request{{Op: kv.OpPut, Put: kv.Put{Key: []byte(key)}}},
			Failure: []kv.Request{{Op: kv.OpRange, Range: kv.Range{Key: []byte(key)}}}}})
	}
	require.True(t, n.canProposeOnFastPath(swap("k1")))
	require.False(t, n.canProposeOnFastPath(swap("large")))
	cost, _, err := n.checkCost(t.Context(), swap("large"))
	require.NoError(t, err)
	require.Greater(t, time.Duration(cost.Work), 400*time.Microsecond)
}

func TestDeletionsAreExemptFromTheLimitOnWork(t *testing.T) {
	t.Parallel()
	n := startWithKeys(t, 1, func(c *Config) { c.MaxWriteWork = 1 }).nodes[1]
	do(t, n, grant(1, 600))
	for i := range 400 {
		do(t, n, encode(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: fmt.Append(nil, i), Lease: 1}}))
	}
	revoke := kv.Request{Op: kv.OpLeaseRevoke, Lease: kv.Lease{ID: 1}}
	require.EqualValues(t, 400, do(t, n, encode(revoke)).Count)
	all := kv.Delete{Key: []byte("k"), End: []byte("l"), PrevKV: true}
	require.Len(t, do(t, n, encode(kv.Request{Op: kv.OpDelete, Delete: all})).KVs, 100)
}

func TestResponseMustFitInTheMemoryLimit(t *testing.T) {
	t.Parallel()
	n := startWithKeys(t, 1, func(c *Config) { c.MemoryBytes = 64 << 20 }).nodes[1]
	_, err := n.Do(t.Context(), encode(listingWrite(100)))
	require.ErrorIs(t, err, ErrTooCostly)

	var shared base.SharedResponse
	ctx := base.WithSender(t.Context(),
		base.Sender{OnShared: func(r base.SharedResponse) { shared = r }})
	_, err = n.Do(ctx, encode(listingWrite(10)))
	require.NoError(t, err)
	require.Len(t, decodeOK(t, shared.Encode()).Responses, 11)
}

func TestResponseThatOutgrewItsEstimateIsDropped(t *testing.T) {
	m, execute := newStore()
	m.costLimits.memoryBytes = 1 << 20
	execute(put("k", strings.Repeat("v", 100_000)))
	e := paxos.Entry{Kind: paxos.Value, Client: 2, Seq: 1, Data: encode(listingWrite(100))}
	require.Equal(t, kv.ReplyGone, responseCode(m.Apply(2, &e, true).Response))
	require.Len(t, decodeOK(t, execute(get("marker"))).KVs, 1)
}

func TestResponseLimitLeavesRoomToDeleteAllKeys(t *testing.T) {
	stats := kv.Stats{Keys: 20e6, Versions: 20e6, Bytes: 200e6}
	require.Greater(t, new(writeCostLimits).responseBytes(&stats), stats.Bytes+310*stats.Keys)
	lifted := writeCostLimits{readWork: -1, memoryBytes: 1 << 20}
	require.Greater(t, 2*lifted.responseBytes(&stats), int64(math.MaxInt64/2))
}

func TestQuotaCountsTheValuesThatPutsKeep(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, func(c *Config) { c.QuotaBytes = 500_000 })
	var again kv.Txn
	for i := range 100 {
		again.Success = append(again.Success,
			kv.Request{Op: kv.OpPut, Put: kv.Put{Key: fmt.Append(nil, "k", i), IgnoreValue: true}})
	}
	require.Equal(t, kv.NoSpace, c.execute(1, encode(kv.Request{Op: kv.OpTxn, Txn: &again})).Code)
}
