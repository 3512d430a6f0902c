package apply

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// Export is like Freeze, but the snapshot includes the data of a machine on disk.
func (q *Queue) Export(after paxos.Slot, frozen func(*snapshot.State)) bool {
	if q.Disk == nil {
		return q.Freeze(after, frozen)
	}
	return q.FreezeWith(q.Disk.Export, after, frozen)
}

// Commit ends the batch of a machine on disk. Replay and Flush leave the batch open, so that a
// replay does not need a transaction for each record, and their caller must call Commit.
func (q *Queue) Commit() error {
	if q.Disk == nil {
		return nil
	}
	return q.Disk.Commit()
}

// commitStateMachineWrites commits the entries of the given tasks of the running job. If that
// fails, it withdraws their results, so that no client is answered.
func (q *Queue) commitStateMachineWrites(tasks []*applyTask) error {
	err := q.Commit()
	for i := len(tasks) - 1; err != nil && i >= 0 && tasks[i].run == nil; i-- {
		tasks[i].results = tasks[i].results[:0]
	}
	return err
}
