package storage

import (
	"cmp"
	"errors"
	"io"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// The scrubber reads scrubBytesPerStep at a time, and then pauses for scrubStepInterval. The event
// loop runs at least that often, so no timer is needed.
const (
	scrubBytesPerStep = 2 << 20
	scrubStepInterval = base.StatusPeriod
)

const (
	// scrubPause is the pause before the first pass, and the longest that a new snapshot waits for
	// its check. The first pass can wait, because startup has just read most of the files.
	scrubPause = 10 * time.Second
	// headerCheckInterval is the time between two checks for missing files and damaged headers.
	headerCheckInterval = time.Minute
	// These are the rests between two full passes. Damage matters more if no peer could repair it.
	scrubRest         = 6 * time.Hour
	onlyCopyScrubRest = time.Hour
)

// scrubber rereads files from the device, as a restart would. It aims to find damage while the node
// still has all of the data in memory, and before a peer needs the file. Full passes are rare,
// because they would otherwise be nearly all the I/O of a quiet node. In between, it checks only
// the headers and each new snapshot.
type scrubber struct {
	storage      *Storage
	nextStepAt   paxos.Time
	headersDueAt paxos.Time
	restingSince paxos.Time // the end of the last pass, or 0 if one is due or running
	readJob      base.Job

	// The remaining fields belong to the background job while it runs.
	beginsPass       bool
	checksHeaders    bool
	logReader        *disk.Reader        // nil between two passes
	nextLSN, lastLSN uint64              // the next and the last record to read in this pass
	snapshotsLeft    []paxos.Slot        // the snapshots that are left to read
	lastInventory    *snapshot.Inventory // its snapshots have been read, or are in snapshotsLeft
	snapshotReader   *disk.SnapshotReader
	damageErr        error
}

func newScrubber(s *Storage) *scrubber {
	k := &scrubber{storage: s}
	k.nextStepAt = k.pause(scrubPause)
	k.readJob = base.Job{Kind: base.DiskJob, Work: k.verifyNextChunk, Done: k.onChunkVerified}
	return k
}

// pause returns the usual length of a pause, unless the configuration overrides it.
func (sc *scrubber) pause(usual time.Duration) paxos.Time {
	return paxos.Time(cmp.Or(sc.storage.cfg.ScrubPause, usual))
}

func (sc *scrubber) rest() paxos.Time {
	s := sc.storage
	hasOnlyCopy := s.HasOnlyCopy != nil && s.HasOnlyCopy()
	if hasOnlyCopy || (s.SingleCopies != nil && s.SingleCopies() > 0) {
		return sc.pause(onlyCopyScrubRest)
	}
	return sc.pause(scrubRest)
}

func (sc *scrubber) startIfDue() {
	if sc.readJob.Running() {
		return
	}

	now := sc.storage.loopTurn.Now
	switch {
	case sc.storage.Repair.Active.Load():
		sc.endPass()        // the repair replaces the files of this pass
		sc.restingSince = 0 // the disk has shown damage, so check the new files too
	case now >= sc.nextStepAt:
		if now >= sc.restingSince+sc.rest() {
			sc.restingSince = 0
		}
		sc.beginsPass = sc.restingSince == 0 && sc.logReader == nil
		sc.checksHeaders = sc.beginsPass || now >= sc.headersDueAt
		if sc.checksHeaders {
			sc.headersDueAt = now + paxos.Time(headerCheckInterval)
		}
		sc.storage.loopTurn.Start(&sc.readJob)
	}
}

func (sc *scrubber) checkHeadersSoon() {
	sc.nextStepAt = 0
	sc.headersDueAt = 0
}

// checkHeaders finds files that are missing, truncated or replaced, and reads little of each.
func (sc *scrubber) checkHeaders() error {
	s := sc.storage
	// If a foreign file has replaced a snapshot, that snapshot is then reported as missing.
	_, _ = s.Files.SetAsideForeign() // the next check or snapshot tries again
	err := s.Log.CheckHeads()
	if err != nil || sc.beginsPass { // a pass begins by reading the whole snapshots
		return err
	}
	return s.Files.CheckEnds()
}

// queueNewSnapshots adds the snapshots that were written or received since the last step.
func (sc *scrubber) queueNewSnapshots() {
	current := sc.storage.Files.Inventory()
	for _, slot := range current.Slots() {
		// The checkpoint of a machine on disk can replace the newest file under the same name.
		replaced := slot == current.Newest && current != sc.lastInventory && !current.Pruned()
		if replaced || !sc.lastInventory.Has(slot) {
			sc.snapshotsLeft = append(sc.snapshotsLeft, slot)
		}
	}
	sc.lastInventory = current
}

func (sc *scrubber) verifyNextChunk() {
	s := sc.storage
	if sc.beginsPass {
		sc.endPass() // a new snapshot may be open
		sc.logReader = s.Log.NewReader()
		sc.lastInventory = new(snapshot.Inventory)
		sc.nextLSN = s.Log.First()
		sc.lastLSN = s.Log.Status().Durable
	}

	if sc.checksHeaders {
		sc.damageErr = sc.checkHeaders()
	}

	sc.queueNewSnapshots()
	for left := scrubBytesPerStep; left > 0 && sc.damageErr == nil; {
		var n int
		switch {
		case len(sc.snapshotsLeft) > 0:
			n, sc.damageErr = sc.readSnapshot(left)
		case sc.logReader != nil && sc.nextLSN <= sc.lastLSN:
			n, sc.damageErr = sc.readRecord()
		default:
			sc.endPass()
			return
		}
		left -= n
	}

	if sc.damageErr != nil {
		s.Log.NoteDamage(sc.damageErr)
		sc.endPass()
	}
}

func (sc *scrubber) readSnapshot(most int) (n int, err error) {
	slot := sc.snapshotsLeft[0]
	if sc.snapshotReader == nil {
		sc.snapshotReader, err = sc.storage.Log.Snapshots().Open(uint64(slot))
	}
	// A snapshot that is no longer kept must not delay the check of its successor.
	if err == nil && sc.storage.Files.Inventory().Has(slot) {
		var read int64
		read, err = io.CopyN(io.Discard, sc.snapshotReader, int64(most))
		if err == nil {
			return most, nil
		}
		n = int(read)
	}

	sc.closeSnapshot()
	sc.snapshotsLeft = sc.snapshotsLeft[1:]
	// A snapshot that is removed while it is read looks damaged.
	if err == io.EOF || !sc.storage.Files.Inventory().Has(slot) {
		return n, nil
	}
	return n, snapshot.MissingAsDamage(slot, err)
}

func (sc *scrubber) readRecord() (n int, err error) {
	b, err := sc.logReader.Read(sc.nextLSN)
	sc.nextLSN++
	if errors.Is(err, disk.ErrReleased) {
		sc.nextLSN = sc.storage.Log.First()
		err = nil
	}
	return len(b) + entryOverheadBytes, err
}

func (sc *scrubber) closeSnapshot() {
	if sc.snapshotReader != nil {
		_ = sc.snapshotReader.Close() // it was only read
		sc.snapshotReader = nil
	}
}

func (sc *scrubber) endPass() {
	sc.closeSnapshot()
	sc.logReader = nil
	sc.snapshotsLeft = nil
}

func (sc *scrubber) onChunkVerified() error {
	sc.storage.Repair.beginIfCorrupt(sc.damageErr)

	now := sc.storage.loopTurn.Now
	switch {
	case sc.damageErr != nil: // some files were not read, so repeat the pass without a rest
		sc.restingSince = 0
		sc.damageErr = nil
		sc.nextStepAt = now + sc.pause(headerCheckInterval)
	case sc.logReader != nil || len(sc.snapshotsLeft) > 0:
		sc.nextStepAt = now + scrubStepInterval
	default:
		sc.restingSince = cmp.Or(sc.restingSince, now)
		sc.nextStepAt = min(now+sc.pause(scrubPause), sc.headersDueAt)
	}
	return nil
}
