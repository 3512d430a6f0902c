package plain

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	snapshotVersion = 1
	headBytes       = 33
	sessionBytes    = 24 + window/8
)

// appendTo appends the encoded state, which precedes the user's data in a snapshot.
func (s *state) appendTo(b []byte) []byte {
	t := &s.sessions
	b = le.AppendUint64(le.AppendUint16(append(b, snapshotVersion), s.level), s.hash)
	b = le.AppendUint64(le.AppendUint64(b, t.floor), t.uses)
	b = le.AppendUint16(le.AppendUint32(b, uint32(len(s.memo))), uint16(len(t.list)))
	b = append(b, s.memo...)
	for _, k := range t.list {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, k.client), k.high), k.lastUse)
		b = append(b, k.executed[:]...)
	}
	return b
}

// readState decodes the output of appendTo. If it fails after reading the feature level, it still
// returns that level.
func readState(r io.Reader) (s state, err error) {
	b := make([]byte, headBytes)
	if _, err := io.ReadFull(r, b); err != nil {
		return s, err
	}
	s.level, s.hash = le.Uint16(b[1:]), le.Uint64(b[3:])
	s.sessions = sessions{floor: le.Uint64(b[11:]), uses: le.Uint64(b[19:])}
	memoBytes, count := le.Uint32(b[27:]), int(le.Uint16(b[31:]))
	switch {
	case b[0] != snapshotVersion:
		return s, fmt.Errorf("its state has format %d, and this program reads format %d", b[0],
			snapshotVersion)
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
			high: le.Uint64(b[8:]), lastUse: le.Uint64(b[16:]), executed: [window / 8]byte(b[24:])})
	}
	return s, nil
}

// load checks a snapshot by reading it to its end. The result holds only the size of the user's
// data, not the data itself, because a user's machine can be restored only in place.
func load(r io.Reader) (base.Image, error) {
	s, err := readState(r)
	if err != nil {
		return base.Image{Level: s.level}, err
	}
	size, err := io.Copy(io.Discard, r)
	return base.Image{Level: s.level, State: size}, err
}

// frozen writes a snapshot, and then calls written with the size of the user's part.
type frozen struct {
	head    []byte
	user    io.WriterTo
	written func(size int64)
}

// WriteTo implements io.WriterTo.
func (f frozen) WriteTo(w io.Writer) (int64, error) {
	if f.user == nil {
		return 0, errors.New("the machine's Snapshot returned nil")
	}
	if n, err := w.Write(f.head); err != nil {
		return int64(n), err
	}
	// The bytes are counted here, because WriteTo methods often return a wrong count.
	counted := &countingWriter{Writer: w}
	_, err := f.user.WriteTo(counted)
	if err = cmp.Or(counted.err, err); err == nil {
		f.written(counted.size)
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
	n, err := w.Writer.Write(b)
	w.size, w.err = w.size+int64(n), cmp.Or(w.err, err)
	return n, err
}
