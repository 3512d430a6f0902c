package disk

import (
	"errors"
	"io"
	"syscall"
)

// blockReaderBufferBytes is the usual number of bytes that one read of a segment fetches.
const blockReaderBufferBytes = 256 << 10

// bufferedBlockReader reads a file through one reused buffer, in whole blocks. A block that the
// device cannot read, or that a truncated file lacks, reads as zeros. The outcome therefore depends
// only on which bytes are lost, and not on how they were lost.
type bufferedBlockReader struct {
	file       io.ReaderAt
	fileSize   int64
	buf        []byte // aligned buffer
	bufOffset  int64  // file offset of buf[0]
	validBytes int    // number of valid bytes in buf
	// readAheadEnd, if it is not 0, is the offset from which blocks are read only on request.
	readAheadEnd int64

	unreadableRanges []unreadableByteRange // the parts of the file that were replaced with zeros
}

// unreadableByteRange is a range of a file that cannot be read.
type unreadableByteRange struct {
	from, to int64
	err      error
}

// reset makes r read from another file, and discards the buffered data.
func (r *bufferedBlockReader) reset(f io.ReaderAt, size int64) {
	*r = bufferedBlockReader{file: f, fileSize: size, buf: r.buf}
}

// checkReadable returns a *CorruptError if any byte of the named file between the offsets from and
// to could not be read.
func (r *bufferedBlockReader) checkReadable(name string, from, to int64) error {
	for _, l := range r.unreadableRanges {
		if l.from < to && from < l.to {
			return newCorruptError(name, l.from, "it cannot be read: %v", l.err)
		}
	}
	return nil
}

// bytesAt returns n bytes of the file starting at off, or fewer at the end of the file. The result
// is valid only until the next call.
func (r *bufferedBlockReader) bytesAt(off int64, n int) ([]byte, error) {
	if off >= r.fileSize {
		return nil, nil
	}

	end := min(off+int64(n), r.fileSize)
	if off < r.bufOffset || end > r.bufOffset+int64(r.validBytes) {
		if err := r.loadRange(off, end); err != nil {
			return nil, err
		}
	}
	return r.buf[off-r.bufOffset : end-r.bufOffset], nil
}

// loadRange reads the blocks that cover [off, end), and as many following blocks as fit in the
// buffer.
func (r *bufferedBlockReader) loadRange(off, end int64) error {
	start := roundDownToBlock(off)
	need := int(roundUpToBlock(end) - start)
	if need > len(r.buf) {
		usual := int(min(blockReaderBufferBytes, roundUpToBlock(r.fileSize)))
		r.buf = alignedBuffer(max(need, usual))
	}

	r.bufOffset = start
	r.validBytes = 0
	size := min(int64(len(r.buf)), roundUpToBlock(r.fileSize)-start)
	if r.readAheadEnd > 0 {
		size = min(size, roundUpToBlock(max(end, r.readAheadEnd))-start)
	}
	b := r.buf[:size]

	if err := r.readBlocks(b, start); err != nil {
		return err
	}
	r.validBytes = len(b)
	return nil
}

// readBlocks reads whole blocks into b, and zeroes those that are lost.
func (r *bufferedBlockReader) readBlocks(b []byte, off int64) error {
	n, err := r.file.ReadAt(b, off)
	// A direct read that continues at the unaligned end of a file may fail instead of reporting
	// that end.
	atUnalignedEnd := n%blockBytes != 0 && errors.Is(err, syscall.EINVAL)
	damage, _ := isDamage(err)

	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF) || atUnalignedEnd:
		clear(b[n:])
		r.unreadableRanges = append(r.unreadableRanges,
			unreadableByteRange{off + int64(n), r.fileSize, io.ErrUnexpectedEOF})
		return nil
	case !damage:
		return withAdvice(err)
	case len(b) == blockBytes:
		clear(b)
		r.unreadableRanges = append(r.unreadableRanges,
			unreadableByteRange{off, off + blockBytes, err})
		return nil
	}

	for at := 0; at < len(b); at += blockBytes { // find out which blocks are bad
		if err := r.readBlocks(b[at:at+blockBytes], off+int64(at)); err != nil {
			return err
		}
	}
	return nil
}

// readRecord reads the record at offset off of a segment, and reports whether it is intact and has
// the given LSN. The returned bytes include the frame, and are valid only until the next call.
func (r *bufferedBlockReader) readRecord(s *segment, off int64, lsn uint64) (
	frameHeader, []byte, bool, error) {
	b, err := r.bytesAt(off, frameHeaderBytes)
	if err != nil || len(b) < frameHeaderBytes {
		return frameHeader{}, nil, false, err
	}

	f := decodeFrameHeader(b)
	if f.lsn != lsn || !f.isPlausible(s, off) {
		return f, nil, false, nil
	}

	b, err = r.bytesAt(off, frameHeaderBytes+f.length)
	if err != nil || len(b) < frameHeaderBytes+f.length || !frameCRCValid(b, s.crcSalt) {
		return f, nil, false, err
	}
	return f, b, true, nil
}

// isPlausible reports whether f could be a valid frame at offset off of s: its record must end
// within the file, and its batch must start in this segment.
func (f frameHeader) isPlausible(s *segment, off int64) bool {
	endsInFile := f.length > 0 && int64(f.length) <= s.size-off-frameHeaderBytes
	batchStartsHere := f.lsn >= s.firstLSN && uint64(f.indexInBatch) <= f.lsn-s.firstLSN
	return endsInFile && batchStartsHere
}
