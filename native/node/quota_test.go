package node

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/datafile"
)

func TestMemoryLimitLowersTheQuota(t *testing.T) {
	for _, c := range []struct{ configured, memory, want int64 }{
		{2 << 30, 0, 2 << 30}, {-1, 0, -1}, {2 << 30, 16 << 30, 2 << 30},
		{2 << 30, 1408 << 20, 512 << 20}, {-1, 1408 << 20, 512 << 20}, {2 << 30, 100 << 20,
			10 << 20},
	} {
		var q storeSizeQuota
		q.setLimits(c.configured, c.memory)
		require.Equal(t, c.want, q.effectiveBytes, c)
	}
}

func TestQuotaCountsOverheadExceptForDataOfOlderReleases(t *testing.T) {
	t.Parallel()
	const quota = 20_000
	limit := int64(quota)
	c := newCluster(t, 1, func(c *Config) { c.QuotaBytes = limit })
	restart := func(bytes int64) *Node {
		c.stop(1)
		limit = bytes
		c.start(1)
		c.eventually("the node to catch up", c.nodes[1].engine.CaughtUp)
		return c.nodes[1]
	}
	fill := func() (versions int) {
		for versions < 1000 && c.execute(1, put("k", fmt.Sprint(versions%10))).Code == kv.OK {
			versions++
		}
		c.execute(1, encode(kv.Request{Op: kv.OpAlarm, Clear: kv.Alarms{NoSpace: 1 << 1}}))
		return versions
	}
	c.start(1)
	c.eventually("the node to catch up", c.nodes[1].engine.CaughtUp)
	require.InDelta(t, quota/versionOverheadBytes, fill(), 15)
	restart(quota / 2)
	require.Zero(t, fill(), "a restart does not bring the old accounting back")

	// Remove the file that lists the processes that wrote the log, so that the directory seems to
	// come from an earlier release.
	require.NoError(t, os.Remove(filepath.Join(c.dir(1), datafile.Writers)))
	n := restart(quota / 2)
	require.Equal(t, 1000, fill())
	stats := n.Stats()
	require.True(t, n.quota.usesLegacyAccounting(&stats))
	c.awaitLog(1, "only keys and values are counted")

	c.execute(1, compactCommand(stats.Revision))
	require.NoError(t, n.AwaitCompaction(t.Context()))
	require.InDelta(t, quota/2/versionOverheadBytes, fill(), 15)
}

func TestEtcdSizeMetricsReachTheQuotaWhenWritesStop(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.QuotaBytes = 10_000 })
	c.start(1)
	n := c.nodes[1]
	c.eventually("the node to catch up", n.engine.CaughtUp)
	for i := 0; c.execute(1, put(fmt.Sprint(i), "v")).Code == kv.OK; i++ {
		require.Less(t, i, 1000, "the store never fills")
	}

	// etcdDatabaseQuotaLowSpace fires at 95%.
	quota := metricOf(t, n, "etcd_server_quota_backend_bytes")
	require.InEpsilon(t, quota, metricOf(t, n, "etcd_mvcc_db_total_size_in_bytes"), 0.05)
	require.InEpsilon(t, quota, metricOf(t, n, "etcd_mvcc_db_total_size_in_use_in_bytes"), 0.05)
}

// startLongCompaction starts a node, fills 80% of its quota with history, and compacts all of that.
// The compaction needs many rounds of commands to free so many versions.
func startLongCompaction(t *testing.T, quota int, election time.Duration) (*cluster, *Node) {
	c := newCluster(t, 1, func(c *Config) {
		c.QuotaBytes = int64(quota)
		c.Limits = DefaultLimits()
		c.SegmentBytes = 0
		c.Election = election
	})
	c.start(1)
	n := c.nodes[1]
	c.eventually("the node to catch up", n.engine.CaughtUp)

	var puts kv.Txn
	for i := range 100 {
		puts.Success = append(puts.Success, putOfSize(fmt.Sprint(i), 1))
	}
	var last kv.Response
	for range quota * 8 / 10 / (100 * versionOverheadBytes) {
		last = doRequest(t, n, kv.Request{Op: kv.OpTxn, Txn: &puts})
		require.Equal(t, kv.OK, last.Code)
	}

	doRequest(t, n, kv.Request{Op: kv.OpCompact, Revision: last.Revision})
	return c, n
}

func TestWriteWaitsForACompactionInsteadOfRaisingAnAlarm(t *testing.T) {
	t.Parallel()
	const quota = 1 << 20
	_, n := startLongCompaction(t, quota, time.Minute)
	require.Equal(t, kv.OK, doRequest(t, n, putOfSize("large", quota*8/10)).Code)
	require.Zero(t, n.Stats().Alarms)
}

func TestWriteThatACompactionOutlastsRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	const quota = 16 << 20
	c, n := startLongCompaction(t, quota, 10*time.Millisecond)

	// A command that keeps this much of a stored value fits only at the end of the compaction.
	command := kv.AppendRequest(nil, new(putOfSize("large", 1)))
	c.eventually("the write to fit", func() bool {
		refusal, err := n.refuseIfNoSpace(t.Context(), command, quota*9/10)
		return err == nil && refusal == nil
	})
	require.Zero(t, n.Stats().Alarms)

	c.eventually("a write that never fits to raise the alarm", func() bool {
		refusal, _ := n.refuseIfNoSpace(t.Context(), command, quota*2)
		return refusal != nil && n.Stats().Alarms.NoSpace != 0
	})
}
