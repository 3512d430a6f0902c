package disk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// A possibleRecord is a record, or a byte sequence that looks like one, that lies after the point
// where replay could not read the next record of a segment. That point is called the break.
type possibleRecord struct {
	frameHeader
	offset int64
	// If this record is intact, this is the CRC of all bytes from the first unreadable record to
	// the end of this one.
	expectedCRC uint32
}

func (r possibleRecord) endOffset() int64 { return r.offset + frameHeaderBytes + int64(r.length) }

// intactRecordsPastDamage returns the intact records of s that come after the first unreadable
// record, in file order.
//
// A reused segment file contains thousands of places that look like the header of a record many
// megabytes long, and reading each candidate would take minutes. However, the CRC of a byte range
// can be derived from the running CRCs at its start and at its end, so two passes check all
// candidates.
func (r *logReplayer) intactRecordsPastDamage(s *segment) ([]possibleRecord, error) {
	found, err := r.scanForPossibleRecords(s)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b possibleRecord) int {
		return cmp.Compare(a.endOffset(), b.endOffset())
	})

	whole := found[:0]
	sum := uint32(0)
	off := r.offset
	for _, l := range found {
		for off < l.endOffset() {
			n := min(l.endOffset(), roundDownToBlock(off)+blockBytes) - off
			b, err := r.readWindow.bytesAt(off, int(n))
			if err != nil {
				return nil, err
			}
			sum = crc32.Update(sum, crc32cTable, b)
			off += n
		}
		if sum == l.expectedCRC {
			whole = append(whole, l)
		}
	}

	slices.SortFunc(whole, func(a, b possibleRecord) int {
		return cmp.Compare(a.offset, b.offset)
	})
	return whole, nil
}

// scanForPossibleRecords returns everything that looks like a record header from r.offset on, where
// replay could not read the next record. It also notes the newest trailer that it passes.
func (r *logReplayer) scanForPossibleRecords(s *segment) (found []possibleRecord, err error) {
	const crcBytes = 4 // size of a frame's CRC field, which the CRC does not cover
	sum := uint32(0)   // running CRC of the bytes from r.offset up to off

	for off := r.offset; off+frameHeaderBytes < s.size; {
		toBlockEnd := int(roundDownToBlock(off) + blockReaderBufferBytes - off)
		b, err := r.readWindow.bytesAt(off, toBlockEnd)
		if err != nil || len(b) < frameHeaderBytes {
			return found, err
		}

		for at := int(roundUpToBlock(off) - off); at < len(b); at += blockBytes {
			if t := decodeBatchTrailer(b[at:], s.crcSalt); t.LSN > r.newestTrailer.LSN {
				r.newestTrailer = t
				r.trailerOffset = off + int64(at)
			}
		}

		for len(b) >= frameHeaderBytes {
			at, ok := findFrameOffset(b, r.nextLSN, uint64(s.size))
			if !ok {
				at = len(b) - frameHeaderBytes
			} else if f := decodeFrameHeader(b[at:]); f.isPlausible(s, off+int64(at)) {
				before := crc32.Update(sum, crc32cTable, b[:at+crcBytes])
				own := binary.LittleEndian.Uint32(b[at:])
				coveredBytes := frameHeaderBytes - crcBytes + f.length
				found = append(found, possibleRecord{
					frameHeader: f,
					offset:      off + int64(at),
					expectedCRC: own ^ shiftCRC(before^s.crcSalt, coveredBytes),
				})
			}

			sum = crc32.Update(sum, crc32cTable, b[:at+1])
			b = b[at+1:]
			off += int64(at + 1)
		}
	}
	return found, nil
}

// minSkippedZeroRun is the shortest run of zeros that findFrameOffset skips.
var minSkippedZeroRun [256]byte

// findFrameOffset returns the first offset in b that could hold a frame with an LSN in [from,
// from+n). from must not be 0.
func findFrameOffset(b []byte, from, n uint64) (at int, found bool) {
	for i := 0; i+frameHeaderBytes <= len(b); i++ {
		lsn := binary.LittleEndian.Uint64(b[i+8:])
		if lsn-from < n {
			return i, true
		}
		// Zeros fill the unused part of a file, which every start scans. Skip all offsets whose LSN
		// field lies inside a run of them.
		if lsn == 0 && bytes.HasPrefix(b[i+8:], minSkippedZeroRun[:]) {
			i += len(minSkippedZeroRun) - 8
		}
	}
	return 0, false
}

// shiftCRC returns the XOR of two CRCs of the same n bytes, given the XOR d of their initial
// values. The result is d times x^(8n), modulo the CRC polynomial.
func shiftCRC(d uint32, n int) uint32 {
	power := uint32(1) << (31 - 8) // x^8
	for ; n > 0; n /= 2 {
		if n%2 == 1 {
			d = multiplyModCRCPoly(d, power)
		}
		power = multiplyModCRCPoly(power, power)
	}
	return d
}

// multiplyModCRCPoly multiplies two polynomials modulo the CRC-32C polynomial. The highest bit
// represents x^0.
func multiplyModCRCPoly(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b * (a >> 31)
		b = (b >> 1) ^ (crc32.Castagnoli * (b & 1))
	}
	return product
}
