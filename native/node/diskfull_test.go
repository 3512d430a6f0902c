package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// withMemoryDisk puts the data directory of a node on a disk in memory.
func withMemoryDisk(c *Config, d *memfs.Disk) {
	base.SetOverride(c, func(c *base.Config) { c.Files = d.Mount() })
}

// withMemoryDisks gives each node an in-memory disk of the given size.
func withMemoryDisks(disks map[paxos.NodeID]*memfs.Disk) func(*Config) {
	return func(c *Config) {
		withMemoryDisk(c, disks[c.Node])
		c.SnapshotBytes = 64 << 10
	}
}

// execute executes a command, possibly more than once. It returns the store's response, or the
// response with which the node refused the command.
func (c *cluster) execute(id paxos.NodeID, command []byte) (r kv.Response) {
	c.t.Helper()
	c.eventually("an answer", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
		defer cancel()
		b, err := c.nodes[id].Do(ctx, command)
		if errors.Is(err, ErrNoLeader) || errors.Is(err, ErrUnknownOutcome) {
			return false
		}
		require.NoError(c.t, err)
		require.NoError(c.t, kv.DecodeResponse(b, &r))
		return true
	})
	return r
}

// fillDisks writes new keys until the disks are full, and returns the number of keys.
func (c *cluster) fillDisks(id paxos.NodeID) (keys int) {
	value := strings.Repeat("x", 4000)
	for c.execute(id, put(fmt.Sprintf("fill/%04d", keys), value)).Code != kv.NoSpace {
		keys++
		require.Less(c.t, keys, 2000, "the disk is never full")
	}
	return keys
}

func deleteFillKeys() []byte {
	return encode(kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: []byte("fill/"),
		End: []byte("fill0")}})
}

func countFillKeys() []byte {
	return encode(kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte("fill/"),
		End: []byte("fill0"), CountOnly: true}})
}

// freeSpace deletes what fillDisks wrote, and waits until writes are served again.
func (c *cluster) freeSpace(id paxos.NodeID) {
	c.t.Helper()
	deleted := c.execute(id, deleteFillKeys())
	require.Equal(c.t, kv.OK, deleted.Code)
	c.execute(id, compactCommand(deleted.Revision))
	c.eventually("space on all disks", func() bool {
		for _, n := range c.nodes {
			if n.engine.Space().Metric() != 0 {
				return false
			}
		}
		return true
	})
	c.eventually("space for writes", func() bool {
		return c.execute(id, put("k", "v")).Code == kv.OK
	})
}

func TestCommandNeedsDiskSpaceIfItOrAnyTransactionBranchAddsData(t *testing.T) {
	require.True(t, commandAddsData(put("k", "v")))
	require.True(t,
		commandAddsData(encode(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{TTL: 60}})))
	within := &kv.Txn{Failure: []kv.Request{{Op: kv.OpPut, Put: kv.Put{Key: []byte("k")}}}}
	require.True(t, commandAddsData(encode(kv.Request{Op: kv.OpTxn, Txn: within})))
	require.False(t, commandAddsData(encode(kv.Request{Op: kv.OpTxn, Txn: new(kv.Txn)})))
	require.False(t, commandAddsData(deleteFillKeys()))
	require.False(t, commandAddsData(get("k")))
}

func TestGrowthCoversWhatACommandAddsToASnapshot(t *testing.T) {
	const keptBytes = 1000
	small := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("s")}}
	large := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("k"), Value: make([]byte, keptBytes)}}
	kept := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("k"), IgnoreValue: true}}
	inner := kv.Request{Op: kv.OpTxn, Txn: &kv.Txn{Success: []kv.Request{small, kept}}}
	store := kv.New(storeLimits)
	snapshotBytes := func() int64 {
		s := store.Stats()
		return s.Bytes + snapshotBytesPerVersion*s.Versions + quotaBytesPerLease*int64(s.Leases)
	}
	for i, r := range []kv.Request{
		small, large, kept,
		{Op: kv.OpTxn, Txn: &kv.Txn{Success: []kv.Request{inner}}},
		{Op: kv.OpLeaseGrant, Lease: kv.Lease{TTL: 60}},
	} {
		before := snapshotBytes()
		decodeOK(t, store.ApplyOnce(1, uint64(i+1), encode(r), nil))
		require.GreaterOrEqual(t, snapshotGrowth(&r, keptBytes), snapshotBytes()-before, i)
	}
	require.Zero(t, snapshotGrowth(&kv.Request{Op: kv.OpDelete}, keptBytes))
}

func TestBurstThroughAllNodesStopsWhereTheDisksAreNearlyFull(t *testing.T) {
	t.Parallel()
	const size, valueBytes = 2 << 20, 4000
	disks := map[paxos.NodeID]*memfs.Disk{}
	for id := range paxos.NodeID(3) {
		disks[id+1] = memfs.New(size)
	}
	c := newCluster(t, 3, withMemoryDisks(disks))
	c.startAll()
	for id := range c.nodes {
		c.execute(id, put("k", "v"))
	}

	var writers sync.WaitGroup
	var keys atomic.Int64
	for i := range 96 {
		n := c.nodes[paxos.NodeID(i%3+1)]
		writers.Go(func() {
			for r := new(kv.Response); r.Code == kv.OK; {
				key := fmt.Sprint("fill/", keys.Add(1))
				b, err := n.Do(t.Context(), put(key, strings.Repeat("x", valueBytes)))
				if err != nil || kv.DecodeResponse(b, r) != nil {
					return
				}
			}
		})
	}
	writers.Wait()

	c.fillDisks(1) // in case an election has ended the burst early
	promised := (size - 7*c.nodes[1].cfg.SegmentBytes/2) * 2 / 5
	require.InEpsilon(t, promised, c.execute(1, countFillKeys()).Count*valueBytes, 0.08)
	c.freeSpace(2)
}

func TestFullDiskRefusesWritesUntilDeletionsFreeSpace(t *testing.T) {
	t.Parallel()
	disk := memfs.New(2 << 20)
	c := newCluster(t, 1, withMemoryDisks(map[paxos.NodeID]*memfs.Disk{1: disk}))
	c.start(1)
	for round := range 3 {
		keys := c.fillDisks(1)
		require.Greater(t, keys, 50)
		if round == 1 { // a node can restart on a full disk
			c.stop(1)
			c.start(1)
			// The node may accept a few writes, because a restart changes its files and its estimate
			// of a snapshot.
			require.Less(t, c.fillDisks(1), keys/2)
		}
		if round == 2 { // another program fills the disk; the log uses up its current file
			disk.Resize(disk.Used())
		}
		b, err := c.nodes[1].Read(t.Context(), countFillKeys())
		require.NoError(t, err)
		require.EqualValues(t, keys, decodeOK(t, b).Count)
		require.Zero(t, c.nodes[1].Status().Store.Alarms)
		if round == 2 {
			disk.Resize(2 << 20)
		}
		c.freeSpace(1)
	}
}

// TestRepeatedDeletionsLeaveSpaceForASnapshot grows the log by much more than the size of
// the disk, while writes are refused and nothing is compacted.
func TestRepeatedDeletionsLeaveSpaceForASnapshot(t *testing.T) {
	t.Parallel()
	const size = 3 << 20
	c := newCluster(t, 1, withMemoryDisks(map[paxos.NodeID]*memfs.Disk{1: memfs.New(size)}))
	c.start(1)
	keys := c.fillDisks(1)
	absent := encode(kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: make([]byte, 4000)}})
	for range 2 * size / len(absent) {
		require.Equal(t, kv.OK, c.execute(1, absent).Code)
	}
	require.EqualValues(t, keys, c.execute(1, countFillKeys()).Count)
	c.freeSpace(1)
}

func TestNodeWithAFullDiskWaitsWhileOthersContinue(t *testing.T) {
	t.Parallel()
	const large = 64 << 20
	disks := map[paxos.NodeID]*memfs.Disk{}
	for id := range paxos.NodeID(3) {
		disks[id+1] = memfs.New(large)
	}
	c := newCluster(t, 3, withMemoryDisks(disks))
	c.startAll()
	full := c.leader()
	other := full%3 + 1
	do(t, c.nodes[full], put("old", "v"))
	disks[full].Resize(disks[full].Used())
	absent := encode(kv.Request{Op: kv.OpDelete, Delete: kv.Delete{Key: make([]byte, 4000)}})
	c.eventually("the log to have no space", func() bool {
		c.execute(other, absent)
		return c.nodes[full].engine.Space().Metric() == 2
	})
	c.eventually("another leader", func() bool {
		c.execute(other, absent)
		s := c.nodes[other].Status()
		return s.Leader != full && s.Leader != paxos.NoNode
	})
	c.eventually("the status to report the full disk", func() bool {
		return c.nodes[full].engine.Health().Conditions.Has(health.DiskFull)
	})
	require.Equal(t, kv.OK, c.execute(other, put("k", "v")).Code)
	_, err := c.nodes[full].Do(t.Context(), put("k", "v"))
	require.ErrorIs(t, err, base.ErrDiskFull)
	b, err := c.nodes[full].ReadLocal(get("old"))
	require.NoError(t, err)
	require.Len(t, decodeOK(t, b).KVs, 1)

	for range 100 { // more data than the full node can buffer in memory
		c.execute(other, absent)
	}
	c.awaitLog(full, health.DiskFull.New().What)
	require.Equal(t, 1, strings.Count(c.logs[full].String(), health.DiskFull.New().What))
	c.stop(full)
	c.start(full)
	disks[full].Resize(large)
	c.eventually("space", func() bool { return c.nodes[full].engine.Space().Metric() == 0 })
	c.awaitSameState()
	c.freeSpace(full)
}

func TestFollowerWithAFullDiskCatchesUpAfterSpaceIsFreed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	disks := map[paxos.NodeID]*memfs.Disk{}
	for id := range paxos.NodeID(3) {
		disks[id+1] = memfs.New(64 << 20)
	}
	c := newCluster(t, 3, withMemoryDisks(disks))
	c.startAll()
	leader := c.leader()
	small := leader%3 + 1
	disks[small].Resize(2 << 20)
	for i := range 1500 {
		more := put(fmt.Sprintf("fill/%04d", i), strings.Repeat("x", 4000))
		require.Equal(t, kv.OK, c.execute(leader, more).Code)
	}
	c.eventually("the smallest disk to be full", func() bool {
		return c.nodes[small].engine.Space().Metric() != 0
	})
	c.freeSpace(leader)
	c.awaitSameState()
}

func TestWritesAreRefusedOnlyWhileAQuorumLacksSpace(t *testing.T) {
	t.Parallel()
	const large = 64 << 20
	disks := map[paxos.NodeID]*memfs.Disk{1: memfs.New(large), 2: memfs.New(large),
		3: memfs.New(large)}
	c := newCluster(t, 3, withMemoryDisks(disks))
	c.startAll()
	answersWith := func(code kv.Code) {
		t.Helper()
		c.eventually(code.String(), func() bool { return c.execute(3, put("k", "v")).Code == code })
	}
	answersWith(kv.OK)
	disks[1].Resize(disks[1].Used())
	c.eventually("node 1 to lack space", c.nodes[1].engine.Space().Low)
	c.eventually("another leader", func() bool { return c.leader() != 1 })
	require.Equal(t, kv.OK, c.execute(3, put("k", "v")).Code)

	c.stop(2) // node 1's vote is needed now
	answersWith(kv.NoSpace)
	require.Equal(t, kv.OK, c.execute(3, deleteFillKeys()).Code)
	c.start(2)
	answersWith(kv.OK)

	disks[2].Resize(disks[2].Used())
	answersWith(kv.NoSpace)
	disks[1].Resize(large)
	answersWith(kv.OK)
	require.Zero(t, c.nodes[3].Stats().Alarms)
}

// A file system without inodes, or a quota, refuses new files although it reports free space.
func TestDiskThatRefusesFilesIsNotBlamedOnFreeSpace(t *testing.T) {
	t.Parallel()
	d := memfs.New(256 << 20)
	c := newCluster(t, 1, func(c *Config) {
		frequentSnapshots(c)
		withMemoryDisk(c, d)
	})
	c.start(1)
	do(t, c.nodes[1], put("a", "1"))
	d.FailCallsWith(syscall.ENOSPC, func(c memfs.Call) bool { return c.Method == "Create" })
	c.eventually("the advice", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, _ = c.nodes[1].Do(ctx, put("a", strings.Repeat("x", 3000))) // until the segment is full
		return strings.Contains(c.healthMessages(1), "inodes")
	})
	c.awaitLog(1, "inodes")
	require.NotContains(t, c.logs[1].String(), "free 1 MiB")
	d.FailCalls(nil)
}
