package paxos

// Every record states the chosen prefix, so a busy node writes its prefix down at no cost. This
// file has the two cases that need a record of their own: no other record is coming, or the prefix
// moved because of a snapshot. Both are Chosen records without entries (see Record).

// WritePrefix makes sure that the log states the current chosen prefix, and returns the LSN that
// must be durable for a restart to recover that prefix. It adds a record only if no other record
// will carry the prefix; the next Drain hands it out.
//
// A chosen entry is never lost, but a node that restarts may have to learn again from its peers
// that the entry is chosen. Call WritePrefix before you stop a node, and before you act on an entry
// in a way that a restart must not undo. An idle replica writes its prefix down by itself after a
// few heartbeats.
func (r *Replica) WritePrefix() LSN {
	j := &r.journal
	if r.started && j.loggedPrefix < r.log.prefix && len(j.waiting) == 0 {
		j.writeMark(0)
	}
	return j.lsn
}

// writePrefixIfIdle runs at each heartbeat. It waits for a whole interval without records, because
// under load the next record carries the prefix and saves a sync.
func (r *Replica) writePrefixIfIdle() {
	if r.journal.idle {
		r.WritePrefix()
	}
	r.journal.idle = true
}

// writeInstall records that the prefix rests on a snapshot, unless the log itself states that
// prefix. The log may hold votes below the snapshot that were never chosen, and every later record
// states a prefix above them: without this record, a replay that lacks the snapshot would execute
// those votes.
//
// Start calls it too, because a node can crash after it has stored a snapshot and before this
// record is durable.
func (r *Replica) writeInstall() {
	if j, at := &r.journal, r.catchup.snapshotSlot; r.started && j.loggedPrefix < at {
		j.writeMark(at)
		j.loggedPrefix = at
	}
}

// writeMark makes a Chosen record without entries that requires the snapshot of the given slot, or
// no snapshot if the slot is 0. The caller has checked that there is room.
func (j *journal) writeMark(snapshot Slot) {
	j.lsn++
	j.add(Chosen, j.lsn).Span = Span{snapshot + 1, snapshot + 1}
}
