package disk

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A leftover is a record behind the end of the chain, or what looks like one.
type leftover struct {
	frame
	off int64
	sum uint32 // the CRC from the end of the chain to its own end, if it is whole
}

func (l leftover) end() int64 { return l.off + frameBytes + int64(l.length) }

// leftovers returns the whole records of s that lie behind the end of the chain, in their order.
//
// A file that is used again holds thousands of places that look like the frame of a record of many
// megabytes, and to read each would take minutes. But the CRC of a stretch follows from those of
// all before its start and all before its end, so two passes check them all.
func (r *replay) leftovers(s *segment) ([]leftover, error) {
	found, err := r.framesBehind(s)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b leftover) int { return cmp.Compare(a.end(), b.end()) })
	whole, sum, off := found[:0], uint32(0), r.off
	for _, l := range found {
		for off < l.end() {
			n := min(l.end(), blockDown(off)+blockBytes) - off
			b, err := r.w.at(off, int(n))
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

// framesBehind returns all that looks like a record behind the end of the chain.
func (r *replay) framesBehind(s *segment) (found []leftover, err error) {
	const crcBytes = 4 // of a frame, which its CRC leaves out
	sum := uint32(0)   // of all from the end of the chain to off
	for off := r.off; off+frameBytes < s.size; {
		b, err := r.w.at(off, windowBytes)
		if err != nil || len(b) < frameBytes {
			return found, err
		}
		for len(b) >= frameBytes {
			at, ok := seek(b, r.want, uint64(s.size))
			if !ok {
				at = len(b) - frameBytes
			} else if f := getFrame(b[at:]); f.plausible(s, off+int64(at)) {
				before := crc32.Update(sum, castagnoli, b[:at+crcBytes])
				own := binary.LittleEndian.Uint32(b[at:])
				found = append(found, leftover{frame: f, off: off + int64(at),
					sum: own ^ carry(before^s.salt, frameBytes-crcBytes+f.length)})
			}
			sum = crc32.Update(sum, castagnoli, b[:at+1])
			b, off = b[at+1:], off+int64(at+1)
		}
	}
	return found, nil
}

// seek finds the first place in b that may be a frame with an LSN in [from, from+n); from is not 0.
func seek(b []byte, from, n uint64) (at int, found bool) {
	for i := 0; i+frameBytes <= len(b); i++ {
		lsn := binary.LittleEndian.Uint64(b[i+8:])
		if lsn-from < n {
			return i, true
		}
		if lsn == 0 && i+24 <= len(b) && binary.LittleEndian.Uint64(b[i+16:]) == 0 {
			i += 8 // a new file is all zeros
		}
	}
	return 0, false
}

// carry returns by what two CRCs of the same n bytes differ if their starts differ by d: d times
// x^(8n), modulo the polynomial.
func carry(d uint32, n int) uint32 {
	for power := uint32(1) << (31 - 8); n > 0; n, power = n/2, times(power, power) {
		if n%2 == 1 {
			d = times(d, power)
		}
	}
	return d
}

// times multiplies polynomials modulo that of CRC-32C. The highest bit stands for x^0.
func times(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b * (a >> 31)
		b = b>>1 ^ crc32.Castagnoli*(b&1)
	}
	return product
}
