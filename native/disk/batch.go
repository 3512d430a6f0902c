package disk

// batch is a sequence of records, with their headers, that one write call makes durable. Writes
// cover whole blocks, so the buffer starts at a block boundary of the segment. It therefore begins
// with a copy of the bytes in that block that are already durable.
type batch struct {
	buf          []byte // aligned for O_DIRECT
	start        int64  // offset of buf[0] in the segment, a multiple of blockBytes
	durableBytes int    // number of bytes at the start of buf that are already durable
	used         int    // number of bytes of buf in use
	first        uint64 // LSN of the batch's first record, if it has any
	last         uint64 // LSN of the batch's last record
}

// newBatch returns a batch for the given number of bytes. Its buffer has two more blocks: one for
// the bytes that are already durable, and one for the trailer.
func newBatch(bytes int, direct bool) *batch {
	size := roundUpToBlock(bytes) + 2*blockBytes
	if direct {
		return &batch{buf: directBuffer(size)}
	}
	return &batch{buf: alignedBuffer(size)}
}

func (b *batch) empty() bool { return b.used == b.durableBytes }

// end returns the segment offset at which the next frame will be written.
func (b *batch) end() int64 { return b.start + int64(b.used) }

// reset empties the batch so that its next byte goes to the segment offset at. durable must hold
// the bytes between the start of that offset's block and the offset itself.
func (b *batch) reset(at int64, durable []byte) {
	b.start = roundDownToBlock(at)
	b.durableBytes = copy(b.buf, durable)
	b.used = b.durableBytes
}

// add appends one record. The caller must have checked that the record fits.
func (b *batch) add(salt uint32, lsn uint64, record []byte) {
	if b.empty() {
		b.first = lsn
	}
	need := frameBytes + len(record)
	putFrame(b.buf[b.used:b.used+need], salt, lsn, uint32(lsn-b.first), record)
	b.used += need
	b.last = lsn
}

// resetAfter empties b and positions it at the end of prev.
func (b *batch) resetAfter(prev *batch) {
	b.reset(prev.end(), prev.buf[roundDownToBlock(prev.used):prev.used])
}

// blocks returns the bytes to write to the file: the batch, padded with zeros to a block boundary.
// The argument zeros is the number of zero bytes to add after that, as far as the buffer allows.
func (b *batch) blocks(zeros int) []byte {
	out := b.buf[:min(roundUpToBlock(b.used)+zeros, len(b.buf))]
	clear(out[b.used:])
	return out
}
