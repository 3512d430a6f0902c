package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/wire"
)

// timeout is how long a test waits for something that must happen, on a machine that may be busy.
const timeout = time.Minute

// cluster is a test cluster of a few nodes in this process. They talk over loopback, and each has
// its own directory.
type cluster struct {
	t            testing.TB
	name         string
	root         string
	peers        map[paxos.NodeID]string
	nodes        map[paxos.NodeID]*Node
	servers      map[paxos.NodeID]*http.Server
	logs         map[paxos.NodeID]*safeBuffer
	adjustConfig func(*Config)
	// expectDivergence is set by tests that deliberately make disks lose data, or make the nodes'
	// stores differ. In all other tests, no node may report either problem.
	expectDivergence bool
}

type safeBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

func newCluster(t testing.TB, size int, change func(*Config)) *cluster {
	c := &cluster{t: t, name: "test", root: t.TempDir(), adjustConfig: change,
		peers: map[paxos.NodeID]string{}, nodes: map[paxos.NodeID]*Node{},
		servers: map[paxos.NodeID]*http.Server{}, logs: map[paxos.NodeID]*safeBuffer{}}
	for id := 1; id <= size; id++ {
		c.peers[paxos.NodeID(id)] = testenv.FreeAddress(t)
	}
	t.Cleanup(func() {
		if t.Failed() {
			for _, id := range slices.Sorted(maps.Keys(c.logs)) {
				t.Logf("log of node %d:\n%s", id, c.logs[id])
			}
		}
		for id := range c.nodes {
			c.stop(id)
		}
	})
	return c
}

func (c *cluster) dir(id paxos.NodeID) string {
	return filepath.Join(c.root, fmt.Sprintf("node%d", id))
}

func (c *cluster) config(id paxos.NodeID) Config {
	c.logs[id] = new(safeBuffer)
	cfg := Config{
		Dir: c.dir(id), Cluster: c.name, Node: id, Peers: maps.Clone(c.peers),
		Election: 300 * time.Millisecond, Limits: testLimits(),
		SegmentBytes: 256 << 10,
		Logger: slog.New(slog.NewTextHandler(c.logs[id], &slog.HandlerOptions{
			Level: slog.LevelInfo})),
	}
	if c.adjustConfig != nil {
		c.adjustConfig(&cfg)
	}
	return cfg
}

func testLimits() paxos.Limits {
	return paxos.Limits{Window: 64, EntryBytes: 4096, WindowBytes: 64 << 10, BatchEntries: 16,
		BatchBytes: 8 << 10}
}

func (c *cluster) start(ids ...paxos.NodeID) {
	for _, id := range ids {
		n, err := Open(c.config(id))
		require.NoError(c.t, err)
		c.nodes[id] = n
		c.serve(id, n)
	}
}

func (c *cluster) startAll() {
	for id := range c.peers {
		c.start(id)
	}
}

// serve listens at the node's peer address. Closing connections may still hold the port.
func (c *cluster) serve(id paxos.NodeID, n *Node) {
	var l net.Listener
	require.Eventually(c.t, func() (ok bool) {
		var err error
		l, err = socket.Listen(c.peers[id])
		return err == nil
	}, timeout, 10*time.Millisecond)
	mux := http.NewServeMux()
	mux.Handle(wire.PeerPath, n.Peers())
	c.servers[id] = &http.Server{Handler: mux, ReadHeaderTimeout: timeout}
	go c.servers[id].Serve(l)
}

func (c *cluster) stop(id paxos.NodeID) {
	require.NoError(c.t, c.nodes[id].Close())
	require.NoError(c.t, c.servers[id].Close())
	delete(c.nodes, id)
	// Package testing keeps the cluster until the last test ends, and the server refers to the
	// node, whose queues are large.
	delete(c.servers, id)
	if !c.expectDivergence {
		require.NotContains(c.t, c.logs[id].String(), lostRecordsMessage)
		require.NotContains(c.t, c.logs[id].String(), divergenceMessage)
	}
}

// leader waits until all nodes follow the same leader.
func (c *cluster) leader() (leader paxos.NodeID) {
	c.t.Helper()
	c.eventually("a leader", func() bool {
		leader = paxos.NoNode
		for _, n := range c.nodes {
			s := n.Status()
			if s.Leader == paxos.NoNode || (leader != paxos.NoNode && s.Leader != leader) {
				return false
			}
			leader = s.Leader
		}
		n := c.nodes[leader]
		return n != nil && n.Status().Role == paxos.Leader
	})
	return leader
}

func (c *cluster) eventually(what string, is func() bool) {
	c.t.Helper()
	for end := time.Now().Add(timeout); time.Now().Before(end); {
		if is() {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
	for id, n := range c.nodes {
		c.t.Logf("node %d: %+v", id, n.Status())
	}
	c.t.Fatalf("waited in vain for %s", what)
}

// awaitLog waits until a node's log contains the text. A node logs in the background, so the line
// may appear after the change that it reports.
func (c *cluster) awaitLog(id paxos.NodeID, text string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d to log %q", id, text), func() bool {
		return strings.Contains(c.logs[id].String(), text)
	})
}

func encode(r kv.Request) []byte { return kv.AppendRequest(nil, &r) }

func put(key, value string) []byte {
	return encode(kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte(key), Value: []byte(value)}})
}

func get(key string) []byte {
	return encode(kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte(key)}})
}

// do executes a command and decodes the response. It may execute the command more than once,
// because on a busy machine the leader can change at any time.
func do(t *testing.T, n *Node, command []byte) kv.Response {
	t.Helper()
	r, _ := doCountingRetries(t, n, command)
	return r
}

// doCountingRetries is like do, but also returns how many extra times the command may have been
// executed.
func doCountingRetries(t *testing.T, n *Node, command []byte) (r kv.Response, open int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	for {
		b, err := n.Do(ctx, command)
		switch {
		case errors.Is(err, ErrUnknownOutcome) && ctx.Err() == nil:
			open++
		case errors.Is(err, ErrNoLeader):
		case errors.Is(err, base.ErrOlderNode) && ctx.Err() == nil:
			// A new feature needs every voter, and one may still be connecting after the election.
			time.Sleep(5 * time.Millisecond)
		default:
			require.NoError(t, err)
			return decodeOK(t, b), open
		}
	}
}

func decodeOK(t *testing.T, b []byte) kv.Response {
	t.Helper()
	var r kv.Response
	require.NoError(t, kv.DecodeResponse(b, &r))
	require.Equal(t, kv.OK, r.Code)
	return r
}

// helloOf returns the handshake of a node before its cluster is bootstrapped.
func helloOf(t testing.TB, c Config, disk byte) wire.Hello {
	cfg, err := c.withDefaults()
	require.NoError(t, err)
	return peer.NewRoster(cfg, [16]byte{disk}, rand.Uint64()).OwnHello()
}

func (n *Node) featureLevel() uint16 { return n.engine.Status().Level }

func (n *Node) pendingCommands() (commands int64) {
	commands, _ = n.engine.Pending()
	return commands
}

func (n *Node) pendingReads() (reads int64) {
	_, reads = n.engine.Pending()
	return reads
}

// metricOf returns the value of a counter or gauge whose labels include the given values.
func metricOf(t testing.TB, n *Node, name string, labels ...string) float64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(n)
	families, err := registry.Gather()
	require.NoError(t, err)
	for _, family := range families {
		for _, m := range family.Metric {
			matches := 0
			for _, label := range m.Label {
				if slices.Contains(labels, label.GetValue()) {
					matches++
				}
			}
			if family.GetName() == name && matches == len(labels) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return 0
}

// newStore returns a state machine that belongs to no node, and a function that executes a command
// in it.
func newStore() (*stateMachine, func(command []byte) []byte) {
	m, seq := newStateMachine(new(base.Config)), uint64(0)
	return m, func(command []byte) []byte {
		seq++
		e := paxos.Entry{Kind: paxos.Value, Client: 1, Seq: seq, Data: command}
		return m.Apply(paxos.Slot(seq), &e, true).Response
	}
}
