package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

func TestOnlyAnAlarmForTheOwnQuotaIsCleared(t *testing.T) {
	t.Parallel()
	restart := func(_ *testing.T, c *cluster) { c.stop(1); c.start(1) }
	snapshot := func(t *testing.T, c *cluster) {
		require.NoError(t, c.nodes[1].engine.Snapshot(t.Context()))
	}
	send := func(command []byte) func(*testing.T, *cluster) {
		return func(t *testing.T, c *cluster) { do(t, c.nodes[1], command) }
	}
	own, noop := noSpaceOf(1), send(noopCommand)
	raise := send(encode(kv.Request{Op: kv.OpAlarm, Raise: own}))
	disarm := send(encode(kv.Request{Op: kv.OpAlarm, Clear: own}))
	manual := func(_ *testing.T, c *cluster) { c.adjustConfig = nil }
	type steps []func(*testing.T, *cluster)
	for name, test := range map[string]struct {
		steps steps
		left  kv.Alarms
	}{
		"running":              {},
		"restart":              {steps: steps{restart}},
		"snapshots":            {steps: steps{snapshot, restart, noop, snapshot, restart}},
		"another node":         {steps{send(quotaAlarmCommand(2))}, noSpaceOf(2)},
		"operator":             {steps{disarm, raise, send(quotaAlarmCommand(1))}, own},
		"operator in the log":  {steps{snapshot, disarm, raise, restart}, own},
		"operator in snapshot": {steps{snapshot, disarm, raise, snapshot, restart}, own},
		"manual compaction":    {steps{manual, restart}, own},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, func(c *Config) { c.QuotaBytes, c.KeepFor = 10_000, time.Hour })
			c.startAll()
			c.fillQuota()
			require.False(t, c.nodes[1].quotaAlarmIsOver(), "the store is still full")
			for _, step := range test.steps {
				step(t, c)
			}
			n := c.nodes[1]
			require.NotZero(t, n.Stats().Alarms.NoSpace&own.NoSpace)
			deleteAndCompact(t, n)
			c.eventually("the alarms", func() bool { return n.Stats().Alarms == test.left })
			require.NoError(t, n.clearQuotaAlarm(t.Context()))
			require.Equal(t, test.left, n.Stats().Alarms)
		})
	}
}

func TestAlarmInASnapshotOfUnseenSlotsIsLeftToTheOperator(t *testing.T) {
	for slot, want := range map[paxos.Slot]paxos.Slot{4: 0, 5: 5, 9: 5, 10: 0} {
		a := quotaAlarm{active: true, raisedAt: 5, saved: slotRange{5, 9}}
		a.onSnapshot(1, slot, noSpaceOf(1))
		require.Equal(t, want, a.since(), "slot %d", slot)
	}
}

func TestRemovalOfANodeClearsOnlyItsOwnQuotaAlarm(t *testing.T) {
	t.Parallel()
	for _, dead := range []bool{false, true} {
		c := newCluster(t, 3, nil)
		c.startAll()
		do(t, c.nodes[1], quotaAlarmCommand(1))
		do(t, c.nodes[3], quotaAlarmCommand(3))
		by := c.nodes[3]
		if dead {
			c.stop(3)
			c.leader() // a change that goes to a stopped leader waits for its timeout
			by = c.nodes[1]
		}
		c.eventually("the removal", func() bool {
			_, _ = by.Change(t.Context(), Change{Op: Remove, Node: 3}) // the leader may change
			return c.nodes[1].Status().Era > 1
		})
		c.eventually("the alarm", func() bool { return c.nodes[1].Stats().Alarms == noSpaceOf(1) })
	}
}

// fillQuota writes keys until not even a tiny one fits.
func (c *cluster) fillQuota() {
	for _, size := range []int{1000, 1} {
		for i := 0; ; i++ {
			r := putOfSize(fmt.Sprintf("fill/%d/%d", size, i), size)
			if c.execute(1, encode(r)).Code == kv.NoSpace {
				break
			}
		}
	}
}

func deleteAndCompact(t *testing.T, n *Node) {
	do(t, n, compactCommand(do(t, n, deleteFillKeys()).Revision))
}
