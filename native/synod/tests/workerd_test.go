package tests

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const (
	workerdProgram = "../../../wasm/edge/node_modules/@cloudflare/workerd-linux-64/bin/workerd"
	witnessSources = "../../../wasm/witness"
	witnessSecret  = "the-secret-of-this-test"
)

// witnessCluster is a cluster of two nodes and a witness, which runs in workerd as node 3.
type witnessCluster struct {
	*processCluster
	url, secretFile string
	// These flags cut the relays between the two nodes, and between the nodes and the witness.
	nodeLinkCut, witnessLinkCut atomic.Bool
}

func newWitnessCluster(t *testing.T, election string) *witnessCluster {
	testenv.Program(t, workerdProgram)
	c := &witnessCluster{processCluster: newProcessCluster(t)}
	machinesOpen := func() bool { return !c.nodeLinkCut.Load() }
	peers := "1=" + startRelay(t, c.addrs[0].peer, machinesOpen) +
		",2=" + startRelay(t, c.addrs[1].peer, machinesOpen)
	c.url = "ws://" +
		startRelay(t, c.addrs[2].peer, func() bool { return !c.witnessLinkCut.Load() }) + "/test"
	c.secretFile = filepath.Join(c.dir, "secret")
	c.extraArgs = []string{"--peers", peers, "--witness-secret-file", c.secretFile,
		"--election", election, "--log-level", "info"}
	c.setSecret(witnessSecret)
	require.NoError(t, os.CopyFS(c.dir, os.DirFS(witnessSources)))
	build := exec.Command("go", "build", "-buildmode=c-shared", "-trimpath", "-ldflags=-s -w",
		"-o", filepath.Join(c.dir, "build/witness.wasm"), witnessSources)
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	c.start(3, 1, 2)
	put(t, c.client(1), "founded", "")
	return c
}

func (c *witnessCluster) setSecret(secret string) {
	require.NoError(c.t, os.WriteFile(c.secretFile, []byte(secret+"\n"), 0o600))
}

func (c *witnessCluster) start(numbers ...int) {
	for _, n := range numbers {
		if n == 3 {
			c.startWorkerd()
		} else {
			c.processCluster.start(n)
		}
	}
}

func (c *witnessCluster) startWorkerd() {
	require.NoError(c.t, os.MkdirAll(c.dataDir(3), 0o700))
	p := &process{log: new(syncBuffer), exited: make(chan error, 1)}
	p.cmd = exec.Command(workerdProgram, "serve", filepath.Join(c.dir, "config.capnp"),
		"--socket-addr=http="+c.addrs[2].peer, "--directory-path=storage="+c.dataDir(3))
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), "WITNESS_SECRET="+witnessSecret), p.log
	require.NoError(c.t, p.cmd.Start())
	go func() { p.exited <- p.cmd.Wait() }()
	c.nodes[2] = p
	c.eventually("workerd", func() bool {
		require.Empty(c.t, p.exited)
		return get(c.addrs[2].peer, "/test") == "the secret is missing or wrong"
	})
}

// usage returns the resource usage that the witness's Durable Object reports.
func (c *witnessCluster) usage() (u struct{ Requests, MemoryBytes, StorageBytes int }) {
	r, err := http.NewRequest(http.MethodGet, "http"+c.url[2:], nil)
	require.NoError(c.t, err)
	r.Header.Set("Authorization", "Bearer "+witnessSecret)
	r.Close = true
	answer, err := (&http.Client{Timeout: waitLimit}).Do(r)
	require.NoError(c.t, err)
	defer answer.Body.Close()
	require.NoError(c.t, json.NewDecoder(answer.Body).Decode(&u))
	return u
}

// killWorkerd kills workerd, and returns the CPU time that it used.
func (c *witnessCluster) killWorkerd() time.Duration {
	c.kill(3)
	s := c.nodes[2].cmd.ProcessState
	return s.UserTime() + s.SystemTime()
}
