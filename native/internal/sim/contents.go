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
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// This file works out what a data directory holds. It parses log segments according to the format
// in the documentation of package disk, and shares no code with a node's recovery.

const (
	diskBlockBytes     = memfs.BlockBytes
	recordFrameBytes   = 20
	segmentHeaderBytes = 56 // the fixed part of a segment's header
)

var logSummaryFiles = []string{"SUMMARY-1", "SUMMARY-2"}

func isLogFile(name string) bool      { return strings.HasPrefix(name, "log-") }
func isSnapshotFile(name string) bool { return strings.HasPrefix(name, "snap-") }

// newestFile returns the last name of a kind of file, or "".
func newestFile(d *memfs.Disk, is func(name string) bool) string {
	for _, name := range slices.Backward(d.Names()) {
		if is(name) {
			return name
		}
	}
	return ""
}

// A storedLogRecord is a log record and its place in a segment.
type storedLogRecord struct {
	paxos.Record
	file                   string
	startOffset, endOffset int       // the byte range, including the frame
	batchFirstLSN          paxos.LSN // the first record of the same batch
	lost                   bool
}

// parseLogSegment returns the intact records of a segment whose header is intact.
func (w *World) parseLogSegment(name string, b []byte) (all []storedLogRecord) {
	if len(b) < segmentHeaderBytes {
		return nil
	}

	le := binary.LittleEndian
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	arena := make([]paxos.Entry, w.Plan.Limits.BatchEntries)
	headerEnd := segmentHeaderBytes + int(le.Uint32(b[52:])) + 4
	at := (headerEnd + diskBlockBytes - 1) &^ (diskBlockBytes - 1)

	for used := len(bytes.TrimRight(b, "\x00")); at < used && at+recordFrameBytes <= len(b); {
		size := int(le.Uint32(b[at+4:]))
		r := storedLogRecord{file: name, startOffset: at, endOffset: at + recordFrameBytes + size}
		if size < paxos.RecordHeaderBytes || r.endOffset > len(b) || le.Uint32(b[at+12:]) != 0 ||
			le.Uint32(b[at:]) != crc32.Update(le.Uint32(b[48:]), castagnoli, b[at+4:r.endOffset]) {
			at++ // more records may follow the damaged bytes
			continue
		}

		payload := b[at+recordFrameBytes : r.endOffset]
		if _, err := paxos.DecodeRecord(payload, &r.Record, arena); err == nil {
			if _, mark := r.Mark(); !mark && len(r.Entries) == 0 {
				r.Span = paxos.Span{} // the record only says that its slots are chosen
			}
			r.Entries = nil
			r.batchFirstLSN = r.LSN - paxos.LSN(le.Uint32(b[at+16:]))
			all = append(all, r)
		}
		at = r.endOffset
	}

	return all
}

// dataDirContents describes a data directory that may have been damaged.
type dataDirContents struct {
	logRecords []storedLogRecord // in the order of the log, including the lost ones
	// lastRecordBySlot holds the last record that mentions each slot. Only that record is certain
	// to hold the chosen entry.
	lastRecordBySlot map[paxos.Slot]*storedLogRecord

	intactSnapshotSlot    paxos.Slot // the newest intact snapshot
	preDamageSnapshotSlot paxos.Slot // the newest snapshot before the damage
	peerSnapshotSlot      paxos.Slot // the newest snapshot from a peer; the log lacks its entries
	chosenPrefix          paxos.Slot // according to the intact records

	lostHeaders map[string]bool // the segments whose first block has changed

	logDamaged bool // a record or a segment's header is lost
	damaged    bool // the log or a snapshot is damaged
}

// contentsAfterDamage returns the contents of the disk after, which is the disk before with some
// damage. It looks at the device, not at the page cache.
func (w *World) contentsAfterDamage(before, after *memfs.Disk) *dataDirContents {
	c := &dataDirContents{
		lastRecordBySlot: map[paxos.Slot]*storedLogRecord{},
		lostHeaders:      map[string]bool{},
	}

	for _, name := range before.Names() {
		if !isLogFile(name) {
			continue
		}

		old := before.Stored(name)
		now := after.Stored(name)
		changed := func(lo, hi int) bool {
			return hi > len(now) || hi > len(old) || !bytes.Equal(old[lo:hi], now[lo:hi])
		}
		c.lostHeaders[name] = changed(0, diskBlockBytes)
		c.logDamaged = c.logDamaged || len(now) != len(old) || c.lostHeaders[name]

		for _, r := range w.parseLogSegment(name, old) {
			r.lost = changed(r.startOffset, r.endOffset)
			c.logRecords = append(c.logRecords, r)
			c.logDamaged = c.logDamaged || r.lost
		}
	}

	for i := range c.logRecords {
		r := &c.logRecords[i]
		for s := r.Span.Lo; s < r.Span.Hi; s++ {
			c.lastRecordBySlot[s] = r
		}
		if slot, ok := r.Mark(); ok {
			c.peerSnapshotSlot = max(c.peerSnapshotSlot, slot)
		}
		if !r.lost {
			c.chosenPrefix = max(c.chosenPrefix, r.Chosen)
		}
	}

	was := intactSnapshots(before)
	is := intactSnapshots(after)
	c.preDamageSnapshotSlot = slices.Max(was)
	c.intactSnapshotSlot = slices.Max(is)
	c.damaged = c.logDamaged || len(was) != len(is)
	return c
}

// highestStoredSlot returns the highest slot in the log on a machine's device, or 0.
func (w *World) highestStoredSlot(m *Machine) (highest paxos.Slot) {
	for slot := range w.contentsAfterDamage(m.disk, m.disk).lastRecordBySlot {
		highest = max(highest, slot)
	}
	return highest
}

// intactSnapshots returns 0 and the slots of the snapshots that pass their checksums.
func intactSnapshots(d *memfs.Disk) []paxos.Slot {
	d = d.Copy()
	d.DropCache()
	slots := []paxos.Slot{0}
	snapshots := disk.SnapshotsIn(d.Mount())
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

// A lostEntry is an entry that a node has lost and cannot do without. The zero value stands for the
// initial state of a user's machine.
type lostEntry struct {
	slot   paxos.Slot
	ballot paxos.Ballot // of the lost vote; 0 if the node had learned the entry without voting
}

// lostEntries returns the lost entries that no intact snapshot covers.
func (c *dataDirContents) lostEntries() (all []lostEntry) {
	for s := c.intactSnapshotSlot + 1; s <= max(c.preDamageSnapshotSlot, c.peerSnapshotSlot); s++ {
		if s <= c.peerSnapshotSlot || c.lastRecordBySlot[s] == nil {
			all = append(all, lostEntry{slot: s})
		}
	}
	for _, s := range slices.Sorted(maps.Keys(c.lastRecordBySlot)) {
		if r := c.lastRecordBySlot[s]; r.lost && s > max(c.intactSnapshotSlot, c.peerSnapshotSlot) {
			all = append(all, lostEntry{s, r.Ballot})
		}
	}
	return all
}

// canSupplyEntry reports whether the directory can supply an entry: in a snapshot, as a chosen
// entry, or as a vote at the same ballot.
func (c *dataDirContents) canSupplyEntry(n lostEntry) bool {
	if n.slot == 0 {
		return c.intactSnapshotSlot != 0
	}
	r := c.lastRecordBySlot[n.slot]
	return n.slot <= c.intactSnapshotSlot || (r != nil && !r.lost && n.slot > c.peerSnapshotSlot &&
		(n.slot <= c.chosenPrefix || r.Kind == paxos.Chosen || r.Ballot == n.ballot))
}
