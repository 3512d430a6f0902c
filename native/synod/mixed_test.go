package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// buildReleased returns the program of a release, such as "0.3", which it builds from the git
// history. If the program is already built, SYNOD_RELEASED_<commit> can name it.
func buildReleased(t *testing.T, version string) string {
	testenv.Slow(t)
	commit := testenv.Releases(t, version)[0].Commit
	if program := os.Getenv("SYNOD_RELEASED_" + commit); program != "" {
		return program
	}
	return tools.build(t, commit, func(ctx context.Context, program string) {
		buildReleasedTo(ctx, t, commit, program)
	})
}

func buildReleasedTo(ctx context.Context, t *testing.T, commit, program string) {
	dir := t.TempDir()
	source := filepath.Join(dir, "source")
	require.NoError(t, os.Mkdir(source, 0o700))
	archive := filepath.Join(dir, "source.tar")
	git := exec.CommandContext(ctx, "git", "-C", "../..", "archive", "--output", archive, commit)
	if out, err := git.CombinedOutput(); err != nil {
		testenv.Missing(t, "the git history lacks commit %s; run git fetch --unshallow (%v: %s)",
			commit, err, out)
	}
	build := []string{"go", "-C", source, "build", "-pgo=off", "-o", program}
	// Optimization doubles the build time, and matters only to the soak's tests under load.
	if os.Getenv("SYNOD_SOAK") == "" {
		build = append(build, "-gcflags=./...=-N -l -dwarf=false")
	}
	steps := [][]string{
		{"tar", "-xf", archive, "-C", source},
		append(build, "./native/synod"),
	}
	for _, step := range steps {
		c := exec.CommandContext(ctx, step[0], step[1:]...)
		c.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0")
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%v: %s", step, out)
	}
}

// TestAcknowledgedWritesSurviveARollingUpgrade starts with two nodes of an earlier release and one
// of the current code, and upgrades them all. Along the way it kills leaders, and downgrades one
// node on a directory that the current code has written.
func TestAcknowledgedWritesSurviveARollingUpgrade(t *testing.T) {
	t.Parallel()
	for _, r := range testenv.Releases(t, "0.1") {
		t.Run(r.Version, func(t *testing.T) {
			t.Parallel()
			upgradeUnderLoad(t, buildReleased(t, r.Version))
		})
	}
}

func upgradeUnderLoad(t *testing.T, old string) {
	c := newProcessCluster(t, "--election", "400ms", "--snapshot-mib", "1")
	c.programs = [clusterSize]string{old, old, ""}
	checkUnderFaults(t, c, func(h *history) {
		restartWith := func(number int, program string) {
			require.NoError(t, c.stop(number))
			c.programs[number-1] = program
			c.start(number)
			client := c.client(number)
			retry(t, func(ctx context.Context) error { // it has caught up, and follows the leader
				_, err := client.Get(ctx, "r0")
				return err
			})
		}
		survives := func() {
			leader := c.leader()
			c.kill(leader)
			h.awaitProgress(c)
			c.start(leader)
		}
		survives()
		restartWith(1, "")
		survives()
		// Enough data for a snapshot, which the earlier release must read.
		c.writeLargeValues(c.client(3), 14)
		// The earlier release must also tolerate the file "ballast" in the data directory, which it
		// may not recognize.
		require.FileExists(t, filepath.Join(c.dataDir(1), "ballast"))
		restartWith(1, old)
		restartWith(1, "")
		restartWith(2, "")
	})
}
