package tests

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/wire"
)

// The names of the conditions.
const (
	metRival       = "rival"
	stoppedByRival = "stopped_by_rival"
)

// runAt runs a command against a node, checks its exit code, and returns all its output.
func (c *processCluster) runAt(number, want int, args ...string) string {
	c.t.Helper()
	out, log, code := run(c.t, append(args, "--endpoint", c.addrs[number-1].client)...)
	require.Equal(c.t, want, code, "%v: %s%s", args, out, log)
	return out + log
}

func (c *processCluster) awaitRivalReport(name string, numbers ...int) {
	c.t.Helper()
	line := regexp.MustCompile(`\nsynod_condition\{[^}]*"` + name + `"[^}]*\} 1\n`)
	for _, n := range numbers {
		c.eventually(fmt.Sprint(name, " at node ", n), func() bool {
			return line.MatchString(c.httpGet(n, "/metrics"))
		})
	}
}

// requireServes checks that a node's probes and its answers to clients agree with want.
func (c *processCluster) requireServes(number int, want bool) {
	c.t.Helper()
	for _, r := range []struct{ method, path, body string }{
		{"POST", "/v3/kv/put", `{"key": "eA=="}`},
		{"POST", "/v3/kv/range", `{"key": "eA=="}`},
		{"POST", "/v3/kv/range", `{"key": "eA==", "serializable": true}`},
		{"GET", "/healthz", ""}, {"GET", "/health", ""}, {"GET", "/readyz", ""},
		{"GET", "/livez", ""},
	} {
		passes := func() bool {
			answer, err := testenv.Fetch(c.t.Context(), http.DefaultClient, r.method,
				"http://"+c.addrs[number-1].client+r.path, r.body)
			return err == nil && answer.Status == http.StatusOK
		}
		if want || r.path == "/livez" {
			c.eventually(r.path, passes)
		} else {
			require.False(c.t, passes(), r)
		}
	}
}

// requireOneCluster waits until no node reports any trouble, and checks that each has the key.
func (c *processCluster) requireOneCluster(key string) {
	c.t.Helper()
	c.eventually("a healthy cluster", func() bool {
		out, _, code := run(c.t, "status", "--json", "--endpoint", c.addrs[0].client)
		return code == 0 && !strings.Contains(out, metRival)
	})
	for n := 1; n <= clusterSize; n++ {
		c.requireServes(n, true)
		got, err := c.client(n).Get(c.t.Context(), key, clientv3.WithSerializable())
		require.NoError(c.t, err)
		require.Len(c.t, got.Kvs, 1)
	}
}

func (c *processCluster) discardNode(number int) {
	c.kill(number)
	require.NoError(c.t, os.RemoveAll(c.dataDir(number)))
}

// rejoinRival follows the remedy for a node of the cluster that is given up.
func (c *processCluster) rejoinRival(number, kept int, op string) {
	c.discardNode(number)
	c.start(number, "--join")
	c.member(kept, op, fmt.Sprint(number), "--wait", "50s")
}

func (c *processCluster) restoreSnapshotOn(number int) string {
	return requireExit(c.t, 0, "restore", etcdSnapshotPath(c.t), "--cluster", "test",
		"--node", fmt.Sprint(number), "--data-dir", c.dataDir(number))
}

// listOnly returns the flag for a node that dials nobody.
func (c *processCluster) listOnly(number int) string {
	return fmt.Sprintf("--peers=%d=%s", number, c.addrs[number-1].peer)
}

// keepCommandIn returns the arguments of the override that a text advises.
func keepCommandIn(t *testing.T, text string) []string {
	t.Helper()
	command := regexp.MustCompile(`member keep \d+`).FindString(text)
	require.NotEmpty(t, command, text)
	return strings.Fields(command)
}

func TestRestoreOnEveryNodeStopsAllUntilOneIsKept(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	for n := 1; n <= clusterSize; n++ {
		c.restoreSnapshotOn(n)
	}
	c.startAll()
	c.awaitRivalReport(stoppedByRival, 1, 2, 3)
	for n := 1; n <= clusterSize; n++ {
		c.requireServes(n, false)
	}
	requireExit(t, 1, "backup", "--dir", t.TempDir(), "--endpoint", c.clientEndpoints())
	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
	}
	c.start(2)
	c.requireServes(2, false)
	c.runAt(2, 1, "member", "keep", "1")
	c.requireServes(2, false)
	keep := keepCommandIn(t, c.runAt(2, 1, "status"))
	requireExit(t, 0, append(keep, "--endpoint", c.clientEndpoints())...)

	c.kill(2)
	c.startAll()
	c.awaitRivalReport(metRival, 2)
	c.requireServes(2, true)
	c.rejoinRival(1, 2, "add") // it must not join node 3, which still runs
	c.rejoinRival(3, 2, "add")
	c.requireOneCluster("a")
}

func TestWipedFounderStopsKeepsItsWritesAndRejoins(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1, c.listOnly(1))
	for n := 2; n <= clusterSize; n++ {
		c.start(n, "--join")
		c.member(1, "add", fmt.Sprint(n), "--wait", "50s")
	}
	for n := 2; n <= clusterSize; n++ {
		put(t, c.client(n), "old", "v")
	}
	c.discardNode(1)
	require.NoError(t, c.stop(2))
	require.NoError(t, c.stop(3))
	c.start(1, c.listOnly(1))
	put(t, c.client(1), "stray", "v") // it has not heard of the others yet
	backups := t.TempDir()
	scheduled := []string{"backup", "--dir", backups, "--keep", "1"}
	c.runAt(1, 0, scheduled...)
	c.start(2)
	c.start(3)
	c.awaitRivalReport(stoppedByRival, 1)
	c.awaitRivalReport(metRival, 2, 3)
	all := "--endpoint=" + c.clientEndpoints()
	require.Contains(t, requireExit(t, 1, "member", "keep", "1", all), "another cluster")
	c.requireServes(1, false)
	c.requireServes(2, true)
	for range 2 {
		require.Contains(t, requireExit(t, 0, append(scheduled, all)...),
			"skipping "+c.addrs[0].client)
	}
	files, err := os.ReadDir(backups)
	require.NoError(t, err)
	require.Len(t, files, 2, "each cluster keeps one backup")
	require.Contains(t, requireExit(t, 1, append(scheduled, all, "--allow-stale")...),
		"different clusters")
	for n := 1; n <= 2; n++ {
		advice := c.runAt(n, 1, "status")
		for _, step := range []string{"--allow-stale --endpoint", "--join", "member replace"} {
			require.Contains(t, advice, step)
		}
	}
	file := filepath.Join(t.TempDir(), "stray.db")
	c.runAt(1, 1, "backup", file)
	c.runAt(1, 0, "backup", file, "--allow-stale")
	saved := t.TempDir()
	requireExit(t, 0, "restore", file, "--data-dir", saved)
	require.Len(t, readFromDir(t, saved, "synod", 1, "stray").KVs, 1)
	c.rejoinRival(1, 2, "replace")
	c.requireOneCluster("old")
}

func TestRecoveryFromASurvivorOutlastsTheReturnOfAnOldNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(1), "old", "v")
	c.requireOneCluster("old")
	for n := 1; n <= clusterSize; n++ {
		require.NoError(t, c.stop(n))
	}
	old := c.dataDir(1) + ".old"
	require.NoError(t, os.Rename(c.dataDir(1), old))
	restore := []string{"restore", "--survivor", old, "--data-dir", c.dataDir(1)}
	_, preview, _ := run(t, restore...)
	confirm := strings.Fields(regexp.MustCompile(`--accept-loss \d+`).FindString(preview))
	advice := requireExit(t, 0, append(restore, confirm...)...)
	c.start(1)
	c.requireServes(1, true)

	c.start(3)
	c.awaitRivalReport(stoppedByRival, 1)
	c.kill(3)
	c.runAt(1, 0, keepCommandIn(t, advice)...)
	c.eventually("the report to clear", func() bool {
		out, _, code := run(t, "status", "--json", "--endpoint", c.addrs[0].client)
		return code == 0 && !strings.Contains(out, metRival)
	})
	c.rejoinRival(2, 1, "add")
	c.rejoinRival(3, 1, "add")
	c.requireOneCluster("old")
}

func TestSeveralFoundersOnlyReportARival(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	for n := 1; n <= 2; n++ {
		c.start(n, c.listOnly(1)+",2="+c.addrs[1].peer)
	}
	put(t, c.client(1), "k", "v")
	put(t, c.client(2), "k", "v")
	c.restoreSnapshotOn(3)
	c.start(3)
	c.awaitRivalReport(metRival, 1, 2)
	c.awaitRivalReport(stoppedByRival, 3) // only from the refusals of its own dials
	c.requireServes(1, true)
	require.Contains(t, c.runAt(3, 0, "member", "keep", "3"), "still saw a rival")
	c.requireServes(3, true)
	c.rejoinRival(3, 1, "add")
	c.requireOneCluster("k")
}

func TestFoundersJoinARestoreOnAnAddedNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	require.Contains(t, c.restoreSnapshotOn(3), "with --join and all nodes in --peers")
	for n := 1; n <= clusterSize; n++ {
		c.start(n, "--join") // an added node has this among its usual flags
	}
	requireExit(t, 0, "member", "keep", "3", "--endpoint", c.clientEndpoints())
	c.member(3, "add", "1", "--wait", "50s")
	c.member(3, "add", "2", "--wait", "50s")
	c.requireOneCluster("a")
}

func TestOnlyAPeerStopsANodeAndOnlyRootKeepsIt(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), c.listOnly(1))...)
	client := c.client(1)
	put(t, client, "k", "v")
	for _, name := range []string{"root", "guest"} {
		_, err := client.UserAdd(t.Context(), name, "secret")
		require.NoError(t, err)
	}
	_, err := client.UserGrantRole(t.Context(), "root", "root")
	require.NoError(t, err)
	retry(t, func(ctx context.Context) error { _, err := client.AuthEnable(ctx); return err })
	as := func(user string, want int, args ...string) string {
		return c.runAt(1, want, append(args, "--cacert", c.file("ca.crt"), "--cert",
			c.file("client.crt"), "--key", c.file("client.key"), "--user", user+":secret")...)
	}

	stranger, err := wire.NewPeers(wire.Config{TLS: c.tls, Receive: func(uint8, uint16, []byte) {},
		Hello: func() wire.Hello {
			return wire.Hello{Cluster: "test", ClusterID: [32]byte{1}, Node: 2}
		}})
	require.NoError(t, err)
	defer stranger.Close()
	require.NoError(t, stranger.Connect(1, "wss://"+c.addrs[0].peer+wire.PeerPath))
	c.eventually("refusals", func() bool { return stranger.Stats().Rejected > 5 })
	require.NotContains(t, as("root", 0, "status", "--json"), metRival)

	c.restoreSnapshotOn(2)
	c.start(2, c.tlsFlags("node-2")...)
	c.awaitRivalReport(stoppedByRival, 1, 2)
	c.kill(1)
	c.start(1, c.tlsFlags("node-1")...)
	keep := keepCommandIn(t, as("guest", 1, "status"))
	backup := []string{"backup", c.file("stale.db"), "--allow-stale"}
	for _, command := range [][]string{backup, keep} {
		require.Contains(t, as("guest", 1, command...), "permission denied")
		as("root", 0, command...)
	}
	as("root", 0, "backup", c.file("fresh.db"))
}

func TestOnlyAnEmptyRivalThatStopsItselfSparesANodeWithData(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		dialer  int
		command string // for the rival
	}{
		"dials": {dialer: 2}, "is dialed": {dialer: 1},
		"key": {2, "put k v"}, "lease": {1, "ctl lease grant 600"}, "role": {2, "ctl role add r"},
		"kept": {1, "member keep 2"}, "restored": {2, "backup"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newProcessCluster(t)
			c.start(1, c.listOnly(1))
			c.start(2, c.listOnly(2))
			put(t, c.client(1), "k", "v")
			c.runAt(2, 0, "get", "k")
			switch test.command {
			case "":
			case "backup":
				file := filepath.Join(c.dir, "empty.db")
				c.runAt(2, 0, "backup", file)
				c.discardNode(2)
				requireExit(t, 0, "restore", file, "--cluster", "test", "--node", "2",
					"--data-dir", c.dataDir(2))
			default:
				c.runAt(2, 0, strings.Fields(test.command)...)
			}
			c.kill(test.dialer)
			c.start(test.dialer, "--join")
			if test.command != "" {
				c.awaitRivalReport(stoppedByRival, 1)
				return
			}
			c.awaitRivalReport(stoppedByRival, 2)
			c.awaitRivalReport(metRival, 1)
			c.requireServes(1, true)
			require.NoError(t, c.stop(1))
			require.NoFileExists(t, filepath.Join(c.dataDir(1), "RIVAL"))
		})
	}
}
