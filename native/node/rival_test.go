package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/wire"
)

// newFounder starts node 1 as the only voter. Node 2 joins it if a test starts that node.
func newFounder(t *testing.T) *cluster {
	c := newCluster(t, 2, func(cfg *Config) {
		cfg.Join = cfg.Node != 1
		if !cfg.Join {
			delete(cfg.Peers, 2)
		}
	})
	c.start(1)
	do(t, c.nodes[1], put("k", "v"))
	return c
}

// meetRival makes node 1 meet a rival, and waits until it reports that.
func (c *cluster) meetRival() {
	c.eventually("the report", func() bool {
		c.nodes[1].engine.Roster().NoteRival(wire.Hello{Node: 9, ClusterID: [32]byte{9}})
		return metricOf(c.t, c.nodes[1], "synod_condition", "rival") == 1 || c.stoppedByRival()
	})
}

func (c *cluster) stoppedByRival() bool {
	_, err := c.nodes[1].ReadLocal(get("k"))
	return errors.Is(err, base.ErrRival)
}

// restartWith restarts node 1 with other content in one file. Nil deletes the file.
func (c *cluster) restartWith(name string, b []byte) {
	c.stop(1)
	name = filepath.Join(c.dir(1), name)
	if b == nil {
		require.NoError(c.t, os.Remove(name))
	} else {
		require.NoError(c.t, os.WriteFile(name, b, 0o600))
	}
	c.start(1)
}

func TestRivalStopsOnlyANodeOnProbation(t *testing.T) {
	t.Parallel()
	served := func(minutes int) func(*cluster) {
		return func(c *cluster) {
			c.restartWith(datafile.Probation,
				storage.EncodeFacts(c.nodes[1].Status().Disk, minutes))
		}
	}
	for name, test := range map[string]struct {
		stops   bool
		history func(*cluster)
	}{
		"new":          {true, func(*cluster) {}},
		"for 23 hours": {true, served(23 * 60)},
		"for a day":    {false, served(24 * 60)},
		"damaged file": {true, func(c *cluster) { c.restartWith(datafile.Probation, []byte{}) }},
		"foreign file": {false, func(c *cluster) {
			c.restartWith(datafile.Probation, storage.EncodeFacts([16]byte{1}, 0))
		}},
		"kept in advance": {false, func(c *cluster) {
			require.NoError(c.t, c.nodes[1].engine.Keep(c.t.Context(), 1))
		}},
		"crash halfway through keep": {false, func(c *cluster) {
			c.meetRival()
			c.restartWith(datafile.Probation, nil)
		}},
		"shrunk to one voter": {false, func(c *cluster) {
			c.start(2)
			for _, op := range []Op{Add, Remove} {
				_, err := c.nodes[1].Change(c.t.Context(), Change{Op: op, Node: 2, Wait: timeout})
				require.NoError(c.t, err)
			}
			served(0)(c) // as if the file's removal had failed
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFounder(t)
			test.history(c)
			c.meetRival()
			c.stop(1)
			c.start(1)
			require.Equal(t, test.stops, c.stoppedByRival())
		})
	}
}

// After a crash, the latest write is in the log, but is executed only once the node leads again.
func TestEmptyRivalSparesANodeThatHasYetToExecuteItsOnlyWrite(t *testing.T) {
	t.Parallel()
	c := newFounder(t)
	crashed := t.TempDir()
	c.eventually("a copy during which no file vanished", func() bool {
		return os.RemoveAll(crashed) == nil && os.CopyFS(crashed, os.DirFS(c.root)) == nil
	})
	c.stop(1)
	c.root = crashed
	c.start(1)

	rival := wire.Hello{Node: 9, ClusterID: [32]byte{9}, Yields: true}
	c.nodes[1].engine.Roster().NoteRival(rival)
	c.eventually("an answer to a read", func() bool {
		_, err := c.nodes[1].Do(t.Context(), get("k"))
		return err == nil || errors.Is(err, base.ErrRival)
	})
	c.stop(1)
	require.NoFileExists(t, filepath.Join(c.dir(1), datafile.Rival))
}

func TestStopForARivalOutlastsDamageToItsFile(t *testing.T) {
	t.Parallel()
	c := newFounder(t)
	c.meetRival()
	c.restartWith(datafile.Rival, []byte("{"))
	require.True(t, c.stoppedByRival())
	require.NoError(t, c.nodes[1].engine.Keep(t.Context(), 1))
	require.False(t, c.stoppedByRival())
}

func TestStopForARivalReachesWatchersAndLearnersButExpiresNoLease(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const ttl = 5
	c := newFounder(t)
	c.start(2)
	do(t, c.nodes[2], put("k", "through the learner"))
	n := c.nodes[1]
	do(t, n, encode(kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: 7, TTL: ttl}}))
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	require.ErrorIs(t, n.Follow(ctx, func(*kv.Store) { c.meetRival() }), base.ErrRival)
	expired := time.After((ttl + 1) * time.Second)

	c.eventually("no leader", func() bool { return c.nodes[2].Status().Leader == paxos.NoNode })
	_, err := c.nodes[2].Do(ctx, put("k", "refused"))
	require.ErrorIs(t, err, ErrNoLeader)
	_, err = n.Change(ctx, Change{Op: Add, Node: 2})
	require.ErrorIs(t, err, base.ErrRival)

	<-expired
	require.NoError(t, n.engine.Keep(ctx, 1))
	do(t, n, put("k", "again"))
	require.Equal(t, 1, n.Stats().Leases)
	do(t, c.nodes[2], put("k", "through the learner again"))
}
