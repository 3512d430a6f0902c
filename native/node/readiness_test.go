package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/datafile"
)

func (c *cluster) isIncomplete(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, datafile.Incomplete))
	return err == nil
}

func TestNodeIsNotReadyUntilTheClusterHasBootstrapped(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1)
	_, err := c.nodes[1].ReadLocal(get("a"))
	require.ErrorIs(t, err, ErrNotReady)
	require.ErrorIs(t, err, ErrNoLeader, "who waits for a leader goes on waiting")
	require.False(t, c.nodes[1].Status().Ready)
	_, err = c.nodes[1].Read(t.Context(), get("a"))
	require.ErrorIs(t, err, ErrNotReady)
	c.start(2, 3)
	c.leader()
	c.eventually("it to be ready", func() bool { return c.nodes[1].Status().Ready })
	_, err = c.nodes[1].ReadLocal(get("a"))
	require.NoError(t, err)
	c.eventually("the disk to count as complete", func() bool { return !c.isIncomplete(c.dir(1)) })
}

func TestWipedNodeIsNotReadyBeforeItHasCaughtUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	wiped := leader%3 + 1
	other := 6 - leader - wiped
	c.stop(wiped)
	require.NoError(t, os.RemoveAll(c.dir(wiped)))
	c.stop(other)
	c.start(wiped) // it learns which cluster it belongs to, but there is no leader
	c.eventually("it to know the cluster", func() bool { return c.bootstrapped(wiped) })
	for range 2 {
		_, err := c.nodes[wiped].ReadLocal(get("a"))
		require.ErrorIs(t, err, ErrNotReady)
		c.stop(wiped)
		c.start(wiped) // another restart does not make it ready
	}
	c.start(other)
	c.leader()
	c.eventually("it to be ready", func() bool { return c.nodes[wiped].Status().Ready })
	b, err := c.nodes[wiped].ReadLocal(get("a"))
	require.NoError(t, err)
	require.Len(t, decodeOK(t, b).KVs, 1, "ready means that it has what there was")
}

func TestNodeWithDataServesLocalReadsWithoutALeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	do(t, c.nodes[leader], put("b", "1")) // this put's record says that the first put is chosen
	c.eventually("the disk to count as complete", func() bool {
		return !c.isIncomplete(c.dir(leader))
	})
	for id := range c.peers {
		c.stop(id)
	}
	c.start(leader)
	b, err := c.nodes[leader].ReadLocal(get("a"))
	require.NoError(t, err)
	require.Len(t, decodeOK(t, b).KVs, 1)
}

func TestRestartedNodeStreamsChangesOnlyAfterCatchingUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	do(t, c.nodes[3], put("a", "1"))
	c.eventually("the disk to count as complete", func() bool { return !c.isIncomplete(c.dir(3)) })
	c.stop(3)
	missed := do(t, c.nodes[1], put("a", "2")).Revision
	c.stop(1)
	c.stop(2)
	c.start(3)
	n := c.nodes[3]
	require.False(t, n.CaughtUp())

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	first := make(chan int64, 1)
	go func() {
		defer close(first)
		for err := ErrNotReady; errors.Is(err, ErrNotReady); {
			err = n.Follow(ctx, func(s *kv.Store) {
				if ctx.Err() == nil {
					first <- s.Stats().Revision
					cancel()
				}
			})
		}
	}()
	c.start(1, 2)
	require.GreaterOrEqual(t, <-first, missed)
	for _, n := range c.nodes {
		c.eventually("every node to catch up, even without a client", n.CaughtUp)
	}
}
