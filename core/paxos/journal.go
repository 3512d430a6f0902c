package paxos

// A journal makes the records. What happens between two Drains and lies side by side becomes one
// record, up to the size of a batch.
type journal struct {
	lsn           LSN // of the last record made
	sealed        LSN // of the last record handed out
	durable       LSN
	waiting       []Record // made and not handed out; Chosen and Entries are still missing
	bytes         int      // of payload in the last record that waits
	loggedPrefix  Slot     // the chosen prefix that the last record states
	delivered     Slot     // as of the last Drain
	floor         Ballot   // the promise in a segment's header; later records may state less
	idle          bool     // no record was handed out since the last heartbeat
	formatted     bool
	format        [2][]Entry // the identity of this disk; two, because one may be lent
	currentFormat int        // which of the two is valid
	limits        Limits
	eras          *eras
}

// maxWaiting returns how many records may wait for a Drain.
func maxWaiting(l *Limits) int { return 2*(l.Window/l.BatchEntries) + 32 }

// init makes j the journal of an empty log.
func (j *journal) init(c *Config, all *eras) {
	*j = journal{
		waiting: reuse(j.waiting, maxWaiting(&c.Genesis.Limits))[:0],
		format:  j.format,
		limits:  c.Genesis.Limits,
		eras:    all,
	}
	for i := range j.format {
		e := reuse(j.format[i], 1)
		e[0] = Entry{Kind: Configure, Data: c.format(reuse(e[0].Data, maxFormatBytes)[:0])}
		j.format[i] = e
	}
}

// formatLife is where a Format record says the life, after the node.
const formatLife = 1

// formatEntries returns the entry of a Format record: the identity of this disk.
func (j *journal) formatEntries() []Entry { return j.format[j.currentFormat] }

// setIncarnation makes life the one that Format records state from now on.
func (j *journal) setIncarnation(life Life) {
	from, to := j.formatEntries()[0].Data, j.format[1-j.currentFormat][0].Data
	copy(to, from)
	order.PutUint16(to[formatLife:], uint16(life))
	j.currentFormat = 1 - j.currentFormat
}

func (j *journal) full() bool { return len(j.waiting) == cap(j.waiting) }

// writeFormat makes the record of this disk's identity: the first record of all, and another when
// the disk is given a life. Everything that this node says from then on waits for it.
func (j *journal) writeFormat() {
	j.formatted = true
	j.lsn++
	j.add(Format, j.lsn)
}

// writePromise makes the record of a promise. The caller saw that there is room.
func (j *journal) writePromise(b Ballot) {
	j.lsn++
	j.add(Promised, j.lsn).Ballot = b
}

// nextLSN returns the LSN of the record that will have slot s, accepted at ballot b.
func (j *journal) nextLSN(b Ballot, s Slot, bytes int) LSN {
	if len(j.waiting) == 0 && s <= j.loggedPrefix+Slot(j.limits.Window) {
		return j.lsn + 1 // a new record, and no other before it
	}
	return j.recordFor(Accepted, b, s, bytes)
}

// recordFor returns the LSN of the record for slot s: the last record if s continues it, else a new
// one; 0 if there is no room.
//
// Slot s takes the place in memory of slot s - α. If no record says yet that s - α is chosen, one
// that does goes first: else Replay would have no room for s.
//
// No record of votes crosses the boundary of a configuration.
func (j *journal) recordFor(k Kind, b Ballot, s Slot, bytes int) LSN {
	if s > j.loggedPrefix+Slot(j.limits.Window) {
		if len(j.waiting)+2 > cap(j.waiting) {
			return 0
		}
		return j.lsn + 2
	}
	if n := len(j.waiting); n > 0 {
		p := &j.waiting[n-1]
		// A record with an empty span is a mark, which entries would turn into an ordinary record.
		if p.Kind == k && (k == Chosen || !j.eras.starts(s)) && p.Ballot == b && p.Span.Hi == s &&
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

// put adds slot s to the record of this LSN, which nextLSN or recordFor returned.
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

// fitting returns the entries from the front that the last record has room for, and their bytes.
// They are for the slots from s on, which follow the record's in its configuration.
func (j *journal) fitting(s Slot, entries []Entry) (taken []Entry, bytes int) {
	p := &j.waiting[len(j.waiting)-1]
	room := min(j.limits.BatchEntries-int(p.Span.Len()),
		int(j.loggedPrefix+Slot(j.limits.Window)+1-s))
	if len(entries) > room {
		entries = entries[:room]
	}
	most := j.limits.BatchBytes - j.bytes
	for i := range entries {
		more := bytes + len(entries[i].Data)
		if more > most {
			return entries[:i], bytes
		}
		bytes = more
	}
	return entries, bytes
}

// extend adds n slots of so many bytes, which follow, to the last record.
func (j *journal) extend(n, bytes int) {
	j.waiting[len(j.waiting)-1].Span.Hi += Slot(n)
	j.bytes += bytes
}

// add adds a record that names no slot yet. The caller saw that there is room.
func (j *journal) add(k Kind, lsn LSN) *Record {
	n := len(j.waiting)
	j.waiting = j.waiting[:n+1]
	p := &j.waiting[n]
	p.Kind, p.LSN, p.Ballot, p.Span = k, lsn, 0, Span{}
	return p
}

// Replay takes back one record of this node's log, in the order of writing, before Start. After
// each call the driver drains, executes what Output.Chosen hands out, and calls Applied. An error
// says that the log is not this replica's, or not whole, or that it depends on a snapshot that was
// not replayed before it (ErrSnapshotNeeded); the replica must not be started then. rec is borrowed
// until Replay returns, what was drained before only until Replay is called.
func (r *Replica) Replay(rec *Record) error {
	j := &r.journal
	switch {
	case r.started:
		return errStarted
	case rec.Kind == Snapshot && j.formatted:
		return r.Installed(rec)
	case rec.LSN <= j.lsn && rec.Kind != Format: // a header stands before records as old as it
		return errLSN
	case rec.Kind != Format && !j.formatted:
		return errNoFormat
	}
	if err := r.replay(rec); err != nil {
		return err
	}
	j.lsn = max(j.lsn, rec.LSN)
	j.sealed, j.durable, r.log.sealed = j.lsn, j.lsn, j.lsn
	r.outbox.Persisted(j.lsn)
	if rec.Kind == Chosen && len(rec.Entries) > 0 {
		// Only the last record of a Drain states the new prefix, and a crash may have lost it.
		// These entries would then stay above the prefix, where the node cannot vote on them.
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
			// The votes that the log holds up to that slot may have lost.
			return ErrSnapshotNeeded
		}
		if len(rec.Entries) == 0 {
			return nil
		}
		return r.replayEntries(rec)
	case Accepted:
		return r.replayEntries(rec)
	}
	return errRecordKind
}

// replayFormat sees that the log is this replica's, and takes back the life that its disk was given
// and, from a segment's header, the promise.
func (r *Replica) replayFormat(rec *Record) error {
	j := &r.journal
	if len(rec.Entries) != 1 {
		return errFormat
	}
	const after = formatLife + 2
	own, data := j.formatEntries()[0].Data, rec.Entries[0].Data
	if len(data) != len(own) || string(data[:formatLife]) != string(own[:formatLife]) ||
		string(data[after:]) != string(own[after:]) {
		return errFormat
	}
	switch life := Life(order.Uint16(data[formatLife:])); {
	case life < r.config.Life:
		return errFormat
	case life > r.incarnation: // a header may say what only a later record gave
		r.setIncarnation(life)
	}
	j.floor = max(j.floor, rec.Ballot)
	j.formatted = true
	return nil
}

// replayEntries puts the entries back into their slots. Of those that the state machine has
// already, only the promise matters.
func (r *Replica) replayEntries(rec *Record) error {
	m := Message{Span: rec.Span, Entries: rec.Entries}
	if !r.log.limits.fillsSpan(&m) {
		return errRecordSpan
	}
	if rec.Kind == Accepted {
		if rec.Ballot == 0 || rec.Ballot < r.acceptor.promised {
			return errRecordOrder
		}
		r.acceptor.promise(rec.Ballot, rec.LSN)
		r.acceptor.voted = max(r.acceptor.voted, rec.Ballot)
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

// replayPrefix moves the prefix to what a record says, if the log has every entry up to there.
func (r *Replica) replayPrefix(to Slot) error {
	for s := r.log.prefix + 1; s <= to; s++ {
		if r.log.cell(s) == nil {
			return ErrSnapshotNeeded
		}
	}
	// Only now does the prefix move: a gap means that a snapshot covered these slots, so the votes
	// before the gap need not be chosen either.
	for s := r.log.prefix + 1; s <= to; s++ {
		if e := r.log.entry(s); e.Kind == Configure {
			r.applyConfiguration(s, e)
		}
		r.log.prefix = s
	}
	r.journal.loggedPrefix = max(r.journal.loggedPrefix, to)
	return nil
}
