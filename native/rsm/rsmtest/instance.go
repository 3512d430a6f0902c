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

// An opener creates one of the user's machines. A machine in memory ignores dir.
type opener func(dir string) (rsm.Machine, error)

// An instance is one of the user's machines, with its directory and its unwritten views. Its
// methods do nothing where the machine lacks an optional interface.
type instance struct {
	s       *service
	user    rsm.Machine
	dir     string
	version int // the version in effect
	views   []*view
}

// open creates a machine in a new directory that has the given files.
func (s *service) open(open opener, contents dirContents) *instance {
	m := &instance{s: s}
	s.call("opening the machine", func() (err error) {
		if s.needsDirectory {
			if m.dir, err = contents.write(); err != nil {
				return err
			}
		}
		user, err := open(m.dir)
		if err == nil {
			m.user = user
		}
		return err
	})
	return m
}

const (
	// viewWait is the real time after which a call is assumed to wait for an unwritten view.
	viewWait = 200 * time.Millisecond
	// maxViewWaits is the number of such waits after which views are written before each call.
	maxViewWaits = 5
)

// call calls a method of the machine. The method may wait until a view is written, as bbolt does
// when its file grows. The simulation has only one thread, so another goroutine has to do that.
func (m *instance) call(name string, f func() error) {
	m.s.call(name, func() error {
		m.views = slices.DeleteFunc(m.views, func(v *view) bool { return v.written.Load() })
		if m.s.viewWaits.Load() >= maxViewWaits {
			writeAll(m.views)
		} else if views := slices.Clone(m.views); len(views) > 0 {
			defer time.AfterFunc(viewWait, func() {
				m.s.viewWaits.Add(1)
				writeAll(views)
			}).Stop()
		}
		return f()
	})
}

func (m *instance) apply(slot uint64, command []byte) (result string) {
	m.call("Apply", func() error {
		result = string(m.user.Apply(slot, bytes.Clone(command)))
		return nil
	})
	return result
}

func (m *instance) commit(bookmark []byte) {
	if user, ok := m.user.(rsm.DiskMachine); ok {
		m.call("Commit", func() error { return user.Commit(bytes.Clone(bookmark)) })
	}
}

func (m *instance) sync() (bookmark []byte) {
	if user, ok := m.user.(rsm.DiskMachine); ok {
		m.call("Sync", func() (err error) {
			bookmark, err = user.Sync()
			return err
		})
	}
	return bookmark
}

// UseVersion implements rsm.VersionedMachine.
func (m *instance) UseVersion(version int) {
	m.version = version
	if user, ok := m.user.(rsm.VersionedMachine); ok {
		m.call("UseVersion", func() error { user.UseVersion(version); return nil })
	}
}

// Version implements rsm.VersionedMachine.
func (m *instance) Version() (version int) {
	if user, ok := m.user.(rsm.VersionedMachine); ok {
		m.s.call("Version", func() error { version = user.Version(); return nil })
	}
	return version
}

func (m *instance) versionOf(command []byte) (version int, known bool) {
	user, ok := m.user.(rsm.VersionedMachine)
	if !ok {
		return 0, true
	}
	m.s.call("VersionOf", func() error { version, known = user.VersionOf(command); return nil })
	return version, known
}

// snapshot returns a view that writes the prefix and then the machine's state.
func (m *instance) snapshot(prefix []byte) *view {
	v := &view{s: m.s, data: bytes.NewBuffer(prefix)}
	m.call("Snapshot", func() error {
		if v.user = m.user.Snapshot(); v.user == nil {
			return errors.New("it returned nil")
		}
		m.views = append(m.views, v)
		return nil
	})
	return v
}

// close releases the views, closes the machine if it is an io.Closer, and deletes its directory.
func (m *instance) close() {
	m.s.callAlways("Close", func() (err error) {
		writeAll(m.views)
		if user, ok := m.user.(io.Closer); ok {
			err = user.Close()
		}
		return errors.Join(err, os.RemoveAll(m.dir))
	})
}

// A view wraps the result of Snapshot, and writes it exactly once.
type view struct {
	s       *service
	user    io.WriterTo
	once    sync.Once
	written atomic.Bool
	data    *bytes.Buffer
	err     error
}

func (v *view) write() error {
	v.once.Do(func() {
		defer v.written.Store(true)
		defer func() {
			if p := recover(); p != nil {
				v.err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		_, v.err = v.user.WriteTo(v.data)
	})
	return v.err
}

func writeAll(views []*view) {
	for _, v := range views {
		_ = v.write() // WriteTo reports the error
	}
}

// WriteTo implements io.WriterTo.
func (v *view) WriteTo(w io.Writer) (int64, error) {
	if v.s.call("WriteTo", v.write); v.s.failed() {
		return 0, errFailed
	}
	return v.data.WriteTo(w)
}

var errFailed = errors.New("the test has failed")
