package paxos

// A ring is the in-memory log, a ring buffer of entries. It must keep the slots from base+1 to
// base+Limits.Window, which are called the window. It also caches older slots for as long as there
// is space. The low bits of a slot number select its cell, and payloads are stored in a separate
// memory area, the arena.
//
// The arena has two halves. Payloads are appended to the active half. When that is full, the ring
// flips: it copies the payloads that are still needed to the other half, which becomes active.
// Slices that point into the old half stay intact until the next swap. A locked ring swaps at most
// once between two calls to unlock, so all entries that it returns in between stay valid.
//
// Each half consists of chunks. The first chunk is allocated up front, and the others on demand.
type ring struct {
	cells        []cell
	entries      []Entry // one per cell; Data points into the payload buffers
	mask         Slot
	arena        []byte        // the used part of the current chunk
	activeBuffer payloadBuffer // the payload buffer that is being appended to
	spareBuffer  payloadBuffer
	usedBytes    int // bytes used in the active payload buffer
	capacity     int // maximum bytes in one payload buffer
	openBytes    int // total payload size of the slots above base

	base        Slot // the slots above base must be kept
	prefix      Slot // the chosen prefix: every slot up to it is known to be chosen
	sealedLSN   LSN  // cells with a higher LSN are waiting to be written, and must not change
	lastLSN     LSN  // the highest LSN of any cell
	lastConfig  Slot // the highest slot that has ever held a configuration
	highestSlot Slot // the highest slot that has ever been stored or skipped

	limits    Limits
	replaying bool // set before Start; relaxes the size limit so that logged entries always fit
	locked    bool // returned entries must stay intact until unlock
	swapped   bool // the payload buffers have been swapped since the last unlock
}

type cell struct {
	slot   Slot
	ballot Ballot // ballot at which the entry was accepted, or Certain if it is known to be chosen
	lsn    LSN    // the record that holds the entry
}

// reuseRing returns an empty ring buffer with limits l. It reuses the memory of old, which may be
// nil.
func reuseRing(old *ring, l *Limits) *ring {
	if old == nil {
		old = &ring{}
	}
	old.init(l)
	return old
}

// init empties the ring and sizes it for limits l.
func (g *ring) init(l *Limits) {
	n := arenaBytes(l)
	*g = ring{
		cells:        reuseSlice(g.cells, l.Window),
		entries:      reuseSlice(g.entries, l.Window),
		mask:         Slot(l.Window - 1),
		activeBuffer: g.activeBuffer,
		spareBuffer:  g.spareBuffer,
		capacity:     n,
		limits:       *l,
	}
	g.activeBuffer.init(min(n, chunkBytes))
	g.spareBuffer.init(min(n, chunkBytes))
	g.resetArena()
	clear(g.cells)
	clear(g.entries)
}

// arenaBytes returns the size of each of the in-memory log's two payload buffers. When one fills
// up, the payloads that are still needed move to the other. That buffer must hold those of the
// undelivered slots, up to WindowBytes / 4 of cached older payloads, and some free space. Replay
// can need up to twice WindowBytes: the slots that were undecided when a record was written, plus
// those that were chosen since the previous record.
func arenaBytes(l *Limits) int { return 2*(l.WindowBytes-l.EntryBytes) + 3*l.maxPayload() }

func ringBytes(l *Limits) int { return l.Window*(24+48) + 2*arenaBytes(l) }

// cell returns the metadata of slot s, or nil if the ring buffer does not hold that slot.
func (g *ring) cell(s Slot) *cell {
	if c := &g.cells[s&g.mask]; c.slot == s && s != 0 {
		return c
	}
	return nil
}

// entry returns the entry of slot s, which must be present. Its Data is not a copy, and points into
// the ring buffer's own memory.
func (g *ring) entry(s Slot) *Entry { return &g.entries[s&g.mask] }

// payloadSize returns the payload size of slot s, which must be present.
func (g *ring) payloadSize(s Slot) int { return len(g.entries[s&g.mask].Data) }

// inWindow reports whether slot s is one of the Limits.Window slots after g.base, which the ring
// buffer can store and must keep.
func (g *ring) inWindow(s Slot) bool { return s > g.base && s-g.base <= g.mask+1 }

// windowEnd returns the first slot that is too far ahead for the ring buffer to store.
func (g *ring) windowEnd() Slot { return g.base + g.mask + 2 }

// payloadLimit returns the maximum total payload size of the slots above g.base. It excludes the
// extra space that is reserved for the first of those slots.
func (g *ring) payloadLimit() int { return g.limits.WindowBytes - g.limits.EntryBytes }

// nearlyFull reports whether the memory for payloads is so full that a maximum-size entry would fit
// only in slot g.base+1, which has reserved space.
func (g *ring) nearlyFull() bool { return g.openBytes+g.limits.maxPayload() > g.payloadLimit() }

// fits reports whether an entry of the given size may be stored in slot s, whose cell is c. Space
// for one maximum-size entry is reserved for slot g.base+1, the oldest that must be kept. All
// progress depends on that slot, so it must fit even if later slots arrived first and used up the
// memory.
func (g *ring) fits(c *cell, s Slot, size int) bool {
	live := g.openBytes + size
	if live <= g.payloadLimit() {
		return true // the entry fits without using the reserved space
	}
	if c.slot == s && s > g.base {
		live -= g.payloadSize(s)
	}
	if g.replaying {
		return live+g.limits.maxPayload() <= g.capacity
	}
	if s <= g.base+1 {
		return live <= g.payloadLimit()+g.limits.maxPayload()
	}
	return live <= g.payloadLimit()
}

// makeSpace reports whether an entry of the given size fits in slot s, whose cell is c. If
// necessary, it frees space by moving the live payloads to the ring's other buffer.
func (g *ring) makeSpace(c *cell, s Slot, size int) bool {
	return g.fits(c, s, size) && (g.hasSpace(size) || g.swapBuffers())
}

// put copies e into slot s. It returns false and changes nothing if the slot is too far ahead,
// there is no space, or its position in the ring buffer cannot be overwritten yet.
func (g *ring) put(s Slot, b Ballot, lsn LSN, e *Entry) bool {
	at, size := s&g.mask, len(e.Data)
	c, own := &g.cells[at], &g.entries[at]
	// Do not overwrite an entry that is still waiting to be written to disk. Drain reads it from
	// this buffer, and would write the wrong entry to the log (B-12). Do not let an older slot
	// evict a newer one either.
	if c.lsn > g.sealedLSN || c.slot > s || s >= g.windowEnd() {
		return false
	}
	if (g.openBytes+size > g.payloadLimit() || !g.hasSpace(size)) && !g.makeSpace(c, s, size) {
		return false
	}
	if s > g.base {
		if c.slot == s {
			g.openBytes -= len(own.Data)
		}
		g.openBytes += size
	}
	g.lastLSN, g.highestSlot = max(g.lastLSN, lsn), max(g.highestSlot, s)
	if e.Kind == Configure {
		g.lastConfig = max(g.lastConfig, s)
	}
	c.slot, c.ballot, c.lsn = s, b, lsn
	own.Kind, own.Client, own.Seq = e.Kind, e.Client, e.Seq
	g.copyData(own, e.Data)
	return true
}

// putAll stores entries, whose payloads total the given size, in the slots starting at s. All these
// slots must be above base. It stops at a slot that already has an entry with ballot b or higher,
// or where put fails, and returns how many entries it stored.
func (g *ring) putAll(s Slot, b Ballot, lsn LSN, entries []Entry, bytes int) (n int) {
	if s+Slot(len(entries)) <= g.windowEnd() && g.openBytes+bytes <= g.payloadLimit() &&
		g.hasSpace(bytes) {
		n = g.putAllFast(s, b, lsn, entries)
	}
	for ; n < len(entries); n++ {
		at := s + Slot(n)
		if c := g.cell(at); c != nil && c.ballot >= b || !g.put(at, b, lsn, &entries[n]) {
			break
		}
	}
	return n
}

// putAllFast is the fast path of putAll, for entries that are known to fit in the payload buffer.
// It stops at an occupied slot, at a cell that cannot be overwritten yet, or when the buffer's
// current chunk is full. It returns how many entries it stored.
func (g *ring) putAllFast(s Slot, b Ballot, lsn LSN, entries []Entry) (n int) {
	prev, arena := len(g.arena), g.arena
	for n < len(entries) {
		c, e := &g.cells[s&g.mask], &entries[n]
		if c.slot >= s || c.lsn > g.sealedLSN {
			break
		}
		if len(arena)+len(e.Data) > cap(arena) {
			break // the current chunk is full
		}
		c.slot, c.ballot, c.lsn = s, b, lsn
		own := &g.entries[s&g.mask]
		own.Kind, own.Client, own.Seq = e.Kind, e.Client, e.Seq
		at, end := len(arena), len(arena)+len(e.Data)
		arena = arena[:end]
		own.Data = arena[at:end:end]
		copy(own.Data, e.Data)
		if e.Kind == Configure {
			g.lastConfig = max(g.lastConfig, s)
		}
		s++
		n++
	}
	if n > 0 {
		g.lastLSN, g.highestSlot = max(g.lastLSN, lsn), max(g.highestSlot, s-1)
	}
	g.arena = arena
	g.usedBytes += len(arena) - prev
	g.openBytes += len(arena) - prev
	return n
}

// hasSpace reports whether the given number of bytes can be appended to the active payload buffer.
func (g *ring) hasSpace(bytes int) bool { return g.usedBytes+bytes <= g.capacity }

// copyData copies data into the active payload buffer and points e.Data at the copy. The caller has
// checked that there is space.
func (g *ring) copyData(e *Entry, data []byte) {
	if len(g.arena)+len(data) > cap(g.arena) {
		g.arena = g.activeBuffer.nextChunk(len(data))
	}
	g.usedBytes += len(data)
	at, end := len(g.arena), len(g.arena)+len(data)
	g.arena = g.arena[:end]
	e.Data = g.arena[at:end:end]
	copy(e.Data, data)
}

// viewEntries fills entries from the slots starting at lo, which must be present. The payloads are
// not copied, and point into the ring buffer's own memory.
func (g *ring) viewEntries(lo Slot, entries []Entry) {
	if at := lo & g.mask; len(entries) == 1 {
		entries[0] = g.entries[at]
	} else {
		n := copy(entries, g.entries[at:])
		copy(entries[n:], g.entries)
	}
}

// entryEquals reports whether the entry in slot s, which must be present, is equal to e.
func (g *ring) entryEquals(s Slot, e *Entry) bool {
	own := g.entry(s)
	return own.Kind == e.Kind && own.Client == e.Client && own.Seq == e.Seq &&
		string(own.Data) == string(e.Data)
}

// release marks the slots up to s as no longer needed, which makes space for later slots. The
// released slots stay cached until their memory is reused.
func (g *ring) release(s Slot) {
	for n := g.base + 1; n <= s && g.openBytes > 0; n++ {
		if g.cells[n&g.mask].slot == n {
			g.openBytes -= g.payloadSize(n)
		}
	}
	g.base = max(g.base, s)
}

// releaseEntries is a faster form of release, for a caller that already has the released entries.
func (g *ring) releaseEntries(s Slot, entries []Entry) {
	g.base = s
	g.openBytes -= dataBytes(entries)
}

// remove deletes slot s if it is present. s must not have been released (s > g.base).
func (g *ring) remove(s Slot) {
	if c := g.cell(s); c != nil {
		g.openBytes -= g.payloadSize(s)
		*c = cell{}
	}
}

// forgetUpTo deletes all slots up to s and marks them as chosen. The deleted votes may differ from
// the chosen entries, so they must not stay cached. Votes above s are kept, because they may have
// been acknowledged and counted toward a quorum (B-34).
func (g *ring) forgetUpTo(s Slot) {
	for i := range g.cells {
		c := &g.cells[i]
		if c.slot == 0 || c.slot > s {
			continue
		}
		if c.slot > g.base {
			g.openBytes -= g.payloadSize(c.slot)
		}
		*c = cell{}
	}
	g.base, g.prefix, g.highestSlot = max(g.base, s), max(g.prefix, s), max(g.highestSlot, s)
}

// unlock allows the ring to overwrite the payloads of the entries that it has returned so far.
func (g *ring) unlock() { g.swapped = false }

// reset empties the ring buffer, so that it holds the slots after s from now on.
func (g *ring) reset(s Slot) {
	clear(g.cells)
	g.base, g.openBytes = s, 0
	g.resetArena()
}

// swapBuffers frees space by switching to the other payload buffer. It copies over the payloads
// that must be kept and the newest cached ones. It returns false if that would overwrite payloads
// that the last Output may still refer to.
func (g *ring) swapBuffers() bool {
	if g.locked && g.swapped {
		return false
	}
	g.swapped = true
	g.activeBuffer, g.spareBuffer = g.spareBuffer, g.activeBuffer
	g.resetArena()
	for s := g.base + 1; s < g.windowEnd(); s++ {
		if c := g.cell(s); c != nil {
			g.movePayload(s)
		}
	}
	g.moveHistory()
	return true
}

// moveHistory copies the payloads of the newest cached slots to the active payload buffer, up to a
// quarter of WindowBytes. It deletes the older cached slots.
func (g *ring) moveHistory() {
	limit := g.usedBytes + g.limits.WindowBytes/4
	full := false
	for i, s := Slot(0), g.base; i <= g.mask && s > 0; i, s = i+1, s-1 {
		c := &g.cells[s&g.mask]
		if c.slot > g.base {
			continue
		}
		full = full || c.slot != 0 && g.usedBytes+g.payloadSize(c.slot) > limit
		if full || c.slot != s {
			*c = cell{}
			continue
		}
		g.movePayload(s)
	}
}

func (g *ring) movePayload(s Slot) {
	e := g.entry(s)
	g.copyData(e, e.Data)
}
