package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// textMachine is a machine that concatenates its commands.
type textMachine struct{ state string }

func (m *textMachine) Apply(_ uint64, command []byte) []byte {
	m.state += string(command)
	return []byte(m.state)
}

func (m *textMachine) Snapshot() io.WriterTo { return strings.NewReader(m.state) }

func (m *textMachine) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	m.state = string(b)
	return err
}

// diskTextMachine is a machine on disk. A test keeps the value across restarts.
type diskTextMachine struct {
	textMachine
	bookmark []byte
}

func (m *diskTextMachine) Commit(bookmark []byte) error { m.bookmark = bookmark; return nil }
func (m *diskTextMachine) Sync() ([]byte, error)        { return m.bookmark, nil }

func newDisk() *memfs.Disk { return memfs.New(1 << 30) }

// config returns the configuration of a single node with small files.
func config(files disk.FS) base.Config {
	return base.Config{Dir: "data", Files: files, Node: 1, Cluster: "test", SegmentBytes: 128 << 10,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:0"}, Codec: plain.Codec{}, FlightBytes: -1,
		Limits: paxos.Limits{Window: 16, EntryBytes: 4 << 10, WindowBytes: 64 << 10,
			BatchEntries: 4, BatchBytes: 8 << 10}}
}

// withNode starts a node as rsm.Open does, calls f, and stops the node.
func withNode(t *testing.T, d *memfs.Disk, user plain.UserMachine,
	f func(*engine.Node, *base.Config)) {
	t.Helper()
	c, m := config(d.Mount()), plain.New(user)
	require.NoError(t, c.Fill())
	require.NoError(t, Finish(c, user))
	n, err := engine.Open(&c, m)
	require.NoError(t, err)
	n.Run()
	defer func() { require.NoError(t, n.Close()) }()
	f(n, &c)
}

// runCommand starts a node for one command, and returns the state after it.
func runCommand(t *testing.T, d *memfs.Disk, user plain.UserMachine,
	command string) (state string) {
	t.Helper()
	withNode(t, d, user, func(n *engine.Node, c *base.Config) {
		result, err := plain.Do(t.Context(), n, c.Limits.EntryBytes, []byte(command))
		require.NoError(t, err)
		state = string(result)
	})
	return state
}

// populatedDisk returns a directory with the command "a" in a snapshot and "b" in the log.
func populatedDisk(t *testing.T, machine func() plain.UserMachine) *memfs.Disk {
	d := newDisk()
	runCommand(t, d, machine(), "a")
	withNode(t, d, machine(), func(n *engine.Node, _ *base.Config) {
		require.NoError(t, n.Rewrite(t.Context()))
	})
	runCommand(t, d, machine(), "b")
	return d
}

func newTextMachine() plain.UserMachine { return new(textMachine) }

func factoryOf(m diskTextMachine) func() plain.UserMachine {
	return func() plain.UserMachine { return &m }
}

func backupOf(t *testing.T, d *memfs.Disk, user plain.UserMachine) []byte {
	var b bytes.Buffer
	withNode(t, d, user, func(n *engine.Node, c *base.Config) {
		require.NoError(t, Write(t.Context(), n, c, &b))
	})
	return b.Bytes()
}

func restore(ctx context.Context, to disk.FS, file []byte) error {
	r, err := NewReader(bytes.NewReader(file))
	if err != nil {
		return err
	}
	return Restore(ctx, config(to), r)
}

func recoverFrom(t *testing.T, old *memfs.Disk, to disk.FS) error {
	s, err := ReadSurvivor(base.Config{Dir: "old", Files: old.Copy().Mount()})
	require.NoError(t, err)
	return Recover(t.Context(), config(to), s)
}

// crashAtEachStep runs work on copies of a disk. It kills work at each of its changes in turn, with
// and without a power cut, and passes the remains to check. Outside `make soak`, it takes a sample.
func crashAtEachStep(t *testing.T, from *memfs.Disk, work func(disk.FS) error,
	check func(*memfs.Disk)) {
	whole := from.Copy().Mount()
	require.NoError(t, work(whole))
	require.Greater(t, whole.Changes(), 10)
	stride := 13
	if os.Getenv("SYNOD_SOAK") != "" {
		stride = 1
	}
	for step := 0; step < 2*(whole.Changes()+1); step += stride {
		d := from.Copy()
		files := d.Mount()
		files.KillAt(1+step/2, func() {})
		err := work(files)
		if step%2 == 1 {
			d.CutPower(rand.New(rand.NewPCG(uint64(step), 0)))
		}
		if s, _ := (restoreTarget{d.Mount()}).detectRestoreStage(); err == nil {
			require.Greater(t, s, stageRestoreInterrupted, "success was reported too early")
		}
		check(d)
	}
}

func requireNoLeftovers(t *testing.T, d *memfs.Disk) {
	require.NotContains(t, d.Names(), datafile.Restoring)
	for _, name := range d.Names() {
		require.False(t, strings.HasPrefix(name, datafile.SurvivorPrefix), name)
	}
}

// countsAsEmpty reports whether a restore has not yet claimed a disk.
func countsAsEmpty(d *memfs.Disk) bool {
	return len(slices.DeleteFunc(d.Names(), datafile.MayBeInEmptyDir)) == 0
}

func TestNodeCannotStartUntilAnInterruptedRestoreIsRepeated(t *testing.T) {
	old := populatedDisk(t, newTextMachine)
	file := backupOf(t, old.Copy(), new(textMachine))
	for name, work := range map[string]func(disk.FS) error{
		"backup":   func(to disk.FS) error { return restore(t.Context(), to, file) },
		"survivor": func(to disk.FS) error { return recoverFrom(t, old, to) },
	} {
		crashAtEachStep(t, newDisk(), work, func(d *memfs.Disk) {
			refusal := Finish(config(d.Copy().Mount()), new(textMachine))
			if countsAsEmpty(d) || errors.Is(refusal, ErrInterrupted) {
				require.NoError(t, work(d.Mount()), name)
			} else {
				require.ErrorIs(t, work(d.Mount()), ErrNotEmpty, name)
			}
			require.Equal(t, "abc", runCommand(t, d, new(textMachine), "c"), name)
			requireNoLeftovers(t, d)
		})
	}
}

func TestFirstStartAfterRecoverySurvivesEveryCrash(t *testing.T) {
	for _, machine := range []func() plain.UserMachine{
		newTextMachine, factoryOf(diskTextMachine{}),
	} {
		d := newDisk()
		require.NoError(t, recoverFrom(t, populatedDisk(t, machine), d.Mount()))
		stored, onDisk := machine().(*diskTextMachine)
		crashAtEachStep(t, d, func(files disk.FS) error {
			if onDisk {
				machine = factoryOf(*stored)
			}
			return Finish(config(files), machine())
		}, func(d *memfs.Disk) {
			require.Equal(t, "abc", runCommand(t, d, machine(), "c"))
			requireNoLeftovers(t, d)
		})
	}
}

func TestRecoveryRejectsAnEmptyOrUnrelatedStateMachine(t *testing.T) {
	own, other, d := factoryOf(diskTextMachine{}), factoryOf(diskTextMachine{}), newDisk()
	// Only the machine holds the command "a", because the log of a restored group starts after it.
	first, old := newDisk(), newDisk()
	runCommand(t, first, new(textMachine), "a")
	require.NoError(t, restore(t.Context(), old.Mount(), backupOf(t, first, new(textMachine))))
	runCommand(t, old, own(), "b")
	withNode(t, old, own(), func(n *engine.Node, _ *base.Config) {
		require.NoError(t, n.Rewrite(t.Context()))
	})
	require.NoError(t, recoverFrom(t, old, d.Mount()))
	runCommand(t, newDisk(), other(), "other")
	for _, wrong := range []plain.UserMachine{new(textMachine), new(diskTextMachine), other()} {
		require.Error(t, Finish(config(d.Mount()), wrong))
	}
	require.Equal(t, "other", other().(*diskTextMachine).state)
	require.Equal(t, "abc", runCommand(t, d, own(), "c"))
}

func TestRecoveryKeepsDataFromBothLogAndStateMachine(t *testing.T) {
	m := new(diskTextMachine)
	newLog := populatedDisk(t, func() plain.UserMachine { return m })
	oldLog, oldMachine := newLog.Copy(), *m
	runCommand(t, newLog, m, "c")
	for log, machine := range map[*memfs.Disk]*diskTextMachine{oldLog: m, newLog: &oldMachine} {
		d := newDisk()
		require.NoError(t, recoverFrom(t, log, d.Mount()))
		require.Equal(t, "abcd", runCommand(t, d, machine, "d"))
		require.Equal(t, "abcde", runCommand(t, d, machine, "e"))
	}
}

func TestRecoverySkipsAnUnreadableBlockAndReportsAnyLoss(t *testing.T) {
	whole, complete := populatedDisk(t, newTextMachine), 0
	for block := range int64(16) {
		old, d := whole.Copy(), newDisk()
		old.FailReads("log-00000001", block*4096)
		old.DropCache()
		s, err := ReadSurvivor(base.Config{Dir: "old", Files: old.Mount()})
		require.NoError(t, err)
		require.NoError(t, Recover(t.Context(), config(d.Mount()), s))
		if state := runCommand(t, d, new(textMachine), "c"); state == "abc" {
			complete++
		} else {
			require.Equal(t, "ac", state)
			require.NotEmpty(t, s.Damage, "a loss must be reported")
		}
	}
	require.Equal(t, 15, complete, "only one block holds the last command")
}

func TestRestoreDoesNotOverwriteANonEmptyOnDiskStateMachine(t *testing.T) {
	old, d := factoryOf(diskTextMachine{}), newDisk()
	require.NoError(t, restore(t.Context(), d.Mount(), backupOf(t, populatedDisk(t, old), old())))
	require.ErrorIs(t, Finish(config(d.Mount()), old()), ErrMachineNotEmpty)
	require.Equal(t, "abc", runCommand(t, d, new(diskTextMachine), "c"))
}

func TestFailedRestoreLeavesTheDirectoryEmpty(t *testing.T) {
	file := backupOf(t, populatedDisk(t, newTextMachine), new(textMachine))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	d := newDisk()
	require.ErrorIs(t, restore(canceled, d.Mount(), file), context.Canceled)
	require.Empty(t, d.Names())
	require.ErrorIs(t, restore(t.Context(), d.Mount(), file[:len(file)-1]), ErrTruncated)
	require.Empty(t, d.Names())
	require.ErrorIs(t, restore(t.Context(), d.Mount(), sampleBackup(t, "no state")), ErrInvalid)
	d.Resize(64 << 10)
	err := restore(t.Context(), d.Mount(), file)
	require.True(t, disk.Full(err), fmt.Sprint(err))
	require.Empty(t, d.Names())
}

func TestBackupIsPortableBetweenInMemoryAndOnDiskStateMachines(t *testing.T) {
	d, m := newDisk(), plain.UserMachine(new(textMachine))
	want := "" // the first backup is that of a group without commands
	for _, next := range []func() plain.UserMachine{
		newTextMachine, factoryOf(diskTextMachine{}), newTextMachine,
	} {
		file := backupOf(t, d, m)
		d, want = newDisk(), want+"x"
		require.NoError(t, restore(t.Context(), d.Mount(), file))
		require.Equal(t, want, runCommand(t, d, next(), "x"))
		m = next()
	}
}
