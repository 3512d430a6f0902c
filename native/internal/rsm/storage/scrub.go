package storage

import (
	"errors"
	"io"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// The scrubber reads scrubBytes at a time, and then pauses for scrubStep. The event loop runs at
// least that often, so no timer is needed.
const (
	scrubBytes = 2 << 20
	scrubStep  = base.StatusPeriod
)

// scrubber continuously rereads all files from the device, as a restart would. It aims to find
// damage while the node still has all of the data in memory, and before a peer needs the file.
type scrubber struct {
	s          *Storage
	nextStepAt paxos.Time // of the next step
	job        base.Job

	// The remaining fields belong to the background job while it runs.
	log       *disk.Reader // nil between two passes
	lsn, last uint64       // the next and the last record to read in this pass
	snapshots []paxos.Slot // the snapshots that are left to read in this pass
	snapshot  *disk.SnapshotReader
	damage    error
}

func newScrubber(s *Storage) *scrubber {
	// Startup has just read most of the files, so delay the first pass.
	k := &scrubber{s: s, nextStepAt: paxos.Time(min(s.cfg.ScrubPause, 10*time.Second))}
	k.job = base.Job{Kind: base.DiskJob, Work: k.step, Done: k.finishJob}
	return k
}

func (k *scrubber) startIfDue() {
	switch {
	case k.job.Running():
	case k.s.Repair.Active.Load():
		k.endPass() // the repair replaces the files of this pass
	case k.s.turn.Now >= k.nextStepAt:
		k.s.turn.Start(&k.job)
	}
}

func (k *scrubber) step() {
	s := k.s
	if k.log == nil {
		k.log, k.snapshots = s.Log.NewReader(), s.Files.Inventory().Slots()
		k.lsn, k.last, k.damage = s.Log.First(), s.Log.Status().Durable, s.Log.CheckHeads()
	}
	for left := scrubBytes; left > 0 && k.damage == nil; {
		var n int
		switch {
		case len(k.snapshots) > 0:
			n, k.damage = k.readSnapshot(left)
		case k.lsn <= k.last:
			n, k.damage = k.readRecord()
		default:
			k.endPass()
			return
		}
		left -= n
	}
	if k.damage != nil {
		s.Log.NoteDamage(k.damage)
		k.endPass()
	}
}

func (k *scrubber) readSnapshot(most int) (n int, err error) {
	slot := k.snapshots[0]
	if k.snapshot == nil {
		k.snapshot, err = k.s.Log.Snapshots().Open(uint64(slot))
	}
	if err == nil {
		var read int64
		if read, err = io.CopyN(io.Discard, k.snapshot, int64(most)); err == nil {
			return most, nil
		}
		n = int(read)
	}
	k.closeSnapshot()
	k.snapshots = k.snapshots[1:]
	// A snapshot that is removed while it is read looks damaged.
	if err == io.EOF || !k.s.Files.Inventory().Has(slot) {
		return n, nil
	}
	return n, snapshot.MissingAsDamage(slot, err)
}

func (k *scrubber) readRecord() (n int, err error) {
	b, err := k.log.Read(k.lsn)
	if k.lsn++; errors.Is(err, disk.ErrReleased) {
		k.lsn, err = k.s.Log.First(), nil
	}
	return len(b) + entryOverhead, err
}

func (k *scrubber) closeSnapshot() {
	if k.snapshot != nil {
		_ = k.snapshot.Close() // it was only read
		k.snapshot = nil
	}
}

func (k *scrubber) endPass() {
	k.closeSnapshot()
	k.log = nil
}

func (k *scrubber) finishJob() error {
	k.s.Repair.beginIfDamage(k.damage)
	if k.nextStepAt, k.damage = k.s.turn.Now+scrubStep, nil; k.log == nil {
		k.nextStepAt = k.s.turn.Now + paxos.Time(k.s.cfg.ScrubPause)
	}
	return nil
}
