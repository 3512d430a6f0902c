package rsm

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// lockingMachine is a machine whose view holds a lock until it is written, as a transaction of
// bbolt does.
type lockingMachine struct {
	listMachine
	mu            sync.Mutex
	failing       atomic.Bool
	afterSnapshot func() // nil, or called at the end of Snapshot
}

var errView = errors.New("unsupported value")

func (m *lockingMachine) Apply(uint64, []byte) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	time.Sleep(100 * time.Microsecond) // lets commands queue up behind a snapshot
	return nil
}

func (m *lockingMachine) Snapshot() io.WriterTo {
	m.mu.Lock()
	if m.afterSnapshot != nil {
		m.afterSnapshot()
	}
	return m
}

func (m *lockingMachine) WriteTo(io.Writer) (int64, error) {
	defer m.mu.Unlock()
	if m.failing.Load() {
		return 0, errView
	}
	return 0, nil
}

func openLocking(t *testing.T, m *lockingMachine, snapshotBytes int64) *cluster {
	c := newCluster(t, 1)
	g, err := Open(Config{Dir: c.dir, Node: 1, Peers: c.peers, SnapshotBytes: snapshotBytes}, m)
	require.NoError(t, err)
	c.groups[1] = g
	c.do(1, "first")
	return c
}

func TestCommandsAndReadsMayBlockWhileASnapshotIsWritten(t *testing.T) {
	t.Parallel()
	m := new(lockingMachine)
	g := openLocking(t, m, 1).groups[1]
	var clients sync.WaitGroup
	for range 16 {
		clients.Go(func() {
			for range 10 {
				_, err := g.Do(t.Context(), nil)
				assert.NoError(t, err)
				assert.NoError(t, g.Read(t.Context(), func() { m.Apply(0, nil) }))
			}
		})
	}
	clients.Wait()
}

func TestCloseReleasesTheLockHeldByAnUnfinishedSnapshot(t *testing.T) {
	t.Parallel()
	m := new(lockingMachine)
	g := openLocking(t, m, 0).groups[1]
	m.afterSnapshot = func() {
		go g.Close()
		<-g.engine.Context().Done()
	}
	require.ErrorIs(t, g.Snapshot(t.Context()), ErrStopped)
	require.NoError(t, g.Close())
	require.True(t, m.mu.TryLock())
}

func TestFailedSnapshotIsReportedUntilOneSucceeds(t *testing.T) {
	t.Parallel()
	m := new(lockingMachine)
	c := openLocking(t, m, 0)
	g := c.groups[1]
	m.failing.Store(true)
	err := g.Snapshot(t.Context())
	require.ErrorIs(t, err, errView)
	require.ErrorIs(t, err, ErrStorage)
	c.eventually(func() bool {
		_, body := c.health(1)
		return strings.Contains(body, errView.Error()) && len(g.Status().Troubles) == 1
	})

	m.failing.Store(false)
	require.NoError(t, g.Snapshot(t.Context()))
	require.NoError(t, g.Snapshot(t.Context()), "there is nothing new to write")
	c.eventually(func() bool { return len(g.Status().Troubles) == 0 })
	_, metrics := get(t, http.DefaultClient, "http://"+c.peers[1]+"/metrics")
	require.Contains(t, metrics, "\nsynod_snapshot_failures_total 1\n")
	require.Contains(t, metrics, "\nsynod_snapshots_total 1\n")
}
