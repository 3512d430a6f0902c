package disk

// recordBatch is a sequence of records, with their headers, that one write call makes durable.
// Writes cover whole blocks, so the buffer starts at a block boundary of the segment. It therefore
// begins with a copy of the bytes in that block that are already durable.
type recordBatch struct {
	buf          []byte // aligned for O_DIRECT
	fileOffset   int64  // offset of buf[0] in the segment, a multiple of blockBytes
	durableBytes int    // number of bytes at the start of buf that are already durable
	usedBytes    int    // number of bytes of buf in use
	firstLSN     uint64 // LSN of the batch's first record, if it has any
	lastLSN      uint64 // LSN of the batch's last record
}

// newRecordBatch returns a batch for the given number of bytes. Its buffer has two more blocks: one
// for the bytes that are already durable, and one for the trailer.
func newRecordBatch(bytes int, direct bool) *recordBatch {
	size := roundUpToBlock(bytes) + 2*blockBytes
	if direct {
		return &recordBatch{buf: newDirectIOBuffer(size)}
	}
	return &recordBatch{buf: alignedBuffer(size)}
}

func (b *recordBatch) empty() bool { return b.usedBytes == b.durableBytes }

// endOffset returns the segment offset at which the next frame will be written.
func (b *recordBatch) endOffset() int64 { return b.fileOffset + int64(b.usedBytes) }

// reset empties the batch so that its next byte goes to the segment offset at. durable must hold
// the bytes between the start of that offset's block and the offset itself.
func (b *recordBatch) reset(at int64, durable []byte) {
	b.fileOffset = roundDownToBlock(at)
	b.durableBytes = copy(b.buf, durable)
	b.usedBytes = b.durableBytes
}

// add appends one record. The caller must have checked that the record fits.
func (b *recordBatch) add(salt uint32, lsn uint64, record []byte) {
	if b.empty() {
		b.firstLSN = lsn
	}
	need := frameHeaderBytes + len(record)
	frame := b.buf[b.usedBytes : b.usedBytes+need]
	encodeFrame(frame, salt, lsn, uint32(lsn-b.firstLSN), record)
	b.usedBytes += need
	b.lastLSN = lsn
}

// resetToEndOf empties b and positions it at the end of prev.
func (b *recordBatch) resetToEndOf(prev *recordBatch) {
	b.reset(prev.endOffset(), prev.buf[roundDownToBlock(prev.usedBytes):prev.usedBytes])
}

// paddedBlocks returns the bytes to write to the file: the batch, padded with zeros to a block
// boundary. The argument zeros is the number of zero bytes to add after that, as far as the buffer
// allows.
func (b *recordBatch) paddedBlocks(zeros int) []byte {
	size := min(roundUpToBlock(b.usedBytes)+zeros, len(b.buf))
	out := b.buf[:size]
	clear(out[b.usedBytes:])
	return out
}
