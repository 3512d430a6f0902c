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
	scrubRest, onlyCopyScrubRest = 6 * time.Hour, time.Hour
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
func (k *scrubber) pause(usual time.Duration) paxos.Time {
	return paxos.Time(cmp.Or(k.storage.cfg.ScrubPause, usual))
}

func (k *scrubber) rest() paxos.Time {
	s := k.storage
	hasOnlyCopy := s.HasOnlyCopy != nil && s.HasOnlyCopy()
	if hasOnlyCopy || (s.SingleCopies != nil && s.SingleCopies() > 0) {
		return k.pause(onlyCopyScrubRest)
	}
	return k.pause(scrubRest)
}

func (k *scrubber) startIfDue() {
	switch now := k.storage.loopTurn.Now; {
	case k.readJob.Running():
	case k.storage.Repair.Active.Load():
		k.endPass()        // the repair replaces the files of this pass
		k.restingSince = 0 // the disk has shown damage, so check the new files too
	case now >= k.nextStepAt:
		if now >= k.restingSince+k.rest() {
			k.restingSince = 0
		}
		k.beginsPass = k.restingSince == 0 && k.logReader == nil
		k.checksHeaders = k.beginsPass || now >= k.headersDueAt
		if k.checksHeaders {
			k.headersDueAt = now + paxos.Time(headerCheckInterval)
		}
		k.storage.loopTurn.Start(&k.readJob)
	}
}

func (k *scrubber) checkHeadersSoon() { k.nextStepAt, k.headersDueAt = 0, 0 }

// checkHeaders finds files that are missing, truncated or replaced, and reads little of each.
func (k *scrubber) checkHeaders() error {
	s := k.storage
	// If a foreign file has replaced a snapshot, that snapshot is then reported as missing.
	_, _ = s.Files.SetAsideForeign() // the next check or snapshot tries again
	err := s.Log.CheckHeads()
	if err != nil || k.beginsPass { // a pass begins by reading the whole snapshots
		return err
	}
	return s.Files.CheckEnds()
}

// queueNewSnapshots adds the snapshots that were written or received since the last step.
func (k *scrubber) queueNewSnapshots() {
	current := k.storage.Files.Inventory()
	for _, slot := range current.Slots() {
		// The checkpoint of a machine on disk can replace the newest file under the same name.
		replaced := slot == current.Newest && current != k.lastInventory && !current.Pruned()
		if replaced || !k.lastInventory.Has(slot) {
			k.snapshotsLeft = append(k.snapshotsLeft, slot)
		}
	}
	k.lastInventory = current
}

func (k *scrubber) verifyNextChunk() {
	s := k.storage
	if k.beginsPass {
		k.endPass() // a new snapshot may be open
		k.logReader, k.lastInventory = s.Log.NewReader(), new(snapshot.Inventory)
		k.nextLSN = s.Log.First()
		k.lastLSN = s.Log.Status().Durable
	}
	if k.checksHeaders {
		k.damageErr = k.checkHeaders()
	}
	k.queueNewSnapshots()
	for left := scrubBytesPerStep; left > 0 && k.damageErr == nil; {
		var n int
		switch {
		case len(k.snapshotsLeft) > 0:
			n, k.damageErr = k.readSnapshot(left)
		case k.logReader != nil && k.nextLSN <= k.lastLSN:
			n, k.damageErr = k.readRecord()
		default:
			k.endPass()
			return
		}
		left -= n
	}
	if k.damageErr != nil {
		s.Log.NoteDamage(k.damageErr)
		k.endPass()
	}
}

func (k *scrubber) readSnapshot(most int) (n int, err error) {
	slot := k.snapshotsLeft[0]
	if k.snapshotReader == nil {
		k.snapshotReader, err = k.storage.Log.Snapshots().Open(uint64(slot))
	}
	// A snapshot that is no longer kept must not delay the check of its successor.
	if err == nil && k.storage.Files.Inventory().Has(slot) {
		var read int64
		if read, err = io.CopyN(io.Discard, k.snapshotReader, int64(most)); err == nil {
			return most, nil
		}
		n = int(read)
	}
	k.closeSnapshot()
	k.snapshotsLeft = k.snapshotsLeft[1:]
	// A snapshot that is removed while it is read looks damaged.
	if err == io.EOF || !k.storage.Files.Inventory().Has(slot) {
		return n, nil
	}
	return n, snapshot.MissingAsDamage(slot, err)
}

func (k *scrubber) readRecord() (n int, err error) {
	b, err := k.logReader.Read(k.nextLSN)
	k.nextLSN++
	if errors.Is(err, disk.ErrReleased) {
		k.nextLSN, err = k.storage.Log.First(), nil
	}
	return len(b) + entryOverheadBytes, err
}

func (k *scrubber) closeSnapshot() {
	if k.snapshotReader != nil {
		_ = k.snapshotReader.Close() // it was only read
		k.snapshotReader = nil
	}
}

func (k *scrubber) endPass() {
	k.closeSnapshot()
	k.logReader, k.snapshotsLeft = nil, nil
}

func (k *scrubber) onChunkVerified() error {
	k.storage.Repair.beginIfCorrupt(k.damageErr)
	switch now := k.storage.loopTurn.Now; {
	case k.damageErr != nil: // some files were not read, so repeat the pass without a rest
		k.restingSince, k.damageErr = 0, nil
		k.nextStepAt = now + k.pause(headerCheckInterval)
	case k.logReader != nil || len(k.snapshotsLeft) > 0:
		k.nextStepAt = now + scrubStepInterval
	default:
		k.restingSince = cmp.Or(k.restingSince, now)
		k.nextStepAt = min(now+k.pause(scrubPause), k.headersDueAt)
	}
	return nil
}
