package rsm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// restoreConfig returns the configuration for restoring a node.
func (c *cluster) restoreConfig(node int) Config {
	return Config{Dir: filepath.Join(c.dir, fmt.Sprint(node)), Node: node}
}

// fileSums returns a checksum of each file in a directory.
func fileSums(t *testing.T, dir string) map[string][32]byte {
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	sums := map[string][32]byte{}
	for _, f := range files {
		sums[f.Name()] = sha256.Sum256(testenv.ReadFile(t, filepath.Join(dir, f.Name())))
	}
	return sums
}

func TestBackupToAStalledWriterIsConsistentAndDelaysNoCommand(t *testing.T) {
	t.Parallel()
	old, large := newCluster(t, 3), strings.Repeat("x", 300<<10)
	old.start(1, 2, 3)
	leader := old.leader()
	follower := leader%3 + 1
	old.do(leader, large)
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(old.groups[follower].Backup(t.Context(), w)) }()
	first := make([]byte, 1)
	_, err := r.Read(first)
	require.NoError(t, err)
	for range 4 { // these replace every snapshot that existed when the backup began
		old.do(follower, large)
		require.NoError(t, old.groups[follower].Backup(t.Context(), io.Discard))
	}

	c := newCluster(t, 2)
	require.NoError(t,
		Restore(t.Context(), c.restoreConfig(2), io.MultiReader(bytes.NewReader(first), r)))
	c.start(1, 2)
	require.Equal(t, []string{large}, c.read(1))
	require.NoError(t, c.groups[2].Add(t.Context(), 1))
	require.Equal(t, "2", c.do(1, "new"))
	require.Greater(t, c.groups[1].Status().Applied, old.groups[leader].Status().Applied)
}

func TestSlotsRiseAcrossEveryRestoreAndRecovery(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	c := newCluster(t, 1)
	c.start(1)
	c.do(1, "saved")
	require.NoError(t, c.groups[1].Backup(t.Context(), &file))

	for _, source := range []string{"file", "file", "survivor", "file"} {
		c.do(1, "lost")
		highest := c.groups[1].Status().Applied
		c.stop(1)
		survivor := c.restoreConfig(1).Dir

		c = newCluster(t, 1)
		if source == "survivor" {
			require.NoError(t, Recover(t.Context(), c.restoreConfig(1), survivor))
		} else {
			require.NoError(t, Restore(t.Context(), c.restoreConfig(1), bytes.NewReader(file.Bytes())))
		}
		c.start(1)
		require.Greater(t, c.groups[1].Status().Applied, highest+100, source)
	}
}

func TestRestoredClustersRejectEachOtherAndTheOriginal(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	c.do(3, "saved")
	var file bytes.Buffer
	require.NoError(t, c.groups[3].Backup(t.Context(), &file))
	c.do(3, "lost")
	c.stop(1)
	c.stop(2)
	c.dir = t.TempDir()
	for node := 1; node <= 2; node++ {
		require.NoError(t,
			Restore(t.Context(), c.restoreConfig(node), bytes.NewReader(file.Bytes())))
		c.start(node)
		g := c.groups[node]
		c.eventually(func() bool {
			leads, _ := g.engine.Leads()
			return !leads && errors.Is(g.engine.CheckServing(), base.ErrRival)
		})
		_, err := g.Do(t.Context(), []byte("refused"))
		require.ErrorIs(t, err, ErrNoLeader)
		for path, want := range map[string]int{"/healthz": 503, "/backup": 503,
			"/backup?stale": 200} {
			code, _ := get(t, http.DefaultClient, "http://"+g.cfg.Peers[g.cfg.Node]+path)
			require.Equal(t, want, code, path)
		}
		require.NoError(t, g.engine.Keep(t.Context(), g.cfg.Node))
		c.do(node, fmt.Sprint(node))
	}
	for _, g := range c.groups {
		c.eventually(func() bool {
			return strings.Count(fmt.Sprint(g.engine.Network().Status()), "cluster id") >= 2
		})
	}
	require.Equal(t, []string{"saved", "1"}, c.read(1))
	require.Equal(t, []string{"saved", "2"}, c.read(2))
	c.stop(3)
	require.Equal(t, []string{"saved", "lost"}, c.lists[3].lines)
}

// The file holds releasedCommands. It must never be written again.
const goldenBackup = "testdata/synodbk1.backup"

func TestGoldenBackupIsRestoredButNeverOverExistingData(t *testing.T) {
	t.Parallel()
	c, file := newCluster(t, 1), testenv.ReadFile(t, goldenBackup)
	require.ErrorIs(t,
		Restore(t.Context(), c.restoreConfig(1), bytes.NewReader(file[:len(file)-1])), ErrInvalid)
	require.Empty(t, fileSums(t, c.restoreConfig(1).Dir))
	require.NoError(t, Restore(t.Context(), c.restoreConfig(1), bytes.NewReader(file)))
	c.start(1)
	c.do(1, "new")
	require.ErrorAs(t, Recover(t.Context(), c.restoreConfig(2), c.restoreConfig(1).Dir),
		new(*disk.LockedError))
	c.stop(1)
	require.ErrorIs(t, Restore(t.Context(), c.restoreConfig(1), bytes.NewReader(file)), ErrInvalid)
	require.ErrorIs(t, Recover(t.Context(), c.restoreConfig(1), c.restoreConfig(1).Dir), ErrInvalid)
	c.start(1)
	require.Equal(t, append(releasedCommands(), "new"), c.read(1))
}

func TestDirectoryOfAnEarlierReleaseIsRecoveredWithoutBeingModified(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.3", func(t *testing.T, commit string) {
		c, old := newCluster(t, 2), t.TempDir()
		testenv.Unpack(t, fmt.Sprintf(releasedGroup, commit), old)
		survivor := filepath.Join(old, "1")
		before := fileSums(t, survivor)
		require.NoError(t, Recover(t.Context(), c.restoreConfig(2), survivor))
		require.Equal(t, before, fileSums(t, survivor))
		require.NoError(t, os.RemoveAll(old))
		c.start(1, 2)
		require.Equal(t, releasedCommands(), c.read(1))
		require.Equal(t, "101", c.do(1, "new"))
	})
}

func TestRecoveryIncludesVotesThatWereNotKnownToBeChosen(t *testing.T) {
	t.Parallel()
	old := newCluster(t, 2)
	old.start(1, 2)
	leader := old.leader()
	follower := 3 - leader
	old.do(follower, "first")
	old.eventually(func() bool {
		_, err := os.Stat(filepath.Join(old.restoreConfig(follower).Dir, "INCOMPLETE"))
		return err != nil
	})
	// The follower has voted for this command, but records that it is chosen only later.
	old.do(leader, "last")
	crashed := t.TempDir()
	logs, _ := filepath.Glob(filepath.Join(old.restoreConfig(follower).Dir, "log-*"))
	for _, name := range append(logs, filepath.Join(old.restoreConfig(follower).Dir, "DISK")) {
		testenv.WriteFile(t, filepath.Join(crashed, filepath.Base(name)), testenv.ReadFile(t, name))
	}
	c := newCluster(t, 1)
	require.NoError(t, Recover(t.Context(), c.restoreConfig(1), crashed))
	c.start(1)
	require.Equal(t, []string{"first", "last"}, c.read(1))
}
