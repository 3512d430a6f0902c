package paxos

// A payloadBuffer is one of the two buffers in which the in-memory log stores the payloads of its
// entries. It grows on demand, one chunk at a time.
type payloadBuffer struct {
	chunks     [][]byte
	usedChunks int // index of the first unused chunk
}

// init resets b to a single chunk of the given size.
func (b *payloadBuffer) init(bytes int) {
	if len(b.chunks) == 0 {
		b.chunks = make([][]byte, 1)
	}
	clear(b.chunks[1:])
	b.chunks = b.chunks[:1]
	b.chunks[0] = reuseSlice(b.chunks[0], bytes)
}

// nextChunk returns the next unused chunk, with length 0 and at least the given capacity.
func (b *payloadBuffer) nextChunk(bytes int) []byte {
	if b.usedChunks == len(b.chunks) {
		b.chunks = append(b.chunks, nil)
	}

	p := &b.chunks[b.usedChunks]
	if *p == nil || len(*p) < bytes {
		*p = make([]byte, max(bytes, len(b.chunks[0])))
	}
	b.usedChunks++
	return (*p)[:0]
}

// resetActiveBuffer empties the active payload buffer, so that new payloads are stored from its
// start. The caller must no longer need the buffer's contents.
func (lr *logRing) resetActiveBuffer() {
	lr.usedBytes = 0
	lr.activeBuffer.usedChunks = 0
	lr.payloadChunk = lr.activeBuffer.nextChunk(0)
}

// shrinkBuffers shrinks each of the two payload buffers to a single chunk. Payloads in the released
// chunks stay valid, because the garbage collector keeps a chunk for as long as an entry points to
// it.
func (lr *logRing) shrinkBuffers() {
	if len(lr.activeBuffer.chunks) > 1 {
		current := lr.payloadChunk[:cap(lr.payloadChunk)]
		lr.activeBuffer = payloadBuffer{chunks: [][]byte{current}, usedChunks: 1}
	}
	if len(lr.spareBuffer.chunks) > 1 {
		lr.spareBuffer = payloadBuffer{chunks: [][]byte{lr.spareBuffer.chunks[0]}}
	}
}

// Trim releases the extra memory that a burst of commands, or large commands, made the replica
// allocate. It does not affect the replica's behavior, and earlier results stay valid.
func (r *Replica) Trim() {
	r.log.shrinkBuffers()
	r.proposer.adoptedEntries.shrinkBuffers()
}
