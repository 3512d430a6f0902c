package paxos

import "errors"

// witnessDiskSuffix is the suffix of a witness's disk ID. It lets a configuration identify its
// witnesses without a change to the configuration format.
const witnessDiskSuffix = "\x00witness"

// WitnessDisk returns a disk ID for a witness. Call it with a new random number whenever the
// witness starts with empty storage.
func WitnessDisk(random uint64) (d DiskID) {
	byteOrder.PutUint64(d[:], random)
	copy(d[8:], witnessDiskSuffix)
	return d
}

// IsWitness reports whether d was created by WitnessDisk.
func (d DiskID) IsWitness() bool { return string(d[8:]) == witnessDiskSuffix }

// Witnesses returns the voters that are witnesses rather than full replicas.
func (m *Members) Witnesses() (set NodeSet) {
	for all := m.voters; all != 0; all = all.rest() {
		if n := all.first(); m.disks[n].IsWitness() {
			set = set.With(n)
		}
	}
	return set
}

// validWitnesses reports whether m has either no witness, or one witness with both quorum sizes set
// to two, which implies one or two replicas. In that case every chosen value is stored on a
// replica, and a replica can catch up from the witness alone.
func (m *Members) validWitnesses() bool {
	n := m.Witnesses().Len()
	return n == 0 || n == 1 && m.prepareQuorum == 2 && m.acceptQuorum == 2
}

// WitnessStorage is the ordered table in which a witness keeps its state. Row s holds the Accepted
// record of the latest vote in slot s. Row 0 holds five 8-byte numbers: the promised ballot, the
// highest ballot voted at, the chosen prefix, the slot below which votes have been deleted, and the
// total size of the other rows.
type WitnessStorage interface {
	// Next returns the first row whose key is at least s, or nil if there is none. The row is valid
	// until the next call.
	Next(s Slot) (at Slot, row []byte)
	// Put stores a copy of row under key s. A nil row deletes the key.
	Put(s Slot, row []byte)
}

// A Witness is a standalone Acceptor that provides the third vote for two replicas. They contact it
// only while one of them does not respond. It has no timers and no state machine, and does not know
// the configuration. It learns how far the log is chosen (the chosen prefix), but not which values
// were chosen.
//
// Votes in chosen slots are dropped from memory but stay in storage, so that a replica that was
// away can catch up. The oldest are deleted when they exceed a size limit. That is safe, because
// the witness's promise counts only for a candidate that already knows every slot up to the
// witness's chosen prefix (B-33).
//
// The caller must make the writes of each Step durable atomically, before it sends any reply from
// that Step or a later one. Replies carry no incarnation number (Message.Life). The receiving
// program must fill in the incarnation that a configuration assigns to the witness's disk, and drop
// the reply if no configuration lists that disk.
type Witness struct {
	acceptor  Acceptor
	storage   WitnessStorage
	keepBytes int
	bytes     int // total size of the votes in storage

	// The following fields affect only liveness, and are not stored. With them, the witness tells
	// one replica that the other is leading or campaigning. Two replicas that cannot reach each
	// other would otherwise keep deposing each other.
	activeReplica NodeID     // the replica that most recently led or campaigned
	status        peerStatus // whether that replica is a leader or a candidate
	activeAt      Time

	// Each replica has its own entry, or one replica's requests could suppress every answer to the
	// other's.
	reports [MaxNodes]sentReport

	row, data []byte
	entry     [1]Entry
}

// sentReport describes the last Prepare or Fetch that the witness answered with entries. Replicas
// repeat their requests at every heartbeat, and answering each one would fill a slow link with
// duplicates.
type sentReport struct {
	ballot          Ballot
	from            Slot
	sentAt, backoff Time
}

// due reports whether the entries that m requests should be sent now. If so, it schedules the
// earliest time at which they may be sent again.
func (r *sentReport) due(now, election Time, m *Message) bool {
	switch {
	case r.ballot != m.Ballot || r.from != m.Span.Lo || now < r.sentAt:
		*r = sentReport{m.Ballot, m.Span.Lo, now, election / 2}
	case now-r.sentAt < r.backoff:
		return false
	default:
		r.sentAt, r.backoff = now, min(2*r.backoff, 2*election)
	}
	return true
}

const witnessHeadBytes = 5 * 8

var errWitnessRow = errors.New("paxos: witness: a row in storage is damaged")

// OpenWitness loads a witness from storage, or creates a new one if storage is empty. The witness
// keeps at most keepBytes of votes, but never deletes a vote in an undecided slot.
//
// keepBytes should be at least 4 × Limits.WindowBytes. With less, a replica that restarts may need
// votes that the witness has deleted, even if the replica was up to date. It must then wait for the
// other replica.
func OpenWitness(limits Limits, keepBytes int, storage WitnessStorage) (*Witness, error) {
	w := &Witness{storage: storage, keepBytes: keepBytes}
	a := &w.acceptor
	if err := a.Renew(0, 0, limits); err != nil {
		return nil, err
	}
	at, head := storage.Next(0)
	if head == nil {
		return w, nil
	}
	if at != 0 || len(head) != witnessHeadBytes {
		return nil, errWitnessRow
	}
	a.promise(Ballot(byteOrder.Uint64(head)), 0)
	a.highestVoted = Ballot(byteOrder.Uint64(head[8:]))
	a.log.forgetUpTo(Slot(byteOrder.Uint64(head[16:])))
	a.firstAvailable, w.bytes = Slot(byteOrder.Uint64(head[24:])), int(byteOrder.Uint64(head[32:]))
	a.log.replaying = true
	for s, b := w.nextVote(a.log.prefix + 1); s != Forever; s, b = w.nextVote(s + 1) {
		if b == 0 || !a.log.put(s, b, 0, &w.entry[0]) {
			return nil, errWitnessRow
		}
	}
	a.log.replaying = false
	return w, nil
}

// nextVote reads the first stored vote at or after slot from into w.entry, and returns its slot and
// ballot. The slot is Forever if there is no such vote, and the ballot is 0 if the row is damaged.
func (w *Witness) nextVote(from Slot) (s Slot, b Ballot) {
	s, row := w.storage.Next(from)
	if row == nil {
		return Forever, 0
	}
	var rec Record
	if _, err := DecodeRecord(row, &rec, w.entry[:]); err != nil || len(rec.Entries) != 1 {
		return s, 0
	}
	return s, rec.Ballot
}

// Promised returns the highest ballot promised.
func (w *Witness) Promised() Ballot { return w.acceptor.promised }

// AppendState appends a canonical encoding of the witness's state that is not kept in storage.
func (w *Witness) AppendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(w.activeReplica), uint64(w.status), uint64(w.activeAt))
	for n, r := range w.reports {
		if r != (sentReport{}) {
			dst = appendWords(dst, uint64(n), uint64(r.ballot), uint64(r.from), uint64(r.sentAt),
				uint64(r.backoff))
		}
	}
	return append(dst, MaxNodes) // ends the list
}

// Step processes a message from a replica whose election timeout is election, and calls send for
// each reply. A reply is valid only during that call. Safety does not depend on now being correct.
func (w *Witness) Step(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	if m.From >= MaxNodes || m.Kind.isReply() || m.Chosen > Forever/2 {
		return
	}
	a.node = m.To
	if m.Chosen > a.log.prefix {
		w.advancePrefix(m.Chosen)
	}
	if m.Kind == Beat {
		w.onHeartbeat(now, election, m, send)
	}
	var out Message
	switch {
	case m.Kind == Fetch:
		if w.reports[m.From].due(now, election, m) {
			w.onFetch(m, send)
		}
	case m.Kind == Chosen || m.Ballot == 0 || m.Ballot.Node() != m.From ||
		m.Ballot.Life() != m.Life:
		// The message is not a request, or its sender does not own the ballot.
	case m.Ballot < a.promised:
		// A higher ballot has been promised. Voting or confirming a read would break that promise.
		a.Nack(m, &out)
		send(&out)
	case m.Kind == Prepare:
		w.onPrepare(now, election, m, send)
	default:
		w.activeReplica, w.status, w.activeAt = m.From, followsLeader|leaderExpected, now
		w.onLeader(m, send)
	}
}

// advancePrefix records that all slots up to prefix are chosen, and drops their votes from memory.
// prefix may be any distance ahead.
func (w *Witness) advancePrefix(prefix Slot) {
	g := w.acceptor.log
	g.forgetUpTo(prefix)
	// Release the memory of the deleted slots. Both payload buffers would otherwise grow to their
	// full size, and a witness has little memory.
	for i := range g.cells {
		if g.cells[i].slot == 0 {
			g.entries[i] = Entry{}
		}
	}
	g.shrinkBuffers()
	w.save()
}

// save deletes the oldest votes if they exceed the size limit, and writes row 0.
//
// It is called before every reply that counts toward a quorum, even if nothing has changed. The
// write stops an outdated instance from replying: a Cloudflare Durable Object finds out that a
// newer instance has replaced it only when it uses its storage.
func (w *Witness) save() {
	a := &w.acceptor
	for w.bytes > w.keepBytes {
		s, row := w.storage.Next(a.firstAvailable)
		if row == nil || s > a.log.prefix {
			break
		}
		w.bytes, a.firstAvailable = w.bytes-len(row), s+1
		w.storage.Put(s, nil)
	}
	w.row = appendWords(w.row[:0], uint64(a.promised), uint64(a.highestVoted), uint64(a.log.prefix),
		uint64(a.firstAvailable), uint64(w.bytes))
	w.storage.Put(0, w.row)
}

// onHeartbeat replies to a heartbeat. The reply's Span.Lo is the first slot whose vote has not been
// deleted. A sender that still needs earlier slots could not win an election with this witness. The
// reply then says that the witness does not hear the sender, which keeps the sender from starting
// an election.
func (w *Witness) onHeartbeat(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	out := Message{
		Kind: Beat, From: m.To, To: m.From, Span: Span{a.firstAvailable, a.firstAvailable},
	}
	if m.Chosen+1 >= a.firstAvailable {
		out.Chosen, out.Round = a.log.prefix, 1<<(hearsShift+m.From)
	}
	if ago := now - w.activeAt; m.From != w.activeReplica && ago >= 0 && ago < election/4*3 {
		out.Round |= uint64(w.status)
	}
	send(&out)
}

// onPrepare promises the ballot of m, and reports the witness's votes up to roughly the size of one
// batch. The candidate sends another Prepare for the rest.
func (w *Witness) onPrepare(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	var out Message
	// Ignore a candidate that is too far behind to catch up from this witness. It could not lead,
	// and would only depose the replica that can.
	if m.Chosen+1 < a.firstAvailable || !a.Prepare(m, &out) {
		return
	}
	if m.Chosen == a.log.prefix {
		w.activeReplica, w.status, w.activeAt = m.From, leaderExpected, now
	}
	w.save()
	if out.Span.Len() > 0 && a.log.highestSlot >= m.Span.Lo &&
		!w.reports[m.From].due(now, election, m) {
		return
	}
	for bytes := 0; ; a.Report(m, out.Span.Hi, &out) {
		send(&out)
		bytes += dataBytes(out.Entries)
		if out.Span.Len() == 0 || out.Span.Hi == m.Span.Hi || bytes >= a.log.limits.BatchBytes {
			return
		}
	}
}

// onLeader replies to an Accept, Read or heartbeat whose ballot is at least the promised one.
func (w *Witness) onLeader(m *Message, send func(*Message)) {
	a := &w.acceptor
	var out Message
	switch m.Kind {
	case Read:
		a.promise(m.Ballot, 0)
		m.initReply(ReadOK, 0, &out)
		out.VBallot, out.Round = a.promised, m.Round
	case Accept, Beat: // also acknowledge on a heartbeat, in case an earlier reply was lost
		if m.Kind == Accept && a.Accept(m, &out) {
			w.storeVotes(m)
		}
		m.initReply(Accepted, 0, &out)
		out.Span = Span{a.log.prefix + 1, a.acceptedThrough(a.log.prefix, Forever, m.Ballot) + 1}
		if m.Kind == Beat && out.Span.Len() == 0 {
			return
		}
		if out.Span.Hi <= a.log.highestSlot && a.log.nearlyFull() {
			out.Round = witnessFull
		}
	default:
		return
	}
	w.save()
	send(&out)
}

// storeVotes writes to storage the entries of m that the acceptor has accepted.
func (w *Witness) storeVotes(m *Message) {
	for i := range m.Entries {
		s := m.Span.Lo + Slot(i)
		if !w.acceptor.acceptedAt(s, m.Ballot) {
			continue
		}
		w.row = AppendRecord(w.row[:0], &Record{Kind: Accepted, Ballot: m.Ballot,
			Span: Span{s, s + 1}, Entries: m.Entries[i : i+1]})
		at, old := w.storage.Next(s)
		if at != s {
			old = nil
		}
		if string(old) != string(w.row) {
			w.bytes += len(w.row) - len(old)
			w.storage.Put(s, w.row)
		}
	}
}

// onFetch sends the witness's votes in chosen slots, in a Promise message with ballot 0.
// Replica.onWitnessVotes derives the chosen entries from them.
func (w *Witness) onFetch(m *Message, send func(*Message)) {
	a := &w.acceptor
	lo, end := m.Span.Lo, min(m.Span.Hi, a.log.prefix+1)
	// Do not reply about deleted votes. The replica would conclude that the witness never voted
	// there, and could treat its own outdated vote as chosen.
	if lo < a.firstAvailable || lo >= end {
		return
	}
	out := Message{Kind: Promise, From: m.To, To: m.From, Echo: m.Life, Chosen: a.log.prefix,
		Entries: a.reportBuffer[:0]}
	w.data = w.data[:0]
	s, b := w.nextVote(lo)
	for n := 0; s < end && s == lo+Slot(n) && b != 0 && n < len(a.reportBuffer); n++ {
		e, at := w.entry[0], len(w.data)
		if n > 0 && (b != out.VBallot || at+len(e.Data) > a.log.limits.BatchBytes) {
			break
		}
		w.data = append(w.data, e.Data...)
		e.Data = w.data[at:]
		out.VBallot, out.Entries = b, append(out.Entries, e)
		s, b = w.nextVote(s + 1)
	}
	out.Span = Span{lo, min(s, end)}
	send(&out)
}
