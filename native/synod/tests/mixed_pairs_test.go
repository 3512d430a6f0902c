package tests

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// distantPeers is like relayedPeers, but its relays are slow enough for a leader to share its
// votes. They drop the messages of the node whose number is stored in muted.
func (c *processCluster) distantPeers(from int, muted *atomic.Int32) string {
	var peers []string
	for to := 1; to <= clusterSize; to++ {
		peers = append(peers, fmt.Sprint(to, "=", startRelay(c.t, c.addrs[to-1].peer, func() bool {
			time.Sleep(5 * time.Millisecond)
			return from != to && from != int(muted.Load())
		})))
	}
	return "--peers=" + strings.Join(peers, ",")
}

func TestLeaderOnThePreviousReleaseKeepsAWriteCommittedByAFollower(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newProcessCluster(t)
	c.programs[2] = old
	var muted atomic.Int32
	for n := 1; n <= clusterSize; n++ {
		c.start(n, c.distantPeers(n, &muted))
	}
	put(t, c.client(3), "k", "before")
	c.kill(3)

	clients := [...]*clientv3.Client{1: c.client(1), 2: c.client(2), 3: c.client(3)}
	valueAt := func(n int, options ...clientv3.OpOption) (value string) {
		retry(t, func(ctx context.Context) error {
			got, err := clients[n].Get(ctx, "k", options...)
			if err == nil {
				value = string(got.Kvs[0].Value)
			}
			return err
		})
		return value
	}
	// On a busy machine, the leader may step down before it proposes the write, so try again.
	var leader, follower int
	var value string
	c.eventually("a follower to get ahead of its leader", func() bool {
		muted.Store(0)
		leader = c.leader()
		follower, value = 3-leader, value+"x"
		valueAt(follower) // the leader shares its votes only with a follower that has clients
		muted.Store(int32(follower))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := clients[leader].Put(ctx, "k", value)
		require.Error(t, err)
		return valueAt(follower, clientv3.WithSerializable()) == value
	})
	require.NotEqual(t, value, valueAt(leader, clientv3.WithSerializable()))

	report, lines := runTrace(t, 1, "--endpoint="+c.addrs[leader-1].client) // node 3 is missing
	require.Contains(t, lines, `"voted"`)
	require.NotEmpty(t, report.Nodes)
	for _, n := range report.Nodes {
		out, log, _ := run(t, "replay", n.Inputs)
		require.Contains(t, out, "each as recorded", log)
	}
	c.kill(leader)
	c.kill(follower)

	c.programs = [clusterSize]string{old, old, old}
	c.start(leader)
	c.start(3)
	require.Equal(t, value, valueAt(3))
	c.start(follower)
	require.Equal(t, value, valueAt(follower))
}
