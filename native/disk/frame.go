package disk

import (
	"encoding/binary"
	"hash/crc32"
)

// frameHeaderBytes is the size of the frame that precedes each record. The package comment shows
// its layout.
const frameHeaderBytes = 20

var crc32cTable = crc32.MakeTable(crc32.Castagnoli)

// frameHeader holds the header fields that precede one record.
type frameHeader struct {
	length       int
	lsn          uint64
	indexInBatch uint32 // position of the record in its batch
}

// firstLSNOfBatch returns the LSN of the first record in f's batch. All records below that LSN were
// durable before f was written.
func (f frameHeader) firstLSNOfBatch() uint64 { return f.lsn - uint64(f.indexInBatch) }

// encodeFrame writes a frame and its record into dst, which must have exactly their combined size.
func encodeFrame(dst []byte, salt uint32, lsn uint64, index uint32, record []byte) {
	le := binary.LittleEndian
	le.PutUint32(dst[4:], uint32(len(record)))
	le.PutUint64(dst[8:], lsn)
	le.PutUint32(dst[16:], index)
	copy(dst[frameHeaderBytes:], record)
	le.PutUint32(dst, crc32.Update(salt, crc32cTable, dst[4:]))
}

// decodeFrameHeader decodes the frame at the start of b without validating it. b must hold at least
// frameHeaderBytes.
func decodeFrameHeader(b []byte) frameHeader {
	le := binary.LittleEndian
	return frameHeader{
		length:       int(le.Uint32(b[4:])),
		lsn:          le.Uint64(b[8:]),
		indexInBatch: le.Uint32(b[16:]),
	}
}

// frameCRCValid reports whether the CRC in b is correct. b must hold exactly one frame and its
// record.
func frameCRCValid(b []byte, salt uint32) bool {
	return binary.LittleEndian.Uint32(b) == crc32.Update(salt, crc32cTable, b[4:])
}
