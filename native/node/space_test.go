package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// doRequest executes a command on a node, and returns the response.
func doRequest(t *testing.T, n *Node, r kv.Request) (out kv.Response) {
	t.Helper()
	b, err := n.Do(t.Context(), encode(r))
	require.NoError(t, err)
	require.NoError(t, kv.DecodeResponse(b, &out))
	return out
}

func putOfSize(key string, size int) kv.Request {
	return kv.Request{Op: kv.OpPut, Put: kv.Put{
		Key: []byte(key), Value: []byte(strings.Repeat("v", size))}}
}

// TestExhaustedQuotaStopsWritesOnAllNodes gives the nodes different quotas. The node with the
// smaller quota raises an alarm, which all nodes obey until it is cleared.
func TestExhaustedQuotaStopsWritesOnAllNodes(t *testing.T) {
	t.Parallel()
	quota := map[paxos.NodeID]int64{1: 11_000, 2: 0, 3: -1}
	c := newCluster(t, 3, func(c *Config) { c.QuotaBytes = quota[c.Node] })
	c.startAll()
	c.leader()
	for i := range 9 {
		require.Equal(t, kv.OK, doRequest(t, c.nodes[1], putOfSize(fmt.Sprint(i), 1000)).Code)
	}
	on := kv.Alarms{NoSpace: 1 << 1}
	c.eventually("the alarm", func() bool {
		require.Equal(t, kv.NoSpace, doRequest(t, c.nodes[1], putOfSize("more", 1000)).Code)
		alarms, err := c.nodes[3].readAlarms(t.Context())
		require.NoError(t, err)
		return alarms == on
	})
	grant := kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: 7, TTL: 60}}
	for id, n := range c.nodes {
		require.Equal(t, kv.NoSpace, doRequest(t, n, putOfSize("more", 1)).Code, "node %d", id)
		applied := n.Status().Applied
		require.Equal(t, kv.NoSpace, doRequest(t, n, grant).Code, "node %d", id)
		require.Equal(t, applied, n.Status().Applied, "what is refused costs no slot")
		require.Equal(t, on, n.Status().Store.Alarms)
		c.eventually("the alarm in the log, which is written in the background", func() bool {
			return strings.Contains(c.logs[id].String(), "NOSPACE of node 1")
		})
	}

	worse := kv.Alarms{Corrupt: 1 << 2}
	doRequest(t, c.nodes[2], kv.Request{Op: kv.OpAlarm, Raise: worse})
	require.Equal(t, kv.Corrupt, doRequest(t, c.nodes[2], putOfSize("more", 1)).Code,
		"it goes first")
	doRequest(t, c.nodes[2], kv.Request{Op: kv.OpAlarm, Clear: worse})

	// Free some space. Writes resume when the alarm is cleared.
	all := kv.Delete{Key: []byte{0}, End: []byte{0}}
	gone := doRequest(t, c.nodes[2], kv.Request{Op: kv.OpDelete, Delete: all})
	require.EqualValues(t, 9, gone.Count)
	doRequest(t, c.nodes[2], kv.Request{Op: kv.OpCompact, Revision: gone.Revision})
	require.Equal(t, kv.NoSpace, doRequest(t, c.nodes[2], putOfSize("more", 1)).Code)
	doRequest(t, c.nodes[3], kv.Request{Op: kv.OpAlarm, Clear: on})
	for _, n := range c.nodes {
		require.Equal(t, kv.OK, doRequest(t, n, putOfSize("more", 1000)).Code)
	}
}

// TestRepeatedDivergenceRaisesOneAlarm reports diverged stores repeatedly, as the event loop does.
// The node must propose the alarm only once.
func TestRepeatedDivergenceRaisesOneAlarm(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	c.leader()
	n := c.nodes[1]
	do(t, n, grant(1, 2))
	on := kv.Alarms{Corrupt: 1 << 1}
	n.onStoresDiverged(1 << 1)
	// The store shows the alarm before the status counts its slot. It is the third, after those of
	// the feature level and of the lease.
	c.eventually("the alarm", func() bool {
		s := n.Status()
		return s.Store.Alarms == on && s.Applied >= 3 && s.Applied == s.Chosen
	})
	applied := n.Status().Applied
	n.onStoresDiverged(1 << 1)
	require.Equal(t, kv.Corrupt, doRequest(t, n, putOfSize("k", 1)).Code)
	c.eventually("the status to follow", func() bool { return n.Status().Applied > applied })
	require.Equal(t, applied+1, n.Status().Applied)

	// While the alarm is active, an expired lease is not deleted, and the node does not keep
	// proposing its expiry.
	time.Sleep(3500 * time.Millisecond)
	require.LessOrEqual(t, n.Status().Applied, applied+2)
	require.Equal(t, 1, n.Status().Store.Leases)
	doRequest(t, n, kv.Request{Op: kv.OpAlarm, Clear: on})
	c.eventually("the lease to end", func() bool { return n.Status().Store.Leases == 0 })
}

func TestTraceDescribesAlarmCommandsByAlarmTypeAndNode(t *testing.T) {
	some := kv.Alarms{NoSpace: 0b110, Corrupt: 1 << 9}
	const text = "NOSPACE of node 1, NOSPACE of node 2, CORRUPT of node 9"
	require.Equal(t, "raise "+text,
		storeCodec{}.Describe(encode(kv.Request{Op: kv.OpAlarm, Raise: some})))
	require.Equal(t, "clear "+text,
		storeCodec{}.Describe(encode(kv.Request{Op: kv.OpAlarm, Clear: some})))
}

func TestRepeatedWarningIsLoggedOnceAMinute(t *testing.T) {
	var w warningLimiter
	require.True(t, w.allow(1))
	require.False(t, w.allow(1+alarmWarningInterval))
	require.True(t, w.allow(2+alarmWarningInterval))
	require.False(t, w.allow(3+alarmWarningInterval))
}
