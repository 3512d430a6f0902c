package node

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
)

// read performs a linearizable read.
func read(t *testing.T, n *Node, command []byte) kv.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	b, err := n.Read(ctx, command)
	require.NoError(t, err)
	return decodeOK(t, b)
}

func TestReadOnAnyNodeSeesAcknowledgedWritesAndUsesNoSlot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	for i := range 30 {
		writer, reader := c.nodes[paxos.NodeID(1+i%3)], c.nodes[paxos.NodeID(1+(i/3)%3)]
		key := fmt.Sprint(i)
		do(t, writer, put(key, "v"))
		require.Len(t, read(t, reader, get(key)).KVs, 1)
	}
	c.awaitSameState() // a follower may learn of the last write before the leader reports it
	before := c.nodes[leader].Status()
	for _, n := range c.nodes {
		for range 20 {
			read(t, n, get("0"))
		}
	}
	after := c.nodes[leader].Status()
	if before.Ballot == after.Ballot {
		require.Equal(t, before.Chosen, after.Chosen)
	}
}

func TestConcurrentReadsAreAllAnswered(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	var all sync.WaitGroup
	for i := range 24 {
		all.Go(func() {
			for range 20 {
				b, err := c.nodes[paxos.NodeID(1+i%3)].Read(t.Context(), get("a"))
				if err != nil {
					t.Error(err)
					return
				}
				if len(decodeOK(t, b).KVs) != 1 {
					t.Error("a read is older than its arrival")
				}
			}
		})
	}
	all.Wait()
}

func TestLeaderWithoutAQuorumAnswersNoRead(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	for id := range c.peers {
		if id != leader {
			c.stop(id)
		}
	}
	_, err := c.nodes[leader].Read(t.Context(), get("a"))
	require.ErrorIs(t, err, ErrNoLeader)
	local, err := c.nodes[leader].ReadLocal(get("a"))
	require.NoError(t, err)
	require.Len(t, decodeOK(t, local).KVs, 1, "its own state it may tell")
}

func TestReadsContinueAfterALeaderChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	c.stop(leader)
	for id, n := range c.nodes {
		c.eventually("a read to be answered", func() bool {
			b, err := n.Read(t.Context(), get("a"))
			if err != nil {
				require.ErrorIs(t, err, ErrNoLeader, id)
				return false
			}
			require.Len(t, decodeOK(t, b).KVs, 1)
			return true
		})
	}
}

func TestReadEndsOnCancellationOrShutdown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := c.nodes[1].Read(ctx, get("a"))
	require.ErrorIs(t, err, context.DeadlineExceeded)
	result := make(chan error, 1)
	n := c.nodes[1]
	go func() {
		_, err := n.Read(context.Background(), get("a"))
		result <- err
	}()
	c.eventually("the read to wait", func() bool { return n.pendingReads() == 1 })
	c.stop(1)
	require.ErrorIs(t, <-result, ErrStopped)
	_, err = n.Read(t.Context(), get("a"))
	require.ErrorIs(t, err, ErrStopped)
}
