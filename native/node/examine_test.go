package node

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// dirContents returns the contents of all files in a directory.
func dirContents(t *testing.T, dir string) map[string]string {
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	out := map[string]string{}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		require.NoError(t, err)
		out[f.Name()] = string(b)
	}
	return out
}

// examineReadOnly calls Examine, and checks that it does not modify the directory.
func examineReadOnly(t *testing.T, dir string, verify bool) *Directory {
	t.Helper()
	before, share := dirContents(t, dir), 0.0
	d, err := Examine(dir, verify, func(done float64) {
		require.Greater(t, done, share)
		share = done
	})
	require.NoError(t, err)
	require.True(t, maps.Equal(before, dirContents(t, dir)), "the directory was changed")
	if len(d.Damage) == 0 {
		require.Greater(t, share, 0.9)
	}
	return d
}

// TestOfflineCheckReadsDataDirectoriesOfAnOlderRelease compares Examine's results with the values
// that release 0.1 reported when it was started on the same directories.
func TestOfflineCheckReadsDataDirectoriesOfAnOlderRelease(t *testing.T) {
	testenv.NoRace(t)
	t.Parallel()
	c := newVersion01Cluster(t)
	for id, want := range map[paxos.NodeID]storeDigest{
		1: {453, 2951024374, 96, 152}, 3: {452, 4290491039, 96, 152}, 5: {447, 3911273445, 96, 152},
	} {
		for _, verify := range []bool{false, true} {
			d := examineReadOnly(t, c.dir(id), verify)
			require.Empty(t, d.Damage)
			require.True(t, d.Starts)
			require.Equal(t, id, d.Node)
			require.Equal(t, "golden", d.Cluster)
			s := d.State
			require.Equal(t, want,
				storeDigest{s.Revision, s.Hash, s.Compacted, s.Keys}, "node %d", id)
			require.Equal(t, []int{1, 2, 3}, s.Voters)
			require.Equal(t, id <= 3, s.Votes)
			require.Equal(t, id == 3, d.Cut != nil, "the tail of node 3 is torn")
			log := d.Files[slices.IndexFunc(d.Files, func(f DirectoryFile) bool {
				return f.Name == "log-00000003"
			})]
			require.Equal(t, "synodlg1", log.Format)
			require.LessOrEqual(t, s.Chosen, log.LastSlot)
		}
	}
}

// flipByte changes one byte of a file, and returns a function that puts it back.
func flipByte(t *testing.T, name string, at int64, by byte) (back func()) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	require.NoError(t, err)
	b := make([]byte, 1)
	change := func() {
		_, err := f.ReadAt(b, at)
		require.NoError(t, err)
		b[0] ^= by
		_, err = f.WriteAt(b, at)
		require.NoError(t, err)
	}
	change()
	return func() { change(); require.NoError(t, f.Close()) }
}

func TestAnyChangedByteOfADirectoryIsReportedOrHarmless(t *testing.T) {
	testenv.NoRace(t)
	t.Parallel()
	c := newCluster(t, 1, frequentSnapshots)
	c.startAll()
	c.fill(1, 0, 150)
	running, err := Examine(c.dir(1), false, nil)
	require.NoError(t, err)
	require.True(t, running.InUse)
	require.Equal(t, os.Getpid(), running.Process)
	require.Equal(t, "test", running.Cluster)
	_, err = Examine(c.dir(1), true, nil)
	require.ErrorAs(t, err, new(*disk.LockedError))
	want := digestOf(t, c.nodes[1]).revision
	c.stop(1)
	dir := c.dir(1)
	intact := examineReadOnly(t, dir, true)
	require.Empty(t, intact.Damage)
	require.Equal(t, want, intact.State.Revision)

	rng, reported := rand.New(rand.NewPCG(1, 2)), 0
	for range 32 {
		f := intact.Files[rng.IntN(len(intact.Files))]
		at := rng.Int64N(f.Size)
		back := flipByte(t, filepath.Join(dir, f.Name), at, byte(1+rng.IntN(255)))
		d := examineReadOnly(t, dir, true)
		back()
		switch {
		case len(d.Damage) > 0:
			reported++
			require.Equal(t, f.Name, d.Damage[0].File, "byte %d", at)
		case d.Cut != nil: // the last write looks torn
			require.LessOrEqual(t, d.State.Chosen, intact.State.Chosen)
		default:
			require.Equal(t, intact.State, d.State, "%s, byte %d", f.Name, at)
		}
	}
	require.Greater(t, reported, 8)
}

func TestOfflineCheckReportsMissingOrForeignDataAsDamage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, frequentSnapshots)
	c.startAll()
	c.fill(1, 0, 150)
	c.stop(1)
	dir := c.dir(1)
	files := dirContents(t, dir)
	names := slices.Sorted(maps.Keys(files))
	only := func(prefix string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return !strings.HasPrefix(name, prefix)
		})
	}
	logs, snaps := only("log-"), only("snap-")
	require.Len(t, snaps, 2)
	// The first file of the log is not needed if the newest snapshot holds all of its slots.
	whole := map[string]DirectoryFile{}
	for _, f := range examineReadOnly(t, dir, false).Files {
		whole[f.Name] = f
	}
	covered := len(logs) > 1 && whole[logs[0]].LastSlot <= whole[snaps[1]].Slot
	for name, starts := range map[string]bool{"DISK": true, logs[0]: covered,
		logs[len(logs)-1]: false, snaps[0]: true, snaps[1]: true} {
		path := filepath.Join(dir, name)
		for _, size := range []int{0, len(files[name]) / 2} {
			require.NoError(t, os.Truncate(path, int64(size)))
			d := examineReadOnly(t, dir, true)
			require.Equal(t, name, d.Damage[0].File, "%d bytes", size)
			require.Equal(t, starts, d.Starts, name)
			require.EqualValues(t, 1, d.Node, "any file of the log tells")
			require.NoError(t, os.WriteFile(path, []byte(files[name]), 0o600))
		}
	}
	require.NoError(t, os.Remove(filepath.Join(dir, "DISK")))
	require.Equal(t, "DISK", examineReadOnly(t, dir, false).Damage[0].File)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "DISK"), []byte(files["DISK"]), 0o600))

	// This snapshot is intact, but holds a store that was computed incorrectly.
	log, err := disk.Open(dir, disk.Options{Header: func(b []byte) []byte { return b }})
	require.NoError(t, err)
	cfg := c.config(1)
	filled, err := cfg.withDefaults()
	require.NoError(t, err)
	all := snapshot.NewFiles(filled, log.Snapshots())
	state, err := all.Recover(paxos.Forever)
	require.NoError(t, err)
	store := state.Image.State.(*loadedStore).store
	store.ApplyOnce(99, 1, put("0", "wrong"), nil)
	state.Frozen = storeSnapshotWriter{store, func(int64) {}}
	require.NoError(t, all.Write(state, nil))
	require.NoError(t, os.WriteFile(filepath.Join(dir, snaps[0]), []byte(files[snaps[0]]), 0o600))
	require.NoError(t, log.Close())
	d := examineReadOnly(t, dir, true)
	require.True(t, d.Differs)
	require.Equal(t, snaps[1], d.Damage[0].File)
	require.Contains(t, d.Damage[0].What, "replaying the log gives")

	for _, none := range []string{t.TempDir(), c.root, filepath.Join(c.root, "none"),
		filepath.Join(dir, snaps[0])} {
		_, err := Examine(none, true, nil)
		require.Error(t, err)
	}
}

// TestOfflineCheckAcceptsMissingSlotsThatASnapshotCovers examines a node whose log lacks the slots
// that came in a peer's snapshot.
func TestOfflineCheckAcceptsMissingSlotsThatASnapshotCovers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	behind := leader%3 + 1
	c.fill(leader, 0, 60)
	c.stop(behind)
	last := digestOf(t, c.nodes[leader]).revision
	c.fill(leader, 0, 300)
	c.start(behind)
	c.eventually("the node to catch up", func() bool {
		return digestOf(t, c.nodes[behind]).revision >= last+300
	})
	c.stop(behind)
	d := examineReadOnly(t, c.dir(behind), true)
	require.Empty(t, d.Damage)
	require.True(t, d.Starts)
	require.Greater(t, d.State.Revision, last+100)
}
