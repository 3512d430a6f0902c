package tests

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// previousRelease returns the program of the previous release, which it builds from the git
// history. If the program is already built, SYNOD_RELEASED_<commit> can name it.
func previousRelease(t *testing.T) string {
	testenv.Slow(t)
	commit := testenv.Previous(t).Commit
	if program := os.Getenv("SYNOD_RELEASED_" + commit); program != "" {
		return program
	}
	return tools.build(t, commit, func(ctx context.Context, program string) {
		buildCommit(ctx, t, commit, program)
	})
}

// buildCommit builds in a clone, so that the program reports its commit as a real release does.
func buildCommit(ctx context.Context, t *testing.T, commit, program string) {
	source := t.TempDir()
	checkout := exec.CommandContext(ctx, "sh", "-ec",
		`git clone --quiet --shared --no-checkout ../../.. "$1"; git -C "$1" checkout --quiet "$2"`,
		"-", source, commit)
	if out, err := checkout.CombinedOutput(); err != nil {
		testenv.Missing(t, "the git history lacks commit %s; run git fetch --unshallow (%v: %s)",
			commit, err, out)
	}

	args := []string{"-C", source, "build", "-pgo=off", "-buildvcs=true", "-o", program}
	// Optimization doubles the build time, and matters only to the soak's tests under load.
	if os.Getenv("SYNOD_SOAK") == "" {
		args = append(args, "-gcflags=./...=-N -l -dwarf=false")
	}
	build := exec.CommandContext(ctx, "go", append(args, "./native/synod")...)
	build.Env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// TestAcknowledgedWritesSurviveARollingUpgrade starts with two nodes of the previous release and
// one of the current code, and upgrades them all. Along the way it kills leaders, and downgrades one
// node on a directory that the current code has written.
func TestAcknowledgedWritesSurviveARollingUpgrade(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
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
		// Enough data for a snapshot, which the previous release must read.
		c.writeLargeValues(c.client(3), 14)
		restartWith(1, old)
		restartWith(1, "")
		restartWith(2, "")
	})
}

// A follower removes a learner only if it understands why the leader has refused the change.
func TestRefusalOfALeaderIsUnderstoodAcrossReleases(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	for name, programs := range map[string][clusterSize]string{
		"previous leader":   {old, "", ""},
		"previous follower": {"", old, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newProcessCluster(t)
			c.programs = programs
			c.startVoter(1)
			c.startVoter(2)
			c.start(3)
			c.awaitReady(1)
			c.awaitReady(2)
			c.lead(1)
			c.awaitStatus(1, `\[learner\]`)
			c.eventually("the follower to list the learner", func() bool {
				out, _, _ := run(t, "status", "--endpoint", c.addrs[1].client)
				return strings.Contains(out, "[learner]")
			})

			c.member(2, "remove", "3")
			c.awaitStatus(0, "^healthy")
		})
	}
}
