package paxos

// A payloadBuffer is one of the two buffers in which the in-memory log stores the payloads of its
// entries. It grows on demand, one chunk at a time.
type payloadBuffer struct {
	chunks     [][]byte
	usedChunks int // index of the first unused chunk
}

// init resets h to a single chunk of the given size.
func (h *payloadBuffer) init(bytes int) {
	if len(h.chunks) == 0 {
		h.chunks = make([][]byte, 1)
	}
	clear(h.chunks[1:])
	h.chunks = h.chunks[:1]
	h.chunks[0] = reuseSlice(h.chunks[0], bytes)
}

// nextChunk returns the next unused chunk, with length 0 and at least the given capacity.
func (h *payloadBuffer) nextChunk(bytes int) []byte {
	if h.usedChunks == len(h.chunks) {
		h.chunks = append(h.chunks, nil)
	}
	p := &h.chunks[h.usedChunks]
	if *p == nil || len(*p) < bytes {
		*p = make([]byte, max(bytes, len(h.chunks[0])))
	}
	h.usedChunks++
	return (*p)[:0]
}

// resetActiveBuffer empties the active payload buffer, so that new payloads are stored from its
// start. The caller must no longer need the buffer's contents.
func (g *logRing) resetActiveBuffer() {
	g.usedBytes, g.activeBuffer.usedChunks = 0, 0
	g.payloadChunk = g.activeBuffer.nextChunk(0)
}

// shrinkBuffers shrinks each of the two payload buffers to a single chunk. Payloads in the released
// chunks stay valid, because the garbage collector keeps a chunk for as long as an entry points to
// it.
func (g *logRing) shrinkBuffers() {
	if len(g.activeBuffer.chunks) > 1 {
		current := g.payloadChunk[:cap(g.payloadChunk)]
		g.activeBuffer = payloadBuffer{chunks: [][]byte{current}, usedChunks: 1}
	}
	if len(g.spareBuffer.chunks) > 1 {
		g.spareBuffer = payloadBuffer{chunks: [][]byte{g.spareBuffer.chunks[0]}}
	}
}

// Trim releases the extra memory that a burst of commands, or large commands, made the replica
// allocate. It does not affect the replica's behavior, and earlier results stay valid.
func (r *Replica) Trim() {
	r.log.shrinkBuffers()
	r.proposer.adoptedEntries.shrinkBuffers()
}
