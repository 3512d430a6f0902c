//go:build linux

package node

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
)

// smallDisksEnv is set in the child process that has a private mount namespace.
const smallDisksEnv = "SYNOD_TEST_SMALL_DISKS"

// TestClusterRecoversFromFullDisks runs three nodes on file systems of a few megabytes. It runs
// itself again in a process with a private mount namespace.
func TestClusterRecoversFromFullDisks(t *testing.T) {
	if os.Getenv(smallDisksEnv) != "" {
		recoverFromFullDisks(t)
		return
	}
	t.Parallel()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), smallDisksEnv+"=1", "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	if errors.Is(err, syscall.EPERM) {
		testenv.Missing(t, "only root may mount file systems")
	}
	require.NoError(t, err, "%s", out)
	if strings.Contains(string(out), "--- SKIP") {
		t.Skip(string(out)) // the child process has called testenv.Missing
	}
}

func recoverFromFullDisks(t *testing.T) {
	t.TempDir() // registered first, so it is removed after the nodes and mounts
	var c *cluster
	t.Cleanup(func() {
		for id := range c.peers {
			_ = syscall.Unmount(c.dir(id), 0) // it may not be mounted
		}
	})
	t.Cleanup(func() {
		for id := range c.logs {
			if t.Failed() {
				t.Logf("node %d:\n%s", id, c.logs[id])
			}
		}
	})
	c = newCluster(t, 3, func(c *Config) { c.SnapshotBytes = 64 << 10 })
	for id, size := range map[paxos.NodeID]string{1: "5m", 2: "5m", 3: "5m"} {
		dir := c.dir(id)
		require.NoError(t, os.Mkdir(dir, 0o700))
		err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size)
		if errors.Is(err, syscall.EPERM) {
			testenv.Missing(t, "root may not mount file systems here")
		}
		require.NoError(t, err)
	}
	c.startAll()
	c.leader()
	keys := c.fillDisks(1)
	read := func(id paxos.NodeID) {
		require.EqualValues(t, keys, do(t, c.nodes[id], countFillKeys()).Count, "node %d", id)
	}
	for id := range c.peers {
		read(id)
	}

	// Another program fills the rest of the disk, to the last block.
	filler := filepath.Join(c.dir(2), "filler")
	fillDisk(t, filler)
	c.stop(2)
	c.start(2)
	read(2)
	c.eventually("the node on the full disk to hear of it", func() bool {
		return len(c.nodes[2].Status().Troubles) > 0
	})
	require.NoError(t, os.Remove(filler))

	c.freeSpace(3)
	for i := range 50 {
		// A disk may be low again for a moment, until its old snapshot has been replaced.
		c.eventually("space for a new key", func() bool {
			return c.execute(2, put(fmt.Sprintf("new/%d", i), strings.Repeat("y", 4000))).Code == 0
		})
	}
	c.awaitSameState()
}

// fillDisk writes a file until the disk is completely full.
func fillDisk(t *testing.T, name string) {
	f, err := os.Create(name)
	require.NoError(t, err)
	defer f.Close()
	for begin := time.Now(); err == nil && time.Since(begin) < timeout; {
		_, err = f.Write(make([]byte, 4096))
	}
	require.ErrorIs(t, err, syscall.ENOSPC)
}
