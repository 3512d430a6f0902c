package storage

import (
	"errors"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// The limits on how long a node delays its shutdown: for the last check, which a stalled disk never
// answers, and for the snapshot that damage makes necessary.
const (
	shutdownCheckTimeout    = paxos.Time(time.Second)
	shutdownSnapshotTimeout = paxos.Time(30 * time.Second)
)

// pendingShutdown is a request to stop that waits until the files are fit for a restart.
type pendingShutdown struct {
	stopNode       func()
	requestedAt    paxos.Time
	checkStarted   bool
	damageCheckJob base.Job
}

// checksDirectory reports whether the last check is due or in progress. p may be nil.
func (p *pendingShutdown) checksDirectory() bool {
	return p != nil && (!p.checkStarted || p.damageCheckJob.Running())
}

// BeforeStop checks the files once more, and then calls stop. If they are damaged, memory may hold
// the only copy of the state, so it first waits for the repair's snapshot.
func (s *Storage) BeforeStop(stop func()) {
	if s.shutdown != nil {
		return
	}
	if !s.core.IsOpen() {
		stop()
		return
	}
	s.shutdown = &pendingShutdown{stopNode: stop, requestedAt: s.loopTurn.Now}
}

// startLastCheck checks that a restart would find the directory, the log and the newest snapshot.
func (p *pendingShutdown) startLastCheck(s *Storage) {
	var files error
	directory := s.newDirectoryCheck(true)
	p.checkStarted = true
	p.damageCheckJob = base.Job{
		Kind: base.DiskJob,
		Work: func() {
			directory.run()
			if directory.loss != nil {
				return
			}
			// A harmless error from one check must not hide the damage that another has found.
			files = errors.Join(s.Log.CheckHeads(), s.Files.CheckNewest(), s.checkSegmentEnds())
			s.Log.NoteDamage(files)
		},
		Done: func() error {
			directory.finish()
			s.Snapshots.pausedUntil = 0 // this is the last chance, whatever has failed before
			failure := s.Journal.failure.Load()
			if needsRepair(files) {
				s.restartCheck.restarting = false
				s.Repair.beginAgain(files)
			} else if failure != nil && !s.restartCheck.restarting {
				// This quick check is not enough for a failed log, but a snapshot may succeed.
				s.Repair.beginAgain(*failure)
			}
			return nil
		},
	}

	s.loopTurn.Start(&p.damageCheckJob)
}

// checkSegmentEnds reads the last record of each log file, which an outdated copy would lack.
func (s *Storage) checkSegmentEnds() error {
	r := s.Log.NewReader()
	_, err := r.Read(s.Log.Status().Durable)
	for _, segment := range s.Log.Segments()[1:] {
		if !needsRepair(err) {
			_, err = r.Read(segment.First - 1)
		}
	}
	return err
}

// stopNodeIfDoneWaiting stops the node if nothing is left to wait for.
func (p *pendingShutdown) stopNodeIfDoneWaiting(s *Storage) {
	// Two checks of the directory must not overlap, or the older result could come last. Likewise,
	// a segment that was started before the damage must not be taken for its replacement.
	rolling := s.Journal.writeJob.Running() && s.Journal.startingSegment
	if !p.checkStarted && !s.Space.measureJob.Running() && !rolling {
		p.startLastCheck(s)
	}

	var limit paxos.Time
	switch {
	case p.checksDirectory():
		limit = shutdownCheckTimeout
		// A slow check proves nothing, so wait for it if the data may depend on its result.
		if s.Repair.Active.Load() || (s.HasOnlyCopy != nil && s.HasOnlyCopy()) {
			limit = shutdownSnapshotTimeout
		}
	case !s.lacksDirectory() && !s.restartCheck.restarting && !s.Repair.safeToRestart():
		limit = shutdownSnapshotTimeout
	}

	if s.loopTurn.Now >= p.requestedAt+limit {
		p.stopNode()
	}
}
