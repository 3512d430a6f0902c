package backup

import (
	"bufio"
	"bytes"
	"compress/flate"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	magic       = "synodbk1"
	headerBytes = 41 + base.MaxNameBytes
	chunkBytes  = 64 << 10
	// maxSlot leaves room for the slots of the new group.
	maxSlot = 1 << 62
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// The reasons for refusing a file. Each wraps ErrInvalid.
var (
	ErrInvalid   = errors.New("invalid backup")
	ErrForeign   = fmt.Errorf("%w: it was not written by package rsm", ErrInvalid)
	ErrTruncated = fmt.Errorf("%w: it is truncated", ErrInvalid)
	ErrDamaged   = fmt.Errorf("%w: it is damaged", ErrInvalid)
)

// A Header says where a backup comes from.
type Header struct {
	Slot    paxos.Slot // the last slot that it includes
	Taken   time.Time
	Cluster paxos.ClusterID
	Name    string // of the group
}

// encode writes a backup of state. It writes the end only if it could read all of state.
func encode(w io.Writer, h Header, state io.Reader) error {
	var out []byte
	var crc uint32
	add := func(field []byte) {
		crc = crc32.Update(crc, castagnoli, field)
		out = le.AppendUint32(append(out, field...), crc)
	}
	buf := make([]byte, chunkBytes)
	head := le.AppendUint64(append(buf[:0], magic...), uint64(h.Slot))
	head = append(le.AppendUint64(head, uint64(h.Taken.Unix())), h.Cluster[:]...)
	add(append(append(head, byte(len(h.Name))), h.Name...)[:headerBytes])
	for ended := false; !ended; out = out[:0] {
		n, err := state.Read(buf)
		if ended = err == io.EOF; err != nil && !ended {
			return err
		}
		if n > 0 {
			add(le.AppendUint32(nil, uint32(n)))
			add(buf[:n])
		}
		if ended {
			add(le.AppendUint32(nil, 0))
		}
		if _, err := w.Write(out); err != nil {
			return err
		}
	}
	return nil
}

// A Reader reads the state in a backup. It returns only data that has passed its checksum, and
// io.EOF only if the backup is complete.
type Reader struct {
	Header
	in     *bufio.Reader
	offset int64 // the number of bytes consumed, after unpacking
	crc    uint32
	buf    []byte
	chunk  []byte // the unread part of the current chunk
	err    error
}

// NewReader reads the header of a backup, which may be compressed with gzip.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{in: bufio.NewReader(in), buf: make([]byte, chunkBytes+4)}
	begins, err := r.in.Peek(len(magic))
	if bytes.HasPrefix(begins, []byte("\x1f\x8b")) {
		var z *gzip.Reader
		if z, err = gzip.NewReader(r.in); err != nil {
			return nil, r.classifyError(err)
		}
		r.in = bufio.NewReader(z)
		begins, err = r.in.Peek(len(magic))
	}
	const name = len(magic) - 1 // without the version
	switch {
	case !strings.HasPrefix(magic, string(begins[:min(len(begins), name)])):
		return nil, ErrForeign
	case err != nil:
		r.offset = int64(len(begins))
		return nil, r.classifyError(err)
	case string(begins) != magic:
		return nil, fmt.Errorf("%w: it has format %q, and this program reads %q: use the version "+
			"that wrote it, or a later one", ErrInvalid, begins, magic)
	}
	b, err := r.readField(headerBytes)
	if err != nil {
		return nil, err
	}
	if le.Uint64(b[8:]) > maxSlot || b[40] > base.MaxNameBytes {
		return nil, fmt.Errorf("%w: its header exceeds the limits", ErrDamaged)
	}
	r.Header = Header{Slot: paxos.Slot(le.Uint64(b[8:])), Cluster: paxos.ClusterID(b[24:]),
		Taken: time.Unix(int64(le.Uint64(b[16:])), 0).UTC(), Name: string(b[41:][:b[40]])}
	return r, nil
}

// Read implements io.Reader.
func (r *Reader) Read(b []byte) (int, error) {
	if len(r.chunk) == 0 && r.err == nil {
		r.chunk, r.err = r.nextChunk()
	}
	n := copy(b, r.chunk)
	r.chunk = r.chunk[n:]
	return n, r.err
}

// nextChunk returns the next chunk, or io.EOF after the last one.
func (r *Reader) nextChunk() ([]byte, error) {
	b, err := r.readField(4)
	if err != nil {
		return nil, err
	}
	switch n := le.Uint32(b); {
	case n > chunkBytes:
		return nil, fmt.Errorf("%w: the chunk at byte %d is too large", ErrDamaged, r.offset)
	case n > 0:
		return r.readField(int(n))
	}
	// If a newer backup was appended to the file, restoring the first one would lose data.
	switch _, err := r.in.ReadByte(); err {
	case io.EOF:
		return nil, io.EOF
	case nil:
		return nil, fmt.Errorf("%w: other data follows its end at byte %d", ErrDamaged, r.offset)
	default:
		return nil, r.classifyError(err)
	}
}

// readField reads n bytes, and checks the CRC that follows them.
func (r *Reader) readField(n int) ([]byte, error) {
	from := r.offset
	got, err := io.ReadFull(r.in, r.buf[:n+4])
	if r.offset += int64(got); err != nil {
		return nil, r.classifyError(err)
	}
	if r.crc = crc32.Update(r.crc, castagnoli, r.buf[:n]); r.crc != le.Uint32(r.buf[n:]) {
		return nil, fmt.Errorf("%w: bytes %d to %d do not match their checksum", ErrDamaged, from,
			r.offset-1)
	}
	return r.buf[:n], nil
}

// classifyError distinguishes a bad backup from a failure to read it.
func (r *Reader) classifyError(err error) error {
	switch {
	case err == io.EOF || err == io.ErrUnexpectedEOF:
		return fmt.Errorf("%w after %d bytes", ErrTruncated, r.offset)
	case err == gzip.ErrChecksum || err == gzip.ErrHeader ||
		errors.As(err, new(flate.CorruptInputError)):
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return fmt.Errorf("reading the backup: %w", err)
}
