package node

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// removeClusterIDs rewrites the snapshots of a directory as release 0.4 would have written them.
func removeClusterIDs(t *testing.T, dir string) {
	files, err := disk.ReadWrite(dir)
	require.NoError(t, err)
	all := disk.SnapshotsIn(files)
	numbers, err := all.List()
	require.NoError(t, err)
	for _, n := range numbers {
		r, err := all.Open(n)
		require.NoError(t, err)
		var data bytes.Buffer
		s, err := snapshot.Read(r, func(r io.Reader) (base.Image, error) {
			_, err := data.ReadFrom(r)
			return base.Image{}, err
		})
		require.NoError(t, err)
		require.NoError(t, r.Close())
		require.NotZero(t, s.Cluster())
		s.SetCluster(paxos.ClusterID{})
		s.Frozen = &data
		cfg := &base.Config{Logger: slog.New(slog.DiscardHandler)}
		require.NoError(t, snapshot.NewExports(cfg, all).Write(s, nil))
	}
}

// replaceDisk gives a node a new disk, and waits until that disk votes.
func (c *cluster) replaceDisk(id paxos.NodeID) {
	for each := range c.peers { // a wipe during the bootstrap could found two clusters
		c.execute(each, put("caught", "up"))
	}
	c.wipe(id)
	by := id%3 + 1
	c.eventually("the new disk to connect", func() bool { return c.bootstrapped(id) })
	c.execute(id, put("caught", "up"))
	c.changeMembers(by, Change{Op: Replace, Node: id})
	c.eventually("the new disk to vote", func() bool { return c.nodes[id].Status().Votes })
}

// foreignSnapshot returns the name and contents of a snapshot with a high slot, from a cluster in
// which the given nodes have got new disks.
func foreignSnapshot(t *testing.T, old bool, replaced ...paxos.NodeID) (string, []byte) {
	c := newCluster(t, 3, nil)
	c.startAll()
	for _, id := range replaced {
		c.replaceDisk(id)
	}
	c.fill(1, 1000, 600)
	c.defragment(1)
	c.stop(1)
	if old {
		removeClusterIDs(t, c.dir(1))
	}
	path := c.snapshotFiles(1)[0]
	return filepath.Base(path), testenv.ReadFile(t, path)
}

func TestForeignSnapshotIsReportedIgnoredAndKept(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		old          bool
		ours, theirs []paxos.NodeID
	}{
		"with an identity": {theirs: []paxos.NodeID{1}},
		"without one":      {old: true},
		// Neither a founder's disk nor node 1's own has the same incarnation in both clusters.
		"only the log contradicts it": {true, []paxos.NodeID{2}, []paxos.NodeID{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, data := foreignSnapshot(t, test.old, test.theirs...)
			c := newCluster(t, 3, nil)
			c.startAll()
			for _, id := range test.ours {
				c.replaceDisk(id)
			}
			c.execute(1, put("own", "v"))
			c.stop(1)
			for _, aside := range []string{"foreign-", "foreign-2-"} {
				testenv.WriteFile(t, filepath.Join(c.dir(1), file), data)
				d, err := Examine(c.dir(1), true, nil)
				require.NoError(t, err)
				require.Len(t, d.Damage, 1)
				require.Equal(t, file, d.Damage[0].File)
				require.True(t, d.Starts && !d.Differs)
				s, err := ReadSurvivor(c.dir(1), nil)
				require.NoError(t, err)
				require.Less(t, s.Store.Stats().Keys, int64(3))

				c.start(1)
				require.EqualValues(t, 1, c.execute(1, get("own")).Count)
				require.Zero(t, c.execute(1, get("1000")).Count)
				c.defragment(1)
				c.stop(1)
				require.Equal(t, data, testenv.ReadFile(t, filepath.Join(c.dir(1), aside+file)))
			}
		})
	}
}

func TestOldSnapshotIsAcceptedAfterEveryMemberWasReplaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.fill(1, 0, 10)
	c.defragment(1)
	early := c.snapshotFiles(1)[0]
	earlyData := testenv.ReadFile(t, early)
	for _, id := range []paxos.NodeID{1, 2, 3, 1} {
		c.replaceDisk(id)
	}
	c.awaitSameState() // a node that is behind would fetch a snapshot that already lacks the ID
	for id := range c.peers {
		c.defragment(id)
		c.stop(id)
		testenv.WriteFile(t, filepath.Join(c.dir(id), filepath.Base(early)), earlyData)
		removeClusterIDs(t, c.dir(id))
		c.start(id)
	}
	c.replaceDisk(2) // it fetches a snapshot that names no disk that it knows
	for id := range c.peers {
		require.EqualValues(t, 1, c.execute(id, get("9")).Count)
		aside, err := filepath.Glob(filepath.Join(c.dir(id), "foreign-*"))
		require.NoError(t, err)
		require.Empty(t, aside)
	}
}

func TestRescueReadsASnapshotWithoutALogUnlessClustersAreMixed(t *testing.T) {
	t.Parallel()
	file, data := foreignSnapshot(t, false)
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, 10)
	c.defragment(1)
	c.stop(1)
	own, dir := c.snapshotFiles(1)[0], t.TempDir()
	require.NoError(t, os.Rename(own, filepath.Join(dir, filepath.Base(own))))
	requireRescued := func() {
		s, err := ReadSurvivor(dir, nil)
		require.NoError(t, err)
		require.EqualValues(t, 10, s.Store.Stats().Keys)
		require.NotEmpty(t, s.Damage)
	}
	requireRescued()

	cfg := c.config(1)
	cfg.Dir = dir
	_, err := Open(cfg) // this leaves a new, empty log behind
	require.ErrorContains(t, err, "--survivor")
	requireRescued()

	testenv.WriteFile(t, filepath.Join(dir, file), data)
	_, err = ReadSurvivor(dir, nil)
	require.ErrorContains(t, err, "different clusters")
}

// stoppedSingleNode returns the directory of a single node that has a snapshot and then more keys.
func stoppedSingleNode(t *testing.T, keys int) *cluster {
	c := newCluster(t, 1, nil)
	c.start(1)
	c.fill(1, 0, keys-5)
	c.defragment(1)
	c.fill(1, keys-5, 5)
	c.stop(1)
	return c
}

// Several mistakes at once may stop a node, but must not make it or a rescue prefer foreign data.
func TestMixedDirectoryNeverYieldsForeignData(t *testing.T) {
	t.Parallel()
	other := stoppedSingleNode(t, 100)
	for name, test := range map[string]struct {
		removed, copied []string
		refusal         string // "" if the node's own keys must be rescued
	}{
		"a log file without DISK": {removed: []string{"DISK"}, copied: []string{"log-*"}},
		"only the summary is left": {[]string{"log-*", "snap-*"}, []string{"snap-*"},
			"neither its log nor any snapshot"},
		"the first files of a copy": {nil, []string{"DISK", "SUMMARY-*"}, "delete them"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := stoppedSingleNode(t, 300) // its log has moved on to the second file
			each := func(dir string, patterns []string, do func(path string)) {
				for _, pattern := range patterns {
					paths, _ := filepath.Glob(filepath.Join(dir, pattern))
					for _, path := range paths {
						do(path)
					}
				}
			}
			remove := func(path string) { require.NoError(t, os.Remove(path)) }
			each(c.dir(1), test.removed, remove)
			each(other.dir(1), test.copied, func(path string) {
				testenv.WriteFile(t, filepath.Join(c.dir(1), filepath.Base(path)),
					testenv.ReadFile(t, path))
			})
			s, err := ReadSurvivor(c.dir(1), nil)
			if test.refusal == "" {
				require.NoError(t, err)
				require.EqualValues(t, 300, s.Store.Stats().Keys)
				return
			}
			require.ErrorContains(t, err, test.refusal)
			_, err = Open(c.config(1))
			if test.removed == nil {
				require.ErrorContains(t, err, test.refusal)
				each(c.dir(1), test.copied, remove)
				c.start(1)
				require.EqualValues(t, 300, c.nodes[1].Status().Store.Keys)
			}
		})
	}
}

func TestAddressesOfAnotherDirectoryAreIgnored(t *testing.T) {
	t.Parallel()
	other, c := stoppedSingleNode(t, 10), stoppedSingleNode(t, 10)
	peers, _ := peer.SavedPeers(other.dir(1))
	require.NotEmpty(t, peers)
	testenv.WriteFile(t, c.addressesFile(1), testenv.ReadFile(t, other.addressesFile(1)))
	peers, _ = peer.SavedPeers(c.dir(1))
	require.Empty(t, peers)
	c.start(1)
	c.awaitLog(1, "copied from another data directory")
}
