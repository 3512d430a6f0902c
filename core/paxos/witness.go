package paxos

import "errors"

// witnessDiskIDSuffix is the suffix of a witness's disk ID. It lets a configuration identify its
// witnesses without a change to the configuration format.
const witnessDiskIDSuffix = "\x00witness"

// WitnessDisk returns a disk ID for a witness. Call it with a new random number whenever the
// witness starts with empty storage.
func WitnessDisk(random uint64) (d DiskID) {
	byteOrder.PutUint64(d[:], random)
	copy(d[8:], witnessDiskIDSuffix)
	return d
}

// IsWitness reports whether d was created by WitnessDisk.
func (d DiskID) IsWitness() bool { return string(d[8:]) == witnessDiskIDSuffix }

// Witnesses returns the voters that are witnesses rather than full replicas.
func (m *Members) Witnesses() (set NodeSet) {
	for all := m.voters; all != 0; all = all.withoutFirst() {
		if n := all.first(); m.diskIDs[n].IsWitness() {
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
	return n == 0 || (n == 1 && m.prepareQuorum == 2 && m.acceptQuorum == 2)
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
	acceptor       Acceptor
	storage        WitnessStorage
	maxStoredBytes int
	storedBytes    int // total size of the votes in storage

	// The following fields affect only liveness, and are not stored. With them, the witness tells
	// one replica that the other is leading or campaigning. Two replicas that cannot reach each
	// other would otherwise keep deposing each other.
	lastLeader    NodeID     // the replica that most recently led or campaigned
	leaderStatus  peerStatus // whether that replica is a leader or a candidate
	leaderHeardAt Time

	// Each replica has its own entry, or one replica's requests could suppress every answer to the
	// other's.
	replyThrottles [MaxNodes]replyThrottle

	encodeBuffer, fetchPayloads []byte
	decodedEntry                [1]Entry
}

// replyThrottle describes the last Prepare or Fetch that the witness answered with entries.
// Replicas repeat their requests at every heartbeat, and answering each one would fill a slow link
// with duplicates.
type replyThrottle struct {
	ballot          Ballot
	firstSlot       Slot
	sentAt, backoff Time
}

// allow reports whether the entries that m requests should be sent now. If so, it schedules the
// earliest time at which they may be sent again.
func (r *replyThrottle) allow(now, election Time, m *Message) bool {
	switch {
	case r.ballot != m.Ballot || r.firstSlot != m.Span.Lo || now < r.sentAt:
		*r = replyThrottle{ballot: m.Ballot, firstSlot: m.Span.Lo, sentAt: now, backoff: election / 2}
	case now-r.sentAt < r.backoff:
		return false
	default:
		r.sentAt = now
		r.backoff = min(2*r.backoff, 2*election)
	}
	return true
}

const witnessHeaderBytes = 5 * 8

var errCorruptWitnessStorage = errors.New("paxos: witness: a row in storage is damaged")

// OpenWitness loads a witness from storage, or creates a new one if storage is empty. The witness
// keeps at most keepBytes of votes, but never deletes a vote in an undecided slot.
//
// keepBytes should be at least 4 × Limits.WindowBytes. With less, a replica that restarts may
// need votes that the witness has deleted, even if the replica was up to date. It must then wait
// for the other replica.
func OpenWitness(limits Limits, keepBytes int, storage WitnessStorage) (*Witness, error) {
	w := &Witness{storage: storage, maxStoredBytes: keepBytes}
	a := &w.acceptor
	if err := a.Renew(0, 0, limits); err != nil {
		return nil, err
	}

	at, head := storage.Next(0)
	if head == nil {
		return w, nil
	}
	if at != 0 || len(head) != witnessHeaderBytes {
		return nil, errCorruptWitnessStorage
	}

	a.promise(Ballot(byteOrder.Uint64(head)), 0)
	a.votedBallot = Ballot(byteOrder.Uint64(head[8:]))
	a.log.discardAsChosenThrough(Slot(byteOrder.Uint64(head[16:])))
	a.firstRetainedSlot = Slot(byteOrder.Uint64(head[24:]))
	w.storedBytes = int(byteOrder.Uint64(head[32:]))

	a.log.replaying = true
	s, b := w.loadNextVote(a.log.chosenPrefix + 1)
	for s != Forever {
		if b == 0 || !a.log.put(s, b, 0, &w.decodedEntry[0]) {
			return nil, errCorruptWitnessStorage
		}
		s, b = w.loadNextVote(s + 1)
	}
	a.log.replaying = false
	return w, nil
}

// loadNextVote reads the first stored vote at or after slot from into w.decodedEntry, and returns
// its slot and ballot. The slot is Forever if there is no such vote, and the ballot is 0 if the row
// is damaged.
func (w *Witness) loadNextVote(from Slot) (s Slot, b Ballot) {
	s, row := w.storage.Next(from)
	if row == nil {
		return Forever, 0
	}

	var rec Record
	_, err := DecodeRecord(row, &rec, w.decodedEntry[:])
	if err != nil || len(rec.Entries) != 1 {
		return s, 0
	}
	return s, rec.Ballot
}

// Promised returns the highest ballot promised.
func (w *Witness) Promised() Ballot { return w.acceptor.promised }

// AppendState appends a canonical encoding of the witness's state that is not kept in storage.
func (w *Witness) AppendState(dst []byte) []byte {
	dst = appendUint64s(dst, uint64(w.lastLeader), uint64(w.leaderStatus), uint64(w.leaderHeardAt))
	for n, r := range w.replyThrottles {
		if r != (replyThrottle{}) {
			dst = appendUint64s(dst, uint64(n), uint64(r.ballot), uint64(r.firstSlot),
				uint64(r.sentAt), uint64(r.backoff))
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
	if m.Chosen > a.log.chosenPrefix {
		w.advanceChosenPrefix(m.Chosen)
	}

	if m.Kind == Beat {
		w.onHeartbeat(now, election, m, send)
	}

	var out Message
	ownsBallot := m.Ballot != 0 && m.Ballot.Node() == m.From && m.Ballot.Life() == m.Life
	switch {
	case m.Kind == Fetch:
		if w.replyThrottles[m.From].allow(now, election, m) {
			w.onFetch(m, send)
		}
	case m.Kind == Chosen || !ownsBallot:
		// The message is not a request, or its sender does not own the ballot.
	case m.Ballot < a.promised:
		// A higher ballot has been promised. Voting or confirming a read would break that promise.
		a.Nack(m, &out)
		send(&out)
	case m.Kind == Prepare:
		w.onPrepare(now, election, m, send)
	default:
		w.lastLeader = m.From
		w.leaderStatus = statusHasLeader | statusLeaderExpected
		w.leaderHeardAt = now
		w.onLeaderMessage(m, send)
	}
}

// advanceChosenPrefix records that all slots up to prefix are chosen, and drops their votes from
// memory. prefix may be any distance ahead.
func (w *Witness) advanceChosenPrefix(prefix Slot) {
	g := w.acceptor.log
	g.discardAsChosenThrough(prefix)

	// Release the memory of the deleted slots. Both payload buffers would otherwise grow to their
	// full size, and a witness has little memory.
	for i := range g.headers {
		if g.headers[i].slot == 0 {
			g.entries[i] = Entry{}
		}
	}
	g.shrinkBuffers()
	w.trimAndPersist()
}

// trimAndPersist deletes the oldest votes if they exceed the size limit, and writes row 0.
//
// It is called before every reply that counts toward a quorum, even if nothing has changed. The
// write stops an outdated instance from replying: a Cloudflare Durable Object finds out that a
// newer instance has replaced it only when it uses its storage.
func (w *Witness) trimAndPersist() {
	a := &w.acceptor
	for w.storedBytes > w.maxStoredBytes {
		s, row := w.storage.Next(a.firstRetainedSlot)
		if row == nil || s > a.log.chosenPrefix {
			break
		}
		w.storedBytes -= len(row)
		a.firstRetainedSlot = s + 1
		w.storage.Put(s, nil)
	}

	w.encodeBuffer = appendUint64s(w.encodeBuffer[:0], uint64(a.promised), uint64(a.votedBallot),
		uint64(a.log.chosenPrefix), uint64(a.firstRetainedSlot), uint64(w.storedBytes))
	w.storage.Put(0, w.encodeBuffer)
}

// onHeartbeat replies to a heartbeat. The reply's Span.Lo is the first slot whose vote has not been
// deleted. A sender that still needs earlier slots could not win an election with this witness. The
// reply then says that the witness does not hear the sender, which keeps the sender from starting
// an election.
func (w *Witness) onHeartbeat(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	out := Message{
		Kind: Beat,
		From: m.To,
		To:   m.From,
		Span: Span{a.firstRetainedSlot, a.firstRetainedSlot},
	}
	if m.Chosen+1 >= a.firstRetainedSlot {
		out.Chosen = a.log.chosenPrefix
		out.Round = 1 << (statusHeardNodesShift + m.From)
	}

	ago := now - w.leaderHeardAt
	leaderIsRecent := ago >= 0 && ago < election/4*3
	if m.From != w.lastLeader && leaderIsRecent {
		out.Round |= uint64(w.leaderStatus)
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
	if m.Chosen+1 < a.firstRetainedSlot || !a.Prepare(m, &out) {
		return
	}

	if m.Chosen == a.log.chosenPrefix {
		w.lastLeader = m.From
		w.leaderStatus = statusLeaderExpected
		w.leaderHeardAt = now
	}
	w.trimAndPersist()

	mayHoldVotes := out.Span.Len() > 0 && a.log.highestSlot >= m.Span.Lo
	if mayHoldVotes && !w.replyThrottles[m.From].allow(now, election, m) {
		return
	}

	bytes := 0
	for {
		send(&out)
		bytes += totalPayloadBytes(out.Entries)
		if out.Span.Len() == 0 || out.Span.Hi == m.Span.Hi || bytes >= a.log.limits.BatchBytes {
			return
		}
		a.Report(m, out.Span.Hi, &out)
	}
}

// onLeaderMessage replies to an Accept, Read or heartbeat whose ballot is at least the promised
// one.
func (w *Witness) onLeaderMessage(m *Message, send func(*Message)) {
	a := &w.acceptor
	var out Message
	switch m.Kind {
	case Read:
		a.promise(m.Ballot, 0)
		m.initReply(ReadOK, 0, &out)
		out.VBallot = a.promised
		out.Round = m.Round
	case Accept, Beat: // also acknowledge on a heartbeat, in case an earlier reply was lost
		if m.Kind == Accept && a.Accept(m, &out) {
			w.storeVotes(m)
		}

		m.initReply(Accepted, 0, &out)
		last := a.acceptedThrough(a.log.chosenPrefix, Forever, m.Ballot)
		out.Span = Span{a.log.chosenPrefix + 1, last + 1}
		if m.Kind == Beat && out.Span.Len() == 0 {
			return
		}
		if out.Span.Hi <= a.log.highestSlot && a.log.nearlyFull() {
			out.Round = ackStatusWitnessBufferFull
		}
	default:
		return
	}

	w.trimAndPersist()
	send(&out)
}

// storeVotes writes to storage the entries of m that the acceptor has accepted.
func (w *Witness) storeVotes(m *Message) {
	for i := range m.Entries {
		s := m.Span.Lo + Slot(i)
		if !w.acceptor.acceptedAtBallot(s, m.Ballot) {
			continue
		}

		w.encodeBuffer = AppendRecord(w.encodeBuffer[:0], &Record{
			Kind:    Accepted,
			Ballot:  m.Ballot,
			Span:    Span{s, s + 1},
			Entries: m.Entries[i : i+1],
		})

		at, old := w.storage.Next(s)
		if at != s {
			old = nil
		}
		if string(old) != string(w.encodeBuffer) {
			w.storedBytes += len(w.encodeBuffer) - len(old)
			w.storage.Put(s, w.encodeBuffer)
		}
	}
}

// onFetch sends the witness's votes in chosen slots, in a Promise message with ballot 0.
// Replica.onWitnessVotes derives the chosen entries from them.
func (w *Witness) onFetch(m *Message, send func(*Message)) {
	a := &w.acceptor
	lo := m.Span.Lo
	end := min(m.Span.Hi, a.log.chosenPrefix+1)
	// Do not reply about deleted votes. The replica would conclude that the witness never voted
	// there, and could treat its own outdated vote as chosen.
	if lo < a.firstRetainedSlot || lo >= end {
		return
	}

	out := Message{
		Kind:    Promise,
		From:    m.To,
		To:      m.From,
		Echo:    m.Life,
		Chosen:  a.log.chosenPrefix,
		Entries: a.promiseEntries[:0],
	}

	w.fetchPayloads = w.fetchPayloads[:0]
	s, b := w.loadNextVote(lo)
	for n := 0; s < end && s == lo+Slot(n) && b != 0 && n < len(a.promiseEntries); n++ {
		e := w.decodedEntry[0]
		at := len(w.fetchPayloads)
		if n > 0 && (b != out.VBallot || at+len(e.Data) > a.log.limits.BatchBytes) {
			break
		}

		w.fetchPayloads = append(w.fetchPayloads, e.Data...)
		e.Data = w.fetchPayloads[at:]
		out.VBallot = b
		out.Entries = append(out.Entries, e)
		s, b = w.loadNextVote(s + 1)
	}

	out.Span = Span{lo, min(s, end)}
	send(&out)
}
