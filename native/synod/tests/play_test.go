package tests

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/play"
)

// playProcess is a run of `synod play` that has printed its addresses.
type playProcess struct {
	*process
	pageURL, clients, dataDir string
}

func startPlay(t *testing.T, args ...string) *playProcess {
	t.Helper()
	p := &playProcess{process: &process{log: new(syncBuffer), exited: make(chan error, 1)}}
	args = append([]string{"play", "--base-port", testenv.FreeBasePort(t)}, args...)
	p.cmd = synod(context.Background(), args...)
	dir := t.TempDir()
	// The nodes of a killed command still write their last files while they stop.
	t.Cleanup(func() {
		require.Eventually(t, func() bool { return os.RemoveAll(dir) == nil }, waitLimit,
			pollInterval)
	})
	p.cmd.Env = append(p.cmd.Env, "TMPDIR="+dir)
	p.cmd.Stderr = p.log
	out, err := p.cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, p.cmd.Start())
	t.Cleanup(func() { _ = p.cmd.Process.Kill() })
	var output strings.Builder
	for r := bufio.NewReader(out); !strings.Contains(output.String(), "Ctrl-C"); {
		line, err := r.ReadString('\n')
		require.NoError(t, err, "%s%s", output.String(), p.log)
		output.WriteString(line)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, out)
		p.exited <- p.cmd.Wait()
	}()
	// Let the command stop its nodes, because a single node would recreate a deleted directory.
	t.Cleanup(func() {
		_ = p.cmd.Process.Signal(os.Interrupt)
		select {
		case <-ended:
		case <-time.After(waitLimit):
		}
	})
	find := func(pattern string) string {
		found := regexp.MustCompile(pattern).FindStringSubmatch(output.String())
		require.Len(t, found, 2, output.String())
		return found[1]
	}
	p.pageURL, p.clients = find(`page +(http://\S+/)`), find(`--endpoints (\S+) `)
	p.dataDir = find(`data +(\S+)`)
	return p
}

func (p *playProcess) nodes(t *testing.T) []play.ListedNode {
	t.Helper()
	var list struct{ Nodes []play.ListedNode }
	require.NoError(t, json.Unmarshal([]byte(fetch(t, p.pageURL+"cluster.json")), &list))
	return list.Nodes
}

func (p *playProcess) client(t *testing.T) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(p.clients, ","),
		Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func (p *playProcess) awaitExit(t *testing.T) error {
	t.Helper()
	select {
	case err := <-p.exited:
		return err
	case <-time.After(waitLimit):
		t.Fatalf("play does not end: %s", p.log)
		return nil
	}
}

func fetch(t *testing.T, url string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	r, err := testenv.Fetch(ctx, http.DefaultClient, "GET", url, "")
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, r.Status)
	return r.Body
}

func TestDemoClusterRunsThreeNodesAndCleansUpOnInterrupt(t *testing.T) {
	t.Parallel()
	p := startPlay(t)
	require.Contains(t, fetch(t, p.pageURL), "<html")
	nodes := p.nodes(t)
	require.Len(t, nodes, clusterSize, "the page is attached to all nodes")
	own, foreign := strings.TrimSuffix(p.pageURL, "/"), "http://evil.example"
	for _, node := range nodes {
		require.Equal(t, http.StatusSwitchingProtocols,
			upgradeWebSocket(t, p.pageURL+node.Trace, own))
		require.Equal(t, http.StatusForbidden, upgradeWebSocket(t, p.pageURL+node.Trace, foreign))
		require.Equal(t, http.StatusForbidden, upgradeWebSocket(t, p.pageURL+node.KV, foreign))
	}

	put(t, p.client(t), "greeting", "hello")
	for path, want := range map[string]string{
		"healthz": "ok: ", "health": `"health":"true"`, "readyz": "ok", "metrics": "# TYPE",
	} {
		require.Contains(t, fetch(t, p.pageURL+path), want)
	}
	require.Equal(t, http.StatusSwitchingProtocols, upgradeWebSocket(t, p.pageURL+"trace", own))
	require.Equal(t, http.StatusForbidden, upgradeWebSocket(t, p.pageURL+"trace", foreign))

	require.DirExists(t, p.dataDir)
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, p.awaitExit(t))
	require.NoDirExists(t, p.dataDir)
	_, err := http.Get(p.pageURL) //nolint:noctx // the connection is refused at once
	require.Error(t, err)
}

func TestDemoClusterExitsAndRemovesItsDataOnSIGHUP(t *testing.T) {
	t.Parallel()
	hangups := make(chan os.Signal, 1) // under nohup, the child would ignore them
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	p := startPlay(t)
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	require.NoError(t, p.awaitExit(t))
	require.NoDirExists(t, p.dataDir)
}

func TestInheritedFileDescriptorsMustBeSockets(t *testing.T) {
	t.Parallel()
	_, log, code := run(t, "serve", "--inherit", "--data-dir", t.TempDir())
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "--inherit: file descriptor 3")
}

func TestDemoClusterRejectsInvalidFlagsBeforeStarting(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"--log-level loud", "--for -1s", "extra", "--nodes 0",
		"--nodes 8", "--nodes many", "--base-port -1", "--base-port 65400", "--public-url x"} {
		_, log, code := run(t, append([]string{"play"}, strings.Fields(args)...)...)
		require.Equal(t, cli.ExitBad, code, log)
		require.NotContains(t, log, "node ")
	}
}

// upgradeWebSocket requests a WebSocket as a page of the given origin would, and returns the HTTP
// status.
func upgradeWebSocket(t *testing.T, url, origin string) int {
	t.Helper()
	r, err := testenv.Fetch(t.Context(), http.DefaultClient, "GET", url, "", "Origin", origin,
		"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13",
		"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ==")
	require.NoError(t, err)
	return r.Status
}

func TestDemoClusterExitsAtItsTimeLimitAndKeepsTheUsersDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mine")
	p := startPlay(t, "--data-dir", dir, "--for", "1s")
	require.NoError(t, p.awaitExit(t))
	for _, node := range []string{"node1", "node2", "node3"} {
		require.FileExists(t, filepath.Join(dir, node, "DISK"))
	}
}

func TestDemoClusterCreatesTheDirectoryForItsRecordings(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new", "recordings")
	p := startPlay(t, "--nodes", "1", "--record", dir, "--for", "1ms")
	require.NoError(t, p.awaitExit(t))
	file := filepath.Join(dir, "node1.transcript")
	require.FileExists(t, file)

	_, log, code := run(t, "play", "--base-port", "0", "--record", file)
	require.NotZero(t, code)
	require.Contains(t, log, "--record")
}

func TestDemoClusterRemembersItsSizeAcrossRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mine")
	p := startPlay(t, "--data-dir", dir, "--nodes", "2")
	put(t, p.client(t), "greeting", "hello")
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, p.awaitExit(t))

	_, log, code := run(t, "play", "--data-dir", dir, "--nodes", "3")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "created with --nodes 2")
	require.NoDirExists(t, filepath.Join(dir, "node3"))

	p = startPlay(t, "--data-dir", dir, "--base-port=0")
	require.Len(t, p.nodes(t), 2)
	p.awaitValue(t, "greeting", "hello")
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	require.NoError(t, p.awaitExit(t))
}

// awaitValue waits until a read returns a value.
func (p *playProcess) awaitValue(t *testing.T, key, value string) {
	t.Helper()
	client := p.client(t)
	require.Eventually(t, func() bool {
		answer, err := client.Get(t.Context(), key)
		return err == nil && len(answer.Kvs) == 1 && string(answer.Kvs[0].Value) == value
	}, waitLimit, 50*time.Millisecond)
}

func TestDemoClusterWithNoStoredSizeIsAssumedToHaveThreeNodes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "node2"), 0o700))
	_, log, code := run(t, "play", "--data-dir", dir, "--nodes", "5")
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "created with --nodes 3")
}

func TestDemoClusterReportsThatARequestedPortIsBusy(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer busy.Close()
	port := busy.Addr().(*net.TCPAddr).Port
	dir := filepath.Join(t.TempDir(), "mine")
	_, log, code := run(t, "play", "--nodes", "1", "--data-dir", dir,
		"--base-port", fmt.Sprint(port))
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, busy.Addr().String())
	require.NoDirExists(t, dir)
}

func TestDemoClusterReportsNodeExitsAndLeavesNoOrphans(t *testing.T) {
	t.Parallel()
	p := startPlay(t)
	victim := nodePID(t, p.dataDir, 2)
	require.NoError(t, syscall.Kill(victim, syscall.SIGKILL))
	require.Eventually(t, func() bool {
		return strings.Contains(p.log.String(), "node 2 has stopped: signal: killed")
	}, waitLimit, 20*time.Millisecond, p.log.String())
	first, third := nodePID(t, p.dataDir, 1), nodePID(t, p.dataDir, 3)
	require.NoError(t, p.cmd.Process.Kill())
	require.Error(t, p.awaitExit(t))
	require.Eventually(t, func() bool { return hasExited(first) && hasExited(third) }, waitLimit,
		20*time.Millisecond, "a node outlives its parent")
}

func TestLastMinuteOfTheDemoClusterIncludesAKilledAndAFrozenNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startPlay(t)
	lastMinute := func() (m play.LastMinute) {
		require.Equal(t, http.StatusOK, p.post(t, "last-minute", &m))
		return m
	}
	put(t, p.client(t), "a", "1")
	// The request also makes every node write its recording.
	require.NotContains(t, lastMinute().Notice, "keys or values")

	require.Equal(t, http.StatusNoContent, p.post(t, "nodes/1/stop", nil))
	frozen := nodePID(t, p.dataDir, 2)
	require.NoError(t, syscall.Kill(frozen, syscall.SIGSTOP))
	defer func() { require.NoError(t, syscall.Kill(frozen, syscall.SIGCONT)) }()

	m := lastMinute()
	require.Contains(t, m.Trace, `"node":"1","kind":"crash"`)
	require.Contains(t, m.Trace, `"node":"2"`)
	require.NotContains(t, m.Trace, `"node":"2","kind":"crash"`)
	require.Regexp(t, `"account-(line|incident)","note":"[^"]*[Nn]ode 1\b`, m.Trace)
	require.Contains(t, outputOf(t, "", "run", m.Link), "What happened")
}

func TestTracesOfPlayHoldKeysAndValuesOnlyOnRequest(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, flags := range [][]string{nil, {"--trace-values"}} {
		p := startPlay(t, append(flags, "--nodes=1")...)
		put(t, p.client(t), "db/password", "correct-horse")

		dir := t.TempDir()
		outputOf(t, "", "trace", "--endpoint", p.nodes(t)[0].Client, "--out", filepath.Join(dir, "t.jsonl"))
		var minute play.LastMinute
		require.Equal(t, http.StatusOK, p.post(t, "last-minute", &minute))
		shared := minute.Trace + minute.Excerpt

		written, err := filepath.Glob(filepath.Join(dir, "*"))
		require.NoError(t, err)
		recorded, err := filepath.Glob(filepath.Join(p.dataDir, "node1", "flight-*"))
		require.NoError(t, err)
		for _, name := range append(written, recorded...) {
			content, err := os.ReadFile(name)
			require.NoError(t, err)
			shared += string(content)
		}

		require.Contains(t, shared, `"kind":"chosen"`)
		for _, secret := range []string{"db/password", "correct-horse"} {
			require.Equal(t, flags != nil, strings.Contains(shared, secret), flags)
		}
	}
}

// hasExited reports whether a process has ended. An orphan remains a zombie until process 1 reaps
// it, which in a container may never happen.
func hasExited(pid int) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // only Linux has this file
	return strings.Contains(string(status), "\nState:\tZ") || syscall.Kill(pid, 0) != nil
}

// nodePID returns the process that has locked the directory of a node.
func nodePID(t *testing.T, dir string, number int) (pid int) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("node%d", number), "LOCK"))
	require.NoError(t, err)
	_, err = fmt.Sscan(string(b), &pid)
	require.NoError(t, err)
	return pid
}

func TestPlainCommandsReachPlayWithoutItsFirstNode(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.start(operatorHost, "synod play")
	r.run(operatorHost, "until curl -fs 127.0.0.1:2378/cluster.json; do sleep 0.1; done")
	r.run(operatorHost, "synod put greeting hello")
	r.run(operatorHost, "curl -fsS -X POST -H 'Origin: http://127.0.0.1:2378' 127.0.0.1:2378/nodes/1/stop")

	require.Contains(t, r.run(operatorHost, "synod get greeting --command-timeout 30s"), "hello")
	r.run(operatorHost, "synod put greeting again && synod member list")
	require.Contains(t, r.run(operatorHost, "! synod get greeting --endpoint 127.0.0.1:2379 2>&1"),
		"no node answers")
}
