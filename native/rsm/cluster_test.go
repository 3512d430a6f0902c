package rsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// timeout is how long a test waits for something that must happen, on a machine that may be busy.
const timeout = time.Minute

// listMachine is a state machine that appends each command to a list, and returns the list's
// length.
type listMachine struct {
	lines       []string
	beforeApply func(command string) // nil, or called before a command is applied
}

func (l *listMachine) Apply(_ uint64, command []byte) []byte {
	if l.beforeApply != nil {
		l.beforeApply(string(command))
	}
	l.lines = append(l.lines, string(command))
	return fmt.Append(nil, len(l.lines))
}

func (l *listMachine) Snapshot() io.WriterTo {
	return strings.NewReader(strings.Join(l.lines, "\n"))
}

func (l *listMachine) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	l.lines = strings.Fields(string(b))
	return err
}

// cluster is a few nodes in this process.
type cluster struct {
	t      *testing.T
	dir    string
	peers  map[int]string
	groups map[int]*Group
	lists  map[int]*listMachine

	adjustConfig func(*Config)
	beforeApply  func(command string)
	disks        map[int]*memfs.Disk // in-memory disks that replace the data directories
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), peers: map[int]string{}, groups: map[int]*Group{},
		lists: map[int]*listMachine{}, adjustConfig: func(*Config) {}}
	for node := range size {
		c.peers[node+1] = testenv.FreeAddress(t)
	}
	t.Cleanup(func() {
		for node := range c.groups {
			c.stop(node)
		}
	})
	return c
}

func (c *cluster) start(nodes ...int) {
	for _, node := range nodes {
		config := Config{Dir: filepath.Join(c.dir, fmt.Sprint(node)), Node: node,
			Peers: maps.Clone(c.peers), ElectionTimeout: 500 * time.Millisecond,
			SnapshotBytes: 2000, Logger: slog.New(slog.DiscardHandler)}
		c.adjustConfig(&config)
		cfg, err := config.engineConfig()
		require.NoError(c.t, err)
		cfg.SegmentBytes = 8 << 20
		if c.disks[node] != nil {
			cfg.Files = c.disks[node].Mount()
		}
		c.lists[node] = &listMachine{beforeApply: c.beforeApply}
		c.groups[node], err = openGroup(&config, cfg, c.lists[node])
		require.NoError(c.t, err)
	}
}

func (c *cluster) stop(node int) {
	require.NoError(c.t, c.groups[node].Close())
	delete(c.groups, node)
}

// do runs a command on a node, and retries for as long as the error guarantees that the command had
// no effect.
func (c *cluster) do(node int, command string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	for {
		result, err := c.groups[node].Do(ctx, []byte(command))
		if !errors.Is(err, ErrNoLeader) {
			require.NoError(c.t, err)
			return string(result)
		}
	}
}

func (c *cluster) read(node int) (lines []string) {
	c.t.Helper()
	c.eventually(func() bool {
		return c.groups[node].Read(c.t.Context(), func() {
			lines = append(lines, c.lists[node].lines...)
		}) == nil
	})
	return lines
}

func (c *cluster) eventually(condition func() bool) {
	c.t.Helper()
	require.Eventually(c.t, condition, timeout, 10*time.Millisecond)
}

// leader waits until all nodes follow the same leader, and returns it.
func (c *cluster) leader() (leader int) {
	c.eventually(func() bool {
		seen := map[int]bool{}
		for _, g := range c.groups {
			leader = g.Status().Leader
			seen[leader] = true
		}
		return len(seen) == 1 && c.groups[leader] != nil
	})
	return leader
}

func get(t *testing.T, client *http.Client, url string) (status int, body string) {
	t.Helper()
	answer, err := client.Get(url)
	require.NoError(t, err)
	defer answer.Body.Close()
	var b bytes.Buffer
	_, err = b.ReadFrom(answer.Body)
	require.NoError(t, err)
	return answer.StatusCode, b.String()
}

func (c *cluster) health(node int) (status int, body string) {
	return get(c.t, &http.Client{Timeout: timeout}, "http://"+c.peers[node]+"/healthz")
}
