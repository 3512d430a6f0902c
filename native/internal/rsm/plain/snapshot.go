package plain

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	shortFormat, longFormat = 1, 2 // without and with a position

	headBytes    = 33
	sessionBytes = 24 + sessionWindow/8
)

// Freeze implements base.Machine. For a machine on disk it returns a checkpoint, after making the
// machine durable. The log is trimmed only below a checkpoint, and so never above the durable slot.
func (m *Machine) Freeze(slot paxos.Slot) io.WriterTo {
	if m.disk == nil {
		return m.Export(slot)
	}
	if m.batch.commands > 0 || m.stored == nil {
		m.commitBookmark(m.state.pos)
	}
	if m.sync(); m.failure != nil {
		return failedView{m.failure}
	}
	head := m.state
	head.checkpoint = true
	return bytes.NewReader(head.appendTo(nil))
}

// Export implements base.DiskMachine.
func (m *Machine) Export(slot paxos.Slot) io.WriterTo {
	if err := m.Commit(); err != nil {
		return failedView{err}
	}
	head, commandBytes := m.state, m.commandBytes
	if head.pos.digest == 0 && head.pos.slot <= slot {
		head.pos = position{} // release 0.3 may have to read the snapshot
	}
	return frozenView{head.appendTo(nil), m.user.Snapshot(), func(size int64) {
		m.lastSize.Store(&sizeSample{size, commandBytes})
	}}
}

// Adopt implements base.Machine.
func (m *Machine) Adopt(slot paxos.Slot, image *base.Image) error {
	r, err := image.Open()
	if err != nil {
		return err
	}
	if err = errors.Join(m.adopt(slot, r), r.Close()); err != nil {
		return fmt.Errorf("rsm: restoring the snapshot of slot %d: %w", slot, err)
	}
	m.lastSize.Store(&sizeSample{image.State.(int64), m.commandBytes})
	return nil
}

func (m *Machine) adopt(slot paxos.Slot, r io.Reader) error {
	s, err := readState(r)
	if err = cmp.Or(err, m.Commit()); err != nil {
		return err
	}
	if !s.checkpoint && s.pos == (position{}) {
		s.pos = position{slot: slot, hash: s.hash, version: s.level}
	}
	holds := m.disk != nil && m.state.pos.slot >= s.pos.slot
	if holds {
		m.checkHistory(s.pos.slot, s.pos.hash)
		s.pos = m.state.pos
	} else if s.checkpoint && m.user != nil {
		return errors.New("it is a checkpoint of a DiskMachine, and this machine lacks its data")
	}
	s.checkpoint = false
	m.state, m.slot = s, slot
	if m.announceVersion(); holds || m.user == nil {
		return m.failure
	}
	// The old bookmark must not outlive the data that it describes.
	if err := m.commitDurably(position{slot: restoringSlot}); err != nil {
		return err
	}
	checked := &checkedReader{Reader: r}
	err = m.user.Restore(checked)
	if m.failure = cmp.Or(checked.err, err); m.failure != nil {
		return m.failure
	}
	// Nor may the new bookmark reach the disk before the new data.
	if m.disk != nil {
		_, m.failure = m.disk.Sync()
	}
	return m.commitDurably(s.pos)
}

// checkedReader remembers the first error, so that a part of a snapshot is never taken for the
// whole, even if the user's code ignores the error.
type checkedReader struct {
	io.Reader
	err error
}

func (r *checkedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != io.EOF {
		r.err = cmp.Or(r.err, err)
	}
	return n, err
}

// appendTo appends the encoded state, which precedes the user's data in a snapshot.
func (s *state) appendTo(b []byte) []byte {
	t, format := &s.sessions, byte(shortFormat)
	if s.checkpoint || s.pos != (position{}) {
		format = longFormat
	}
	b = le.AppendUint64(le.AppendUint16(append(b, format), s.level), s.hash)
	b = le.AppendUint64(le.AppendUint64(b, t.maxEvicted), t.uses)
	b = le.AppendUint16(le.AppendUint32(b, uint32(len(s.memo))), uint16(len(t.list)))
	b = append(b, s.memo...)
	for _, k := range t.list {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, k.client), k.maxSeq), k.lastUse)
		b = append(b, k.executed[:]...)
	}
	switch {
	case format == shortFormat:
		return b
	case s.checkpoint:
		return s.pos.appendTo(append(b, 0))
	}
	return s.pos.appendTo(append(b, 1))
}

// readState decodes the output of appendTo. If it fails after reading the feature level, it still
// returns that level.
func readState(r io.Reader) (s state, err error) {
	b := make([]byte, headBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	s.level, s.hash = le.Uint16(b[1:]), le.Uint64(b[3:])
	s.sessions = sessions{maxEvicted: le.Uint64(b[11:]), uses: le.Uint64(b[19:])}
	memoBytes, count := le.Uint32(b[27:]), int(le.Uint16(b[31:]))
	format := b[0]
	switch {
	case format != shortFormat && format != longFormat:
		return s, fmt.Errorf("its state has format %d, and this program reads formats up to %d",
			format, longFormat)
	case memoBytes > base.MaxMemoBytes || count > maxSessions:
		return s, fmt.Errorf("its header exceeds the limits: %d bytes of plans and %d sessions",
			memoBytes, count)
	}
	b = make([]byte, int(memoBytes)+count*sessionBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	for s.memo, b = string(b[:memoBytes]), b[memoBytes:]; len(b) > 0; b = b[sessionBytes:] {
		s.sessions.list = append(s.sessions.list, &session{client: le.Uint64(b),
			maxSeq: le.Uint64(b[8:]), lastUse: le.Uint64(b[16:]),
			executed: [sessionWindow / 8]byte(b[24:])})
	}
	if format == shortFormat {
		return s, nil
	}
	b = make([]byte, 1+positionBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	s.checkpoint, s.pos = b[0] == 0, decodePosition(b[1:])
	if b[0] > 1 || !s.checkpoint && s.pos.slot == 0 || s.pos.slot == restoringSlot {
		return s, errors.New("the position of its data is not valid")
	}
	return s, nil
}

// Load checks a snapshot by reading it to its end. The result holds only the size of the user's
// data, not the data itself, because a user's machine can be restored only in place.
func (Codec) Load(r io.Reader) (base.Image, error) {
	s, err := readState(r)
	if err != nil {
		return base.Image{Level: s.level}, err
	}
	size, err := io.Copy(io.Discard, r)
	return base.Image{Level: s.version(), State: size, Checkpoint: s.checkpoint,
		DataSlot: s.pos.slot}, err
}

// failedView is the view of a machine that has failed.
type failedView struct{ err error }

func (v failedView) WriteTo(io.Writer) (int64, error) { return 0, v.err }

// frozenView writes a snapshot, and then calls onWritten with the size of the user's part.
type frozenView struct {
	head      []byte
	user      io.WriterTo
	onWritten func(size int64)
}

// WriteTo implements io.WriterTo.
func (f frozenView) WriteTo(w io.Writer) (int64, error) {
	if f.user == nil {
		return 0, errors.New("the machine's Snapshot returned nil")
	}
	// The bytes are counted here, because WriteTo methods often return a wrong count.
	counted := &countingWriter{Writer: w}
	// Call the view even after an error, because that call releases whatever the view holds.
	_, counted.err = w.Write(f.head)
	_, err := f.user.WriteTo(counted)
	if err = cmp.Or(counted.err, err); err == nil {
		f.onWritten(counted.size)
	}
	return int64(len(f.head)) + counted.size, err
}

// countingWriter counts the bytes written. It also remembers the first error, so that an incomplete
// snapshot is never committed, even if the user's code ignores the error.
type countingWriter struct {
	io.Writer
	size int64
	err  error
}

func (w *countingWriter) Write(b []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	n, err := w.Writer.Write(b)
	w.size, w.err = w.size+int64(n), err
	return n, err
}
