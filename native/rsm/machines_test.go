package rsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// ledgerFile is the content of a ledger's imaginary file, and also its snapshot.
type ledgerFile struct {
	Lines    []string
	Bookmark []byte
}

// ledger is a list on disk that takes every liberty of a DiskMachine: Commit does not wait for the
// disk, a snapshot includes the bookmark, and Restore is not atomic.
type ledger struct {
	file, durable ledgerFile
	batch         []string
	beforeIO      func() error // is called before each access to the file

	applied, commits, snapshots, restores atomic.Int64
}

func newLedger(f ledgerFile) *ledger {
	return &ledger{file: f, durable: f, beforeIO: func() error { return nil }}
}

func (l *ledger) Apply(_ uint64, command []byte) []byte {
	l.applied.Add(1)
	l.batch = append(l.batch, strings.TrimSpace(string(command)))
	return fmt.Append(nil, len(l.file.Lines)+len(l.batch))
}

func (l *ledger) write(f ledgerFile) error {
	err := l.beforeIO()
	l.batch = nil
	if err == nil {
		l.file = f
	}
	return err
}

func (l *ledger) Commit(bookmark []byte) error {
	l.commits.Add(1)
	return l.write(ledgerFile{slices.Concat(l.file.Lines, l.batch), bookmark})
}

func (l *ledger) Sync() ([]byte, error) {
	err := l.beforeIO()
	if err == nil {
		l.durable = l.file
	}
	return l.file.Bookmark, err
}

func (l *ledger) Snapshot() io.WriterTo {
	l.snapshots.Add(1)
	b, _ := json.Marshal(l.file)
	return bytes.NewReader(b)
}

func (l *ledger) Restore(r io.Reader) error {
	l.restores.Add(1)
	var f ledgerFile
	if err := json.NewDecoder(r).Decode(&f); err != nil {
		return err
	}
	half := f.Lines[:len(f.Lines)/2]
	return cmp.Or(l.write(ledgerFile{half, l.file.Bookmark}), l.write(ledgerFile{half, nil}),
		l.write(ledgerFile{half, f.Bookmark}), l.write(f))
}

// memoryLedger is a ledger with only the three methods of a Machine.
type memoryLedger struct{ Machine }

func (m memoryLedger) Apply(slot uint64, command []byte) []byte {
	result := m.Machine.Apply(slot, command)
	_ = m.Machine.(*ledger).Commit([]byte("not a bookmark"))
	return result
}

// memCluster runs any machines on disks in memory, with log files so small that they are soon
// trimmed.
type memCluster struct{ *cluster }

func newMemCluster(t *testing.T, size int) memCluster {
	r := memCluster{newCluster(t, size)}
	r.disks = map[int]*memfs.Disk{}
	for node := range r.peers {
		r.disks[node] = memfs.New(1 << 30)
	}
	if size == 1 {
		r.peers = nil
	}
	return r
}

func (r memCluster) config(node int, files *memfs.FS) (*Config, *base.Config) {
	config := Config{Dir: r.dir, Node: node, Peers: maps.Clone(r.peers), SnapshotBytes: 4000,
		ElectionTimeout: 500 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)}
	cfg, err := config.engineConfig()
	require.NoError(r.t, err)
	cfg.Files, cfg.SegmentBytes, cfg.FlightBytes = files, 32<<10, 1<<20
	cfg.Limits = paxos.Limits{Window: 16, EntryBytes: 2 << 10, WindowBytes: 32 << 10,
		BatchEntries: 4, BatchBytes: 4 << 10}
	return &config, cfg
}

func (r memCluster) open(node int, files *memfs.FS, m Machine) (*Group, error) {
	config, cfg := r.config(node, files)
	return openGroup(config, cfg, m)
}

func (r memCluster) mustOpen(node int, m Machine) {
	r.t.Helper()
	g, err := r.open(node, r.disks[node].Mount(), m)
	require.NoError(r.t, err)
	r.groups[node] = g
}

func (r memCluster) tryOpen(node int, m Machine) error {
	g, err := r.open(node, r.disks[node].Mount(), m)
	if err == nil {
		require.NoError(r.t, g.Close())
	}
	return err
}

func paddedNumber(n int) string { return fmt.Sprintf("%1000d", n) }

// fill appends the numbers from first to last to a ledger.
func (r memCluster) fill(node, first, last int) {
	r.t.Helper()
	for n := first; n <= last; n++ {
		require.Equal(r.t, fmt.Sprint(n), r.do(node, paddedNumber(n)))
	}
}

// checkLedger checks that a ledger holds consecutive numbers, and returns the last one.
func (r memCluster) checkLedger(node int, l *ledger) int {
	r.t.Helper()
	var lines []string
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		err := r.groups[node].Read(r.t.Context(), func() { lines = l.file.Lines })
		if err == nil {
			break
		}
		require.False(r.t, errors.Is(err, ErrStopped) || time.Since(began) > timeout, err)
	}
	for i, line := range lines {
		require.Equal(r.t, fmt.Sprint(i+1), line)
	}
	return len(lines)
}

func (r memCluster) files(node int, prefix string) []string {
	return slices.DeleteFunc(r.disks[node].Names(), func(name string) bool {
		return !strings.HasPrefix(name, prefix)
	})
}

func (r memCluster) healthMessages(node int) string {
	return strings.Join(r.groups[node].Status().Troubles, "\n")
}
