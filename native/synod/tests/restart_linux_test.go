package tests

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// failLogs makes the writes of the given nodes fail, and returns when their logs have failed.
func (c *processCluster) failLogs(nodes ...int) (ends []func()) {
	for _, n := range nodes {
		ends = append(ends, c.disturbWrites(n, "error=EIO"))
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	_, _ = c.client(1).Put(ctx, "during", "v") // it fails unless a quorum can write
	for _, n := range nodes {
		c.awaitHealthText(n, "cannot write its log")
	}
	return ends
}

func TestAllNodesReturnByThemselvesAfterAWriteError(t *testing.T) {
	testenv.Slow(t)
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	put(t, c.client(1), "kept", "v")
	for _, end := range c.failLogs(1, 2, 3) {
		end()
	}
	c.awaitHealthy()
	for n := 1; n <= 3; n++ {
		put(t, c.client(n), "later", "v")
		got, err := c.client(n).Get(t.Context(), "kept")
		require.NoError(t, err)
		require.EqualValues(t, 1, got.Count)
		require.Positive(t,
			numberAfter(t, "synod_write_error_restarts_total", c.httpGet(n, "/metrics")))
	}
	require.NoError(t, c.stop(1))
}

func TestFailedRestartIsRetriedButOnlyWithTheSameDisk(t *testing.T) {
	testenv.Slow(t)
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	awaitLog := func(text string) {
		c.eventually(text, func() bool { return strings.Contains(c.nodes[2].log.String(), text) })
	}
	// The node's check passes, but no start can open this lock file.
	dir := c.dataDir(3)
	c.eventually("the lock file to be replaced", func() bool {
		return os.Remove(dir+"/LOCK") == nil && os.Mkdir(dir+"/LOCK", 0o700) == nil
	})
	c.failLogs(3)[0]()
	awaitLog("cannot restart yet")
	require.NoError(t, os.Rename(dir, dir+".moved"))
	awaitLog("is not a node's data directory")
	require.NoDirExists(t, dir)
	require.NoError(t, os.Remove(dir+".moved/LOCK"))
	require.NoError(t, os.Rename(dir+".moved", dir))
	c.awaitHealthy()
}
