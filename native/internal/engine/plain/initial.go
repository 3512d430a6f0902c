package plain

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// maxDigestedBytes is how much of an initial state is read. All larger states have one digest.
const maxDigestedBytes = 16 << 20

var errViewNotNeeded = errors.New("rsm: the rest of this view is not needed")

// InitialDigest implements base.UserMachine. Snapshot need not write equal states as equal
// bytes. The digest therefore ignores the order of the bytes, which a map would change, and there
// is none if two views differ even so, as they would with a timestamp.
func (m *Machine) InitialDigest() (digest uint32) {
	// A program that has never needed a snapshot may have left the method unimplemented.
	defer func() { _ = recover() }()
	var views [2]unorderedDigest
	for i := range views {
		_, err := m.userMachine.Snapshot().WriteTo(&views[i])
		if views[i].size > maxDigestedBytes {
			return 1
		}
		if err != nil {
			return 0
		}
	}
	if views[0] != views[1] {
		return 0
	}
	return views[0].sum | 1<<31 // neither 0 nor 1
}

// An unorderedDigest is a checksum of the bytes written to it that does not depend on their order.
type unorderedDigest struct {
	sum  uint32
	size int
}

func (d *unorderedDigest) Write(b []byte) (int, error) {
	d.size += len(b)
	if d.size > maxDigestedBytes {
		return 0, errViewNotNeeded
	}
	for _, c := range b {
		d.sum += castagnoli[c] + 1 // the table serves as a list of random numbers
	}
	return len(b), nil
}

// Origin implements base.UserMachine.
func (m *Machine) Origin() uint64 {
	// A snapshot has the format of one version, which may lack a field whose default has changed.
	if m.maxVersion > 0 {
		return 0
	}
	return m.origin.Load()
}

// RememberOrigin implements base.UserMachine.
func (m *Machine) RememberOrigin() {
	m.origin.Store(0)
	if m.userMachine == nil || m.diskMachine != nil || m.appliedSlot != 0 {
		return
	}
	defer func() { _ = recover() }() // see InitialDigest
	view := hashedView{view: m.userMachine.Snapshot()}
	limit := unorderedDigest{}
	if _, err := view.WriteTo(&limit); err == nil && limit.size <= maxDigestedBytes {
		m.origin.Store(view.sum)
	}
}

// A hashedView keeps a hash of the bytes that a view has written.
type hashedView struct {
	view io.WriterTo
	sum  uint64
}

// WriteTo implements io.WriterTo.
func (v *hashedView) WriteTo(w io.Writer) (int64, error) {
	h := fnv.New64a()
	n, err := v.view.WriteTo(io.MultiWriter(w, h))
	v.sum = h.Sum64()
	return n, err
}

// FreezeFirst implements base.UserMachine. A program that has never needed a snapshot may have only
// stubs for them, which must neither stop it nor replace its state with an empty one.
func (m *Machine) FreezeFirst(slot paxos.Slot) (view io.WriterTo) {
	if m.diskMachine != nil {
		return m.Freeze(slot)
	}
	defer func() {
		if cause := recover(); cause != nil {
			view = failedSnapshot{fmt.Errorf("the machine's Snapshot panicked: %v", cause)}
		}
	}()
	view = m.Freeze(slot)
	if whole, ok := view.(sizeReportingSnapshot); ok && whole.userData != nil {
		return firstView{m, whole, m.metadata.applied.slot != 0}
	}
	return view
}

type firstView struct {
	machine       *Machine
	whole         sizeReportingSnapshot
	afterCommands bool
}

// WriteTo implements io.WriterTo.
func (v firstView) WriteTo(w io.Writer) (n int64, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the view's WriteTo panicked: %v", cause)
		}
	}()
	data := &hashedView{view: v.whole.userData}
	v.whole.userData = data
	n, err = v.whole.WriteTo(w)
	switch {
	case err != nil:
	case !v.afterCommands:
		if n <= maxDigestedBytes { // otherwise RememberOrigin would read the state in vain
			v.machine.origin.Store(data.sum)
		}
	case n == int64(len(v.whole.header)) || data.sum == v.machine.origin.Load():
		err = base.ErrEmptySnapshot
	}
	return n, err
}

// InitialUpTo implements base.UserMachine.
func (m *Machine) InitialUpTo() paxos.Slot { return paxos.Slot(m.initialUpTo.Load()) }

// maxComparedBytes is enough for an initial state that consists of defaults.
const maxComparedBytes = 1 << 20

// beginsAs reports whether the unused machine already has the state in a snapshot. With
// onlyIfEmpty, that snapshot must also have no bytes. It consumes none of r.
func (m *Machine) beginsAs(r *errorTrackingReader, onlyIfEmpty bool) (same bool) {
	limit := maxComparedBytes
	if onlyIfEmpty {
		limit = 0
	}
	data, ok := r.peekAll(limit)
	if !ok {
		return false
	}
	defer func() { _ = recover() }() // see InitialDigest
	own := comparingWriter{expected: data}
	_, err := m.userMachine.Snapshot().WriteTo(&own)
	return err == nil && !own.differs && len(own.expected) == 0
}

// A comparingWriter fails at the first write that differs from the expected bytes.
type comparingWriter struct {
	expected []byte
	differs  bool
}

func (w *comparingWriter) Write(b []byte) (int, error) {
	rest, same := bytes.CutPrefix(w.expected, b)
	w.differs = w.differs || !same
	if w.differs {
		return 0, errViewNotNeeded
	}
	w.expected = rest
	return len(b), nil
}
