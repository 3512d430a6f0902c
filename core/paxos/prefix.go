package paxos

// Every log record includes the chosen prefix (the commit index), so a busy node persists it at no
// extra cost. This file handles the two cases that need a separate record: the node is idle, or a
// snapshot has advanced the prefix. Both use a Chosen record without entries (see [Record.Mark]).

// WritePrefix makes sure that the log records the current chosen prefix (the commit index). It
// returns the LSN that must be durable for a restart to recover that prefix. If no record is
// waiting to be written and the logged prefix is outdated, it adds a record, which the next Drain
// returns.
//
// A chosen entry is never lost, but a node that restarts may have to learn again from its peers
// that the entry is chosen. Call WritePrefix before you stop a node, and before you act on an entry
// in a way that a restart must not undo. An idle replica writes its prefix by itself after a few
// heartbeats.
func (r *Replica) WritePrefix() LSN {
	j := &r.journal
	if r.started && j.loggedChosenPrefix < r.log.chosenPrefix && len(j.pending) == 0 {
		j.writeChosenPrefix(0)
	}
	return j.lsn
}

// writeChosenPrefixIfIdle runs at each heartbeat, and logs the chosen prefix if no record was
// written since the previous heartbeat. Under load it does nothing, because the next record carries
// the prefix without an extra sync.
func (r *Replica) writeChosenPrefixIfIdle() {
	if r.journal.idleSinceHeartbeat {
		r.WritePrefix()
	}
	r.journal.idleSinceHeartbeat = true
}

// writeSnapshotInstallRecord logs that a snapshot was installed, so that the log cannot be replayed
// without that snapshot. Below the snapshot, the log may hold votes for values that were never
// chosen. Later records declare those slots chosen, so a replay without the snapshot would execute
// the wrong values. No record is needed if the logged prefix has already reached the snapshot's
// slot.
//
// Start also calls writeSnapshotInstallRecord, because a node can crash after it has stored a
// snapshot but before this record is durable.
func (r *Replica) writeSnapshotInstallRecord() {
	j := &r.journal
	at := r.catchup.snapshotSlot
	if r.started && j.loggedChosenPrefix < at {
		j.writeChosenPrefix(at)
		j.loggedChosenPrefix = at
	}
}

// writeChosenPrefix adds a Chosen record without entries. If snapshot is not 0, the record says
// that the log can be replayed further only with a snapshot that covers that slot. The caller has
// checked that there is space.
func (w *walBuffer) writeChosenPrefix(snapshot Slot) {
	w.lsn++
	rec := w.addRecord(Chosen, w.lsn)
	rec.Span = Span{snapshot + 1, snapshot + 1}
}
