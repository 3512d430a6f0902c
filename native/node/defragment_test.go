package node

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestDefragmentReturnsWhenHistoryAndOldFilesAreGone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(c *Config) { c.SegmentBytes, c.SnapshotBytes = 64<<10, 200<<10 })
	c.startAll()
	n := c.nodes[c.leader()]
	for range 200 {
		do(t, n, put("a", strings.Repeat("v", 3000)))
	}
	revision := do(t, n, put("a", "last")).Revision
	require.Greater(t, n.engine.LogStatus().Files, 2)
	do(t, n, compactCommand(revision))
	var callers sync.WaitGroup
	for range 3 {
		callers.Go(func() { assert.NoError(t, n.Defragment(t.Context())) })
	}
	callers.Wait()
	require.LessOrEqual(t, n.Stats().Versions, int64(2))
	require.LessOrEqual(t, n.engine.LogStatus().Files, 2)
	require.Len(t, c.snapshotFiles(1), 1)
	file, err := os.Stat(c.snapshotFiles(1)[0])
	require.NoError(t, err)
	require.Less(t, file.Size(), int64(30<<10))

	c.stop(1)
	require.ErrorIs(t, n.Defragment(t.Context()), ErrStopped)
	c.start(1)
	n = c.nodes[c.leader()]
	require.Equal(t, "last", string(do(t, n, get("a")).KVs[0].Value))
	require.NoError(t, n.Defragment(t.Context()))
}

// defragment makes a node replace its log with a snapshot. It first waits for the node to catch up.
func (c *cluster) defragment(id paxos.NodeID) {
	c.t.Helper()
	n := c.nodes[id]
	c.eventually("the node to be ready", func() bool { return n.Status().Ready })
	// Node.Defragment would also wait until the memory of all parallel tests has been released.
	require.NoError(c.t, n.engine.Rewrite(c.t.Context()))
}
