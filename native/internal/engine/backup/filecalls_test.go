package backup

import (
	"bytes"
	"cmp"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// A callFault is the argument of memfs.Disk.FailCalls.
type callFault = func(memfs.Call) bool

// failEachCall runs a test once to list its calls, and then with each fault of those calls. Outside
// `make soak`, it takes a sample.
func failEachCall(t *testing.T, test func(t *testing.T, fails callFault, lasting bool)) {
	var calls []memfs.Call
	test(t, func(c memfs.Call) bool { calls = append(calls, c); return false }, false)
	require.NotEmpty(t, calls)
	for i, f := range memfs.FaultsOf(calls) {
		if i%97 == 20 || os.Getenv("SYNOD_SOAK") != "" {
			t.Run(f.String(), func(t *testing.T) {
				t.Parallel()
				test(t, f.Begin(), f.Lasting)
			})
		}
	}
}

// runFailing runs work as a process on a copy of a disk. It returns what remains after the process
// has exited, and what remains after a power cut.
func runFailing(from *memfs.Disk, fails callFault,
	work func(disk.FS) error) ([]*memfs.Disk, error) {
	d := from.Copy()
	files := d.Mount()
	d.FailCalls(fails)
	err := work(files)
	d.FailCalls(nil)
	files.Kill()
	cut := d.Copy()
	cut.CutPower(rand.New(rand.NewPCG(uint64(files.Changes()), 0)))
	return []*memfs.Disk{d, cut}, err
}

func TestRestoreIsWholeOrRepeatableWhicheverCallFails(t *testing.T) {
	old := populatedDisk(t, newTextMachine)
	file := backupOf(t, old.Copy(), new(textMachine))
	for _, work := range []func(disk.FS) error{
		func(to disk.FS) error { return restore(t.Context(), to, file) },
		func(to disk.FS) error { return recoverFrom(t, old, to) },
	} {
		failEachCall(t, func(t *testing.T, fails callFault, _ bool) {
			remains, err := runFailing(newDisk(), fails, work)
			for _, d := range remains {
				if err != nil && work(d.Copy().Mount()) != nil {
					require.ErrorIs(t, err, ErrFilesRemain)
				}
				if countsAsEmpty(d) || Finish(config(d.Mount()), new(textMachine)) != nil {
					require.Error(t, err)
					if work(d.Mount()) != nil {
						continue // the operator was told to empty the directory
					}
				}
				require.Equal(t, "abc", runCommand(t, d, new(textMachine), "c"))
			}
		})
	}
}

func TestStoreIsWholeOrRepeatableWhicheverCallFails(t *testing.T) {
	work := storeRestorer(t)
	failEachCall(t, func(t *testing.T, fails callFault, _ bool) {
		remains, err := runFailing(newDisk(), fails, work)
		require.NotErrorAs(t, err, new(*disk.CorruptError))
		for _, d := range remains {
			requireWholeOrRepeatable(t, d, work, err == nil)
		}
	})
}

func TestFinishIsRepeatableWhicheverCallFails(t *testing.T) {
	for _, onDisk := range []bool{false, true} {
		machineOf := func(stored *diskTextMachine) plain.UserMachine {
			if onDisk {
				return stored
			}
			return new(textMachine)
		}
		var own diskTextMachine
		old := populatedDisk(t, func() plain.UserMachine { return machineOf(&own) })
		lagging, recovered, restored := own, newDisk(), newDisk()
		runCommand(t, old, machineOf(&own), "c")
		require.NoError(t, recoverFrom(t, old, recovered.Mount()))
		file := backupOf(t, old, machineOf(&own))
		require.NoError(t, restore(t.Context(), restored.Mount(), file))
		check := func(from *memfs.Disk, before diskTextMachine) {
			failEachCall(t, func(t *testing.T, fails callFault, _ bool) {
				stored := before
				remains, _ := runFailing(from, fails, func(files disk.FS) error {
					return Finish(config(files), machineOf(&stored))
				})
				for _, d := range remains {
					require.Equal(t, "abcd", runCommand(t, d, machineOf(new(stored)), "d"))
					requireNoLeftovers(t, d)
				}
			})
		}
		check(recovered, lagging)
		check(restored, diskTextMachine{})
	}
}

func TestExportIsWholeOrRepeatableWhicheverCallFails(t *testing.T) {
	for _, machine := range []func() plain.UserMachine{
		newTextMachine, func() plain.UserMachine { return new(diskTextMachine) },
	} {
		failEachCall(t, func(t *testing.T, fails callFault, _ bool) {
			d, restored := newDisk(), newDisk()
			var file bytes.Buffer
			withNode(t, d, machine(), func(n *engine.Node, c *base.Config) {
				_, err := plain.Do(t.Context(), n, c.Limits.EntryBytes, []byte("a"))
				require.NoError(t, err)
				// Package calltest fails the calls for the node's other files.
				d.FailCalls(func(c memfs.Call) bool {
					return strings.HasPrefix(c.File, "export-") && fails(c)
				})
				err = Write(t.Context(), n, c, &file)
				d.FailCalls(nil)
				if err != nil {
					file.Reset()
					require.NoError(t, Write(t.Context(), n, c, &file))
				}
			})
			require.NoError(t, restore(t.Context(), restored.Mount(), file.Bytes()))
			require.Equal(t, "ab", runCommand(t, restored, machine(), "b"))
			require.Equal(t, "ab", runCommand(t, d, machine(), "b"))
		})
	}
}

// crashedDisk is like populatedDisk, but the log ends with "c", which no summary describes.
func crashedDisk(t *testing.T) (crashed *memfs.Disk) {
	d := populatedDisk(t, newTextMachine)
	withNode(t, d, new(textMachine), func(n *engine.Node, c *base.Config) {
		require.NoError(t, n.Read(t.Context(), nil))
		before := d.Copy()
		_, err := plain.Do(t.Context(), n, c.Limits.EntryBytes, []byte("c"))
		require.NoError(t, err)
		crashed = d.Copy()
		for _, name := range []string{"SUMMARY-1", "SUMMARY-2"} {
			crashed.Replace(name, before.Stored(name))
		}
	})
	return crashed
}

// rescue recovers a survivor, and returns the new group's state. As with disk.ReadOnly, the copy
// does not see what reading the survivor has changed, and no change fails.
func rescue(t *testing.T, old *memfs.Disk, fails callFault) (*Survivor, string, error) {
	mount := func() disk.FS {
		d := old.Copy()
		d.DropCache()
		d.FailCalls(func(c memfs.Call) bool { return fails != nil && !c.IsChange() && fails(c) })
		return d.Mount()
	}
	s, err := ReadSurvivor(base.Config{Dir: "old", Files: mount()})
	if err != nil {
		return nil, "", err
	}
	d := newDisk()
	s.files = mount()
	if err := Recover(t.Context(), config(d.Mount()), s); err != nil {
		require.Empty(t, d.Names())
		return nil, "", err
	}
	return s, strings.TrimSuffix(runCommand(t, d, new(textMachine), "."), "."), nil
}

func TestSurvivorLosesDataOnlyToLastingErrorsWhicheverCallFails(t *testing.T) {
	old := crashedDisk(t)
	whole, _, err := rescue(t, old, nil)
	require.NoError(t, err)
	failEachCall(t, func(t *testing.T, fails callFault, lasting bool) {
		s, state, err := rescue(t, old, fails)
		if err == nil && (state != "abc" || s.Slot() != whole.Slot()) {
			require.True(t, lasting, "a transient error has cost data")
			require.NotEmpty(t, s.Damage, "a loss must be reported")
			require.True(t, strings.HasPrefix("abc", state), state)
		}
		if !lasting {
			require.NotErrorIs(t, err, storage.ErrNothingReadable)
		}
	})
}

func TestSurvivorWithUnreadableBlocksIsRecoveredAndReportsTheLoss(t *testing.T) {
	whole := crashedDisk(t)
	for _, bad := range [][2]int64{{1, 2}, {1, 3}, {1, 32}, {0, 32}} {
		old := whole.Copy()
		for block := bad[0]; block < bad[1]; block++ {
			old.FailReads("log-00000001", block*4096)
		}
		s, state, err := rescue(t, old, nil)
		require.NoError(t, err, bad)
		require.Equal(t, "a", state, bad)
		require.NotEmpty(t, s.Damage, bad)
	}
}

func TestSurvivorIsRecoveredWhicheverFileCannotBeOpened(t *testing.T) {
	old := crashedDisk(t)
	for _, name := range append(old.Names(), datafile.Verdict, datafile.Incomplete) {
		s, state, err := rescue(t, old, func(c memfs.Call) bool { return c.File == name })
		require.NoError(t, err, name)
		require.False(t, s.Partial, name)
		require.Equal(t, cmp.Or(map[string]string{"log-00000001": "a"}[name], "abc"), state, name)
		// The first snapshot may hold an initial state that no command has created.
		mayHaveLoss := state != "abc" || snapshotFilePattern.MatchString(name)
		require.Equal(t, mayHaveLoss, s.Damage != "", name)
	}
}

func TestUnreadableMarkersOfASurvivorStillCount(t *testing.T) {
	old := populatedDisk(t, newTextMachine)
	rescueWith := func(marker string) (*Survivor, error) {
		require.NoError(t, restoreTarget{old.Mount()}.writeFile(marker, nil))
		s, _, err := rescue(t, old, func(c memfs.Call) bool { return c.File == marker })
		return s, err
	}
	s, err := rescueWith(datafile.Incomplete)
	require.NoError(t, err)
	require.True(t, s.Partial)
	_, err = rescueWith(datafile.Verdict)
	require.True(t, errors.As(err, new(*base.MismatchError)), err)
}

func TestSurvivorReportsABadLastBlockThatNothingElseDescribes(t *testing.T) {
	d := newDisk()
	runCommand(t, d, new(textMachine), "a")
	// This batch is the only one that reaches the log's third block, and it gets no summary.
	stopped, err := storage.OpenStopped(config(d.Mount()), plain.NewInspector())
	require.NoError(t, err)
	require.NoError(t, stopped.Replay(maxRestorableSlot))
	_, err = stopped.Log.Append(bytes.Repeat([]byte("x"), 4096))
	require.NoError(t, err)
	_, err = stopped.Log.Sync()
	require.NoError(t, errors.Join(err, stopped.Log.Close()))
	d.FailReads("log-00000001", 2*4096)
	s, state, err := rescue(t, d, nil)
	require.NoError(t, err)
	require.Equal(t, "a", state)
	require.NotEmpty(t, s.Damage)
}
