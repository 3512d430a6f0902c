//go:build unix

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

// TestMain runs the example instead of the tests in the processes that cluster.start creates.
func TestMain(m *testing.M) {
	if os.Getenv("BOLTKV_NODE") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // it ends with the test, even if that is killed
			os.Exit(1)
		}()
		main()
	}
	m.Run()
}

// cluster is a few processes of the example. Its slices are indexed by node number minus 1.
type cluster struct {
	t              testing.TB
	dir, synodPath string
	timeout        time.Duration
	peers, http    []string
	running        map[int]*exec.Cmd
}

func newCluster(t testing.TB, size int) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), timeout: time.Minute, running: map[int]*exec.Cmd{}}
	c.synodPath = os.Getenv("SYNOD_COMMAND")
	if c.synodPath == "" {
		c.synodPath = filepath.Join(c.dir, "synod")
		out, err := exec.Command("go", "build", "-o", c.synodPath, "../../synod").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	for range size {
		c.peers = append(c.peers, testenv.FreeAddress(t))
		c.http = append(c.http, testenv.FreeAddress(t))
	}
	t.Cleanup(func() {
		for node := range c.running {
			c.kill(node)
		}
		for node := 1; node <= size && t.Failed(); node++ {
			log, _ := os.ReadFile(c.dataDir(node) + ".log")
			t.Logf("node %d:\n%s", node, log[max(len(log)-3000, 0):])
		}
	})
	return c
}

func (c *cluster) dataDir(node int) string { return filepath.Join(c.dir, fmt.Sprint("data", node)) }

func (c *cluster) start(version int, nodes ...int) {
	for _, node := range nodes {
		log, err := os.OpenFile(c.dataDir(node)+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		require.NoError(c.t, err)
		p := exec.Command(os.Args[0], "-node", fmt.Sprint(node), "-dir", c.dataDir(node),
			"-version", fmt.Sprint(version), "-peers", strings.Join(c.peers, ","),
			"-http", c.http[node-1])
		p.Env, p.Stderr = append(p.Environ(), "BOLTKV_NODE=1"), log
		_, err = p.StdinPipe()
		require.NoError(c.t, err)
		require.NoError(c.t, p.Start())
		require.NoError(c.t, log.Close())
		c.running[node] = p
	}
}

// kill sends SIGKILL to all of the nodes, and then waits for them.
func (c *cluster) kill(nodes ...int) {
	for _, node := range nodes {
		c.running[node].Process.Kill()
	}
	for _, node := range nodes {
		c.running[node].Wait()
		delete(c.running, node)
	}
}

// destroy kills nodes and removes their files.
func (c *cluster) destroy(nodes ...int) {
	c.kill(nodes...)
	for _, node := range nodes {
		require.NoError(c.t, os.RemoveAll(c.dataDir(node)))
		require.NoError(c.t, os.Remove(c.dataDir(node)+".db"))
	}
}

func (c *cluster) synod(args ...string) string {
	c.t.Helper()
	out, err := exec.Command(c.synodPath, args...).CombinedOutput()
	require.NoError(c.t, err, "%s", out)
	return string(out)
}

// promote waits until a node has caught up, and runs `synod member add` or `replace` for it.
func (c *cluster) promote(verb string, node int) {
	c.t.Helper()
	c.retryRequest(node, "GET", "any", "")
	c.synod("member", verb, fmt.Sprint(node), "--endpoint", c.peers[node-1], "--wait", "1m")
}

var client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

func request(address, method, key, body string) (string, error) {
	r, err := testenv.Fetch(context.Background(), client, method, "http://"+address+"/"+key, body)
	if err == nil && r.Status != http.StatusOK {
		return "", fmt.Errorf("%d %s: %s", r.Status, http.StatusText(r.Status), r.Body)
	}
	return r.Body, err
}

// retryRequest repeats a request until it succeeds.
func (c *cluster) retryRequest(node int, method, key, body string) string {
	c.t.Helper()
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		answer, err := request(c.http[node-1], method, key, body)
		if err == nil {
			return answer
		}
		require.Less(c.t, time.Since(began), c.timeout, "node %d: %v", node, err)
	}
}
