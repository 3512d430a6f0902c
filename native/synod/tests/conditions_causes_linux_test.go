package tests

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/web"
	"github.com/synodlab/synod/native/wire"
)

// A brokenCluster is a cluster with a fault. Unless it has no leader, node 1 leads.
type brokenCluster struct {
	*processCluster
	// undo does the part of a remedy that is not a command, such as repairing a cable.
	undo func()

	endpoint    int // the node that commands go to, if not node 1
	clientFlags []string
	page        string // if set, the report comes from this HTTP address instead of `synod status`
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
	c.endpoint = 3
	c.undo = func() {
		for n := 1; n <= 2; n++ {
			c.start(n, "--peers", "1="+c.addrs[0].peer+",2="+c.addrs[1].peer)
		}
		put(c.t, c.client(1), "greeting", "hello")
		c.followRemedies(c.awaitProblems("learner").Problems)
	}
}

func (c *brokenCluster) joinAsLearner() {
	c.removeNode3()
	c.startEmpty(3)
	c.page = ""
}

func (c *brokenCluster) killAPeer() {
	c.startHealthy()
	c.kill(2)
	c.undo = func() { c.start(2) }
}

func (c *brokenCluster) killBothPeers() {
	c.killAPeer()
	c.kill(1)
	c.endpoint = 3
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
	c.page = c.addrs[2].http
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

func (c *brokenCluster) freezeAPeer() {
	c.startHealthy()
	require.NoError(c.t, c.nodes[1].cmd.Process.Signal(syscall.SIGSTOP))
	c.undo = func() { c.kill(2); c.start(2) }
}

func (c *brokenCluster) forgetAddresses() {
	c.killBothPeers()
	c.kill(3)
	require.NoError(c.t, os.RemoveAll(filepath.Join(c.dataDir(3), "ADDRESSES")))
	c.start(3, "--peers", "3="+c.addrs[2].peer)
	c.undo = func() { c.kill(3); c.startAll() }
}

func (c *brokenCluster) misnameCluster() {
	c.start(1)
	c.start(2)
	c.start(3, "--cluster", "typo")
	c.undo = func() { c.startEmpty(3); c.startHealthy() }
}

func (c *brokenCluster) wipeTwoNodes() {
	c.extraArgs = []string{"--auto-replace", "5m"}
	c.startHealthy()
	c.startEmpty(2)
	c.startEmpty(3)
	// Until node 1 notices that it has no quorum, the report only advises waiting.
	c.eventually("the leader to step down", func() bool { return c.assess().Leader == 0 })
}

// swapDisks restarts nodes with their other directories, as if volumes were mounted or unmounted.
func (c *processCluster) swapDisks(nodes ...int) {
	for _, n := range nodes {
		dir := c.dataDir(n)
		c.kill(n)
		require.NoError(c.t, errors.Join(os.MkdirAll(dir+".other", 0o700),
			os.Rename(dir, dir+".swap"), os.Rename(dir+".other", dir),
			os.Rename(dir+".swap", dir+".other")))
		c.start(n)
	}
}

func returnDisks(nodes ...int) func(*brokenCluster) {
	return func(c *brokenCluster) {
		c.startHealthy()
		for _, n := range nodes {
			c.swapDisks(n)
			c.member(1, "replace", strconv.Itoa(n), "--wait", "50s")
			c.awaitHealthy()
		}
		c.swapDisks(nodes...)
		if len(nodes) > 1 {
			c.undo = func() { c.swapDisks(nodes...) }
		}
	}
}

func (c *brokenCluster) foundAnotherCluster() {
	c.startHealthy()
	c.kill(3)
	require.NoError(c.t, os.RemoveAll(c.dataDir(3)))
	c.start(3, "--cluster", "other", "--peers", "3="+c.addrs[2].peer)
}

func (c *brokenCluster) revertTwoNodes() {
	c.startHealthy()
	c.startFromOldCopies(2, 3)
}

func (c *brokenCluster) startACopy() {
	c.startHealthy()
	twin := newProcessCluster(c.t)
	twin.addrs[0], twin.addrs[1], c.page = c.addrs[0], c.addrs[1], twin.addrs[2].http
	// The running node may rename a file between its listing and its copy.
	c.eventually("a complete copy", func() bool {
		require.NoError(c.t, os.RemoveAll(twin.dataDir(3)))
		return os.CopyFS(twin.dataDir(3), os.DirFS(c.dataDir(3))) == nil
	})
	twin.start(3)
	c.undo = func() { twin.kill(3) }
}

func (c *brokenCluster) loseData() {
	c.startHealthy()
	put(c.t, c.client(3), "k", "v")
	c.damageWhileAlone("hello")
}

func (c *brokenCluster) loseAVote() {
	const value = "a value that only the leader accepts"
	c.startHealthy()
	c.lead(3)
	client := c.client(3)
	put(c.t, client, "k", "v")
	for _, p := range c.nodes[:2] {
		require.NoError(c.t, p.cmd.Process.Signal(syscall.SIGSTOP))
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
	defer cancel()
	_, _ = client.Put(ctx, "k", value) // it cannot be chosen
	c.damageWhileAlone(value)
}

// damageWhileAlone stops all nodes, and starts node 3 with its log erased from a text on.
func (c *brokenCluster) damageWhileAlone(text string) {
	c.kill(1)
	c.kill(2)
	require.NoError(c.t, c.stop(3))
	c.zeroLogFrom(3, text)
	c.start(3)
	c.endpoint, c.undo = 3, func() { c.start(1); c.start(2) }
}

func (c *brokenCluster) fillNeededDisk() {
	c.fillDisk()
	c.kill(2)
	free := c.undo
	c.undo = func() { free(); c.start(2) }
}

func (c *brokenCluster) raiseCorruptionAlarm() {
	c.startHealthy()
	client := pb.NewMaintenanceClient(c.client(1).ActiveConnection())
	retry(c.t, func(ctx context.Context) error {
		_, err := client.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
			MemberID: 1, Alarm: pb.AlarmType_CORRUPT})
		return err
	})
}

func shortenCertificate(left time.Duration) func(*brokenCluster) {
	return func(c *brokenCluster) {
		secure := newTLSCluster(c.t)
		c.processCluster = secure.processCluster
		c.clientFlags = []string{"--cacert", secure.file("ca.crt"), "--cert",
			secure.file("client.crt"), "--key", secure.file("client.key")}
		for n := 1; n <= clusterSize; n++ {
			c.start(n, secure.tlsFlags(fmt.Sprint("node-", n))...)
		}
		c.awaitHealthy()
		put(c.t, c.client(), "greeting", "hello")
		a := c.addrs[2]
		certstest.Issue(c.t, secure.dir, "short", certs.Node("test", 3,
			[]string{cli.HostOf(a.client), cli.HostOf(a.peer), cli.HostOf(a.http)}), left)
		for _, kind := range []string{".crt", ".key"} {
			require.NoError(c.t, os.Rename(secure.file("short"+kind), secure.file("node-3"+kind)))
		}
		c.undo = func() {
			requireExit(c.t, 0, "cert", "renew", secure.file("node-3.crt"), "--dir", secure.dir)
		}
	}
}

// faultyEnv has a clock that is ahead, and a network that hangs while the lock is held.
type faultyEnv struct {
	base.Env
	lead time.Duration
	hang sync.Mutex
}

func (e *faultyEnv) Now() time.Time { return e.Env.Now().Add(e.lead) }

func (e *faultyEnv) NewNetwork(c wire.Config) (base.Network, error) {
	network, err := e.Env.NewNetwork(c)
	if err != nil {
		return nil, err
	}
	return hangingNetwork{network, network.(http.Handler), &e.hang}, nil
}

type hangingNetwork struct {
	base.Network
	http.Handler
	hang *sync.Mutex
}

func (n hangingNetwork) Status() []wire.PeerStatus {
	n.hang.Lock()
	defer n.hang.Unlock()
	return n.Network.Status()
}

// embedNode3 runs node 3 in this process with a faulty environment, until restart is called.
func (c *processCluster) embedNode3(env *faultyEnv) (restart func()) {
	require.NoError(c.t, c.stop(3))
	a := c.addrs[2]
	config := node.Config{Dir: c.dataDir(3), Cluster: "test", Node: 3, SegmentBytes: 8 << 20,
		Peers:  map[paxos.NodeID]string{1: c.addrs[0].peer, 2: c.addrs[1].peer, 3: a.peer},
		Logger: slog.New(slog.DiscardHandler)}
	base.SetOverride(&config, func(c *base.Config) {
		defaults := *c
		_ = defaults.Fill() // Open reports any error
		env.Env, c.Env = defaults.Env, env
	})
	n, err := node.Open(config)
	require.NoError(c.t, err)
	peers := &http.Server{Addr: a.peer, Handler: n.Peers()}
	page := &http.Server{Addr: a.http, Handler: web.Handler(web.Options{Node: n, AnyHost: true})}
	for _, s := range []*http.Server{peers, page} {
		l, err := socket.Listen(s.Addr)
		require.NoError(c.t, err)
		go func() { _ = s.Serve(l) }() // it returns when the server is closed
	}
	c.awaitReady(3)
	return func() {
		require.NoError(c.t, errors.Join(n.Close(), peers.Close(), page.Close()))
		c.start(3)
	}
}

func (c *brokenCluster) advanceAClock() {
	c.startHealthy()
	c.undo = c.embedNode3(&faultyEnv{lead: 10 * time.Minute})
}

func (c *brokenCluster) stallLoop() {
	c.startHealthy()
	env := new(faultyEnv)
	restart := c.embedNode3(env)
	c.page = c.addrs[2].http
	c.awaitProblems("")
	env.hang.Lock()
	c.undo = func() {
		require.Contains(c.t, c.httpGet(3, "/livez"), "not_stalled failed")
		env.hang.Unlock()
		restart()
	}
}
