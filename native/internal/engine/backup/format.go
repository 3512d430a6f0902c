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
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	fileMagic   = "synodbk1"
	headerBytes = 41 + base.MaxNameBytes
	chunkBytes  = 64 << 10
	// maxRestorableSlot leaves room for the slots of the new group.
	maxRestorableSlot = 1 << 62
)

var (
	littleEndian = binary.LittleEndian
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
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

// encodeBackup writes a backup of state. It writes the end only if it could read all of state.
func encodeBackup(w io.Writer, h Header, state io.Reader) error {
	var out []byte
	var crc uint32
	add := func(field []byte) {
		crc = crc32.Update(crc, castagnoli, field)
		out = littleEndian.AppendUint32(append(out, field...), crc)
	}

	buf := make([]byte, chunkBytes)
	head := littleEndian.AppendUint64(append(buf[:0], fileMagic...), uint64(h.Slot))
	head = append(littleEndian.AppendUint64(head, uint64(h.Taken.Unix())), h.Cluster[:]...)
	add(append(append(head, byte(len(h.Name))), h.Name...)[:headerBytes])

	for ended := false; !ended; out = out[:0] {
		n, err := state.Read(buf)
		ended = err == io.EOF
		if err != nil && !ended {
			return err
		}

		if n > 0 {
			add(littleEndian.AppendUint32(nil, uint32(n)))
			add(buf[:n])
		}
		if ended {
			add(littleEndian.AppendUint32(nil, 0))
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
	src    *bufio.Reader
	offset int64 // the number of bytes consumed, after unpacking
	crc    uint32
	buf    []byte
	chunk  []byte // the unread part of the current chunk
	err    error
}

// NewReader reads the header of a backup, which may be compressed with gzip.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{src: bufio.NewReader(in), buf: make([]byte, chunkBytes+4)}
	begins, err := r.src.Peek(len(fileMagic))
	if bytes.HasPrefix(begins, []byte("\x1f\x8b")) {
		var z *gzip.Reader
		if z, err = gzip.NewReader(r.src); err != nil {
			return nil, r.classifyError(err)
		}
		r.src = bufio.NewReader(z)
		begins, err = r.src.Peek(len(fileMagic))
	}

	const name = len(fileMagic) - 1 // without the version
	switch {
	case !strings.HasPrefix(fileMagic, string(begins[:min(len(begins), name)])):
		return nil, ErrForeign
	case err != nil:
		r.offset = int64(len(begins))
		return nil, r.classifyError(err)
	case string(begins) != fileMagic:
		return nil, fmt.Errorf(
			"%w: it has format %q, and this program reads %q: use the version that wrote it, or a later one",
			ErrInvalid, begins, fileMagic)
	}

	b, err := r.readField(headerBytes)
	if err != nil {
		return nil, err
	}
	if littleEndian.Uint64(b[8:]) > maxRestorableSlot || b[40] > base.MaxNameBytes {
		return nil, fmt.Errorf("%w: its header exceeds the limits", ErrDamaged)
	}

	r.Header = Header{
		Slot:    paxos.Slot(littleEndian.Uint64(b[8:])),
		Taken:   time.Unix(int64(littleEndian.Uint64(b[16:])), 0).UTC(),
		Cluster: paxos.ClusterID(b[24:]),
		Name:    string(b[41:][:b[40]]),
	}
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
	switch n := littleEndian.Uint32(b); {
	case n > chunkBytes:
		return nil, fmt.Errorf("%w: the chunk at byte %d is too large", ErrDamaged, r.offset)
	case n > 0:
		return r.readField(int(n))
	}
	// If a newer backup was appended to the file, restoring the first one would lose data.
	switch _, err := r.src.ReadByte(); err {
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
	got, err := io.ReadFull(r.src, r.buf[:n+4])
	r.offset += int64(got)
	if err != nil {
		return nil, r.classifyError(err)
	}
	r.crc = crc32.Update(r.crc, castagnoli, r.buf[:n])
	if r.crc != littleEndian.Uint32(r.buf[n:]) {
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
