package tests

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestEtcdctlWorksUnmodified runs etcd's own tool against a cluster.
func TestEtcdctlWorksUnmodified(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tool := buildEtcdctl(t)
	// Use a long election timeout, because etcdctl does not retry if the leader changes.
	c := newProcessCluster(t, "--election", "5s")
	c.startAll()
	compareTranscript(t, transcriptFile, tool, c.addrs[c.leader()-1].client)
	endpoints := c.addrs[0].client + "," + c.addrs[1].client + "," + c.addrs[2].client
	ctl := func(args ...string) string {
		t.Helper()
		short, cancel := context.WithTimeout(t.Context(), waitLimit)
		defer cancel()
		cmd := exec.CommandContext(short, tool,
			append([]string{"--endpoints", endpoints, "--command-timeout", "20s"}, args...)...)
		var out, log bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &log
		require.NoError(t, cmd.Run(), "etcdctl %v: %s%s", args, out.String(), log.String())
		return out.String()
	}
	// etcdctl saves a snapshot from a single endpoint only.
	backup := filepath.Join(t.TempDir(), "backup.db")
	output, err := exec.CommandContext(t.Context(), tool, "--endpoints", c.addrs[0].client,
		"snapshot", "save", backup).CombinedOutput()
	require.NoError(t, err, string(output))
	out, log, code := run(t, "restore", backup, "--data-dir", filepath.Join(t.TempDir(), "data"))
	require.Zero(t, code, log)
	require.Contains(t, out, ": keys ")

	status := ctl("endpoint", "status", "-w", "json")
	require.Equal(t, 3, strings.Count(status, `"Endpoint"`))
	require.Equal(t, 3, strings.Count(status, `"leader":`))
	require.NotContains(t, status, `"errors":[`)
	require.Equal(t, 3, strings.Count(ctl("endpoint", "health"), "is healthy"))
	var list string
	c.eventually("the members to know each other's client addresses", func() bool {
		list = ctl("member", "list")
		return strings.Count(list, "http://"+c.addrs[1].client) == 1 &&
			strings.Count(list, "http://"+c.addrs[2].client) == 1
	})
	for _, name := range []string{"node1", "node2", "node3", "started"} {
		require.Contains(t, list, name)
	}
}

// buildEtcdctl builds etcd's own tool.
func buildEtcdctl(t *testing.T) string {
	return tools.build(t, "etcdctl", func(ctx context.Context, program string) {
		build := exec.CommandContext(ctx, "go", "-C", "../../bench", "build", "-o",
			program, "go.etcd.io/etcd/etcdctl/v3")
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		output, err := build.CombinedOutput()
		require.NoError(t, err, string(output))
	})
}
