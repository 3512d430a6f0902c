package paxos

import "errors"

// Snapshots allow a node to delete the beginning of its log. The replica handles only the slot
// numbers and configurations. The program that embeds it stores the state machine's data, and sends
// that data to any peer that requests deleted slots (see Output.Supply).

// Header stores in rec the Format record that you must write at the start of each new log segment.
// The record holds the disk's identity, its incarnation and the current promise. Without it,
// deleting an old segment could delete the only record of the promise (B-05).
//
// The record's LSN is that of the last record that Drain returned, which suits a new segment. If
// you put the header in front of existing records instead, set its LSN to the highest one that you
// delete, because Replay needs higher LSNs after it. Pass the header to Replay first, then the
// snapshot, and then the other records. rec.Entries is valid until the next call.
func (r *Replica) Header(rec *Record) {
	*rec = Record{
		Kind:    Format,
		LSN:     r.journal.submittedLSN,
		Ballot:  r.Promised(),
		Entries: r.journal.diskIdentityAsEntries(),
	}
}

// Checkpoint stores in rec the metadata for a snapshot of the state machine's current state. The
// record holds the last slot returned in Output.Chosen and the configurations of the following
// slots, and can be installed on any node. Checkpoint returns false if no slot has been returned
// yet, or if you have not called Applied for all of them. rec.Entries is valid until the next call.
func (r *Replica) Checkpoint(rec *Record) bool {
	at := r.deliveredSlot
	// If a delivered slot has not been applied, the record would claim a slot that the state
	// machine's data does not include.
	if at == 0 || r.appliedSlot != at {
		return false
	}

	r.snapshotEntry[0].Data = r.memberships.appendTo(r.snapshotEntry[0].Data[:0], at)
	*rec = Record{Kind: Snapshot, Span: Span{1, at + 1}, Chosen: at, Entries: r.snapshotEntry[:]}
	return true
}

// Snapshotted tells the replica that a durable snapshot covers all slots up to and including to.
// You may then delete the log records that mention no later slot, provided that the log begins
// with a [Replica.Header] that you took after them. From then on, the replica's Promise messages
// tell candidates that it can send those slots only as a snapshot.
func (r *Replica) Snapshotted(to Slot) {
	r.acceptor.firstRetainedSlot = max(r.acceptor.firstRetainedSlot, min(to, r.deliveredSlot)+1)
}

var errBadSnapshotRecord = errors.New(
	"paxos: snapshot: not a Snapshot record, or an inconsistent one")

// Installed tells the replica that a durable snapshot replaces the state machine's state. rec
// describes the snapshot, and comes from Checkpoint on a node of the same cluster. The replica
// drops all entries up to the snapshot's slot, and keeps the later ones (B-34). This node's
// commands in the dropped slots get the outcome Unknown. The replica records the installation in
// the log, and from then on Replay needs this snapshot or a newer one.
//
// A snapshot from a peer may be delayed or repeated. If rec.Chosen does not exceed
// [Replica.Prefix], Installed does nothing and returns nil. The state machine must not load such a
// snapshot, because the replica will not return the later entries again (B-37). So take these
// steps:
//
//  1. Ignore the snapshot unless it comes from this cluster, rec.Chosen exceeds Prefix, and
//     [Replica.Durable] is not 0.
//  2. Store it durably, unless a newer snapshot is stored by then. Keep the log.
//  3. Call Drain, and carry out the output. Stop if rec.Chosen no longer exceeds Prefix.
//  4. With no input since that Drain, call Installed. Load the snapshot into the state machine.
//
// Before Start, call Installed after the log's first record or header and before the other records,
// or pass rec to Replay at that point. Installed does not retain rec, and changes nothing if it
// returns an error.
func (r *Replica) Installed(rec *Record) error {
	at := rec.Chosen
	if rec.Kind != Snapshot || at == 0 || rec.Span != (Span{1, at + 1}) || len(rec.Entries) != 1 {
		return errBadSnapshotRecord
	}

	next := membershipHistory{activationDelay: r.memberships.activationDelay}
	if err := next.decode(rec.Entries[0].Data, at); err != nil {
		return err
	}

	// An older snapshot must not move the replica backward, or it would execute slots again under
	// outdated configurations (B-37).
	if at <= r.log.chosenPrefix {
		return nil
	}
	if len(r.journal.pending) > 0 {
		return errOutputNotDrained
	}

	r.proposals.markOutcomesUnknownThrough(at)
	r.memberships = next
	r.log.discardAsChosenThrough(at)
	r.deliveredSlot = at
	r.appliedSlot = at
	r.journal.deliveredSlot = at
	r.acceptor.firstRetainedSlot = max(r.acceptor.firstRetainedSlot, at+1)
	r.catchup.snapshotSlot = at

	r.writeSnapshotInstallRecord()
	r.updateMembership()
	r.advanceChosenPrefix(at)
	return nil
}
