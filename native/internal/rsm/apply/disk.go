package apply

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// Export is like Freeze, but the snapshot includes the data of a machine on disk.
func (q *Queue) Export(after paxos.Slot, frozen func(*snapshot.State)) bool {
	if q.Disk == nil {
		return q.Freeze(after, frozen)
	}
	return q.freeze(q.Disk.Export, after, frozen)
}

// Commit ends the batch of a machine on disk. Replay and Flush leave the batch open, so that a
// replay does not need a transaction for each record, and their caller must call Commit.
func (q *Queue) Commit() error {
	if q.Disk == nil {
		return nil
	}
	return q.Disk.Commit()
}

// commitSteps commits the entries of the given steps of the running job. If that fails, it
// withdraws their results, so that no client is answered.
func (q *Queue) commitSteps(steps []*step) error {
	err := q.Commit()
	for i := len(steps) - 1; err != nil && i >= 0 && steps[i].work == nil; i-- {
		steps[i].results = steps[i].results[:0]
	}
	return err
}
