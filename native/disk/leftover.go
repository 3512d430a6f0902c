package disk

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A leftover is a record, or a byte sequence that looks like one, that lies after the point where
// replay could not read the next record of a segment. That point is called the break.
type leftover struct {
	frame
	off int64
	// If this record is intact, sum equals the CRC of all bytes from the first unreadable record to
	// the end of this one.
	sum uint32
}

func (l leftover) end() int64 { return l.off + frameBytes + int64(l.length) }

// leftovers returns the intact records of s that come after the first unreadable record, in file
// order.
//
// A reused segment file contains thousands of places that look like the header of a record many
// megabytes long, and reading each candidate would take minutes. However, the CRC of a byte range
// can be derived from the running CRCs at its start and at its end, so two passes check all
// candidates.
func (r *replay) leftovers(s *segment) ([]leftover, error) {
	found, err := r.scanLaterFrames(s)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b leftover) int { return cmp.Compare(a.end(), b.end()) })
	whole, sum, off := found[:0], uint32(0), r.off
	for _, l := range found {
		for off < l.end() {
			n := min(l.end(), roundDownToBlock(off)+blockBytes) - off
			b, err := r.w.bytesAt(off, int(n))
			if err != nil {
				return nil, err
			}
			sum, off = crc32.Update(sum, castagnoli, b), off+n
		}
		if sum == l.sum {
			whole = append(whole, l)
		}
	}
	slices.SortFunc(whole, func(a, b leftover) int { return cmp.Compare(a.off, b.off) })
	return whole, nil
}

// scanLaterFrames returns everything that looks like a record header from r.off on, where replay
// could not read the next record. It also notes the newest trailer that it passes.
func (r *replay) scanLaterFrames(s *segment) (found []leftover, err error) {
	const crcBytes = 4 // size of a frame's CRC field, which the CRC does not cover
	sum := uint32(0)   // running CRC of the bytes from r.off up to off
	for off := r.off; off+frameBytes < s.size; {
		b, err := r.w.bytesAt(off, int(roundDownToBlock(off)+windowBytes-off)) // to a block's end
		if err != nil || len(b) < frameBytes {
			return found, err
		}
		for at := int(roundUpToBlock(off) - off); at < len(b); at += blockBytes {
			if t := getTrailer(b[at:], s.salt); t.LSN > r.trailer.LSN {
				r.trailer = t
			}
		}
		for len(b) >= frameBytes {
			at, ok := findFrameOffset(b, r.nextLSN, uint64(s.size))
			if !ok {
				at = len(b) - frameBytes
			} else if f := getFrame(b[at:]); f.plausible(s, off+int64(at)) {
				before := crc32.Update(sum, castagnoli, b[:at+crcBytes])
				own := binary.LittleEndian.Uint32(b[at:])
				found = append(found, leftover{frame: f, off: off + int64(at),
					sum: own ^ shiftCRC(before^s.salt, frameBytes-crcBytes+f.length)})
			}
			sum = crc32.Update(sum, castagnoli, b[:at+1])
			b, off = b[at+1:], off+int64(at+1)
		}
	}
	return found, nil
}

// findFrameOffset returns the first offset in b that could hold a frame with an LSN in [from,
// from+n). from must not be 0.
func findFrameOffset(b []byte, from, n uint64) (at int, found bool) {
	for i := 0; i+frameBytes <= len(b); i++ {
		lsn := binary.LittleEndian.Uint64(b[i+8:])
		if lsn-from < n {
			return i, true
		}
		if lsn == 0 && i+24 <= len(b) && binary.LittleEndian.Uint64(b[i+16:]) == 0 {
			i += 8 // skip quickly over zeros, which fill a new file
		}
	}
	return 0, false
}

// shiftCRC returns the XOR of two CRCs of the same n bytes, given the XOR d of their initial
// values. The result is d times x^(8n), modulo the CRC polynomial.
func shiftCRC(d uint32, n int) uint32 {
	for power := uint32(1) << (31 - 8); n > 0; n, power = n/2, multiplyPoly(power, power) {
		if n%2 == 1 {
			d = multiplyPoly(d, power)
		}
	}
	return d
}

// multiplyPoly multiplies two polynomials modulo the CRC-32C polynomial. The highest bit represents
// x^0.
func multiplyPoly(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b * (a >> 31)
		b = b>>1 ^ crc32.Castagnoli*(b&1)
	}
	return product
}
