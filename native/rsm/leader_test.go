package rsm

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLeaderTaskRunsOnlyOnTheCurrentLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	var running atomic.Int64 // a bit for each node
	ended := make(chan error, 3)
	for node, g := range c.groups {
		go func() {
			ended <- g.WhileLeader(t.Context(), func(ctx context.Context) error {
				running.Add(1 << node)
				defer running.Add(-1 << node)
				<-ctx.Done()
				return ctx.Err()
			})
		}()
	}
	for _, node := range []int{2, 3, 2, 2, 1} {
		c.eventually(func() bool {
			return c.groups[1].TransferLeadership(t.Context(), node) == nil &&
				running.Load() == 1<<node
		})
	}
	c.do(1, "kept")
	c.stop(2)
	c.stop(3)
	c.eventually(func() bool { return running.Load() == 0 }) // node 1 has lost its majority

	g := c.groups[1]
	require.NoError(t, g.ReadStale(t.Context(), func() { require.Len(t, c.lists[1].lines, 1) }))
	c.stop(1)
	for range 3 {
		require.ErrorIs(t, <-ended, ErrStopped)
	}
	require.ErrorIs(t, g.ReadStale(t.Context(), t.Fail), ErrStopped)

	c.start(1)
	var lines []string
	require.NoError(t, c.groups[1].ReadStale(t.Context(), func() { lines = c.lists[1].lines }))
	require.Equal(t, []string{"kept"}, lines)
}

func TestLeaderTaskRestartsAfterAnError(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	calls := 0
	require.ErrorIs(t, c.groups[1].WhileLeader(ctx, func(context.Context) error {
		calls++
		if calls == 2 {
			cancel()
		}
		return errors.New("failed")
	}), context.Canceled)
	require.Equal(t, 2, calls)
}
