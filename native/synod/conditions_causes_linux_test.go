package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/.ci/testenv"
)

// A brokenCluster is a cluster with a fault. Unless it has no leader, node 1 leads.
type brokenCluster struct {
	*processCluster
	// undo does the part of a remedy that is not a command, such as repairing a cable.
	undo func()
}

// startHealthy starts the nodes that are not running yet, and writes the key "greeting".
func (c *brokenCluster) startHealthy() {
	for i, p := range c.nodes {
		if p == nil {
			c.start(i + 1)
		}
	}
	c.awaitHealthy()
	c.lead(1)
	put(c.t, c.client(3), "greeting", "hello")
}

func (c *brokenCluster) omitAFounder() {
	c.start(1)
	c.start(3)
	c.undo = c.startHealthy
}

func (c *brokenCluster) joinNobody() {
	c.start(3, "--join")
	c.undo = func() {
		for n := 1; n <= 2; n++ {
			c.start(n, "--peers", "1="+c.addrs[0].peer+",2="+c.addrs[1].peer)
		}
		put(c.t, c.client(1), "greeting", "hello")
	}
}

func (c *brokenCluster) killAPeer() {
	c.startHealthy()
	c.kill(2)
	c.undo = func() { c.start(2) }
}

func (c *brokenCluster) killBothPeers() {
	c.killAPeer()
	c.kill(1)
	c.undo = func() { c.start(1); c.start(2) }
}

// startWithRelays starts the nodes, and returns a function that sets which links are broken. In its
// argument, "13" stands for the connections that node 1 opens to node 3.
func (c *processCluster) startWithRelays() (cut func(links string)) {
	var broken atomic.Value
	broken.Store("")
	for from := 1; from <= clusterSize; from++ {
		var peers []string
		for to := 1; to <= clusterSize; to++ {
			// Peers learn a node's own address, and must not get around the relays with it.
			relay := startRelay(c.t, c.addrs[to-1].peer, func() bool {
				return from != to &&
					!strings.Contains(broken.Load().(string), fmt.Sprint(10*from+to))
			})
			peers = append(peers, fmt.Sprint(to, "=", relay))
		}
		c.start(from, "--peers", strings.Join(peers, ","))
	}
	return func(links string) { broken.Store(links) }
}

func cutLinks(links string) func(*brokenCluster) {
	return func(c *brokenCluster) {
		cut := c.startWithRelays()
		c.startHealthy()
		cut(links)
		c.undo = func() { cut("") }
	}
}

func (c *brokenCluster) wipeNode3() {
	c.startHealthy()
	c.startEmpty(3)
}

func (c *brokenCluster) revertNode3() {
	c.startHealthy()
	c.startFromOldCopies(3)
}

// startFromOldCopies restarts nodes with copies of their directories that lack the latest writes.
func (c *processCluster) startFromOldCopies(nodes ...int) {
	for _, n := range nodes {
		require.NoError(c.t, c.stop(n))
		require.NoError(c.t, os.CopyFS(c.dataDir(n)+".old", os.DirFS(c.dataDir(n))))
		c.start(n)
	}
	client := c.client(nodes...)
	// A node reports its last record twice a second.
	for range 30 {
		put(c.t, client, "k", "v")
		time.Sleep(100 * time.Millisecond)
	}
	for _, n := range nodes {
		require.NoError(c.t, c.stop(n))
	}
	for _, n := range nodes {
		require.NoError(c.t, os.RemoveAll(c.dataDir(n)))
		require.NoError(c.t, os.Rename(c.dataDir(n)+".old", c.dataDir(n)))
		c.start(n)
	}
}

func (c *brokenCluster) removeNode3() {
	c.startHealthy()
	c.member(1, "remove", "3", "--wait", "50s")
}

func (c *brokenCluster) moveDirectory() {
	c.startHealthy()
	require.NoError(c.t, os.Rename(c.dataDir(3), c.dataDir(3)+".moved"))
	c.undo = func() { require.NoError(c.t, os.Rename(c.dataDir(3)+".moved", c.dataDir(3))) }
}

func (c *brokenCluster) stallDisk() {
	c.startHealthy()
	c.undo = c.delayWrites(3, 10*time.Minute)
	put(c.t, c.client(1), "k", "v")
}

// startOnSmallDisk starts node 3 on a file system of its own. The result fills that file system,
// and returns a function that frees it again.
func (c *processCluster) startOnSmallDisk() (fill func() (free func())) {
	if exec.Command("unshare", "--mount", "true").Run() != nil {
		testenv.Missing(c.t, "only root may mount file systems")
	}
	mount := c.t.TempDir()
	c.prepareWithShell(3, "unshare --mount", "mount -t tmpfs -o size=64m none "+mount)
	c.start(3, "--data-dir", filepath.Join(mount, "data"))
	ballast := fmt.Sprintf("/proc/%d/root%s/ballast", c.nodes[2].cmd.Process.Pid, mount)
	return func() func() {
		require.ErrorIs(c.t, os.WriteFile(ballast, make([]byte, 64<<20), 0o600), syscall.ENOSPC)
		return func() { require.NoError(c.t, os.Remove(ballast)) }
	}
}

func (c *brokenCluster) nearlyFillDisk() {
	fill := c.startOnSmallDisk()
	c.startHealthy()
	c.undo = fill()
}

func (c *brokenCluster) fillDisk() {
	c.nearlyFillDisk()
	c.exhaustLogOfNode3()
}

func (c *processCluster) exhaustLogOfNode3() {
	client := c.client(1)
	c.eventually("the log to fill up", func() bool {
		put(c.t, client, "k", strings.Repeat("v", 200_000))
		return strings.Contains(c.httpGet(3, "/healthz"), "the disk is full")
	})
}

func diverge(nodes ...int) func(*brokenCluster) {
	return func(c *brokenCluster) { c.processCluster = newDivergedCluster(c.t, nodes...) }
}

func (c *brokenCluster) nearlyFillStore() {
	c.extraArgs = []string{"--quota-backend-bytes", "1MiB"}
	c.startHealthy()
	require.NoError(c.t, register(c.client(1), 4700))
	c.undo = c.freeTheStore
}

func (c *brokenCluster) fillStore() {
	c.nearlyFillStore()
	require.ErrorIs(c.t, register(c.client(1), 10_000), rpctypes.ErrNoSpace)
}

func (c *brokenCluster) useAllConnections() {
	c.prepareWithShell(3, "", "ulimit -n 256")
	c.startHealthy()
	c.undo = c.leakConnectionsOfNode3()
}

func (c *processCluster) leakConnectionsOfNode3() (release func()) {
	var leaked []net.Conn
	for range int(c.metric(3, "synod_client_connections_limit")) {
		conn, err := net.Dial("tcp", c.addrs[2].client)
		require.NoError(c.t, err)
		_, err = conn.Write([]byte("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"))
		require.NoError(c.t, err)
		leaked = append(leaked, conn)
	}
	c.awaitHealthText(3, "client connections are in use")
	return func() {
		for _, conn := range leaked {
			require.NoError(c.t, conn.Close())
		}
	}
}
