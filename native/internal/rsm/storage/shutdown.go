package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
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
	damageCheckJob base.Job
}

// BeforeStop checks the files once more, and then calls stop. If they are damaged, memory may hold
// the only copy of the state, so it first waits for the repair's snapshot.
func (s *Storage) BeforeStop(stop func()) {
	if s.shutdown != nil {
		return
	}
	if !s.replica.IsOpen() {
		stop()
		return
	}
	var heads, record error
	last := s.Log.Status().Durable
	s.shutdown = &pendingShutdown{stopNode: stop, requestedAt: s.loopTurn.Now,
		damageCheckJob: base.Job{Kind: base.DiskJob,
			Work: func() {
				heads = s.Log.CheckHeads()
				s.Log.NoteDamage(heads)
				_, record = s.Log.NewReader().Read(last)
			},
			Done: func() error {
				s.Repair.beginIfCorrupt(heads)
				s.Repair.onLogRecordVerified(last, record)
				return nil
			}}}
	s.loopTurn.Start(&s.shutdown.damageCheckJob)
}

// stopNodeIfDoneWaiting stops the node if nothing is left to wait for.
func (k *pendingShutdown) stopNodeIfDoneWaiting(s *Storage) {
	var limit paxos.Time
	if k.damageCheckJob.Running() {
		limit = shutdownCheckTimeout
	} else if !s.Repair.safeToRestart() {
		limit = shutdownSnapshotTimeout
	}
	if s.loopTurn.Now >= k.requestedAt+limit {
		k.stopNode()
	}
}
