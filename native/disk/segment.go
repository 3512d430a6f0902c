package disk

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
)

const (
	segmentMagic = "synodlg1"
	headFixed    = 56 // bytes before the header record
	headTail     = 4  // bytes of the CRC after the header record

	// markBytes is the minimum distance between two entries in a segment's index.
	markBytes = 32 << 10

	nextName  = "next"
	spareName = "spare"
)

// segment is one file of the log.
type segment struct {
	file  File
	name  string
	seq   uint64
	first uint64 // LSN of its first record
	size  int64
	salt  uint32
	data  int64  // offset of the first record
	head  []byte // the caller's header record
	marks []mark // sparse index of the records, in ascending order and about markBytes apart

	damaged bool // Open or a replay found damage, so the file is never written again

	written int64 // all blocks below this offset have been written at least once; guarded by Log.io
	large   int64 // offset at which the last large batch ended; guarded by Log.io
}

// zerosBehind returns how many zero bytes to write after a batch. The first write to a preallocated
// block takes about 50% longer, because the file system must also update its metadata. A small
// batch that pays this cost therefore also initializes the blocks for the batches that follow.
// trailer is the size of the trailer, which precedes the zeros.
func (s *segment) zerosBehind(b *batch, trailer int) int {
	const small, ahead = 32 << 10, 256 << 10
	end := b.start + int64(blockUp(b.n)+trailer)
	if b.n > small {
		s.large = end
	}
	// Shortly after a large batch, write no zeros: more large batches would overwrite them at once.
	if end <= s.written || s.large > 0 && end < s.large+ahead {
		return 0
	}
	return int(min(ahead, s.size-end))
}

// mark is an index entry that gives the segment offset of a record.
type mark struct {
	lsn uint64
	at  int64
}

func segmentName(seq uint64) string { return fmt.Sprintf("log-%08d", seq) }

// addMark adds a record to the index if it is at least markBytes past the previous entry.
func (s *segment) addMark(lsn uint64, at int64) {
	if n := len(s.marks); n == 0 || at-s.marks[n-1].at >= markBytes {
		s.marks = append(s.marks, mark{lsn, at})
	}
}

// markBefore returns the last index entry at or before the record with the given LSN.
func (s *segment) markBefore(lsn uint64) mark {
	i, found := slices.BinarySearchFunc(s.marks, lsn, func(m mark, lsn uint64) int {
		switch {
		case m.lsn < lsn:
			return -1
		case m.lsn > lsn:
			return 1
		}
		return 0
	})
	if found {
		return s.marks[i]
	}
	if i == 0 {
		return mark{s.first, s.data}
	}
	return s.marks[i-1]
}

// reserve allocates the segment's whole index, so that addMark never has to allocate.
func (s *segment) reserve() { s.marks = make([]mark, 0, s.size/markBytes+1) }

// headBytes returns the size of a segment header whose header record has the given length, rounded
// up to whole blocks.
func headBytes(record int) int64 { return blockUp(int64(headFixed + record + headTail)) }

// appendHead encodes the header of s into a new aligned buffer of whole blocks.
func (s *segment) appendHead(id ID) []byte {
	b := aligned(int(s.data))
	le := binary.LittleEndian
	copy(b, segmentMagic)
	copy(b[8:], id[:])
	le.PutUint64(b[24:], s.seq)
	le.PutUint64(b[32:], s.first)
	le.PutUint64(b[40:], uint64(s.size))
	le.PutUint32(b[48:], s.salt)
	le.PutUint32(b[52:], uint32(len(s.head)))
	n := headFixed + copy(b[headFixed:], s.head)
	le.PutUint32(b[n:], crc32.Checksum(b[:n], castagnoli))
	return b
}

// readHead fills in s from its file's header, and returns the disk ID stored there. A header is
// durable before the file gets its final name, so a bad header is always damage and never a torn
// write. If the header is intact but the file has the wrong size, readHead fills in s and returns
// an error too.
func (s *segment) readHead() (ID, error) {
	size, err := s.file.Size()
	if err != nil {
		return ID{}, asDamage(s.name, 0, err)
	}
	w := window{file: s.file, size: blockUp(size), buf: aligned(blockBytes)}
	b, err := w.at(0, headFixed)
	if err != nil {
		return ID{}, err
	}
	if len(b) < headFixed || string(b[:8]) != segmentMagic {
		return ID{}, cmp.Or(w.damage(s.name, 0, headFixed),
			corrupt(s.name, 0, "no valid segment header (the file has %d bytes)", size))
	}
	le := binary.LittleEndian
	n := int64(le.Uint32(b[52:]))
	if n > maxHeaderBytes {
		return ID{}, corrupt(s.name, 52, "the header record has %d bytes, but the limit is %d", n,
			maxHeaderBytes)
	}
	end := headFixed + int(n)
	if b, err = w.at(0, end+headTail); err != nil {
		return ID{}, err
	}
	if len(b) < end+headTail || le.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return ID{}, corrupt(s.name, 0, "CRC-32C mismatch in the header")
	}
	if seq := le.Uint64(b[24:]); seq != s.seq {
		return ID{}, corrupt(s.name, 24, "the header belongs to segment %d", seq)
	}
	if le.Uint64(b[32:]) == 0 {
		return ID{}, corrupt(s.name, 32, "the first record has number 0")
	}
	s.first, s.size, s.salt = le.Uint64(b[32:]), int64(le.Uint64(b[40:])), le.Uint32(b[48:])
	s.head, s.data = append([]byte{}, b[headFixed:end]...), headBytes(int(n))
	if s.size != size || s.data > size {
		err = corrupt(s.name, 40, "the file has %d bytes, but its header says %d", size, s.size)
	}
	return ID(b[8:24]), err
}
