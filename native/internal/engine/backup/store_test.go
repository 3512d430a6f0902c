package backup

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// storeRestorer returns a function that calls RestoreStore, with a textMachine in place of a store.
func storeRestorer(t *testing.T) func(disk.FS) error {
	file := backupOf(t, populatedDisk(t, newTextMachine), new(textMachine))
	r, err := NewReader(bytes.NewReader(file))
	require.NoError(t, err)
	state, err := io.ReadAll(r)
	require.NoError(t, err)

	return func(to disk.FS) error {
		return RestoreStore(t.Context(), config(to), 1000, bytes.NewReader(state),
			map[string][]byte{datafile.Restored: nil})
	}
}

// openStore opens a disk, and returns its state.
func openStore(t *testing.T, d *memfs.Disk) (state string, err error) {
	c := config(d.Mount())
	require.NoError(t, c.Fill())
	m := new(textMachine)
	n, err := engine.Open(&c, plain.New(m))
	if err != nil {
		return "", err
	}
	n.Run()
	require.NoError(t, n.Close())
	return m.state, nil
}

// requireWholeOrRepeatable checks what a run of work has left on a disk.
func requireWholeOrRepeatable(t *testing.T, d *memfs.Disk, work func(disk.FS) error, succeeded bool) {
	isWhole := !countsAsEmpty(d) && PrepareStore(config(d.Copy().Mount())) == nil
	if !isWhole {
		require.False(t, succeeded)
		require.NoError(t, work(d.Mount()))
	}

	state, err := openStore(t, d)
	require.NoError(t, err)
	require.Equal(t, "ab", state)
}

func TestInterruptedRestoreIsRefusedWhicheverCallFails(t *testing.T) {
	d := newDisk()
	require.NoError(t, restoreTarget{d.Mount()}.writeFile(datafile.Restoring, nil))
	for failing := 1; ; failing++ {
		calls := 0
		faulty := d.Copy()
		faulty.FailCalls(func(memfs.Call) bool {
			calls++
			return calls == failing
		})
		require.Error(t, PrepareStore(config(faulty.Mount())), "call %d", failing)
		if calls < failing {
			require.Greater(t, failing, 2)
			return
		}
	}
}

func TestStoreIsWholeOrRepeatableAfterEveryCrash(t *testing.T) {
	work := storeRestorer(t)
	// The second restore begins with the remains of one that has almost finished.
	marked := newDisk()
	require.NoError(t, work(marked.Mount()))
	require.NoError(t, restoreTarget{marked.Mount()}.writeFile(datafile.Restoring, nil))

	for _, from := range []*memfs.Disk{newDisk(), marked} {
		crashAtEachStep(t, from, work, func(d *memfs.Disk) {
			requireWholeOrRepeatable(t, d, work, false)
		})
	}
}
