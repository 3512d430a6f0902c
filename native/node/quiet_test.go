package node

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// meteredFS counts the bytes that are read from open files.
type meteredFS struct {
	disk.FS
	bytesRead atomic.Int64
	failing   atomic.Bool // reads fail for a reason other than damage
}

type meteredFile struct {
	disk.File
	fs *meteredFS
}

func (m *meteredFS) Open(name string) (disk.File, error) {
	f, err := m.FS.Open(name)
	return meteredFile{f, m}, err
}

func (m *meteredFS) OpenBuffered(name string) (disk.File, error) {
	f, err := m.FS.OpenBuffered(name)
	return meteredFile{f, m}, err
}

func (f meteredFile) ReadAt(b []byte, at int64) (int, error) {
	if f.fs.failing.Load() {
		return 0, syscall.EMFILE
	}
	f.fs.bytesRead.Add(int64(len(b)))
	return f.File.ReadAt(b, at)
}

// A quietNode is a single node in virtual time, with the default pauses of the scrubber.
type quietNode struct {
	*Node
	meteredFS
	t    *testing.T
	disk *memfs.Disk
	log  safeBuffer
}

func withQuietNode(t *testing.T, test func(t *testing.T, n *quietNode)) {
	virtualtime.Test(t, func(t *testing.T) {
		n := &quietNode{t: t, disk: memfs.New(64 << 20)}
		n.FS = n.disk.Mount()
		c := Config{Dir: "unused", Cluster: "test", Node: 1, FlightBytes: -1,
			Peers: map[paxos.NodeID]string{1: "127.0.0.1:2380"}, SegmentBytes: 1 << 20,
			SnapshotBytes: 1 << 20, Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
			Limits: paxos.Limits{Window: 64, EntryBytes: 32 << 10, WindowBytes: 256 << 10,
				BatchEntries: 16, BatchBytes: 64 << 10}}
		base.SetOverride(&c, func(c *base.Config) { c.Files = &n.meteredFS })
		var err error
		n.Node, err = Open(c)
		require.NoError(t, err)
		defer func() { require.NoError(t, n.Close()) }()
		time.Sleep(15 * time.Second) // the first pass ends
		test(t, n)
	})
}

// writeSnapshots writes until there are two snapshots, and returns their names.
func (n *quietNode) writeSnapshots() []string {
	for i := 0; len(filesOf(n.disk, "snap-")) < 2; i++ {
		do(n.t, n.Node, put(fmt.Sprint(i), strings.Repeat("x", 20_000)))
		time.Sleep(time.Millisecond)
	}
	return filesOf(n.disk, "snap-")
}

func (n *quietNode) damageMiddle(name string) {
	n.disk.Edit(name, func(b []byte) { b[len(b)/2] ^= 4 })
}

func (n *quietNode) repairedAfter(wait time.Duration) bool {
	time.Sleep(wait)
	return strings.Contains(n.log.String(), "the damaged file has been replaced")
}

func TestIdleNodeReadsLittleBetweenPasses(t *testing.T) {
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		n.writeSnapshots()
		time.Sleep(20 * time.Second)
		n.bytesRead.Store(0)
		require.False(t, n.repairedAfter(5*time.Minute))
		require.Less(t, n.bytesRead.Load()/5, int64(300<<10), "bytes a minute")
	})
}

func TestNewSnapshotsAreCheckedSoon(t *testing.T) {
	for which := range 2 {
		withQuietNode(t, func(t *testing.T, n *quietNode) {
			n.damageMiddle(n.writeSnapshots()[which])
			require.True(t, n.repairedAfter(15*time.Second))
		})
	}
}

func TestLostFilesAndHeadersAreFoundWithinAMinute(t *testing.T) {
	for name, damage := range map[string]func(n *quietNode, file string){
		"missing":   func(n *quietNode, file string) { require.NoError(n.t, n.FS.Remove(file)) },
		"truncated": func(n *quietNode, file string) { n.disk.Truncate(file, 512<<10) },
		"header": func(n *quietNode, file string) {
			n.disk.Edit(file, func(b []byte) { b[9]++ })
		},
	} {
		for which := range 3 {
			withQuietNode(t, func(t *testing.T, n *quietNode) {
				snapshots := n.writeSnapshots()
				time.Sleep(time.Minute)
				file := append(snapshots, filesOf(n.disk, "log-")...)[which]
				damage(n, file)
				require.True(t, n.repairedAfter(time.Minute), "%s: %s", file, name)
			})
		}
	}
}

func TestCheckThatFailsIsRepeatedWithoutARest(t *testing.T) {
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		n.damageMiddle(n.writeSnapshots()[1])
		n.failing.Store(true)
		require.False(t, n.repairedAfter(15*time.Second))
		n.failing.Store(false)
		require.True(t, n.repairedAfter(time.Minute))
	})
}

func TestSmallPutReadsBackAFewBlocks(t *testing.T) {
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		const puts = 40
		n.bytesRead.Store(0)
		for range puts {
			do(t, n.Node, put("k", "v"))
			time.Sleep(time.Second)
		}
		require.Positive(t, n.bytesRead.Load())
		require.LessOrEqual(t, n.bytesRead.Load()/puts, int64(12<<10))
	})
}

func TestLoneRenewalDoesNotWait(t *testing.T) {
	testenv.Smoke(t)
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		do(t, n.Node, grant(1, 60))
		began := time.Now()
		for range 10 {
			_, err := n.KeepAlive(t.Context(), []int64{1})
			require.NoError(t, err)
		}
		require.Less(t, time.Since(began), renewalBatchDelay)
	})
}

func TestConcurrentRenewalsShareACommand(t *testing.T) {
	testenv.Smoke(t)
	withQuietNode(t, func(t *testing.T, n *quietNode) {
		do(t, n.Node, grant(1, 60))
		time.Sleep(time.Second)
		before := n.Status().Applied
		n.renewalBatcher.lastDone = make(chan struct{}) // an earlier batch never finishes
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				_, err := n.KeepAlive(t.Context(), []int64{1})
				assert.NoError(t, err)
			})
			synctest.Wait()
		}
		all.Wait()
		require.Equal(t, before+1, n.Status().Applied)
	})
}
