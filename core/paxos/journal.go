package paxos

// A walBuffer builds the records of the write-ahead log. Votes for consecutive slots that are cast
// between two calls to Drain are merged into one record, up to the batch limits.
type walBuffer struct {
	lsn                   LSN // LSN of the newest record
	submittedLSN          LSN // LSN of the last record that Drain returned
	durableLSN            LSN
	pending               []Record // records for the next Drain, which fills in Chosen and Entries
	lastRecordBytes       int      // payload size of the last waiting record
	loggedChosenPrefix    Slot     // the chosen prefix stored in the last record
	deliveredSlot         Slot     // the last slot that Drain delivered
	segmentHeaderPromise  Ballot   // later records may have lower ballots
	idleSinceHeartbeat    bool     // Drain has returned no record since the last heartbeat
	hasIdentityRecord     bool
	identityRecordBuffers [2][]Entry // two buffers, as the caller may still use one
	activeIdentityBuffer  int        // index of the current buffer in identityRecordBuffers
	limits                Limits
	memberships           *membershipHistory
}

// maxBufferedWALRecords returns the maximum number of records that can wait for a Drain.
func maxBufferedWALRecords(l *Limits) int { return 2*(l.Window/l.BatchEntries) + 32 }

// init resets w to the journal of an empty log.
func (w *walBuffer) init(c *Config, all *membershipHistory) {
	*w = walBuffer{
		pending:               reuseSlice(w.pending, maxBufferedWALRecords(&c.Genesis.Limits))[:0],
		identityRecordBuffers: w.identityRecordBuffers,
		limits:                c.Genesis.Limits,
		memberships:           all,
	}

	for i := range w.identityRecordBuffers {
		e := reuseSlice(w.identityRecordBuffers[i], 1)
		e[0] = Entry{
			Kind: Configure,
			Data: c.appendNodeIdentity(reuseSlice(e[0].Data, maxNodeIdentityBytes)[:0]),
		}
		w.identityRecordBuffers[i] = e
	}
}

// incarnationFieldOffset is the offset of the incarnation in a Format record's payload, after the
// node ID.
const incarnationFieldOffset = 1

// diskIdentityAsEntries returns the single entry of a Format record, which holds this disk's
// identity.
func (w *walBuffer) diskIdentityAsEntries() []Entry {
	return w.identityRecordBuffers[w.activeIdentityBuffer]
}

// setIncarnation sets the incarnation that future Format records contain.
func (w *walBuffer) setIncarnation(life Life) {
	from := w.diskIdentityAsEntries()[0].Data
	to := w.identityRecordBuffers[1-w.activeIdentityBuffer][0].Data
	copy(to, from)
	byteOrder.PutUint16(to[incarnationFieldOffset:], uint16(life))
	w.activeIdentityBuffer = 1 - w.activeIdentityBuffer
}

func (w *walBuffer) full() bool { return len(w.pending) == cap(w.pending) }

// writeIdentityRecord adds a Format record with this disk's identity. It is the first record of
// every log, and is written again when the disk is assigned an incarnation. Later promises and
// votes follow it in the log, so they are not acknowledged until it is durable.
func (w *walBuffer) writeIdentityRecord() {
	w.hasIdentityRecord = true
	w.lsn++
	w.addRecord(Format, w.lsn)
}

// writePromise adds a Promised record. The caller has checked that there is space.
func (w *walBuffer) writePromise(b Ballot) {
	w.lsn++
	w.addRecord(Promised, w.lsn).Ballot = b
}

// lsnForVote returns the LSN of the record that will hold a vote for slot s at ballot b, or 0 if
// there is no space.
func (w *walBuffer) lsnForVote(b Ballot, s Slot, bytes int) LSN {
	if len(w.pending) == 0 && s <= w.loggedChosenPrefix+Slot(w.limits.Window) {
		return w.lsn + 1 // fast path: this is the first record since the last Drain
	}
	return w.lsnForSlot(Accepted, b, s, bytes)
}

// lsnForSlot returns the LSN of the record that will hold slot s. That is the last waiting record
// if s continues it, and otherwise a new record. It returns 0 if there is no space. A record of
// votes never spans two configurations.
func (w *walBuffer) lsnForSlot(k Kind, b Ballot, s Slot, bytes int) LSN {
	// Slot s takes the place of slot s - Window in the ring buffer. If no record says yet that the
	// older slot is chosen, reserve an extra record that says so. Otherwise Replay would have no
	// space for s.
	if s > w.loggedChosenPrefix+Slot(w.limits.Window) {
		if len(w.pending)+2 > cap(w.pending) {
			return 0
		}
		return w.lsn + 2
	}

	if n := len(w.pending); n > 0 {
		p := &w.pending[n-1]
		// Never extend a record that covers no slots. Such a record only states the chosen prefix
		// or that a snapshot was installed (see Record.Mark), and adding entries would erase that
		// meaning.
		if p.Kind == k && (k == Chosen || !w.memberships.configStartsAt(s)) && p.Ballot == b &&
			p.Span.Hi == s && p.Span.Lo < s &&
			p.Span.Len() < uint64(w.limits.BatchEntries) &&
			w.lastRecordBytes+bytes <= w.limits.BatchBytes {
			return p.LSN
		}
	}

	if w.full() {
		return 0
	}
	return w.lsn + 1
}

// addSlotToRecord adds slot s to the record with the given LSN, which must come from lsnForVote or
// lsnForSlot.
func (w *walBuffer) addSlotToRecord(k Kind, b Ballot, s Slot, bytes int, lsn LSN) {
	if lsn == w.lsn {
		w.extendLastRecord(1, bytes)
		return
	}

	if lsn == w.lsn+2 {
		w.loggedChosenPrefix = w.deliveredSlot
		w.addRecord(Chosen, w.lsn+1)
	}

	w.lsn = lsn
	p := w.addRecord(k, lsn)
	p.Ballot = b
	p.Span = Span{s, s + 1}
	w.lastRecordBytes = bytes
}

// entriesFittingLastRecord returns the leading entries that still fit in the last waiting record,
// and their total size. The entries are for the slots starting at s, which must directly follow
// that record and belong to the same configuration.
func (w *walBuffer) entriesFittingLastRecord(s Slot, entries []Entry) (taken []Entry, bytes int) {
	p := &w.pending[len(w.pending)-1]
	inBatch := w.limits.BatchEntries - int(p.Span.Len())
	inWindow := int(w.loggedChosenPrefix + Slot(w.limits.Window) + 1 - s)
	slotsLeft := min(inBatch, inWindow)
	if len(entries) > slotsLeft {
		entries = entries[:slotsLeft]
	}

	spaceLeft := w.limits.BatchBytes - w.lastRecordBytes
	for i := range entries {
		more := bytes + len(entries[i].Data)
		if more > spaceLeft {
			return entries[:i], bytes
		}
		bytes = more
	}
	return entries, bytes
}

// extendLastRecord adds the next n slots, with the given total payload size, to the last waiting
// record.
func (w *walBuffer) extendLastRecord(n, bytes int) {
	w.pending[len(w.pending)-1].Span.Hi += Slot(n)
	w.lastRecordBytes += bytes
}

// addRecord appends a record that covers no slots yet. The caller has checked that there is space.
func (w *walBuffer) addRecord(k Kind, lsn LSN) *Record {
	n := len(w.pending)
	w.pending = w.pending[:n+1]
	p := &w.pending[n]
	p.Kind = k
	p.LSN = lsn
	p.Ballot = 0
	p.Span = Span{}
	return p
}

// Replay restores one record from this node's log. Call it before Start, for each record in the
// order in which they were written. After each call, you must call Drain, execute Output.Chosen and
// call Applied. The replica treats every replayed record as durable, so sync the log first: a
// process that was killed may have left records that a power failure could still erase.
//
// A driver that can tell which records a damaged disk has lost may instead rebuild the log slot by
// slot, from records with LSN 0. It passes a Format record with the log's last LSN and the promise,
// then the snapshot, then the chosen entries in Chosen records, and then the latest vote of each
// undecided slot, in the order of their ballots. A lost vote is passed as an Unreadable record.
//
// Replay returns an error if the log belongs to another replica, is damaged, or depends on a
// snapshot that has not been replayed (ErrSnapshotNeeded). After an error, the replica must not be
// started. Replay does not retain rec, and it invalidates the previous Output.
func (r *Replica) Replay(rec *Record) error {
	j := &r.journal
	switch {
	case r.started:
		return errReplayAfterStart
	case rec.Kind == Snapshot && j.hasIdentityRecord:
		return r.Installed(rec)
	case rec.LSN <= j.lsn && rec.LSN != 0 && rec.Kind != Format: // a header may repeat an LSN
		return errLSNOutOfOrder
	case rec.Kind != Format && !j.hasIdentityRecord:
		return errNoIdentityRecord
	}

	if err := r.replayRecord(rec); err != nil {
		return err
	}

	j.lsn = max(j.lsn, rec.LSN)
	j.submittedLSN = j.lsn
	j.durableLSN = j.lsn
	r.log.submittedLSN = j.lsn
	r.outbox.Persisted(j.lsn)

	if rec.Kind == Chosen && len(rec.Entries) > 0 {
		// Advance the chosen prefix over these entries even if rec.Chosen is lower. When several
		// records are written together, only the last states the new prefix, and a crash may have
		// lost it. The slots would then count as undecided, yet the node could not vote in them.
		return r.replayChosenPrefix(max(rec.Chosen, rec.Span.Hi-1))
	}
	return r.replayChosenPrefix(rec.Chosen)
}

func (r *Replica) replayRecord(rec *Record) error {
	switch rec.Kind {
	case Format:
		return r.replayDiskIdentityRecord(rec)
	case Promised:
		return r.acceptor.Restore(rec)
	case Chosen:
		if snapshot, _ := rec.Mark(); snapshot > r.log.chosenPrefix {
			// The node installed a snapshot at this point in the log, but Replay was not given it.
			// Going on would treat the logged votes below the snapshot as chosen, although other
			// values may have been chosen there.
			return ErrSnapshotNeeded
		}
		if len(rec.Entries) == 0 {
			return nil
		}
		return r.replayEntries(rec)
	case Accepted:
		return r.replayEntries(rec)
	case Unreadable:
		return r.replayLostVotesRecord(rec)
	}
	return errWrongRecordKind
}

// replayDiskIdentityRecord checks that the log belongs to this replica. It restores the disk's
// incarnation and, if the record is a segment header, the promise.
func (r *Replica) replayDiskIdentityRecord(rec *Record) error {
	j := &r.journal
	if len(rec.Entries) != 1 {
		return errLogIdentityMismatch
	}

	const after = incarnationFieldOffset + 2
	own := j.diskIdentityAsEntries()[0].Data
	data := rec.Entries[0].Data
	if len(data) != len(own) ||
		string(data[:incarnationFieldOffset]) != string(own[:incarnationFieldOffset]) ||
		string(data[after:]) != string(own[after:]) {
		return errLogIdentityMismatch
	}

	life := Life(byteOrder.Uint16(data[incarnationFieldOffset:]))
	switch {
	case life < r.config.Life:
		return errLogIdentityMismatch
	case life > r.incarnation: // the disk was assigned an incarnation after it was created
		r.setIncarnation(life)
	}

	j.segmentHeaderPromise = max(j.segmentHeaderPromise, rec.Ballot)
	j.hasIdentityRecord = true
	return nil
}

// replayEntries restores the entries of rec to their slots. It skips slots that the state machine
// has already executed, but still restores the promise that their votes imply.
func (r *Replica) replayEntries(rec *Record) error {
	m := Message{Span: rec.Span, Entries: rec.Entries}
	if !r.log.limits.hasValidEntryPerSlot(&m) {
		return errRecordSpanMismatch
	}

	if rec.Kind == Accepted {
		if rec.Ballot == 0 || rec.Ballot < r.acceptor.promised {
			return errRecordBallotOrder
		}
		// A vote implies a promise, which may have no record of its own. Without this, the node
		// could accept a lower ballot after the restart (B-06).
		r.acceptor.promise(rec.Ballot, rec.LSN)
		r.acceptor.votedBallot = max(r.acceptor.votedBallot, rec.Ballot)
	}

	for i := range rec.Entries {
		s := rec.Span.Lo + Slot(i)
		e := &rec.Entries[i]
		b := rec.Ballot
		if rec.Kind == Chosen {
			b = Certain
		}
		if s > r.log.lastReleasedSlot && !r.log.put(s, b, 0, e) {
			return errOutputNotDrained
		}
	}
	return nil
}

// replayChosenPrefix advances the chosen prefix to slot to. It returns ErrSnapshotNeeded if the log
// lacks any entry up to that slot.
func (r *Replica) replayChosenPrefix(to Slot) error {
	for s := r.log.chosenPrefix + 1; s <= to; s++ {
		if r.log.headerForSlot(s) == nil {
			return ErrSnapshotNeeded
		}
	}

	// Advance the chosen prefix only after checking every slot. A gap means that a snapshot covered
	// these slots, so even the votes before the gap may not have been chosen.
	for s := r.log.chosenPrefix + 1; s <= to; s++ {
		if e := r.log.entry(s); e.Kind == Configure {
			r.applyConfiguration(s, e)
		}
		r.log.chosenPrefix = s
	}

	r.journal.loggedChosenPrefix = max(r.journal.loggedChosenPrefix, to)
	return nil
}
