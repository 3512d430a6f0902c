package main

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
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
	c := newProcessCluster(t, "--election", "400ms", "--initial-feature-level", "0")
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
	c.eventually("a healthy status with advice", func() bool {
		out, _, code := run(t, "status", "--endpoint", c.addrs[0].client)
		return code == 0 && strings.Contains(out, "synod level raise 4")
	})
	c.awaitLevelOutput(1, "cannot downgrade", "raise", "4")
	c.awaitLevelOutput(3, "feature level 4;")
	out, code := c.runLevel(3, "raise", "2")
	require.Zero(t, code, out)
	require.Contains(t, out, "feature level 4;")
	out, _, _ = run(t, "status", "--endpoint", c.addrs[0].client)
	require.NotContains(t, out, "synod level raise")
}

func TestInitialFeatureLevelAppliesOnlyRightAfterARestore(t *testing.T) {
	t.Parallel()
	for first, want := range map[string]string{"4": "level 4;", "0": "level 2;"} {
		c := newProcessCluster(t)
		_, log, code := run(t, "restore", etcdSnapshotPath(t), "--data-dir", c.dataDir(1),
			"--cluster", "test")
		require.Zero(t, code, log)
		for _, level := range []string{first, "4"} {
			c.start(1, "--initial-feature-level", level)
			put(t, c.client(1), "k", "v")
			c.awaitLevelOutput(1, want)
			require.NoError(t, c.stop(1))
		}
	}
}

func TestClusterFoundedWithAnEarlierReleaseBeginsAtALevelThatItSupports(t *testing.T) {
	t.Parallel()
	for _, r := range testenv.Releases(t, "0.1") {
		t.Run(r.Version, func(t *testing.T) {
			lower := map[string]string{"0.1": "level 0;", "0.2": "level 3;"}
			want := cmp.Or(lower[r.Version], "level 4;")
			old := buildReleased(t, r.Version)
			c := newProcessCluster(t, "--election", "400ms")
			c.programs[1], c.programs[2] = old, old
			c.startAll()
			put(t, c.client(1), "k", "v")
			c.awaitLevelOutput(1, want)
			// Roll node 1 back, and then upgrade all nodes.
			for i, program := range []string{old, "", "", ""} {
				number := i%3 + 1
				require.NoError(t, c.stop(number))
				c.programs[number-1] = program
				c.start(number)
				put(t, c.client(number), "k", "v")
			}
			c.awaitLevelOutput(1, want)
		})
	}
}
