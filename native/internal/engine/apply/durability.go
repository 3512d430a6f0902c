package apply

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// logSyncWaitQueue delays the execution of certain chosen entries until the local log durably
// records that they are chosen, so that a restart cannot undo them. Most entries are executed at
// once, and after a restart a node may have to learn from its peers again that they were chosen.
// That is not acceptable for a command for which Codec.MustHold is true, such as a change of the
// access rules, because a restarted node serves local reads from its own state even if no peer is
// up. On a full disk, such a command and all later ones therefore wait until there is space.
//
// Entries that follow a delayed entry are delayed too. The event loop keeps voting and sending
// heartbeats in the meantime.
type logSyncWaitQueue struct {
	core              *recording.Core
	commandNeedsSync  func(command []byte) bool
	heldTasks         []*applyTask // oldest first
	heldCommandSlots  []paxos.Slot // the slot of the first held command in each unexecuted batch
	savedSnapshotMeta paxos.Record // the snapshot metadata from before the delayed entries
}

// saveSnapshotMeta saves the core's snapshot metadata (its checkpoint) before the core
// outputs more chosen entries. If their execution is delayed, a snapshot of the earlier state can
// still be taken.
func (q *logSyncWaitQueue) saveSnapshotMeta() {
	if len(q.heldTasks) == 0 && q.core.Prefix() > q.core.AppliedTo() {
		q.core.Checkpoint(&q.savedSnapshotMeta)
	}
}

// fillSnapshotMeta fills rec with the metadata for a snapshot, and reports whether it could. The
// snapshot ends just before the first entry whose execution is delayed. Such entries must not
// prevent snapshots: they wait for a log write, and on a full disk only a snapshot can free the
// space for that write.
func (q *logSyncWaitQueue) fillSnapshotMeta(rec *paxos.Record) bool {
	if len(q.heldTasks) == 0 {
		return q.core.Checkpoint(rec)
	}
	*rec = q.savedSnapshotMeta // still valid: the core has not made another checkpoint since
	return rec.Chosen != 0 && rec.Chosen == q.heldTasks[0].firstSlot-1
}

// holdUntilDurable holds back a batch of chosen entries if it has to wait for a log write, and
// reports whether it did.
func (q *logSyncWaitQueue) holdUntilDurable(s *applyTask) bool {
	if i := slices.IndexFunc(s.entries, q.entryNeedsSync); i >= 0 {
		q.heldCommandSlots = append(q.heldCommandSlots, s.firstSlot+paxos.Slot(i))
		s.requiredLSN = q.core.WritePrefix()
	}
	if len(q.heldTasks) == 0 && s.requiredLSN <= q.core.Durable() {
		return false
	}
	q.heldTasks = append(q.heldTasks, s)
	return true
}

func (q *logSyncWaitQueue) entryNeedsSync(e paxos.Entry) bool {
	return e.Kind == paxos.Value && q.commandNeedsSync(e.Data)
}

// releaseTasksUpToLSN appends to ready the delayed batches that need the log to be durable only up
// to lsn, and stops delaying them.
func (q *logSyncWaitQueue) releaseTasksUpToLSN(ready []*applyTask, lsn paxos.LSN) []*applyTask {
	n := 0
	for n < len(q.heldTasks) && q.heldTasks[n].requiredLSN <= lsn {
		n++
	}
	ready = append(ready, q.heldTasks[:n]...)
	q.heldTasks = slices.Delete(q.heldTasks, 0, n)
	return ready
}
