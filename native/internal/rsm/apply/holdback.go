package apply

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// holdback delays the execution of certain chosen entries until the local log durably records that
// they are chosen, so that a restart cannot undo them. Most entries are executed at once, and after
// a restart a node may have to learn from its peers again that they were chosen. That is not
// acceptable for a command for which Codec.MustHold is true, such as a change of the access rules,
// because a restarted node serves local reads from its own state even if no peer is up.
//
// Entries that follow a delayed entry are delayed too. The event loop keeps voting and sending
// heartbeats in the meantime.
type holdback struct {
	replica   *recording.Replica
	isHeld    func(command []byte) bool
	steps     []*step      // oldest first
	commands  []paxos.Slot // the slot of the first held command in each unexecuted batch
	priorMeta paxos.Record // the snapshot metadata from before the delayed entries
}

// beforeDrain saves the replica's snapshot metadata (its checkpoint) before the replica outputs
// more chosen entries. If their execution is delayed, a snapshot of the earlier state can still be
// taken.
func (h *holdback) beforeDrain() {
	if len(h.steps) == 0 && h.replica.Prefix() > h.replica.AppliedTo() {
		h.replica.Checkpoint(&h.priorMeta)
	}
}

// checkpoint fills rec with the metadata for a snapshot, and reports whether it could. The snapshot
// ends just before the first entry whose execution is delayed. Such entries must not prevent
// snapshots: they wait for a log write, and on a full disk only a snapshot can free the space for
// that write.
func (h *holdback) checkpoint(rec *paxos.Record) bool {
	if len(h.steps) == 0 {
		return h.replica.Checkpoint(rec)
	}
	*rec = h.priorMeta // still valid: the replica has not made another checkpoint since
	return rec.Chosen != 0 && rec.Chosen == h.steps[0].first-1
}

// holdIfNeeded holds back a batch of chosen entries if it has to wait for a log write, and reports
// whether it did.
func (h *holdback) holdIfNeeded(s *step) bool {
	if i := slices.IndexFunc(s.entries, h.mustSurvive); i >= 0 {
		h.commands = append(h.commands, s.first+paxos.Slot(i))
		s.lsn = h.replica.WritePrefix()
	}
	if len(h.steps) == 0 && s.lsn <= h.replica.Durable() {
		return false
	}
	h.steps = append(h.steps, s)
	return true
}

func (h *holdback) mustSurvive(e paxos.Entry) bool {
	return e.Kind == paxos.Value && h.isHeld(e.Data)
}

// release appends to ready the delayed batches that need the log to be durable only up to lsn, and
// stops delaying them.
func (h *holdback) release(ready []*step, lsn paxos.LSN) []*step {
	n := 0
	for n < len(h.steps) && h.steps[n].lsn <= lsn {
		n++
	}
	ready = append(ready, h.steps[:n]...)
	h.steps = slices.Delete(h.steps, 0, n)
	return ready
}
