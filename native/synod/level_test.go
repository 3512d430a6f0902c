package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// runLevel runs `synod level` against a node, and returns all of its output and its exit code.
func (c *processCluster) runLevel(number int, args ...string) (string, int) {
	out, log, code := run(c.t, append(append([]string{"level"}, args...), "--endpoint",
		c.addrs[number-1].client)...)
	return out + log, code
}

// awaitLevelOutput repeats `synod level` until its output contains a text.
func (c *processCluster) awaitLevelOutput(number int, text string, args ...string) {
	c.t.Helper()
	c.eventually("`synod level` to print "+text, func() bool {
		out, _ := c.runLevel(number, args...)
		return strings.Contains(out, text)
	})
}

func TestFeatureLevelCanBeRaisedOnlyWhileAllVotersRun(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms")
	c.startAll()
	put(t, c.client(3), "k", "v")
	require.NoError(t, c.stop(3))
	put(t, c.client(1), "k", "v")
	for level, want := range map[string]struct {
		code int
		text string
	}{
		"4":   {cli.ExitUnmet, "node 3 is not connected"},
		"999": {cli.ExitUnmet, "does not support feature level 999"},
		"0":   {cli.ExitBad, "invalid level"},
		"max": {cli.ExitBad, "invalid level"},
	} {
		out, code := c.runLevel(1, "raise", level)
		require.Equal(t, want.code, code, out)
		require.Contains(t, out, want.text)
	}
	out, _ := c.runLevel(1, "--json")
	require.JSONEq(t, fmt.Sprintf(`{"level": 0, "max_level": %d}`, kv.Level), out)

	c.start(3)
	c.awaitLevelOutput(1, "cannot downgrade", "raise", "4")
	c.awaitLevelOutput(3, "feature level 4;")
	out, code := c.runLevel(3, "raise", "2")
	require.Zero(t, code, out)
	require.Contains(t, out, "feature level 4;")
}

func TestSizeLimitRaisesTheFeatureLevelOnlyRightAfterARestore(t *testing.T) {
	t.Parallel()
	for firstLimit, want := range map[string]string{"1024": "level 4;", "128": "level 2;"} {
		c := newProcessCluster(t)
		_, log, code := run(t, "restore", etcdSnapshotPath(t), "--data-dir", c.dataDir(1),
			"--cluster", "test")
		require.Zero(t, code, log)
		for _, limit := range []string{firstLimit, "1024"} {
			c.start(1, "--max-txn-ops", limit)
			put(t, c.client(1), "k", "v")
			c.awaitLevelOutput(1, want)
			require.NoError(t, c.stop(1))
		}
	}
}
