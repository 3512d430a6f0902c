package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestFormerLeaderKeepsServingAfterLeadershipTransfer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	c.nodes[leader].HandOver(ctx)
	require.NoError(t, ctx.Err())
	s := c.nodes[leader].Status()
	require.NotEqual(t, paxos.Leader, s.Role)
	do(t, c.nodes[leader], put("a", "2"))
	c.nodes[leader].Settle(ctx)
	require.NoError(t, ctx.Err())
}

func TestLeadershipHandOverReturnsAtOnceIfImpossible(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	quick := func(what string, n *Node) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		n.HandOver(ctx)
		require.NoError(t, ctx.Err(), what)
	}
	c.start(1)
	quick("before genesis", c.nodes[1])
	c.start(2, 3)
	leader := c.leader()
	follower := leader%3 + 1
	quick("a follower", c.nodes[follower])
	c.stop(follower)
	c.stop(6 - leader - follower)
	quick("a leader without others", c.nodes[leader])
	n := c.nodes[leader]
	c.stop(leader)
	quick("a node that has stopped", n)

	alone := newCluster(t, 1, nil)
	alone.start(1)
	alone.leader()
	quick("one node", alone.nodes[1])
	do(t, alone.nodes[1], put("a", "1"))
}

func TestDrainingANodeWaitsForRequestsInFlight(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1)
	result := make(chan error, 1)
	go func() {
		_, err := c.nodes[1].Do(context.Background(), put("a", "1"))
		result <- err
	}()
	c.eventually("the command to wait", func() bool { return c.nodes[1].pendingCommands() == 1 })
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	c.nodes[1].Settle(ctx)
	require.True(t, errors.Is(ctx.Err(), context.DeadlineExceeded))
	require.Error(t, <-result)
}
