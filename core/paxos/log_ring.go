package paxos

// A logRing is the in-memory log, a ring buffer of entries. It must keep the slots from
// lastReleasedSlot+1 to lastReleasedSlot+Limits.Window, which are called the window. It also caches
// older slots for as long as there is space. The low bits of a slot number select its header, and
// payloads are stored in a separate memory area, the arena.
//
// The arena has two halves. Payloads are appended to the active half. When that is full, the ring
// flips: it copies the payloads that are still needed to the other half, which becomes active.
// Slices that point into the old half stay intact until the next swap. A locked ring swaps at most
// once between two calls to allowPayloadReuse, so all entries that it returns in between stay
// valid.
//
// Each half consists of chunks. The first chunk is allocated up front, and the others on demand.
type logRing struct {
	headers         []slotHeader
	entries         []Entry // one per header; Data points into the payload buffers
	slotMask        Slot
	payloadChunk    []byte        // the used part of the current chunk
	activeBuffer    payloadBuffer // the payload buffer that is being appended to
	spareBuffer     payloadBuffer
	usedBytes       int // bytes used in the active payload buffer
	bufferCapacity  int // maximum bytes in one payload buffer
	unreleasedBytes int // total payload size of the slots above lastReleasedSlot

	lastReleasedSlot Slot // the slots above lastReleasedSlot must be kept
	chosenPrefix     Slot // the chosen prefix: every slot up to it is known to be chosen
	submittedLSN     LSN  // headers with a higher LSN are not yet written, and must not change
	lastLSN          LSN  // the highest LSN of any header
	lastConfigSlot   Slot // the highest slot that has ever held a configuration
	highestSlot      Slot // the highest slot that has ever been stored or skipped

	limits         Limits
	replaying      bool // before Start; relaxes the size limit so that logged entries always fit
	payloadsLocked bool // returned entries must stay intact until allowPayloadReuse
	buffersSwapped bool // the payload buffers have been swapped since the last unlock
}

type slotHeader struct {
	slot   Slot
	ballot Ballot // ballot at which the entry was accepted, or Certain if it is known to be chosen
	lsn    LSN    // the record that holds the entry
}

// reuseLogRing returns an empty ring buffer with limits l. It reuses the memory of old, which may
// be nil.
func reuseLogRing(old *logRing, l *Limits) *logRing {
	if old == nil {
		old = &logRing{}
	}
	old.init(l)
	return old
}

// init empties the ring and sizes it for limits l.
func (g *logRing) init(l *Limits) {
	n := payloadBufferBytes(l)
	*g = logRing{
		headers:        reuseSlice(g.headers, l.Window),
		entries:        reuseSlice(g.entries, l.Window),
		slotMask:       Slot(l.Window - 1),
		activeBuffer:   g.activeBuffer,
		spareBuffer:    g.spareBuffer,
		bufferCapacity: n,
		limits:         *l,
	}
	g.activeBuffer.init(min(n, payloadChunkBytes))
	g.spareBuffer.init(min(n, payloadChunkBytes))
	g.resetActiveBuffer()
	clear(g.headers)
	clear(g.entries)
}

// payloadBufferBytes returns the size of each of the in-memory log's two payload buffers. When one
// fills up, the payloads that are still needed move to the other. That buffer must hold those of
// the undelivered slots, up to WindowBytes / 4 of cached older payloads, and some free space.
// Replay can need up to twice WindowBytes: the slots that were undecided when a record was written,
// plus those that were chosen since the previous record.
func payloadBufferBytes(l *Limits) int { return 2*(l.WindowBytes-l.EntryBytes) + 3*l.maxPayload() }

func logRingBytes(l *Limits) int { return l.Window*(24+48) + 2*payloadBufferBytes(l) }

// headerForSlot returns the metadata of slot s, or nil if the ring buffer does not hold that slot.
func (g *logRing) headerForSlot(s Slot) *slotHeader {
	if c := &g.headers[s&g.slotMask]; c.slot == s && s != 0 {
		return c
	}
	return nil
}

// entry returns the entry of slot s, which must be present. Its Data is not a copy, and points into
// the ring buffer's own memory.
func (g *logRing) entry(s Slot) *Entry { return &g.entries[s&g.slotMask] }

// payloadSize returns the payload size of slot s, which must be present.
func (g *logRing) payloadSize(s Slot) int { return len(g.entries[s&g.slotMask].Data) }

// inWindow reports whether slot s is one of the Limits.Window slots after g.lastReleasedSlot, which
// the ring buffer can store and must keep.
func (g *logRing) inWindow(s Slot) bool {
	return s > g.lastReleasedSlot && s-g.lastReleasedSlot <= g.slotMask+1
}

// windowEnd returns the first slot that is too far ahead for the ring buffer to store.
func (g *logRing) windowEnd() Slot { return g.lastReleasedSlot + g.slotMask + 2 }

// maxTotalPayloadBytes returns the maximum total payload size of the slots above
// g.lastReleasedSlot. It excludes the extra space that is reserved for the first of those slots.
func (g *logRing) maxTotalPayloadBytes() int { return g.limits.WindowBytes - g.limits.EntryBytes }

// nearlyFull reports whether the memory for payloads is so full that a maximum-size entry would fit
// only in slot g.lastReleasedSlot+1, which has reserved space.
func (g *logRing) nearlyFull() bool {
	return g.unreleasedBytes+g.limits.maxPayload() > g.maxTotalPayloadBytes()
}

// fitsInWindow reports whether an entry of the given size may be stored in slot s, whose header is
// c. Space for one maximum-size entry is reserved for slot g.lastReleasedSlot+1, the oldest that
// must be kept. All progress depends on that slot, so it must fit even if later slots arrived first
// and used up the memory.
func (g *logRing) fitsInWindow(c *slotHeader, s Slot, size int) bool {
	live := g.unreleasedBytes + size
	if live <= g.maxTotalPayloadBytes() {
		return true // the entry fits without using the reserved space
	}
	if c.slot == s && s > g.lastReleasedSlot {
		live -= g.payloadSize(s)
	}
	if g.replaying {
		return live+g.limits.maxPayload() <= g.bufferCapacity
	}
	if s <= g.lastReleasedSlot+1 {
		return live <= g.maxTotalPayloadBytes()+g.limits.maxPayload()
	}
	return live <= g.maxTotalPayloadBytes()
}

// makeSpace reports whether an entry of the given size fits in slot s, whose header is c. If
// necessary, it frees space by moving the live payloads to the ring's other buffer.
func (g *logRing) makeSpace(c *slotHeader, s Slot, size int) bool {
	return g.fitsInWindow(c, s, size) && (g.activeBufferHasSpace(size) || g.swapBuffers())
}

// put copies e into slot s. It returns false and changes nothing if the slot is too far ahead,
// there is no space, or its position in the ring buffer cannot be overwritten yet.
func (g *logRing) put(s Slot, b Ballot, lsn LSN, e *Entry) bool {
	at, size := s&g.slotMask, len(e.Data)
	c, own := &g.headers[at], &g.entries[at]
	// Do not overwrite an entry that is still waiting to be written to disk. Drain reads it from
	// this buffer, and would write the wrong entry to the log (B-12). Do not let an older slot
	// evict a newer one either.
	if c.lsn > g.submittedLSN || c.slot > s || s >= g.windowEnd() {
		return false
	}
	if (g.unreleasedBytes+size > g.maxTotalPayloadBytes() || !g.activeBufferHasSpace(size)) &&
		!g.makeSpace(c, s, size) {
		return false
	}
	if s > g.lastReleasedSlot {
		if c.slot == s {
			g.unreleasedBytes -= len(own.Data)
		}
		g.unreleasedBytes += size
	}
	g.lastLSN, g.highestSlot = max(g.lastLSN, lsn), max(g.highestSlot, s)
	if e.Kind == Configure {
		g.lastConfigSlot = max(g.lastConfigSlot, s)
	}
	c.slot, c.ballot, c.lsn = s, b, lsn
	own.Kind, own.Client, own.Seq = e.Kind, e.Client, e.Seq
	g.copyPayload(own, e.Data)
	return true
}

// putAll stores entries, whose payloads total the given size, in the slots starting at s. All these
// slots must be above lastReleasedSlot. It stops at a slot that already has an entry with ballot b
// or higher, or where put fails, and returns how many entries it stored.
func (g *logRing) putAll(s Slot, b Ballot, lsn LSN, entries []Entry, bytes int) (n int) {
	if s+Slot(len(entries)) <= g.windowEnd() &&
		g.unreleasedBytes+bytes <= g.maxTotalPayloadBytes() &&
		g.activeBufferHasSpace(bytes) {
		n = g.putAllFast(s, b, lsn, entries)
	}
	for ; n < len(entries); n++ {
		at := s + Slot(n)
		c := g.headerForSlot(at)
		alreadyVoted := c != nil && c.ballot >= b
		if alreadyVoted || !g.put(at, b, lsn, &entries[n]) {
			break
		}
	}
	return n
}

// putAllFast is the fast path of putAll, for entries that are known to fit in the payload buffer.
// It stops at an occupied slot, at a header that cannot be overwritten yet, or when the buffer's
// current chunk is full. It returns how many entries it stored.
func (g *logRing) putAllFast(s Slot, b Ballot, lsn LSN, entries []Entry) (n int) {
	prev, arena := len(g.payloadChunk), g.payloadChunk
	for n < len(entries) {
		c, e := &g.headers[s&g.slotMask], &entries[n]
		if c.slot >= s || c.lsn > g.submittedLSN {
			break
		}
		if len(arena)+len(e.Data) > cap(arena) {
			break // the current chunk is full
		}
		c.slot, c.ballot, c.lsn = s, b, lsn
		own := &g.entries[s&g.slotMask]
		own.Kind, own.Client, own.Seq = e.Kind, e.Client, e.Seq
		at, end := len(arena), len(arena)+len(e.Data)
		arena = arena[:end]
		own.Data = arena[at:end:end]
		copy(own.Data, e.Data)
		if e.Kind == Configure {
			g.lastConfigSlot = max(g.lastConfigSlot, s)
		}
		s++
		n++
	}
	if n > 0 {
		g.lastLSN, g.highestSlot = max(g.lastLSN, lsn), max(g.highestSlot, s-1)
	}
	g.payloadChunk = arena
	g.usedBytes += len(arena) - prev
	g.unreleasedBytes += len(arena) - prev
	return n
}

// activeBufferHasSpace reports whether the given number of bytes can be appended to the active
// payload buffer.
func (g *logRing) activeBufferHasSpace(bytes int) bool {
	return g.usedBytes+bytes <= g.bufferCapacity
}

// copyPayload copies data into the active payload buffer and points e.Data at the copy. The caller
// has checked that there is space.
func (g *logRing) copyPayload(e *Entry, data []byte) {
	if len(g.payloadChunk)+len(data) > cap(g.payloadChunk) {
		g.payloadChunk = g.activeBuffer.nextChunk(len(data))
	}
	g.usedBytes += len(data)
	at, end := len(g.payloadChunk), len(g.payloadChunk)+len(data)
	g.payloadChunk = g.payloadChunk[:end]
	e.Data = g.payloadChunk[at:end:end]
	copy(e.Data, data)
}

// borrowEntries fills entries from the slots starting at lo, which must be present. The payloads
// are not copied, and point into the ring buffer's own memory.
func (g *logRing) borrowEntries(lo Slot, entries []Entry) {
	if at := lo & g.slotMask; len(entries) == 1 {
		entries[0] = g.entries[at]
	} else {
		n := copy(entries, g.entries[at:])
		copy(entries[n:], g.entries)
	}
}

// entryEquals reports whether the entry in slot s, which must be present, is equal to e.
func (g *logRing) entryEquals(s Slot, e *Entry) bool {
	own := g.entry(s)
	return own.Kind == e.Kind && own.Client == e.Client && own.Seq == e.Seq &&
		string(own.Data) == string(e.Data)
}

// releaseThrough marks the slots up to s as no longer needed, which makes space for later slots.
// The released slots stay cached until their memory is reused.
func (g *logRing) releaseThrough(s Slot) {
	for n := g.lastReleasedSlot + 1; n <= s && g.unreleasedBytes > 0; n++ {
		if g.headers[n&g.slotMask].slot == n {
			g.unreleasedBytes -= g.payloadSize(n)
		}
	}
	g.lastReleasedSlot = max(g.lastReleasedSlot, s)
}

// releaseEntries is a faster form of releaseThrough, for a caller that already has the released
// entries.
func (g *logRing) releaseEntries(s Slot, entries []Entry) {
	g.lastReleasedSlot = s
	g.unreleasedBytes -= totalPayloadBytes(entries)
}

// remove deletes slot s if it is present. s must not have been released (s > g.lastReleasedSlot).
func (g *logRing) remove(s Slot) {
	if c := g.headerForSlot(s); c != nil {
		g.unreleasedBytes -= g.payloadSize(s)
		*c = slotHeader{}
	}
}

// discardAsChosenThrough deletes all slots up to s and marks them as chosen. The deleted votes may
// differ from the chosen entries, so they must not stay cached. Votes above s are kept, because
// they may have been acknowledged and counted toward a quorum (B-34).
func (g *logRing) discardAsChosenThrough(s Slot) {
	for i := range g.headers {
		c := &g.headers[i]
		if c.slot == 0 || c.slot > s {
			continue
		}
		if c.slot > g.lastReleasedSlot {
			g.unreleasedBytes -= g.payloadSize(c.slot)
		}
		*c = slotHeader{}
	}
	g.lastReleasedSlot = max(g.lastReleasedSlot, s)
	g.chosenPrefix = max(g.chosenPrefix, s)
	g.highestSlot = max(g.highestSlot, s)
}

// allowPayloadReuse allows the ring to overwrite the payloads of the entries that it has returned
// so far.
func (g *logRing) allowPayloadReuse() { g.buffersSwapped = false }

// reset empties the ring buffer, so that it holds the slots after s from now on.
func (g *logRing) reset(s Slot) {
	clear(g.headers)
	g.lastReleasedSlot, g.unreleasedBytes = s, 0
	g.resetActiveBuffer()
}

// swapBuffers frees space by switching to the other payload buffer. It copies over the payloads
// that must be kept and the newest cached ones. It returns false if that would overwrite payloads
// that the last Output may still refer to.
func (g *logRing) swapBuffers() bool {
	if g.payloadsLocked && g.buffersSwapped {
		return false
	}
	g.buffersSwapped = true
	g.activeBuffer, g.spareBuffer = g.spareBuffer, g.activeBuffer
	g.resetActiveBuffer()
	for s := g.lastReleasedSlot + 1; s < g.windowEnd(); s++ {
		if c := g.headerForSlot(s); c != nil {
			g.movePayload(s)
		}
	}
	g.copyCacheToActiveBuffer()
	return true
}

// copyCacheToActiveBuffer copies the payloads of the newest cached slots to the active payload
// buffer, up to a quarter of WindowBytes. It deletes the older cached slots.
func (g *logRing) copyCacheToActiveBuffer() {
	limit := g.usedBytes + g.limits.WindowBytes/4
	full := false
	for i, s := Slot(0), g.lastReleasedSlot; i <= g.slotMask && s > 0; i, s = i+1, s-1 {
		c := &g.headers[s&g.slotMask]
		if c.slot > g.lastReleasedSlot {
			continue
		}
		full = full || (c.slot != 0 && g.usedBytes+g.payloadSize(c.slot) > limit)
		if full || c.slot != s {
			*c = slotHeader{}
			continue
		}
		g.movePayload(s)
	}
}

func (g *logRing) movePayload(s Slot) {
	e := g.entry(s)
	g.copyPayload(e, e.Data)
}
