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

// These are the pauses before the first pass and between two passes, unless Config.ScrubPause is
// set. The first pass can wait, because startup has just read most of the files.
const (
	firstScrubPause = 10 * time.Second
	scrubPause      = time.Minute
)

// scrubber continuously rereads all files from the device, as a restart would. It aims to find
// damage while the node still has all of the data in memory, and before a peer needs the file.
type scrubber struct {
	storage    *Storage
	nextStepAt paxos.Time // of the next step
	readJob    base.Job

	// The remaining fields belong to the background job while it runs.
	logReader        *disk.Reader // nil between two passes
	nextLSN, lastLSN uint64       // the next and the last record to read in this pass
	snapshotsLeft    []paxos.Slot // the snapshots that are left to read in this pass
	snapshotReader   *disk.SnapshotReader
	damageErr        error
}

func newScrubber(s *Storage) *scrubber {
	k := &scrubber{storage: s, nextStepAt: paxos.Time(cmp.Or(s.cfg.ScrubPause, firstScrubPause))}
	k.readJob = base.Job{Kind: base.DiskJob, Work: k.verifyNextChunk, Done: k.onChunkVerified}
	return k
}

func (k *scrubber) startIfDue() {
	switch {
	case k.readJob.Running():
	case k.storage.Repair.Active.Load():
		k.endPass() // the repair replaces the files of this pass
	case k.storage.loopTurn.Now >= k.nextStepAt:
		k.storage.loopTurn.Start(&k.readJob)
	}
}

func (k *scrubber) verifyNextChunk() {
	s := k.storage
	if k.logReader == nil {
		// If a foreign file has replaced a snapshot, the pass then reports that as missing.
		_, _ = s.Files.SetAsideForeign() // the next pass or snapshot tries again
		k.logReader, k.snapshotsLeft = s.Log.NewReader(), s.Files.Inventory().Slots()
		k.nextLSN = s.Log.First()
		k.lastLSN = s.Log.Status().Durable
		k.damageErr = s.Log.CheckHeads()
	}
	for left := scrubBytesPerStep; left > 0 && k.damageErr == nil; {
		var n int
		switch {
		case len(k.snapshotsLeft) > 0:
			n, k.damageErr = k.readSnapshot(left)
		case k.nextLSN <= k.lastLSN:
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
	if err == nil {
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
	if k.nextLSN++; errors.Is(err, disk.ErrReleased) {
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
	k.logReader = nil
}

func (k *scrubber) onChunkVerified() error {
	k.storage.Repair.beginIfCorrupt(k.damageErr)
	k.nextStepAt, k.damageErr = k.storage.loopTurn.Now+scrubStepInterval, nil
	if k.logReader == nil {
		pause := cmp.Or(k.storage.cfg.ScrubPause, scrubPause)
		k.nextStepAt = k.storage.loopTurn.Now + paxos.Time(pause)
	}
	return nil
}
