package storage

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// The limits on how long a node delays its shutdown: for the last check, which a stalled disk never
// answers, and for the snapshot that damage makes necessary.
const (
	lastCheckLimit    = paxos.Time(time.Second)
	lastSnapshotLimit = paxos.Time(30 * time.Second)
)

// shutdown is a request to stop that waits until the files are fit for a restart.
type shutdown struct {
	stop  func()
	began paxos.Time
	check base.Job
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
	s.shutdown = &shutdown{stop: stop, began: s.turn.Now, check: base.Job{Kind: base.DiskJob,
		Work: func() {
			heads = s.Log.CheckHeads()
			s.Log.NoteDamage(heads)
			_, record = s.Log.NewReader().Read(last)
		},
		Done: func() error {
			s.Repair.beginIfDamage(heads)
			s.Repair.noteRecord(last, record)
			return nil
		}}}
	s.turn.Start(&s.shutdown.check)
}

// stopIfReady stops the node if nothing is left to wait for.
func (k *shutdown) stopIfReady(s *Storage) {
	var limit paxos.Time
	if k.check.Running() {
		limit = lastCheckLimit
	} else if !s.Repair.safeToRestart() {
		limit = lastSnapshotLimit
	}
	if s.turn.Now >= k.began+limit {
		k.stop()
	}
}
