package disk

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
)

// SnapshotReader reads a snapshot and checks it as it goes. It holds one chunk in memory.
type SnapshotReader struct {
	file   File
	name   string
	offset int64
	crc    uint32
	total  uint64
	chunk  []byte // unread part of the current chunk
	buf    []byte
	ended  bool

	damaged *damagedFiles
}

// Open opens a snapshot for reading from the device, bypassing the page cache. Every error is
// either an operating system error or a *CorruptError.
func (s *Snapshots) Open(number uint64) (*SnapshotReader, error) {
	return s.open(SnapshotName(number), number)
}

func (s *Snapshots) open(name string, number uint64) (*SnapshotReader, error) {
	file, err := s.fs.OpenBuffered(name)
	if err != nil {
		return nil, s.damaged.addFromError(asDamage(name, 0, err))
	}
	evictPages(file)
	r := &SnapshotReader{file: file, name: name, damaged: s.damaged}
	if err := r.readHead(number); err != nil {
		return nil, errors.Join(s.damaged.addFromError(err), file.Close())
	}
	return r, nil
}

// verify reads a snapshot's file to its end.
func (s *Snapshots) verify(name string, number uint64) error {
	r, err := s.open(name, number)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}

// readHead checks the file's header, and positions r at the first chunk.
func (r *SnapshotReader) readHead(number uint64) error {
	b, err := r.fetch(0, snapshotHead)
	if err != nil {
		return err
	}
	r.offset, r.crc = snapshotHead, crc32.Checksum(b[:snapshotHead-4], castagnoli)
	if string(b[:8]) != snapshotMagic || binary.LittleEndian.Uint32(b[16:]) != r.crc {
		return newCorruptError(r.name, 0, "no valid snapshot header")
	}
	if n := binary.LittleEndian.Uint64(b[8:]); n != number {
		return newCorruptError(r.name, 8, "the file holds snapshot %d instead of %d", n, number)
	}
	return nil
}

// fetch reads n bytes at an offset into the buffer.
func (r *SnapshotReader) fetch(at int64, n int) ([]byte, error) {
	if n > len(r.buf) {
		r.buf = make([]byte, max(n, chunkHead+chunkBytes))
	}
	got, err := r.file.ReadAt(r.buf[:n], at)
	if got == n {
		return r.buf[:n], nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = newCorruptError(r.name, at+int64(got), "the file ends at least %d bytes too early",
			n-got)
	}
	return nil, asDamage(r.name, at, err)
}

// Read implements io.Reader. It returns io.EOF only after the whole snapshot has passed its checks.
func (r *SnapshotReader) Read(b []byte) (int, error) {
	for len(r.chunk) == 0 {
		if r.ended {
			return 0, io.EOF
		}
		if err := r.next(); err != nil {
			return 0, r.damaged.addFromError(err)
		}
	}
	n := copy(b, r.chunk)
	r.chunk = r.chunk[n:]
	return n, nil
}

// next reads and checks the next chunk, or the trailer that ends the file.
func (r *SnapshotReader) next() error {
	head, err := r.fetch(r.offset, chunkHead)
	if err != nil {
		return err
	}
	n, want := int(binary.LittleEndian.Uint32(head)), binary.LittleEndian.Uint32(head[4:])
	size := n
	if n == 0 {
		size = 8
	}
	if n > maxChunkBytes {
		return newCorruptError(r.name, r.offset, "a chunk has %d bytes, but the limit is %d", n,
			maxChunkBytes)
	}
	b, err := r.fetch(r.offset+chunkHead, size)
	if err != nil {
		return err
	}
	if r.crc = crc32.Update(r.crc, castagnoli, b); r.crc != want {
		return newCorruptError(r.name, r.offset, "CRC-32C mismatch in a chunk")
	}
	r.offset += int64(chunkHead + size)
	if n > 0 {
		r.chunk, r.total = b, r.total+uint64(n)
		return nil
	}
	r.ended = true
	if total := binary.LittleEndian.Uint64(b); total != r.total {
		return newCorruptError(r.name, r.offset, "the chunks hold %d bytes instead of %d", r.total,
			total)
	}
	return nil
}

// Close closes the snapshot's file.
func (r *SnapshotReader) Close() error { return r.file.Close() }

// Piece reads raw bytes from a snapshot's file at the given offset into b. It returns the number of
// bytes read and the size of the file. The error wraps fs.ErrNotExist if the snapshot does not
// exist, and is a *CorruptError if a chunk that overlaps the piece is damaged.
func (s *Snapshots) Piece(number uint64, at int64, b []byte) (n int, size int64, err error) {
	r := SnapshotReader{name: SnapshotName(number)}
	defer func() { err = s.damaged.addFromError(asDamage(r.name, at, err)) }()
	if r.file, err = s.fs.OpenBuffered(r.name); err != nil {
		return 0, 0, err
	}
	defer r.Close()
	if size, err = r.file.Size(); err != nil || at < 0 {
		return 0, size, err
	}
	// Check the end of the file even for a piece beyond it, because the file may be truncated.
	if err := r.checkRange(number, at, at+int64(len(b)), size); err != nil || at >= size {
		return 0, size, err
	}
	n, err = r.file.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, size, err
}

// checkRange checks the chunks that overlap the bytes from lo to hi of a file of the given size.
// All chunks but the last have the same length, so it can start at any of them.
func (r *SnapshotReader) checkRange(number uint64, lo, hi, size int64) error {
	const stride, ending = chunkHead + chunkBytes, chunkHead + 8
	err := r.readHead(number)
	if skipped := (min(lo, size-ending-1) - snapshotHead) / stride; err == nil && skipped > 0 {
		var previous []byte
		if previous, err = r.fetch(r.offset+(skipped-1)*stride, chunkHead); err != nil {
			return err
		}
		r.offset, r.total = r.offset+skipped*stride, uint64(skipped*chunkBytes)
		r.crc = binary.LittleEndian.Uint32(previous[4:])
	}
	for err == nil && !r.ended && (r.offset < hi || hi >= size) {
		err = r.next()
	}
	return err
}
