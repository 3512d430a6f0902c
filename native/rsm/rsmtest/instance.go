package rsmtest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/rsm"
)

// An openMachineFunc creates one of the user's machines. A machine in memory ignores dir.
type openMachineFunc func(dir string) (rsm.Machine, error)

// A machineInstance is one of the user's machines, with its directory and its unwritten views. Its
// methods do nothing where the machine lacks an optional interface.
type machineInstance struct {
	sim              *simulation
	userMachine      rsm.Machine
	dir              string
	version          int // the version in effect
	pendingSnapshots []*snapshotView
}

// openMachine creates a machine in a new directory that has the given files.
func (s *simulation) openMachine(open openMachineFunc, contents dirContents) *machineInstance {
	m := &machineInstance{sim: s}
	s.callUserCode("opening the machine", func() (err error) {
		if s.needsDirectory {
			if m.dir, err = contents.writeToTempDir(); err != nil {
				return err
			}
		}
		user, err := open(m.dir)
		if err == nil {
			m.userMachine = user
		}
		return err
	})
	return m
}

const (
	// blockedBySnapshotTimeout is the real time after which a call is assumed to wait for an
	// unwritten view.
	blockedBySnapshotTimeout = 200 * time.Millisecond
	// maxSnapshotTimeouts is the number of such waits after which views are written before each
	// call.
	maxSnapshotTimeouts = 5
)

// callMethodUnderTest calls a method of the machine. The method may wait until a view is written,
// as bbolt does when its file grows. The simulation has only one thread, so another goroutine has
// to do that.
func (m *machineInstance) callMethodUnderTest(name string, f func() error) {
	m.sim.callUserCode(name, func() error {
		m.pendingSnapshots = slices.DeleteFunc(m.pendingSnapshots, func(v *snapshotView) bool {
			return v.written.Load()
		})
		if m.sim.snapshotTimeouts.Load() >= maxSnapshotTimeouts {
			writeSnapshotsToBuffers(m.pendingSnapshots)
		} else if views := slices.Clone(m.pendingSnapshots); len(views) > 0 {
			defer time.AfterFunc(blockedBySnapshotTimeout, func() {
				m.sim.snapshotTimeouts.Add(1)
				writeSnapshotsToBuffers(views)
			}).Stop()
		}
		return f()
	})
}

func (m *machineInstance) apply(slot uint64, command []byte) (result string) {
	m.callMethodUnderTest("Apply", func() error {
		result = string(m.userMachine.Apply(slot, bytes.Clone(command)))
		return nil
	})
	return result
}

func (m *machineInstance) commit(bookmark []byte) {
	if user, ok := m.userMachine.(rsm.DiskMachine); ok {
		m.callMethodUnderTest("Commit", func() error { return user.Commit(bytes.Clone(bookmark)) })
	}
}

func (m *machineInstance) sync() (bookmark []byte) {
	if user, ok := m.userMachine.(rsm.DiskMachine); ok {
		m.callMethodUnderTest("Sync", func() (err error) {
			bookmark, err = user.Sync()
			return err
		})
	}
	return bookmark
}

// UseVersion implements rsm.VersionedMachine.
func (m *machineInstance) UseVersion(version int) {
	m.version = version
	if user, ok := m.userMachine.(rsm.VersionedMachine); ok {
		m.callMethodUnderTest("UseVersion", func() error { user.UseVersion(version); return nil })
	}
}

// Version implements rsm.VersionedMachine.
func (m *machineInstance) Version() (version int) {
	if user, ok := m.userMachine.(rsm.VersionedMachine); ok {
		m.sim.callUserCode("Version", func() error { version = user.Version(); return nil })
	}
	return version
}

func (m *machineInstance) versionRequiredByCommand(command []byte) (version int, known bool) {
	user, ok := m.userMachine.(rsm.VersionedMachine)
	if !ok {
		return 0, true
	}
	m.sim.callUserCode("VersionOf", func() error {
		version, known = user.VersionOf(command)
		return nil
	})
	return version, known
}

// snapshot returns a view that writes the prefix and then the machine's state.
func (m *machineInstance) snapshot(prefix []byte) *snapshotView {
	v := &snapshotView{sim: m.sim, data: bytes.NewBuffer(prefix)}
	m.callMethodUnderTest("Snapshot", func() error {
		v.userSnapshot = m.userMachine.Snapshot()
		if v.userSnapshot == nil {
			return errors.New("it returned nil")
		}
		m.pendingSnapshots = append(m.pendingSnapshots, v)
		return nil
	})
	return v
}

// close releases the views, closes the machine if it is an io.Closer, and deletes its directory.
func (m *machineInstance) close() {
	m.sim.callUserCodeEvenIfFailed("Close", func() (err error) {
		writeSnapshotsToBuffers(m.pendingSnapshots)
		if user, ok := m.userMachine.(io.Closer); ok {
			err = user.Close()
		}
		return errors.Join(err, os.RemoveAll(m.dir))
	})
}

// A snapshotView wraps the result of Snapshot, and writes it exactly once.
type snapshotView struct {
	sim          *simulation
	userSnapshot io.WriterTo
	writeOnce    sync.Once
	written      atomic.Bool
	data         *bytes.Buffer
	err          error
}

func (v *snapshotView) writeToBuffer() error {
	v.writeOnce.Do(func() {
		defer v.written.Store(true)
		defer func() {
			if p := recover(); p != nil {
				v.err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		_, v.err = v.userSnapshot.WriteTo(v.data)
	})
	return v.err
}

func writeSnapshotsToBuffers(views []*snapshotView) {
	for _, v := range views {
		_ = v.writeToBuffer() // WriteTo reports the error
	}
}

// WriteTo implements io.WriterTo.
func (v *snapshotView) WriteTo(w io.Writer) (int64, error) {
	v.sim.callUserCode("WriteTo", v.writeToBuffer)
	if v.sim.failed() {
		return 0, errTestFailed
	}
	return v.data.WriteTo(w)
}

var errTestFailed = errors.New("the test has failed")
