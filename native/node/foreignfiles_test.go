package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
)

// plantFiles writes files into the directory of node 1 that each hold their own name.
func (c *cluster) plantFiles(names ...string) {
	for _, name := range names {
		testenv.WriteFile(c.t, filepath.Join(c.dir(1), name), []byte(name))
	}
}

func (c *cluster) requirePlanted(prefix string, names ...string) {
	c.t.Helper()
	for _, name := range names {
		require.Equal(c.t, name, string(testenv.ReadFile(c.t, filepath.Join(c.dir(1), prefix+name))))
	}
}

func TestNodeKeepsFilesWhoseNamesOnlyResembleItsOwn(t *testing.T) {
	t.Parallel()
	lookalikes := []string{
		"export-before-upgrade.db", "export-snap-1", "log-archive", "log-1", "snap-2026",
		"damaged-notes.txt", "flight-plan.events", "next.new", "snapshot.db", "survivor-notes",
	}
	c := newCluster(t, 1, frequentSnapshots)
	c.plantFiles(lookalikes...)
	c.start(1)
	c.leader()
	c.fill(1, 0, 100)
	c.stop(1)

	export := "export-" + disk.SnapshotName(7)
	c.plantFiles(export)
	c.start(1)
	c.execute(1, put("k", "v"))
	c.requirePlanted("", lookalikes...)
	require.NoFileExists(t, filepath.Join(c.dir(1), export))
}

func TestFileWithADateForASegmentNumberDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.execute(1, put("k", "v"))
	c.stop(1)
	c.plantFiles("log-20261231")

	c.start(1)
	require.EqualValues(t, 1, c.execute(1, get("k")).Count)
	c.requirePlanted("foreign-", "log-20261231")
}

func TestFirstStartRenamesAndLogsFilesThatHaveItsNames(t *testing.T) {
	t.Parallel()
	names := []string{
		"LOCK", "probe", "next", "spare", "ballast", "snapshot.new", "snapshot.part", "DISK.new",
		"ADDRESSES", "HISTORY", "DIVERGED", "WRITERS.new", "SUMMARY-1", "log-00000001",
		"log-20261231", disk.SnapshotName(7), "export-snapshot.new", "damaged-log-00000001",
		"flight-0000000001.events", "RESTORING",
	}
	c := newCluster(t, 1, nil)
	c.plantFiles(names...)

	var log bytes.Buffer
	config := c.config(1)
	config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	n, err := Open(config)
	require.NoError(t, err)
	do(t, n, put("k", "v"))
	require.NoError(t, n.Close())
	for _, name := range names {
		require.Contains(t, log.String(), "renamed=foreign-"+name+"\n")
	}

	c.start(1)
	require.EqualValues(t, 1, c.execute(1, get("k")).Count)
	c.requirePlanted("foreign-", names...)
}

func TestFirstStartDoesNotTakeAnEmptyDatedFileForItsLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	testenv.WriteFile(t, filepath.Join(c.dir(1), "log-20261231"), nil)
	testenv.WriteFile(t, filepath.Join(c.dir(1), "log-20261230"), []byte("synod started"))
	c.plantFiles("next")

	c.start(1)
	c.execute(1, put("k", "v"))
	c.requirePlanted("foreign-", "next")
	require.FileExists(t, filepath.Join(c.dir(1), "foreign-log-20261231"))
}

func TestFirstStartReplacesTheRemainsOfAnInterruptedOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	for name, content := range map[string][]byte{
		"LOCK":     []byte("123\n"),
		"probe":    make([]byte, 4096),
		"next":     make([]byte, 64<<10),
		"DISK.new": []byte("synod disk 1\nid "),
	} {
		testenv.WriteFile(t, filepath.Join(c.dir(1), name), content)
	}
	c.plantFiles("spare")

	c.start(1)
	renamed, err := filepath.Glob(filepath.Join(c.dir(1), "foreign-*"))
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(c.dir(1), "foreign-spare")}, renamed)
}

func TestUnrecognizableLogOfAUsedDirectoryIsNotTakenForAForeignFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.execute(1, put("k", "v"))
	c.stop(1)
	require.NoError(t, os.Remove(filepath.Join(c.dir(1), "DISK")))
	c.plantFiles("log-00000001", "SUMMARY-1", "SUMMARY-2")
	for _, file := range c.snapshotFiles(1) {
		c.plantFiles(filepath.Base(file))
	}

	_, err := Open(c.config(1))
	require.ErrorAs(t, err, new(*disk.CorruptError))
	c.requirePlanted("", "log-00000001")
}

func TestRestoreRenamesFilesThatTheNodeWouldOverwrite(t *testing.T) {
	t.Parallel()
	names := []string{"LOCK", "probe", "spare", "HISTORY"}
	c := newCluster(t, 1, nil)
	c.plantFiles(names...)
	c.plantFiles("log-archive")

	require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
	c.start(1)
	c.requirePlanted("foreign-", names...)
	c.requirePlanted("", "log-archive")
}
