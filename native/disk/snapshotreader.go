package disk

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
)

// SnapshotReader reads a snapshot and checks it as it goes. It holds one chunk in memory.
type SnapshotReader struct {
	file         File
	name         string
	offset       int64
	crc          uint32
	payloadBytes uint64
	chunk        []byte // unread part of the current chunk
	buf          []byte
	atEOF        bool
	readsAhead   bool

	damagedFiles *damagedFiles
}

// Open opens a snapshot for reading from the device, bypassing the page cache. Every error is
// either an operating system error or a *CorruptError.
func (s *Snapshots) Open(number uint64) (*SnapshotReader, error) {
	return s.open(SnapshotName(number), number)
}

func (s *Snapshots) open(name string, number uint64) (*SnapshotReader, error) {
	file, err := s.fs.OpenBuffered(name)
	if err != nil {
		return nil, s.damagedFiles.addFromError(wrapUnreadableBlockError(name, 0, err))
	}
	evictPages(file)

	r := &SnapshotReader{file: file, name: name, damagedFiles: s.damagedFiles}
	// Headers are checked every minute, and the kernel would fetch up to a megabyte for each.
	r.setReadAhead(false)
	if err := r.readHeader(number); err != nil {
		return nil, errors.Join(s.damagedFiles.addFromError(err), file.Close())
	}
	return r, nil
}

func (r *SnapshotReader) setReadAhead(on bool) {
	r.readsAhead = on
	if f, ok := r.file.(*osFile); ok {
		adviseReadAhead(f.File, on)
	}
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

// readHeader checks the file's header, and positions r at the first chunk.
func (r *SnapshotReader) readHeader(number uint64) error {
	b, err := r.readBytesAt(0, snapshotHeaderBytes)
	if err != nil {
		return err
	}

	r.offset = snapshotHeaderBytes
	r.crc = crc32.Checksum(b[:snapshotHeaderBytes-4], crc32cTable)
	if string(b[:8]) != snapshotMagic || binary.LittleEndian.Uint32(b[16:]) != r.crc {
		return newCorruptError(r.name, 0, "no valid snapshot header")
	}
	if n := binary.LittleEndian.Uint64(b[8:]); n != number {
		return newCorruptError(r.name, 8, "the file holds snapshot %d instead of %d", n, number)
	}
	return nil
}

// readBytesAt reads n bytes at an offset into the buffer.
func (r *SnapshotReader) readBytesAt(at int64, n int) ([]byte, error) {
	if n > len(r.buf) {
		r.buf = make([]byte, max(n, chunkHeaderBytes+snapshotChunkBytes))
	}

	got, err := r.file.ReadAt(r.buf[:n], at)
	if got == n {
		return r.buf[:n], nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = newCorruptError(r.name, at+int64(got), "the file ends at least %d bytes too early",
			n-got)
	}
	return nil, wrapUnreadableBlockError(r.name, at, err)
}

// Read implements io.Reader. It returns io.EOF only after the whole snapshot has passed its checks.
func (r *SnapshotReader) Read(b []byte) (int, error) {
	for len(r.chunk) == 0 {
		if r.atEOF {
			return 0, io.EOF
		}
		if r.payloadBytes > 0 && !r.readsAhead { // the caller wants more than the first chunk
			r.setReadAhead(true)
		}
		if err := r.readNextChunk(); err != nil {
			return 0, r.damagedFiles.addFromError(err)
		}
	}

	n := copy(b, r.chunk)
	r.chunk = r.chunk[n:]
	return n, nil
}

// readNextChunk reads and checks the next chunk, or the trailer that ends the file.
func (r *SnapshotReader) readNextChunk() error {
	head, err := r.readBytesAt(r.offset, chunkHeaderBytes)
	if err != nil {
		return err
	}
	n := int(binary.LittleEndian.Uint32(head))
	want := binary.LittleEndian.Uint32(head[4:])
	size := n
	if n == 0 {
		size = 8
	}
	if n > maxSnapshotChunkBytes {
		return newCorruptError(r.name, r.offset, "a chunk has %d bytes, but the limit is %d", n,
			maxSnapshotChunkBytes)
	}

	b, err := r.readBytesAt(r.offset+chunkHeaderBytes, size)
	if err != nil {
		return err
	}
	r.crc = crc32.Update(r.crc, crc32cTable, b)
	if r.crc != want {
		return newCorruptError(r.name, r.offset, "CRC-32C mismatch in a chunk")
	}

	r.offset += int64(chunkHeaderBytes + size)
	if n > 0 {
		r.chunk = b
		r.payloadBytes += uint64(n)
		return nil
	}

	r.atEOF = true
	if total := binary.LittleEndian.Uint64(b); total != r.payloadBytes {
		return newCorruptError(r.name, r.offset, "the chunks hold %d bytes instead of %d",
			r.payloadBytes, total)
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
	defer func() { err = s.damagedFiles.addFromError(wrapUnreadableBlockError(r.name, at, err)) }()

	r.file, err = s.fs.OpenBuffered(r.name)
	if err != nil {
		return 0, 0, err
	}
	defer r.Close()

	size, err = r.file.Size()
	if err != nil || at < 0 {
		return 0, size, err
	}

	// Check the end of the file even for a piece beyond it, because the file may be truncated.
	if err := r.verifyByteRange(number, at, at+int64(len(b)), size); err != nil || at >= size {
		return 0, size, err
	}

	n, err = r.file.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, size, err
}

// verifyByteRange checks the chunks that overlap the bytes from lo to hi of a file of the given
// size. All chunks but the last have the same length, so it can start at any of them.
func (r *SnapshotReader) verifyByteRange(number uint64, lo, hi, size int64) error {
	const stride = chunkHeaderBytes + snapshotChunkBytes
	const ending = chunkHeaderBytes + 8

	err := r.readHeader(number)
	skipped := (min(lo, size-ending-1) - snapshotHeaderBytes) / stride
	if err == nil && skipped > 0 {
		var previous []byte
		previous, err = r.readBytesAt(r.offset+(skipped-1)*stride, chunkHeaderBytes)
		if err != nil {
			return err
		}
		r.offset += skipped * stride
		r.payloadBytes = uint64(skipped * snapshotChunkBytes)
		r.crc = binary.LittleEndian.Uint32(previous[4:])
	}

	for err == nil && !r.atEOF && (r.offset < hi || hi >= size) {
		err = r.readNextChunk()
	}
	return err
}
