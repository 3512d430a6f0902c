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
func (lr *logRing) init(l *Limits) {
	n := int(payloadBufferBytes(l))
	*lr = logRing{
		headers:        reuseSlice(lr.headers, l.Window),
		entries:        reuseSlice(lr.entries, l.Window),
		slotMask:       Slot(l.Window - 1),
		activeBuffer:   lr.activeBuffer,
		spareBuffer:    lr.spareBuffer,
		bufferCapacity: n,
		limits:         *l,
	}

	lr.activeBuffer.init(min(n, payloadChunkBytes))
	lr.spareBuffer.init(min(n, payloadChunkBytes))
	lr.resetActiveBuffer()

	clear(lr.headers)
	clear(lr.entries)
}

// payloadBufferBytes returns the size of each of the in-memory log's two payload buffers. When one
// fills up, the payloads that are still needed move to the other. That buffer must hold those of
// the undelivered slots, up to WindowBytes / 4 of cached older payloads, and some free space.
// Replay can need up to twice WindowBytes: the slots that were undecided when a record was written,
// plus those that were chosen since the previous record.
func payloadBufferBytes(l *Limits) int64 {
	return 2*int64(l.WindowBytes-l.EntryBytes) + 3*int64(l.maxPayload())
}

func logRingBytes(l *Limits) int64 { return int64(l.Window)*(24+48) + 2*payloadBufferBytes(l) }

// headerForSlot returns the metadata of slot s, or nil if the ring buffer does not hold that slot.
func (lr *logRing) headerForSlot(s Slot) *slotHeader {
	if c := &lr.headers[s&lr.slotMask]; c.slot == s && s != 0 {
		return c
	}
	return nil
}

// entry returns the entry of slot s, which must be present. Its Data is not a copy, and points into
// the ring buffer's own memory.
func (lr *logRing) entry(s Slot) *Entry { return &lr.entries[s&lr.slotMask] }

// payloadSize returns the payload size of slot s, which must be present.
func (lr *logRing) payloadSize(s Slot) int { return len(lr.entries[s&lr.slotMask].Data) }

// inWindow reports whether slot s is one of the Limits.Window slots after lr.lastReleasedSlot,
// which the ring buffer can store and must keep.
func (lr *logRing) inWindow(s Slot) bool {
	return s > lr.lastReleasedSlot && s-lr.lastReleasedSlot <= lr.slotMask+1
}

// windowEnd returns the first slot that is too far ahead for the ring buffer to store.
func (lr *logRing) windowEnd() Slot { return lr.lastReleasedSlot + lr.slotMask + 2 }

// maxTotalPayloadBytes returns the maximum total payload size of the slots above
// lr.lastReleasedSlot. It excludes the extra space that is reserved for the first of those slots.
func (lr *logRing) maxTotalPayloadBytes() int {
	return lr.limits.WindowBytes - lr.limits.EntryBytes
}

// nearlyFull reports whether the memory for payloads is so full that a maximum-size entry would fit
// only in slot lr.lastReleasedSlot+1, which has reserved space.
func (lr *logRing) nearlyFull() bool {
	return lr.unreleasedBytes+lr.limits.maxPayload() > lr.maxTotalPayloadBytes()
}

// fitsInWindow reports whether an entry of the given size may be stored in slot s, whose header is
// c. Space for one maximum-size entry is reserved for slot lr.lastReleasedSlot+1, the oldest that
// must be kept. All progress depends on that slot, so it must fit even if later slots arrived first
// and used up the memory.
func (lr *logRing) fitsInWindow(c *slotHeader, s Slot, size int) bool {
	live := lr.unreleasedBytes + size
	if live <= lr.maxTotalPayloadBytes() {
		return true // the entry fits without using the reserved space
	}
	if c.slot == s && s > lr.lastReleasedSlot {
		live -= lr.payloadSize(s)
	}
	if lr.replaying {
		return live+lr.limits.maxPayload() <= lr.bufferCapacity
	}
	if s <= lr.lastReleasedSlot+1 {
		return live <= lr.maxTotalPayloadBytes()+lr.limits.maxPayload()
	}
	return live <= lr.maxTotalPayloadBytes()
}

// makeSpace reports whether an entry of the given size fits in slot s, whose header is c. If
// necessary, it frees space by moving the live payloads to the ring's other buffer.
func (lr *logRing) makeSpace(c *slotHeader, s Slot, size int) bool {
	return lr.fitsInWindow(c, s, size) && (lr.activeBufferHasSpace(size) || lr.swapBuffers())
}

// put copies e into slot s. It returns false and changes nothing if the slot is too far ahead,
// there is no space, or its position in the ring buffer cannot be overwritten yet.
func (lr *logRing) put(s Slot, b Ballot, lsn LSN, e *Entry) bool {
	at := s & lr.slotMask
	size := len(e.Data)
	c := &lr.headers[at]
	own := &lr.entries[at]

	// Do not overwrite an entry that is still waiting to be written to disk. Drain reads it from
	// this buffer, and would write the wrong entry to the log (B-12). Do not let an older slot
	// evict a newer one either.
	if c.lsn > lr.submittedLSN || c.slot > s || s >= lr.windowEnd() {
		return false
	}
	tight := lr.unreleasedBytes+size > lr.maxTotalPayloadBytes() || !lr.activeBufferHasSpace(size)
	if tight && !lr.makeSpace(c, s, size) {
		return false
	}

	if s > lr.lastReleasedSlot {
		if c.slot == s {
			lr.unreleasedBytes -= len(own.Data)
		}
		lr.unreleasedBytes += size
	}

	lr.lastLSN = max(lr.lastLSN, lsn)
	lr.highestSlot = max(lr.highestSlot, s)
	if e.Kind == Configure {
		lr.lastConfigSlot = max(lr.lastConfigSlot, s)
	}

	c.slot = s
	c.ballot = b
	c.lsn = lsn
	own.Kind = e.Kind
	own.Client = e.Client
	own.Seq = e.Seq
	lr.copyPayload(own, e.Data)
	return true
}

// putAll stores entries, whose payloads total the given size, in the slots starting at s. All these
// slots must be above lastReleasedSlot. It stops at a slot that already has an entry with ballot b
// or higher, or where put fails, and returns how many entries it stored.
func (lr *logRing) putAll(s Slot, b Ballot, lsn LSN, entries []Entry, bytes int) (n int) {
	if s+Slot(len(entries)) <= lr.windowEnd() &&
		lr.unreleasedBytes+bytes <= lr.maxTotalPayloadBytes() &&
		lr.activeBufferHasSpace(bytes) {
		n = lr.putAllFast(s, b, lsn, entries)
	}

	for ; n < len(entries); n++ {
		at := s + Slot(n)
		c := lr.headerForSlot(at)
		alreadyVoted := c != nil && c.ballot >= b
		if alreadyVoted || !lr.put(at, b, lsn, &entries[n]) {
			break
		}
	}
	return n
}

// putAllFast is the fast path of putAll, for entries that are known to fit in the payload buffer.
// It stops at an occupied slot, at a header that cannot be overwritten yet, or when the buffer's
// current chunk is full. It returns how many entries it stored.
func (lr *logRing) putAllFast(s Slot, b Ballot, lsn LSN, entries []Entry) (n int) {
	prev := len(lr.payloadChunk)
	arena := lr.payloadChunk
	for n < len(entries) {
		c := &lr.headers[s&lr.slotMask]
		e := &entries[n]
		if c.slot >= s || c.lsn > lr.submittedLSN {
			break
		}
		if len(arena)+len(e.Data) > cap(arena) {
			break // the current chunk is full
		}

		c.slot = s
		c.ballot = b
		c.lsn = lsn
		own := &lr.entries[s&lr.slotMask]
		own.Kind = e.Kind
		own.Client = e.Client
		own.Seq = e.Seq

		at := len(arena)
		end := len(arena) + len(e.Data)
		arena = arena[:end]
		own.Data = arena[at:end:end]
		copy(own.Data, e.Data)

		if e.Kind == Configure {
			lr.lastConfigSlot = max(lr.lastConfigSlot, s)
		}
		s++
		n++
	}

	if n > 0 {
		lr.lastLSN = max(lr.lastLSN, lsn)
		lr.highestSlot = max(lr.highestSlot, s-1)
	}
	lr.payloadChunk = arena
	lr.usedBytes += len(arena) - prev
	lr.unreleasedBytes += len(arena) - prev
	return n
}

// activeBufferHasSpace reports whether the given number of bytes can be appended to the active
// payload buffer.
func (lr *logRing) activeBufferHasSpace(bytes int) bool {
	return lr.usedBytes+bytes <= lr.bufferCapacity
}

// copyPayload copies data into the active payload buffer and points e.Data at the copy. The caller
// has checked that there is space.
func (lr *logRing) copyPayload(e *Entry, data []byte) {
	if len(lr.payloadChunk)+len(data) > cap(lr.payloadChunk) {
		lr.payloadChunk = lr.activeBuffer.nextChunk(len(data))
	}
	lr.usedBytes += len(data)
	at := len(lr.payloadChunk)
	end := len(lr.payloadChunk) + len(data)
	lr.payloadChunk = lr.payloadChunk[:end]
	e.Data = lr.payloadChunk[at:end:end]
	copy(e.Data, data)
}

// borrowEntries fills entries from the slots starting at lo, which must be present. The payloads
// are not copied, and point into the ring buffer's own memory.
func (lr *logRing) borrowEntries(lo Slot, entries []Entry) {
	at := lo & lr.slotMask
	if len(entries) == 1 {
		entries[0] = lr.entries[at]
	} else {
		n := copy(entries, lr.entries[at:])
		copy(entries[n:], lr.entries)
	}
}

// entryEquals reports whether the entry in slot s, which must be present, is equal to e.
func (lr *logRing) entryEquals(s Slot, e *Entry) bool {
	own := lr.entry(s)
	return own.Kind == e.Kind && own.Client == e.Client && own.Seq == e.Seq &&
		string(own.Data) == string(e.Data)
}

// releaseThrough marks the slots up to s as no longer needed, which makes space for later slots.
// The released slots stay cached until their memory is reused.
func (lr *logRing) releaseThrough(s Slot) {
	for n := lr.lastReleasedSlot + 1; n <= s && lr.unreleasedBytes > 0; n++ {
		if lr.headers[n&lr.slotMask].slot == n {
			lr.unreleasedBytes -= lr.payloadSize(n)
		}
	}
	lr.lastReleasedSlot = max(lr.lastReleasedSlot, s)
}

// releaseEntries is a faster form of releaseThrough, for a caller that already has the released
// entries.
func (lr *logRing) releaseEntries(s Slot, entries []Entry) {
	lr.lastReleasedSlot = s
	lr.unreleasedBytes -= totalPayloadBytes(entries)
}

// remove deletes slot s if it is present. s must not have been released (s > lr.lastReleasedSlot).
func (lr *logRing) remove(s Slot) {
	if c := lr.headerForSlot(s); c != nil {
		lr.unreleasedBytes -= lr.payloadSize(s)
		*c = slotHeader{}
	}
}

// discardAsChosenThrough deletes all slots up to s and marks them as chosen. The deleted votes may
// differ from the chosen entries, so they must not stay cached. Votes above s are kept, because
// they may have been acknowledged and counted toward a quorum (B-34).
func (lr *logRing) discardAsChosenThrough(s Slot) {
	for i := range lr.headers {
		c := &lr.headers[i]
		if c.slot == 0 || c.slot > s {
			continue
		}
		if c.slot > lr.lastReleasedSlot {
			lr.unreleasedBytes -= lr.payloadSize(c.slot)
		}
		*c = slotHeader{}
	}
	lr.lastReleasedSlot = max(lr.lastReleasedSlot, s)
	lr.chosenPrefix = max(lr.chosenPrefix, s)
	lr.highestSlot = max(lr.highestSlot, s)
}

// allowPayloadReuse allows the ring to overwrite the payloads of the entries that it has returned
// so far.
func (lr *logRing) allowPayloadReuse() { lr.buffersSwapped = false }

// reset empties the ring buffer, so that it holds the slots after s from now on.
func (lr *logRing) reset(s Slot) {
	clear(lr.headers)
	lr.lastReleasedSlot = s
	lr.unreleasedBytes = 0
	lr.resetActiveBuffer()
}

// swapBuffers frees space by switching to the other payload buffer. It copies over the payloads
// that must be kept and the newest cached ones. It returns false if that would overwrite payloads
// that the last Output may still refer to.
func (lr *logRing) swapBuffers() bool {
	if lr.payloadsLocked && lr.buffersSwapped {
		return false
	}

	lr.buffersSwapped = true
	lr.activeBuffer, lr.spareBuffer = lr.spareBuffer, lr.activeBuffer
	lr.resetActiveBuffer()

	for s := lr.lastReleasedSlot + 1; s < lr.windowEnd(); s++ {
		if c := lr.headerForSlot(s); c != nil {
			lr.movePayload(s)
		}
	}
	lr.copyCacheToActiveBuffer()
	return true
}

// copyCacheToActiveBuffer copies the payloads of the newest cached slots to the active payload
// buffer, up to a quarter of WindowBytes. It deletes the older cached slots.
func (lr *logRing) copyCacheToActiveBuffer() {
	limit := lr.usedBytes + lr.limits.WindowBytes/4
	full := false
	for i, s := Slot(0), lr.lastReleasedSlot; i <= lr.slotMask && s > 0; i, s = i+1, s-1 {
		c := &lr.headers[s&lr.slotMask]
		if c.slot > lr.lastReleasedSlot {
			continue
		}
		full = full || (c.slot != 0 && lr.usedBytes+lr.payloadSize(c.slot) > limit)
		if full || c.slot != s {
			*c = slotHeader{}
			continue
		}
		lr.movePayload(s)
	}
}

func (lr *logRing) movePayload(s Slot) {
	e := lr.entry(s)
	lr.copyPayload(e, e.Data)
}
