package disk

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/synodlab/synod/native/internal/datafile"
)

const (
	segmentMagic            = datafile.SegmentMagic
	segmentHeaderFixedBytes = 56 // bytes before the header record
	headerCRCBytes          = 4  // bytes of the CRC after the header record

	// indexStrideBytes is the minimum distance between two entries in a segment's index.
	indexStrideBytes = 32 << 10
)

// segment is one file of the log.
type segment struct {
	file         File
	name         string
	seq          uint64
	firstLSN     uint64 // LSN of its first record
	size         int64
	crcSalt      uint32
	dataOffset   int64        // offset of the first record
	headerRecord []byte       // the caller's header record
	index        []indexEntry // some of the records, ascending and about indexStrideBytes apart

	damaged bool // Open or a replay found damage, so the file is never written again

	// durableEnd is the offset at which the durable records end. It is 0 until this process has
	// written one, and is guarded by Log.mu.
	durableEnd int64

	writeHighWaterMark int64 // all blocks below it were written at least once; guarded by Log.ioMu
	lastLargeBatchEnd  int64 // offset at which the last large batch ended; guarded by Log.ioMu
}

// zeroFillLength returns how many zero bytes to write after a batch. The first write to a
// preallocated block takes about 50% longer, because the file system must also update its metadata.
// A small batch that pays this cost therefore also initializes the blocks for the batches that
// follow. The zeros come after the trailer.
func (s *segment) zeroFillLength(b *recordBatch) int {
	const small = 32 << 10
	const ahead = 256 << 10
	end := b.fileOffset + int64(roundUpToBlock(b.usedBytes)+trailerBytes)
	if b.usedBytes > small {
		s.lastLargeBatchEnd = end
	}

	// Shortly after a large batch, write no zeros: more large batches would overwrite them at once.
	followsLargeBatch := s.lastLargeBatchEnd > 0 && end < s.lastLargeBatchEnd+ahead
	if end <= s.writeHighWaterMark || followsLargeBatch {
		return 0
	}
	return int(min(ahead, s.size-end))
}

// indexEntry is an index entry that gives the segment offset of a record.
type indexEntry struct {
	lsn    uint64
	offset int64
}

func segmentName(seq uint64) string { return fmt.Sprintf("%s%08d", datafile.SegmentPrefix, seq) }

// addToIndex adds a record to the index if it is at least indexStrideBytes past the previous entry.
func (s *segment) addToIndex(lsn uint64, at int64) {
	if n := len(s.index); n == 0 || at-s.index[n-1].offset >= indexStrideBytes {
		s.index = append(s.index, indexEntry{lsn, at})
	}
}

// indexEntryBefore returns the last index entry at or before the record with the given LSN.
func (s *segment) indexEntryBefore(lsn uint64) indexEntry {
	i, found := slices.BinarySearchFunc(s.index, lsn, func(m indexEntry, lsn uint64) int {
		return cmp.Compare(m.lsn, lsn)
	})

	if found {
		return s.index[i]
	}
	if i == 0 {
		return indexEntry{s.firstLSN, s.dataOffset}
	}
	return s.index[i-1]
}

// allocateIndex allocates the segment's whole index, so that addToIndex never has to allocate.
func (s *segment) allocateIndex() { s.index = make([]indexEntry, 0, s.size/indexStrideBytes+1) }

// segmentHeaderBytes returns the size of a segment header whose header record has the given length,
// rounded up to whole blocks.
func segmentHeaderBytes(record int) int64 {
	return roundUpToBlock(int64(segmentHeaderFixedBytes + record + headerCRCBytes))
}

// encodeHeader encodes the header of s into a new aligned buffer of whole blocks.
func (s *segment) encodeHeader(id ID) []byte {
	b := alignedBuffer(int(s.dataOffset))
	le := binary.LittleEndian

	copy(b, segmentMagic)
	copy(b[8:], id[:])
	le.PutUint64(b[24:], s.seq)
	le.PutUint64(b[32:], s.firstLSN)
	le.PutUint64(b[40:], uint64(s.size))
	le.PutUint32(b[48:], s.crcSalt)
	le.PutUint32(b[52:], uint32(len(s.headerRecord)))

	n := segmentHeaderFixedBytes + copy(b[segmentHeaderFixedBytes:], s.headerRecord)
	le.PutUint32(b[n:], crc32.Checksum(b[:n], crc32cTable))
	return b
}

// readHeader fills in s from its file's header, and returns the disk ID stored there. A header is
// durable before the file gets its final name, so a bad header is always damage and never a torn
// write. If the header is intact but the file has the wrong size, readHeader fills in s and returns
// an error too.
func (s *segment) readHeader() (ID, error) {
	size, err := s.file.Size()
	if err != nil {
		return ID{}, wrapUnreadableBlockError(s.name, 0, err)
	}

	w := bufferedBlockReader{
		file:     s.file,
		fileSize: roundUpToBlock(size),
		buf:      alignedBuffer(blockBytes),
	}
	b, err := w.bytesAt(0, segmentHeaderFixedBytes)
	if err != nil {
		return ID{}, err
	}
	if len(b) < segmentHeaderFixedBytes || string(b[:8]) != segmentMagic {
		return ID{}, cmp.Or(w.checkReadable(s.name, 0, segmentHeaderFixedBytes),
			newCorruptError(s.name, 0, "no valid segment header (the file has %d bytes)", size))
	}

	le := binary.LittleEndian
	n := int64(le.Uint32(b[52:]))
	if n > maxHeaderBytes {
		return ID{}, newCorruptError(s.name, 52,
			"the header record has %d bytes, but the limit is %d", n, maxHeaderBytes)
	}

	end := segmentHeaderFixedBytes + int(n)
	b, err = w.bytesAt(0, end+headerCRCBytes)
	if err != nil {
		return ID{}, err
	}
	if len(b) < end+headerCRCBytes || le.Uint32(b[end:]) != crc32.Checksum(b[:end], crc32cTable) {
		return ID{}, newCorruptError(s.name, 0, "CRC-32C mismatch in the header")
	}

	if seq := le.Uint64(b[24:]); seq != s.seq {
		return ID{}, newCorruptError(s.name, 24, "the header belongs to segment %d", seq)
	}
	if le.Uint64(b[32:]) == 0 {
		return ID{}, newCorruptError(s.name, 32, "the first record has number 0")
	}

	s.firstLSN = le.Uint64(b[32:])
	s.size = int64(le.Uint64(b[40:]))
	s.crcSalt = le.Uint32(b[48:])
	s.headerRecord = append([]byte{}, b[segmentHeaderFixedBytes:end]...)
	s.dataOffset = segmentHeaderBytes(int(n))
	if s.size != size || s.dataOffset > size {
		err = newCorruptError(s.name, 40, "the file has %d bytes, but its header says %d", size,
			s.size)
	}
	return ID(b[8:24]), err
}
