package sim

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/memfs"
)

// This file works out what a data directory holds. It parses log segments according to the format
// in the documentation of package disk, and shares no code with a node's recovery.

const (
	blockBytes  = memfs.BlockBytes
	frameBytes  = 20
	headerBytes = 56 // the fixed part of a segment's header
)

var summaryFiles = []string{"SUMMARY-1", "SUMMARY-2"}

func isLog(name string) bool      { return strings.HasPrefix(name, "log-") }
func isSnapshot(name string) bool { return strings.HasPrefix(name, "snap-") }

// newestFile returns the last name of a kind of file, or "".
func newestFile(d *memfs.Disk, is func(name string) bool) string {
	for _, name := range slices.Backward(d.Names()) {
		if is(name) {
			return name
		}
	}
	return ""
}

// A record is a log record and its place in a segment.
type record struct {
	paxos.Record
	file   string
	lo, hi int       // the byte range, including the frame
	batch  paxos.LSN // the first record of the same batch
	lost   bool
}

// recordsOf returns the intact records of a segment whose header is intact.
func (w *World) recordsOf(name string, b []byte) (all []record) {
	if len(b) < headerBytes {
		return nil
	}
	le, castagnoli := binary.LittleEndian, crc32.MakeTable(crc32.Castagnoli)
	arena := make([]paxos.Entry, w.Plan.Limits.BatchEntries)
	at := (headerBytes + int(le.Uint32(b[52:])) + 4 + blockBytes - 1) &^ (blockBytes - 1)
	for used := len(bytes.TrimRight(b, "\x00")); at < used && at+frameBytes <= len(b); {
		size := int(le.Uint32(b[at+4:]))
		r := record{file: name, lo: at, hi: at + frameBytes + size}
		if size < paxos.RecordHeaderBytes || r.hi > len(b) || le.Uint32(b[at+12:]) != 0 ||
			le.Uint32(b[at:]) != crc32.Update(le.Uint32(b[48:]), castagnoli, b[at+4:r.hi]) {
			at++ // more records may follow the damaged bytes
			continue
		}
		if _, err := paxos.DecodeRecord(b[at+frameBytes:r.hi], &r.Record, arena); err == nil {
			if _, mark := r.Mark(); !mark && len(r.Entries) == 0 {
				r.Span = paxos.Span{} // the record only says that its slots are chosen
			}
			r.Entries, r.batch = nil, r.LSN-paxos.LSN(le.Uint32(b[at+16:]))
			all = append(all, r)
		}
		at = r.hi
	}
	return all
}

// contents describes a data directory that may have been damaged.
type contents struct {
	records []record // in the order of the log, including the lost ones
	// bySlot holds the last record that mentions each slot. Only that record is certain to hold the
	// chosen entry.
	bySlot map[paxos.Slot]*record

	snapshot  paxos.Slot // the newest intact snapshot
	covered   paxos.Slot // the newest snapshot before the damage
	installed paxos.Slot // the newest snapshot that came from a peer; the log lacks its entries
	prefix    paxos.Slot // the highest slot up to which an intact record says that all are chosen

	logDamaged bool // a record or a segment's header is lost
	damaged    bool // the log or a snapshot is damaged
}

// compareDisks returns the contents of the disk after, which is the disk before with some damage.
// It looks at the device, not at the page cache.
func (w *World) compareDisks(before, after *memfs.Disk) *contents {
	c := &contents{bySlot: map[paxos.Slot]*record{}}
	for _, name := range before.Names() {
		if !isLog(name) {
			continue
		}
		old, now := before.Stored(name), after.Stored(name)
		changed := func(lo, hi int) bool {
			return hi > len(now) || hi > len(old) || !bytes.Equal(old[lo:hi], now[lo:hi])
		}
		c.logDamaged = c.logDamaged || len(now) != len(old) || changed(0, blockBytes)
		for _, r := range w.recordsOf(name, old) {
			r.lost = changed(r.lo, r.hi)
			c.records, c.logDamaged = append(c.records, r), c.logDamaged || r.lost
		}
	}
	for i := range c.records {
		r := &c.records[i]
		for s := r.Span.Lo; s < r.Span.Hi; s++ {
			c.bySlot[s] = r
		}
		if slot, ok := r.Mark(); ok {
			c.installed = max(c.installed, slot)
		}
		if !r.lost {
			c.prefix = max(c.prefix, r.Chosen)
		}
	}
	was, is := intactSnapshots(before), intactSnapshots(after)
	c.covered, c.snapshot = slices.Max(was), slices.Max(is)
	c.damaged = c.logDamaged || len(was) != len(is)
	return c
}

// intactSnapshots returns 0 and the slots of the snapshots that pass their checksums.
func intactSnapshots(d *memfs.Disk) []paxos.Slot {
	d = d.Copy()
	d.DropCache()
	slots, snapshots := []paxos.Slot{0}, disk.SnapshotsIn(d.Mount())
	numbers, _ := snapshots.List() // listing a memfs.Disk cannot fail
	for _, n := range numbers {
		if r, err := snapshots.Open(n); err == nil {
			if _, err := io.Copy(io.Discard, r); err == nil {
				slots = append(slots, paxos.Slot(n))
			}
		}
	}
	return slots
}

// A lostEntry is an entry that a node has lost and cannot do without.
type lostEntry struct {
	slot   paxos.Slot
	ballot paxos.Ballot // of the lost vote; 0 if the node had learned the entry without voting
}

// lostEntries returns the lost entries that no intact snapshot covers.
func (c *contents) lostEntries() (all []lostEntry) {
	for s := c.snapshot + 1; s <= max(c.covered, c.installed); s++ {
		if s <= c.installed || c.bySlot[s] == nil {
			all = append(all, lostEntry{slot: s})
		}
	}
	for _, s := range slices.Sorted(maps.Keys(c.bySlot)) {
		if r := c.bySlot[s]; r.lost && s > max(c.snapshot, c.installed) {
			all = append(all, lostEntry{s, r.Ballot})
		}
	}
	return all
}

// canSupply reports whether the directory can supply an entry: in a snapshot, as a chosen entry, or
// as a vote at the same ballot.
func (c *contents) canSupply(n lostEntry) bool {
	r := c.bySlot[n.slot]
	return n.slot <= c.snapshot || r != nil && !r.lost && n.slot > c.installed &&
		(n.slot <= c.prefix || r.Kind == paxos.Chosen || r.Ballot == n.ballot)
}
