package disk

import (
	"errors"
	"io"
)

// windowBytes is the minimum number of bytes that one read of a segment fetches.
const windowBytes = 256 << 10

// readWindow reads a file through one reused buffer, in whole blocks. A block that the device
// cannot read, or that a truncated file lacks, reads as zeros. The outcome therefore depends only
// on which bytes are lost, and not on how they were lost.
type readWindow struct {
	file io.ReaderAt
	size int64
	buf  []byte // aligned buffer
	off  int64  // file offset of buf[0]
	n    int    // number of valid bytes in buf

	unreadable []unreadableRange // the parts of the file that were replaced with zeros
}

// unreadableRange is a range of a file that cannot be read.
type unreadableRange struct {
	from, to int64
	err      error
}

// open makes w read from another file, and discards the buffered data.
func (w *readWindow) open(f io.ReaderAt, size int64) {
	*w = readWindow{file: f, size: size, buf: w.buf}
}

// checkReadable returns a *CorruptError if any byte of the named file between the offsets from and
// to could not be read.
func (w *readWindow) checkReadable(name string, from, to int64) error {
	for _, l := range w.unreadable {
		if l.from < to && from < l.to {
			return newCorruptError(name, l.from, "it cannot be read: %v", l.err)
		}
	}
	return nil
}

// bytesAt returns n bytes of the file starting at off, or fewer at the end of the file. The result
// is valid only until the next call.
func (w *readWindow) bytesAt(off int64, n int) ([]byte, error) {
	if off >= w.size {
		return nil, nil
	}
	end := min(off+int64(n), w.size)
	if off < w.off || end > w.off+int64(w.n) {
		if err := w.load(off, end); err != nil {
			return nil, err
		}
	}
	return w.buf[off-w.off : end-w.off], nil
}

// load reads the blocks that cover [off, end), and as many following blocks as fit in the buffer.
func (w *readWindow) load(off, end int64) error {
	start := roundDownToBlock(off)
	need := int(roundUpToBlock(end) - start)
	if need > len(w.buf) {
		w.buf = alignedBuffer(max(need, int(min(windowBytes, roundUpToBlock(w.size)))))
	}
	w.off, w.n = start, 0
	b := w.buf[:min(int64(len(w.buf)), roundUpToBlock(w.size)-start)]
	if err := w.fill(b, start); err != nil {
		return err
	}
	w.n = len(b)
	return nil
}

// fill reads whole blocks into b, and zeroes those that are lost.
func (w *readWindow) fill(b []byte, off int64) error {
	n, err := w.file.ReadAt(b, off)
	switch {
	case n == len(b):
		return nil
	// A direct read that continues at the unaligned end of a file may fail instead of reporting
	// that end.
	case errors.Is(err, io.EOF) || n%blockBytes != 0 && !isMediumError(err):
		clear(b[n:])
		w.unreadable = append(w.unreadable,
			unreadableRange{off + int64(n), w.size, io.ErrUnexpectedEOF})
		return nil
	case !isMediumError(err):
		return err
	case len(b) == blockBytes:
		clear(b)
		w.unreadable = append(w.unreadable, unreadableRange{off, off + blockBytes, err})
		return nil
	}
	for at := 0; at < len(b); at += blockBytes { // find out which blocks are bad
		if err := w.fill(b[at:at+blockBytes], off+int64(at)); err != nil {
			return err
		}
	}
	return nil
}

// readRecord reads the record at offset off of a segment, and reports whether it is intact and has
// the given LSN. The returned bytes include the frame, and are valid only until the next call.
func (w *readWindow) readRecord(s *segment, off int64, lsn uint64) (frame, []byte, bool, error) {
	b, err := w.bytesAt(off, frameBytes)
	if err != nil || len(b) < frameBytes {
		return frame{}, nil, false, err
	}
	f := getFrame(b)
	if f.lsn != lsn || !f.plausible(s, off) {
		return f, nil, false, nil
	}
	b, err = w.bytesAt(off, frameBytes+f.length)
	if err != nil || len(b) < frameBytes+f.length || !frameCRCValid(b, s.salt) {
		return f, nil, false, err
	}
	return f, b, true, nil
}

// plausible reports whether f could be a valid frame at offset off of s: its record must end within
// the file, and its batch must start in this segment.
func (f frame) plausible(s *segment, off int64) bool {
	return f.length > 0 && int64(f.length) <= s.size-off-frameBytes &&
		uint64(f.index) <= f.lsn-s.first && f.lsn >= s.first
}
