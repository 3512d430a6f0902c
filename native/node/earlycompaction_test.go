package node

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

func TestEarlyCompactionDiscardsNoMoreThanItMust(t *testing.T) {
	store, random := kv.New(storeLimits), rand.New(rand.NewPCG(1, 2))
	store.Apply(encode(kv.Request{Op: kv.OpLevel, Level: baseFeatureLevel}), nil)
	for range 100 {
		key := strconv.Itoa(random.IntN(8))
		store.Apply(put(key, strings.Repeat("v", random.IntN(500))), nil)
		if random.IntN(4) == 0 {
			deletion := kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: []byte(key)}}
			store.Apply(encode(deletion), nil)
		}
	}
	sizeAfter := func(revision int64) int64 {
		s := store.Clone()
		for s.Apply(compactCommand(revision), nil); s.Sweeping(); {
			s.Apply(compactCommand(revision), nil)
		}
		return QuotaNeeded(s.Stats())
	}
	last := store.Stats().Revision
	for target := sizeAfter(last) + 1; target < sizeAfter(1); target += 997 {
		revision, suffices := planCompaction(store, target, last)
		require.True(t, suffices)
		require.Less(t, sizeAfter(revision), target)
		require.GreaterOrEqual(t, sizeAfter(revision-1), target)

		partial, suffices := planCompaction(store, target, revision-1)
		require.False(t, suffices)
		require.Less(t, partial, revision)
	}
	revision, _ := planCompaction(store, sizeAfter(last), last)
	require.Zero(t, revision, "live data fills the store")
}

// The store gets one revision in each second of running time.
func TestMinimumHoldsAcrossRestarts(t *testing.T) {
	const second, uptime = paxos.Time(time.Second), 170
	for _, c := range []Config{{}, {KeepFor: 24 * time.Hour}, {KeepRevisions: 1 << 30}} {
		c.KeepAtLeast = 10 * time.Minute
		var ages []revisionAge
		for revision := int64(0); revision < 3000; {
			s := newCompactionSchedule(&c, 0)
			s.resume(0, ages, revision)
			for i := range paxos.Time(uptime) {
				revision++
				require.Zero(t, s.dueRevision(i*second, revision, true))
				oldEnough := s.sampleRecent(i*second, revision)
				require.LessOrEqual(t, oldEnough, max(revision-600, 0))
				require.Greater(t, oldEnough, revision-620)
				require.LessOrEqual(t, s.ageOf(1, i*second), paxos.Time(revision)*second)
			}
			ages = s.ages(uptime * second)
		}
	}
}

// rewriteUntilFull rewrites one key until the store uses a share of the quota, or refuses.
func (c *cluster) rewriteUntilFull(n *Node, share float64) {
	for s := n.Stats(); !n.quota.exceeds(&s, share) && s.Alarms.NoSpace == 0; s = n.Stats() {
		c.execute(n.cfg.Node, put("k", strings.Repeat("v", 200)))
	}
}

// ageHistory makes a node's whole history as old as its minimum.
func ageHistory(n *Node) {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	s := &n.machine.compactor.schedule
	s.recent = revisionSamples{{n.Stats().Revision, n.cfg.Now() - s.keepAtLeast}}
}

func TestOldHistoryGivesWayAtTheSmallestQuota(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) {
		c.QuotaBytes, c.KeepAtLeast = 10_000*int64(4-c.Node), time.Hour
	})
	c.startAll()
	n := c.nodes[3]
	do(t, n, put("k", "v"))
	horizon := n.CompactionHorizon
	require.Zero(t, horizon())
	recovered := func() bool {
		s := n.Stats()
		return s.Alarms.NoSpace == 0 && !n.quota.exceeds(&s, alarmClearingShare)
	}

	c.rewriteUntilFull(n, 2)
	require.NotZero(t, n.Stats().Alarms.NoSpace)
	require.Negative(t, n.Stats().CompactRevision, "all history is too young")
	ageHistory(n)
	c.eventually("the end of the alarm", recovered)
	require.Greater(t, QuotaNeeded(n.Stats()), int64(7500))
	c.awaitLog(3, "oldest history early")

	first := n.Stats().CompactRevision
	c.rewriteUntilFull(n, 0.9)
	require.True(t, n.engine.Conditions().Has(health.HistoryGivesWay))
	require.Equal(t, first, n.Stats().CompactRevision)
	require.Equal(t, first, horizon(), "a watch may move for as long as its history exists")
	do(t, n, put("k", strings.Repeat("v", 450)))
	c.eventually("a compaction without an alarm", recovered)
}
