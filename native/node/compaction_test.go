package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// simulateCompactions simulates one new revision per minute for several hours, starting in minute
// 0. It returns the minute and revision of each compaction. The argument leads is the minute in
// which the node becomes the leader.
func simulateCompactions(s compactionSchedule, hours, leads int) map[int]int64 {
	asked := map[int]int64{}
	for minute := range hours * 60 {
		now := paxos.Time(minute) * paxos.Time(time.Minute)
		if rev := s.dueRevision(now, int64(minute)+1, minute >= leads); rev > 0 {
			asked[minute] = rev
		}
	}
	return asked
}

func TestPeriodicCompactionKeepsHistoryAsEtcdDoes(t *testing.T) {
	s := newCompactionSchedule(&Config{KeepFor: time.Hour}, 0)
	require.Equal(t, map[int]int64{60: 1, 120: 61, 180: 121}, simulateCompactions(s, 4, 0),
		"each hour, what was an hour ago")
	s = newCompactionSchedule(&Config{KeepFor: 3 * time.Hour}, 0)
	require.Equal(t, map[int]int64{180: 1, 240: 61, 300: 121}, simulateCompactions(s, 6, 0),
		"a longer time moves on hour by hour")
	s = newCompactionSchedule(&Config{KeepFor: 20 * time.Minute}, 0)
	require.Equal(t, map[int]int64{46: 27, 66: 47, 86: 67, 106: 87},
		simulateCompactions(s, 2, 45), "a new leader knows what was before it led")
	require.Empty(t, simulateCompactions(newCompactionSchedule(&Config{}, 0), 9, 0))
}

func TestRevisionCompactionKeepsTheConfiguredCount(t *testing.T) {
	s := newCompactionSchedule(&Config{KeepRevisions: 52}, 0)
	require.Equal(t, map[int]int64{55: 4}, simulateCompactions(s, 1, 0))
}

// TestCompactionFreesOldVersionsWithoutClientWrites compacts more old versions than the clients'
// commands free as a side effect. The leader must propose commands to free the rest.
func TestCompactionFreesOldVersionsWithoutClientWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { c.KeepRevisions = 10 })
	c.startAll()
	n := c.nodes[c.leader()]
	const ops = 100
	before := n.Status().Chosen
	for range 50 {
		txn := kv.Txn{}
		for i := range ops {
			key := fmt.Appendf(nil, "k%d", i)
			txn.Success = append(txn.Success, kv.Request{Op: kv.OpPut, Put: kv.Put{Key: key}})
		}
		do(t, n, encode(kv.Request{Op: kv.OpTxn, Txn: &txn}))
	}
	do(t, n, compactCommand(n.Status().Store.Revision))
	c.eventually("all nodes to have freed what is old", func() bool {
		for _, n := range c.nodes {
			if n.Status().Store.Versions > 2*ops {
				return false
			}
		}
		return true
	})
	require.Less(t, n.Status().Chosen-before, paxos.Slot(50+50*ops/64+2*compactionSweepsPerBatch),
		"no more commands than it takes")
}
