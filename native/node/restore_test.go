package node

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/backup"
)

// foreignStore returns a store that looks as if it came from another cluster.
func foreignStore(t *testing.T) *kv.Store {
	b := NewBuilder()
	b.Compact(40)
	require.Equal(t, kv.OK, b.Lease(kv.Lease{ID: 7, TTL: 60}))
	pair := kv.KeyValue{Key: []byte("a"), Value: []byte("1"), Create: 30, Mod: 41, Version: 5,
		Lease: 7}
	require.Equal(t, kv.OK, b.Change(kv.Position{Revision: 41}, kv.Event{KV: &pair}))
	s, _ := b.Store(50)
	return s
}

func TestRestoreReusesNoRevisionAndEndsEveryWatch(t *testing.T) {
	t.Parallel()
	state := foreignStore(t)
	highest := int64(1000) // the old cluster went on writing
	for range 3 {
		c := newCluster(t, 1, nil)
		require.NoError(t, Restore(t.Context(), c.config(1), state))
		c.start(1)
		require.EqualValues(t, 41, c.execute(1, get("a")).KVs[0].Mod)
		require.Greater(t, c.nodes[1].Stats().CompactRevision, highest+1)
		require.EqualValues(t, 1, c.nodes[1].Stats().Leases)
		highest = c.execute(1, put("b", "2")).Revision
		require.Less(t, highest, int64(1e14), "Lua writes only 14 digits")
		c.stop(1)
	}
	require.EqualValues(t, 50, state.Stats().Revision, "the caller's store is unchanged")
	require.EqualValues(t, 40, state.Stats().CompactRevision)
}

func TestImportedClusterKeepsItsStateAndGrows(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	state := foreignStore(t)
	require.NoError(t, Import(t.Context(), c.config(1), state))
	err := Restore(t.Context(), c.config(1), state)
	require.ErrorAs(t, err, new(*MismatchError), "there is one already")

	// The other nodes are started as for any new cluster, and join this one as learners.
	c.startAll()
	require.EqualValues(t, 1, c.leader())
	got := do(t, c.nodes[1], get("a"))
	require.EqualValues(t, 50, got.Revision)
	require.Equal(t, kv.KeyValue{Key: []byte("a"), Value: []byte("1"), Create: 30, Mod: 41,
		Version: 5, Lease: 7}, got.KVs[0])
	for id := paxos.NodeID(2); id <= 3; id++ {
		c.changeMembers(1, Change{Op: Add, Node: id})
	}
	require.EqualValues(t, 51, do(t, c.nodes[3], put("b", "2")).Revision)
	c.awaitSameState()

	// The initial state is not in the log, so it survives a restart only through its snapshot.
	c.stop(1)
	c.start(1)
	c.leader()
	c.fill(2, 0, 100)
	c.awaitSameState()
	c.stop(1)
	c.stop(2)
	c.start(1, 2)
	c.leader()
	require.Equal(t, got.KVs, do(t, c.nodes[1], get("a")).KVs)
}

// markAsRestoring puts the marker of an unfinished restore into the directory of node 1.
func (c *cluster) markAsRestoring() (marker string) {
	marker = filepath.Join(c.dir(1), datafile.Restoring)
	testenv.WriteFile(c.t, marker, nil)
	return marker
}

func TestInterruptedRestoreIsRefusedUntilItIsRepeated(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	own := filepath.Join(c.dir(1), "notes")
	testenv.WriteFile(t, own, nil)
	require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
	require.NoFileExists(t, filepath.Join(c.dir(1), datafile.Restoring))

	c.markAsRestoring()
	require.NoError(t, os.Remove(c.snapshotFiles(1)[0]))
	_, err := Open(c.config(1))
	require.ErrorIs(t, err, backup.ErrInterrupted)
	require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))

	// If only the removal of the marker is missing, the restore may be repeated, but need not be.
	c.markAsRestoring()
	require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
	marker := c.markAsRestoring()
	c.start(1)
	require.EqualValues(t, 1, c.execute(1, get("a")).Count)
	require.NoFileExists(t, marker)
	require.FileExists(t, own)
}

// Release 0.11 ignores the marker, so it may have stored data beside it.
func TestRestoreDoesNotOverwriteAMarkedDirectoryThatANodeHasUsed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.execute(1, put("only", "copy"))
	c.stop(1)
	marker := c.markAsRestoring()

	err := Restore(t.Context(), c.config(1), foreignStore(t))
	require.ErrorAs(t, err, new(*MismatchError))
	c.start(1)
	require.EqualValues(t, 1, c.execute(1, get("only")).Count)
	require.NoFileExists(t, marker)
}

func TestOpenFailsIfTheRestoredSnapshotIsMissing(t *testing.T) {
	c := newCluster(t, 1, nil)
	require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
	files := c.snapshotFiles(1)
	require.Len(t, files, 1)
	require.NoError(t, os.Remove(files[0]))
	_, err := Open(c.config(1))
	require.ErrorContains(t, err, filepath.Base(files[0]))
}

func TestRestoredDirectoryWithADamagedLogIsNotMistakenForANewOne(t *testing.T) {
	t.Parallel()
	for _, withSummary := range []bool{true, false} {
		c := newCluster(t, 1, nil)
		require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
		name := filepath.Join(c.dir(1), "log-00000001")
		log, err := os.ReadFile(name)
		require.NoError(t, err)
		log[4096+30] ^= 4 // in the only record
		require.NoError(t, os.WriteFile(name, log, 0o600))
		if withSummary {
			c.start(1)
			require.EqualValues(t, 1, c.execute(1, get("a")).Count)
			continue
		}
		for _, name := range []string{"SUMMARY-1", "SUMMARY-2"} {
			require.NoError(t, os.Remove(filepath.Join(c.dir(1), name)))
		}
		_, err = Open(c.config(1))
		require.ErrorContains(t, err, "identifies the node")
	}
}

func TestRecoveryKeepsEveryWriteOnTheSurvivingDisks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	old := c.nodes[leader].Status().Cluster
	_, err := ReadSurvivor(c.dir(leader), nil)
	require.ErrorContains(t, err, "in use")

	do(t, c.nodes[leader], put("first", "write"))
	c.eventually("all disks to be marked as complete", func() bool {
		files, err := filepath.Glob(filepath.Join(c.root, "*", datafile.Incomplete))
		require.NoError(t, err)
		return len(files) == 0
	})

	// Stop all nodes under load, so that some slots are accepted but not known to be chosen.
	acknowledged := c.stopUnderLoad(leader, 300)
	stores := map[paxos.NodeID]*Survivor{}
	for id := range c.peers {
		s, err := ReadSurvivor(c.dir(id), nil)
		require.NoError(t, err)
		require.False(t, s.Partial)
		require.Equal(t, testLimits(), s.Limits)
		require.Equal(t, old, s.Cluster)
		require.Equal(t, 3, s.Members.Voters().Len())
		stores[id] = s
	}
	has := func(s *Survivor, key string) bool {
		return len(decodeOK(t, s.Store.Read(get(key), nil)).KVs) == 1
	}
	for _, key := range acknowledged {
		n := 0
		for _, s := range stores {
			if has(s, key) {
				n++
			}
		}
		require.GreaterOrEqual(t, n, 2, "%s was acknowledged when two disks had it", key)
	}

	for id := range c.peers {
		if id != leader {
			require.NoError(t, os.RemoveAll(c.dir(id)))
		}
	}
	fresh := c.config(leader)
	fresh.Dir += ".new"
	b := NewBuilder()
	require.Equal(t, kv.OK, b.Add(stores[leader].Store))
	state, _ := b.Store(0)
	require.NoError(t, Restore(t.Context(), fresh, state))
	fresh.Peers = map[paxos.NodeID]string{leader: c.peers[leader]}
	n, err := Open(fresh)
	require.NoError(t, err)
	defer n.Close()
	for _, key := range acknowledged {
		if has(stores[leader], key) {
			require.Len(t, do(t, n, get(key)).KVs, 1, key)
		}
	}
	do(t, n, put("new", "write"))
	require.NotEqual(t, old, n.Status().Cluster)
}

func TestRecoveryFromADamagedLogKeepsTheIntactPrefix(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.startAll()
	for i := range 30 {
		do(t, c.nodes[1], put(fmt.Sprint(i), "some value"))
	}
	c.stop(1)
	name := filepath.Join(c.dir(1), "log-00000001")
	log, err := os.ReadFile(name)
	require.NoError(t, err)
	at := bytes.Index(log, []byte("some value"))
	for range 9 {
		at += 1 + bytes.Index(log[at+1:], []byte("some value"))
	}
	log[at]++
	require.NoError(t, os.WriteFile(name, log, 0o600))
	_, err = Open(c.config(1))
	require.ErrorAs(t, err, new(*disk.CorruptError), "a node that may have forgotten a vote")
	s, err := ReadSurvivor(c.dir(1), nil)
	require.NoError(t, err)
	require.Contains(t, s.Damage, "log-00000001")
	require.EqualValues(t, 9, s.Store.Stats().Keys)
}

// stopUnderLoad stops all nodes, the leader first, after the given number of writes have been
// acknowledged. It returns the keys of all acknowledged writes.
func (c *cluster) stopUnderLoad(leader paxos.NodeID, minWrites int) (acknowledged []string) {
	var clients sync.WaitGroup
	var mu sync.Mutex
	n := c.nodes[leader]
	for client := range 8 {
		clients.Go(func() {
			for i := 0; ; i++ {
				key := fmt.Sprintf("%d/%d", client, i)
				if _, err := n.Do(context.Background(), put(key, "v")); err != nil {
					return
				}
				mu.Lock()
				acknowledged = append(acknowledged, key)
				mu.Unlock()
			}
		})
	}
	c.eventually("some writes", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged) >= minWrites
	})
	c.stop(leader)
	clients.Wait()
	for id := range c.nodes {
		c.stop(id)
	}
	return acknowledged
}
