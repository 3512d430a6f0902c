package backup

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// lookalikes resemble the names that a restore writes.
var lookalikes = []string{
	"snapshot", "survivor-notes", "survivor-1.tar", "next.new", "SUMMARY-3",
	"survivor-damaged-copy-of-DISK",
}

// diskWith returns a disk with files that each hold their own name.
func diskWith(t *testing.T, names ...string) *memfs.Disk {
	d := newDisk()
	for _, name := range names {
		require.NoError(t, restoreTarget{d.Mount()}.writeFile(name, []byte(name)))
	}
	return d
}

func requireKept(t *testing.T, d *memfs.Disk, names ...string) {
	t.Helper()
	for _, name := range names {
		require.Equal(t, name, string(d.Stored(name)))
	}
}

func TestRepeatedRestoreKeepsOtherFiles(t *testing.T) {
	old := populatedDisk(t, newTextMachine)
	file := backupOf(t, old.Copy(), new(textMachine))
	others := append([]string{"log-1", "snap-20270101"}, lookalikes...)
	for kind, work := range map[string]func(disk.FS) error{
		"backup":   func(to disk.FS) error { return restore(t.Context(), to, file) },
		"survivor": func(to disk.FS) error { return recoverFrom(t, old, to) },
		"store":    storeRestorer(t),
	} {
		t.Run(kind, func(t *testing.T) {
			d := diskWith(t, others...)
			require.NoError(t, restoreTarget{d.Mount()}.writeFile(datafile.Restoring, nil))

			require.NoError(t, work(d.Mount()))
			require.Equal(t, "abc", runCommand(t, d, new(textMachine), "c"))
			requireKept(t, d, others...)
		})
	}
}

func TestFirstRestoreKeepsOtherFilesWhetherItSucceedsOrFails(t *testing.T) {
	work := storeRestorer(t)
	d := diskWith(t, lookalikes...)
	full := d.Copy()

	require.NoError(t, work(d.Mount()))
	requireKept(t, d, lookalikes...)

	full.Resize(64 << 10)
	require.True(t, disk.Full(work(full.Mount())))
	require.ElementsMatch(t, lookalikes, full.Names())
}

func TestRestoreThatRelease013BeganIsRefusedAndCanBeRepeated(t *testing.T) {
	for _, isMarked := range []bool{false, true} {
		d := diskWith(t, lookalikes...)
		target := restoreTarget{d.Mount()}
		require.NoError(t, target.writeFile(datafile.Manifest, []byte("see RESTORING\n")))
		if isMarked {
			require.NoError(t, target.writeFile(datafile.Restoring, nil))
		}
		require.ErrorIs(t, PrepareStore(config(d.Mount())), ErrInterrupted)

		require.NoError(t, storeRestorer(t)(d.Mount()))
		requireKept(t, d, lookalikes...)
	}
}

func TestFirstRestoreRefusesAFileThatItWouldReplace(t *testing.T) {
	work := storeRestorer(t)
	for _, name := range []string{"DISK", "next", "ADDRESSES", "survivor-DISK"} {
		d := diskWith(t, name)
		require.ErrorAs(t, work(d.Mount()), new(*base.MismatchError), name)
		requireKept(t, d, name)
	}
}

func TestFirstStartRenamesOnlyAForeignMarker(t *testing.T) {
	finishWith := func(files map[string]string) (dir string, err error) {
		c := config(nil)
		c.Dir = t.TempDir()
		for name, content := range files {
			testenv.WriteFile(t, filepath.Join(c.Dir, name), []byte(content))
		}
		return c.Dir, Finish(c, new(textMachine))
	}

	dir, err := finishWith(map[string]string{datafile.Restoring: "my notes"})
	require.NoError(t, err)
	require.Equal(t, "my notes", string(testenv.ReadFile(t, filepath.Join(dir, "foreign-RESTORING"))))

	plan, err := json.Marshal(recoveryPlan{Node: 1, Cluster: "test", Slot: 3})
	require.NoError(t, err)
	for _, files := range []map[string]string{
		{datafile.Restoring: ""},
		{datafile.Restoring: string(plan)},
		{datafile.Restoring: "damaged", "survivor-DISK": ""},
		{datafile.Restoring: "damaged", datafile.Manifest: placeholderManifest},
	} {
		dir, err := finishWith(files)
		require.Error(t, err, files)
		require.FileExists(t, filepath.Join(dir, datafile.Restoring))
	}
}
