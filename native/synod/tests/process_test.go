// These tests drive the synod command, mostly as real processes.
package tests

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// runAsSynodEnv is an environment variable that makes the test binary act as the synod command. The
// tests can thus run real processes, with the race detector if it is enabled.
const runAsSynodEnv = "TEST_AS_SYNOD"

func TestMain(m *testing.M) {
	if os.Getenv(runAsSynodEnv) != "" {
		applyNetworkSettings()
		app.Main()
		os.Exit(0)
	}
	if settings := os.Getenv(runAsLightClientsEnv); settings != "" {
		if err := runLightClients(settings); err != nil {
			fmt.Fprintln(os.Stderr, "the light clients:", err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	testenv.ShortByDefault()
	code := m.Run()
	tools.remove()
	os.Exit(code)
}

// waitLimit is the timeout for things that must happen eventually, even on a busy machine.
const waitLimit = time.Minute

const pollInterval = 20 * time.Millisecond

// synod returns a command that runs synod with the given arguments.
func synod(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, os.Args[0], args...)
	c.Env = append(cli.WithoutSettings(os.Environ()), runAsSynodEnv+"=1")
	return c
}

// run runs synod and returns its standard output, standard error and exit code.
func run(t *testing.T, args ...string) (out, log string, code int) {
	t.Helper()
	return runWithInput(t, "", args...)
}

// runWithInput is like run, but passes input on standard input.
func runWithInput(t *testing.T, input string, args ...string) (out, log string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	c := synod(ctx, args...)
	var stdout, stderr bytes.Buffer
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(input), &stdout, &stderr
	err := c.Run()
	var ended *exec.ExitError
	if err != nil && !errors.As(err, &ended) {
		require.NoError(t, err)
	}
	return stdout.String(), stderr.String(), c.ProcessState.ExitCode()
}

// processCluster is a cluster of three processes.
type processCluster struct {
	t         *testing.T
	dir       string
	addrs     [clusterSize]listenAddresses
	extraArgs []string
	tls       *tls.Config // the test's client configuration; nil if the nodes do not use TLS
	// programs holds the binary that each node runs from its next start on. "" means the command
	// under test.
	programs [clusterSize]string
	mu       sync.Mutex
	nodes    [clusterSize]*process
}

// process is one run of a node's program, from its start to its exit.
type process struct {
	cmd    *exec.Cmd
	log    *syncBuffer
	exited chan error
}

type syncBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func newProcessCluster(t *testing.T, extra ...string) *processCluster {
	c := &processCluster{t: t, dir: t.TempDir(), extraArgs: extra}
	for i := range c.addrs {
		p := &c.addrs[i]
		for _, address := range [...]*string{&p.client, &p.peer, &p.http} {
			*address = testenv.FreeAddress(t)
		}
	}
	t.Cleanup(func() {
		for i := range c.nodes {
			if c.nodes[i] != nil {
				c.kill(i + 1)
			}
		}
		if t.Failed() {
			for i, p := range c.nodes {
				if p != nil {
					t.Logf("node %d said:\n%s", i+1, p.log)
				}
			}
		}
	})
	return c
}

func (c *processCluster) dataDir(number int) string {
	return filepath.Join(c.dir, fmt.Sprintf("node%d", number))
}

func (c *processCluster) arguments(number int) []string {
	p := &c.addrs[number-1]
	var peers []string
	for i := range c.addrs {
		peers = append(peers, fmt.Sprintf("%d=%s", i+1, c.addrs[i].peer))
	}
	return append([]string{"serve", "--node", fmt.Sprint(number), "--cluster", "test",
		"--data-dir", c.dataDir(number), "--peers", strings.Join(peers, ","),
		"--client-listen", p.client, "--peer-listen", p.peer, "--http-listen", p.http,
		"--election", "1s", "--segment-mib", "8"}, c.extraArgs...)
}

// commandOf returns a command that runs the program of a node.
func (c *processCluster) commandOf(number int, args ...string) *exec.Cmd {
	if c.programs[number-1] == "" {
		return synod(context.Background(), args...)
	}
	cmd := exec.Command(c.programs[number-1], args...)
	cmd.Env = cli.WithoutSettings(os.Environ())
	return cmd
}

// start starts a node, and waits until it prints its addresses.
func (c *processCluster) start(number int, more ...string) {
	c.t.Helper()
	p := &process{log: new(syncBuffer), exited: make(chan error, 1)}
	p.cmd = c.commandOf(number, append(c.arguments(number), more...)...)
	p.cmd.Stderr = p.log
	out, err := p.cmd.StdoutPipe()
	require.NoError(c.t, err)
	require.NoError(c.t, p.cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		_ = p.cmd.Wait()
		require.NoError(c.t, err, "node %d: %s", number, p.log)
	}
	require.Contains(c.t, line, fmt.Sprintf("node %d of cluster", number))
	go func() {
		_, _ = io.Copy(io.Discard, out)
		p.exited <- p.cmd.Wait()
	}()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[number-1] = p
}

func (c *processCluster) startAll() {
	for i := range c.addrs {
		c.start(i + 1)
	}
}

func (c *processCluster) kill(number int) {
	p := c.nodes[number-1]
	_ = p.cmd.Process.Kill()
	<-p.exited
	p.exited <- nil
}

// stop sends SIGTERM to a node, and returns its exit status.
func (c *processCluster) stop(number int) error {
	p := c.nodes[number-1]
	require.NoError(c.t, p.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case err := <-p.exited:
		p.exited <- nil
		return err
	case <-time.After(waitLimit):
		c.t.Fatalf("node %d does not end", number)
		return nil
	}
}

// client returns a client for the given nodes, or for all nodes if none are given.
func (c *processCluster) client(numbers ...int) *clientv3.Client {
	c.t.Helper()
	var endpoints []string
	for i := range c.addrs {
		if len(numbers) == 0 {
			endpoints = append(endpoints, c.addrs[i].client)
		}
	}
	for _, n := range numbers {
		endpoints = append(endpoints, c.addrs[n-1].client)
	}
	// Without keepalive pings, a call to a frozen process hangs forever unless it has a deadline,
	// and some calls in etcd's locks have none. 10 s is the shortest interval that gRPC allows.
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(),
		DialTimeout: waitLimit, TLS: c.tls, DialKeepAliveTime: 10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// put retries a write until it is acknowledged, because leaders can change at any time on a busy
// machine.
func put(t *testing.T, client *clientv3.Client, key, value string) {
	t.Helper()
	retry(t, func(ctx context.Context) error {
		_, err := client.Put(ctx, key, value)
		return err
	})
}

// retry retries an idempotent operation until it succeeds.
func retry(t *testing.T, do func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	err := do(ctx)
	for err != nil && ctx.Err() == nil {
		time.Sleep(20 * time.Millisecond)
		err = do(ctx)
	}
	require.NoError(t, err)
}

// leader polls the nodes until one reports that it is the leader, and returns its number.
func (c *processCluster) leader() int {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); time.Now().Before(end); time.Sleep(pollInterval) {
		for i := range c.addrs {
			metrics := c.httpGet(i+1, "/metrics")
			if strings.Contains(metrics, "\nsynod_leads 1\n") {
				return i + 1
			}
		}
	}
	c.t.Fatal("no node ever leads")
	return 0
}

// member runs `synod member` against node by, and returns its output.
func (c *processCluster) member(by int, args ...string) string {
	c.t.Helper()
	out, log, code := run(c.t, append(append([]string{"member"}, args...), "--endpoint",
		c.addrs[by-1].client)...)
	require.Zero(c.t, code, "%v: %s", args, log)
	return out
}

// lead makes a node the leader.
func (c *processCluster) lead(n int) {
	c.eventually(fmt.Sprint("node ", n, " to lead"), func() bool {
		run(c.t, "member", "lead", strconv.Itoa(n), "--endpoint", c.addrs[n-1].client)
		return c.leader() == n
	})
}

// httpGet returns the body of a path on a node's HTTP port, or "" if the request fails.
func (c *processCluster) httpGet(number int, path string) string {
	return getWithTLS(c.tls, c.addrs[number-1].http, path)
}

// get returns the body of an HTTP response, or "" if the request fails.
func get(address, path string) string {
	return getWithTLS(nil, address, path)
}

// getWithTLS is like get, but uses TLS if secure is not nil.
func getWithTLS(secure *tls.Config, address, path string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	scheme, client := "http://", http.DefaultClient
	if secure != nil {
		transport := &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}
		scheme, client = "https://", &http.Client{Transport: transport}
	}
	r, _ := testenv.Fetch(ctx, client, "GET", scheme+address+path, "")
	return r.Body
}

// awaitHealthy waits until all nodes report that they are well.
func (c *processCluster) awaitHealthy() {
	c.t.Helper()
	for n := 1; n <= clusterSize; n++ {
		c.awaitReady(n)
	}
}

// awaitReady waits until a node votes, and passes its health check without a warning.
func (c *processCluster) awaitReady(n int) {
	c.t.Helper()
	c.eventually(fmt.Sprint("node ", n, " to be healthy"), func() bool {
		health := strings.TrimSpace(c.httpGet(n, "/healthz"))
		return strings.HasPrefix(health, "ok") && !strings.Contains(health, "\n") &&
			strings.HasPrefix(c.httpGet(n, "/readyz"), "ok")
	})
}

func (c *processCluster) eventually(what string, is func() bool) {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); time.Now().Before(end); time.Sleep(pollInterval) {
		if is() {
			return
		}
	}
	c.t.Fatalf("timed out waiting for %s", what)
}

const (
	// clusterSize is the number of nodes that most tests run, and that `synod play` starts.
	clusterSize = 3
	// grpcPreface is how every gRPC connection begins.
	grpcPreface = "PRI "
)

type listenAddresses struct{ client, peer, http string }

// metric returns the value of a series of a node, or 0 if there is none.
func (c *processCluster) metric(n int, series string) float64 {
	_, rest, _ := strings.Cut(c.httpGet(n, "/metrics"), "\n"+series+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64)
	return value
}
