package paxos

// A journal builds the records of the write-ahead log. Votes for consecutive slots that are cast
// between two calls to Drain are merged into one record, up to the batch limits.
type journal struct {
	lsn           LSN // LSN of the newest record
	sealedLSN     LSN // LSN of the last record that Drain returned
	durable       LSN
	waiting       []Record // records for the next Drain, which fills in Chosen and Entries
	bytes         int      // payload size of the last waiting record
	loggedPrefix  Slot     // the chosen prefix stored in the last record
	delivered     Slot     // the last slot that Drain delivered
	headerPromise Ballot   // the promise in a segment header; later records may have lower ballots
	idle          bool     // Drain has returned no record since the last heartbeat
	formatted     bool
	format        [2][]Entry // this disk's identity; two buffers, as the caller may still use one
	currentFormat int        // index of the current buffer in format
	limits        Limits
	eras          *eras
}

// maxWaitingRecords returns the maximum number of records that can wait for a Drain.
func maxWaitingRecords(l *Limits) int { return 2*(l.Window/l.BatchEntries) + 32 }

// init resets j to the journal of an empty log.
func (j *journal) init(c *Config, all *eras) {
	*j = journal{
		waiting: reuseSlice(j.waiting, maxWaitingRecords(&c.Genesis.Limits))[:0],
		format:  j.format,
		limits:  c.Genesis.Limits,
		eras:    all,
	}
	for i := range j.format {
		e := reuseSlice(j.format[i], 1)
		e[0] = Entry{
			Kind: Configure, Data: c.appendFormat(reuseSlice(e[0].Data, maxFormatBytes)[:0]),
		}
		j.format[i] = e
	}
}

// incarnationOffset is the offset of the incarnation in a Format record's payload, after the node
// ID.
const incarnationOffset = 1

// formatEntries returns the single entry of a Format record, which holds this disk's identity.
func (j *journal) formatEntries() []Entry { return j.format[j.currentFormat] }

// setIncarnation sets the incarnation that future Format records contain.
func (j *journal) setIncarnation(life Life) {
	from, to := j.formatEntries()[0].Data, j.format[1-j.currentFormat][0].Data
	copy(to, from)
	byteOrder.PutUint16(to[incarnationOffset:], uint16(life))
	j.currentFormat = 1 - j.currentFormat
}

func (j *journal) full() bool { return len(j.waiting) == cap(j.waiting) }

// writeFormat adds a Format record with this disk's identity. It is the first record of every log,
// and is written again when the disk is assigned an incarnation. Later promises and votes follow it
// in the log, so they are not acknowledged until it is durable.
func (j *journal) writeFormat() {
	j.formatted = true
	j.lsn++
	j.add(Format, j.lsn)
}

// writePromise adds a Promised record. The caller has checked that there is space.
func (j *journal) writePromise(b Ballot) {
	j.lsn++
	j.add(Promised, j.lsn).Ballot = b
}

// nextLSN returns the LSN of the record that will hold a vote for slot s at ballot b, or 0 if there
// is no space.
func (j *journal) nextLSN(b Ballot, s Slot, bytes int) LSN {
	if len(j.waiting) == 0 && s <= j.loggedPrefix+Slot(j.limits.Window) {
		return j.lsn + 1 // fast path: this is the first record since the last Drain
	}
	return j.recordFor(Accepted, b, s, bytes)
}

// recordFor returns the LSN of the record that will hold slot s. That is the last waiting record if
// s continues it, and otherwise a new record. It returns 0 if there is no space. A record of votes
// never spans two configurations.
func (j *journal) recordFor(k Kind, b Ballot, s Slot, bytes int) LSN {
	// Slot s takes the place of slot s - Window in the ring buffer. If no record says yet that the
	// older slot is chosen, reserve an extra record that says so. Otherwise Replay would have no
	// space for s.
	if s > j.loggedPrefix+Slot(j.limits.Window) {
		if len(j.waiting)+2 > cap(j.waiting) {
			return 0
		}
		return j.lsn + 2
	}
	if n := len(j.waiting); n > 0 {
		p := &j.waiting[n-1]
		// Never extend a record that covers no slots. Such a record only states the chosen prefix
		// or that a snapshot was installed (see Record.Mark), and adding entries would erase that
		// meaning.
		if p.Kind == k && (k == Chosen || !j.eras.startsAt(s)) && p.Ballot == b && p.Span.Hi == s &&
			p.Span.Lo < s &&
			p.Span.Len() < uint64(j.limits.BatchEntries) && j.bytes+bytes <= j.limits.BatchBytes {
			return p.LSN
		}
	}
	if j.full() {
		return 0
	}
	return j.lsn + 1
}

// put adds slot s to the record with the given LSN, which must come from nextLSN or recordFor.
func (j *journal) put(k Kind, b Ballot, s Slot, bytes int, lsn LSN) {
	if lsn == j.lsn {
		j.extend(1, bytes)
		return
	}
	if lsn == j.lsn+2 {
		j.loggedPrefix = j.delivered
		j.add(Chosen, j.lsn+1)
	}
	j.lsn = lsn
	p := j.add(k, lsn)
	p.Ballot, p.Span, j.bytes = b, Span{s, s + 1}, bytes
}

// entriesThatFit returns the leading entries that still fit in the last waiting record, and their
// total size. The entries are for the slots starting at s, which must directly follow that record
// and belong to the same configuration.
func (j *journal) entriesThatFit(s Slot, entries []Entry) (taken []Entry, bytes int) {
	p := &j.waiting[len(j.waiting)-1]
	slotsLeft := min(j.limits.BatchEntries-int(p.Span.Len()),
		int(j.loggedPrefix+Slot(j.limits.Window)+1-s))
	if len(entries) > slotsLeft {
		entries = entries[:slotsLeft]
	}
	spaceLeft := j.limits.BatchBytes - j.bytes
	for i := range entries {
		more := bytes + len(entries[i].Data)
		if more > spaceLeft {
			return entries[:i], bytes
		}
		bytes = more
	}
	return entries, bytes
}

// extend adds the next n slots, with the given total payload size, to the last waiting record.
func (j *journal) extend(n, bytes int) {
	j.waiting[len(j.waiting)-1].Span.Hi += Slot(n)
	j.bytes += bytes
}

// add appends a record that covers no slots yet. The caller has checked that there is space.
func (j *journal) add(k Kind, lsn LSN) *Record {
	n := len(j.waiting)
	j.waiting = j.waiting[:n+1]
	p := &j.waiting[n]
	p.Kind, p.LSN, p.Ballot, p.Span = k, lsn, 0, Span{}
	return p
}

// Replay restores one record from this node's log. Call it before Start, for each record in the
// order in which they were written. After each call, you must call Drain, execute Output.Chosen and
// call Applied.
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
		return errStarted
	case rec.Kind == Snapshot && j.formatted:
		return r.Installed(rec)
	case rec.LSN <= j.lsn && rec.LSN != 0 && rec.Kind != Format: // a header may repeat an LSN
		return errLSN
	case rec.Kind != Format && !j.formatted:
		return errNoFormat
	}
	if err := r.replay(rec); err != nil {
		return err
	}
	j.lsn = max(j.lsn, rec.LSN)
	j.sealedLSN, j.durable, r.log.sealedLSN = j.lsn, j.lsn, j.lsn
	r.outbox.Persisted(j.lsn)
	if rec.Kind == Chosen && len(rec.Entries) > 0 {
		// Advance the chosen prefix over these entries even if rec.Chosen is lower. When several
		// records are written together, only the last states the new prefix, and a crash may have
		// lost it. The slots would then count as undecided, yet the node could not vote in them.
		return r.replayPrefix(max(rec.Chosen, rec.Span.Hi-1))
	}
	return r.replayPrefix(rec.Chosen)
}

func (r *Replica) replay(rec *Record) error {
	switch rec.Kind {
	case Format:
		return r.replayFormat(rec)
	case Promised:
		return r.acceptor.Restore(rec)
	case Chosen:
		if snapshot, _ := rec.Mark(); snapshot > r.log.prefix {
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
		return r.replayUnreadable(rec)
	}
	return errRecordKind
}

// replayFormat checks that the log belongs to this replica. It restores the disk's incarnation and,
// if the record is a segment header, the promise.
func (r *Replica) replayFormat(rec *Record) error {
	j := &r.journal
	if len(rec.Entries) != 1 {
		return errFormat
	}
	const after = incarnationOffset + 2
	own, data := j.formatEntries()[0].Data, rec.Entries[0].Data
	if len(data) != len(own) ||
		string(data[:incarnationOffset]) != string(own[:incarnationOffset]) ||
		string(data[after:]) != string(own[after:]) {
		return errFormat
	}
	switch life := Life(byteOrder.Uint16(data[incarnationOffset:])); {
	case life < r.config.Life:
		return errFormat
	case life > r.incarnation: // the disk was assigned an incarnation after it was created
		r.setIncarnation(life)
	}
	j.headerPromise = max(j.headerPromise, rec.Ballot)
	j.formatted = true
	return nil
}

// replayEntries restores the entries of rec to their slots. It skips slots that the state machine
// has already executed, but still restores the promise that their votes imply.
func (r *Replica) replayEntries(rec *Record) error {
	m := Message{Span: rec.Span, Entries: rec.Entries}
	if !r.log.limits.fillsSpan(&m) {
		return errRecordSpan
	}
	if rec.Kind == Accepted {
		if rec.Ballot == 0 || rec.Ballot < r.acceptor.promised {
			return errRecordOrder
		}
		// A vote implies a promise, which may have no record of its own. Without this, the node
		// could accept a lower ballot after the restart (B-06).
		r.acceptor.promise(rec.Ballot, rec.LSN)
		r.acceptor.highestVoted = max(r.acceptor.highestVoted, rec.Ballot)
	}
	for i := range rec.Entries {
		s, e := rec.Span.Lo+Slot(i), &rec.Entries[i]
		b := rec.Ballot
		if rec.Kind == Chosen {
			b = Certain
		}
		if s > r.log.base && !r.log.put(s, b, 0, e) {
			return errDrain
		}
	}
	return nil
}

// replayPrefix advances the chosen prefix to slot to. It returns ErrSnapshotNeeded if the log lacks
// any entry up to that slot.
func (r *Replica) replayPrefix(to Slot) error {
	for s := r.log.prefix + 1; s <= to; s++ {
		if r.log.cell(s) == nil {
			return ErrSnapshotNeeded
		}
	}
	// Advance the chosen prefix only after checking every slot. A gap means that a snapshot covered
	// these slots, so even the votes before the gap may not have been chosen.
	for s := r.log.prefix + 1; s <= to; s++ {
		if e := r.log.entry(s); e.Kind == Configure {
			r.applyConfiguration(s, e)
		}
		r.log.prefix = s
	}
	r.journal.loggedPrefix = max(r.journal.loggedPrefix, to)
	return nil
}
