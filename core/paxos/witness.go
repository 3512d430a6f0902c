package paxos

import "errors"

// witnessMark ends the name of a witness's disk. So a configuration says which of its voters are
// witnesses, in the format that it always had.
const witnessMark = "\x00witness"

// WitnessDisk returns the name of a witness's storage. random is drawn when that is found empty.
func WitnessDisk(random uint64) (d DiskID) {
	order.PutUint64(d[:], random)
	copy(d[8:], witnessMark)
	return d
}

// IsWitness reports whether WitnessDisk made d.
func (d DiskID) IsWitness() bool { return string(d[8:]) == witnessMark }

// Witnesses returns the voters that are witnesses. The others are called machines.
func (m *Members) Witnesses() (set NodeSet) {
	for all := m.voters; all != 0; all = all.rest() {
		if n := all.first(); m.disks[n].IsWitness() {
			set = set.With(n)
		}
	}
	return set
}

// suitsWitness reports whether m has no witness, or one beside one or two machines, with quorums of
// two. Then a machine has every chosen value, and each can catch up with the witness alone.
func (m *Members) suitsWitness() bool {
	n := m.Witnesses().Len()
	return n == 0 || n == 1 && m.prepare == 2 && m.accept == 2
}

// WitnessStorage is an ordered table. Row s is the Accepted record of the last vote in slot s. Row
// 0 is five numbers of eight bytes: the ballots promised and voted at, the chosen prefix, the first
// slot from which on no vote is forgotten, and the size of the other rows.
type WitnessStorage interface {
	// Next lends the first row from s on until the next call; row is nil if there is none.
	Next(s Slot) (at Slot, row []byte)
	// Put keeps a copy of row; nil deletes it.
	Put(s Slot, row []byte)
}

// A Witness is an Acceptor without a Replica round it: the third vote of two machines, which ask it
// only while one of them does not answer. It has no timer and no state machine, knows no
// configuration, and never learns what is chosen, only up to which slot.
//
// Votes in chosen slots leave its window and stay in storage, for a machine that was away, until
// there are too many. To forget them is safe: its promise counts only for a candidate that knows
// every slot up to its chosen prefix (B-33).
//
// The driver's contract: what one Step puts into storage becomes durable as a whole, and before any
// answer of this Step or a later one leaves. Answers have no Life: the receiving driver fills in
// that which a configuration gives to the disk that answered, and drops them if none does.
type Witness struct {
	acceptor  Acceptor
	storage   WitnessStorage
	keepBytes int
	bytes     int // of the votes in storage

	// For liveness alone, and not stored: two machines that are cut from each other hear of each
	// other here, or they would take the lead in turn.
	active   NodeID   // the machine that led or stood last
	presence presence // which of the two
	activeAt Time
	report   sentReport

	row, data []byte
	entry     [1]Entry
}

// sentReport is the last Prepare or Fetch that was answered with entries. Machines ask again with
// each beat: to answer each time would fill a slow link with copies.
type sentReport struct {
	ballot    Ballot
	from      Slot
	at, pause Time
}

// due reports whether the entries that m asks for are to be sent now, and notes that.
func (r *sentReport) due(now, election Time, m *Message) bool {
	switch {
	case r.ballot != m.Ballot || r.from != m.Span.Lo || now < r.at:
		*r = sentReport{m.Ballot, m.Span.Lo, now, election / 2}
	case now-r.at < r.pause:
		return false
	default:
		r.at, r.pause = now, min(2*r.pause, 2*election)
	}
	return true
}

const witnessHeadBytes = 5 * 8

var errWitnessRow = errors.New("paxos: witness: a row of its storage is damaged")

// OpenWitness returns the witness that storage holds; a new one if that is empty. It keeps votes of
// keepBytes at most, but all in open slots. With less than 4 x Limits.WindowBytes even the machine
// that it worked with may have to wait for the other one after a restart.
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
	a.promise(Ballot(order.Uint64(head)), 0)
	a.voted = Ballot(order.Uint64(head[8:]))
	a.log.forgetUpTo(Slot(order.Uint64(head[16:])))
	a.firstSupplied, w.bytes = Slot(order.Uint64(head[24:])), int(order.Uint64(head[32:]))
	a.log.replaying = true
	for s, b := w.nextVote(a.log.prefix + 1); s != Forever; s, b = w.nextVote(s + 1) {
		if b == 0 || !a.log.put(s, b, 0, &w.entry[0]) {
			return nil, errWitnessRow
		}
	}
	a.log.replaying = false
	return w, nil
}

// nextVote reads the first vote from a slot on into w.entry. s is Forever if there is none; b is 0
// if its row is damaged.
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

// AppendState appends the canonical bytes of what the witness knows besides its storage.
func (w *Witness) AppendState(dst []byte) []byte {
	r := &w.report
	return appendWords(dst, uint64(w.active), uint64(w.presence), uint64(w.activeAt),
		uint64(r.ballot), uint64(r.from), uint64(r.at), uint64(r.pause))
}

// Step takes in a message of a machine whose election timeout is election, and lends each answer to
// send. The clock may be wrong at will.
func (w *Witness) Step(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	if m.From >= MaxNodes || m.Kind.isAnswer() || m.Chosen > Forever/2 {
		return
	}
	a.node = m.To
	if m.Chosen > a.log.prefix {
		w.advance(m.Chosen)
	}
	if m.Kind == Beat {
		w.onBeat(now, election, m, send)
	}
	var out Message
	switch {
	case m.Kind == Fetch:
		if w.report.due(now, election, m) {
			w.onFetch(m, send)
		}
	case m.Kind == Chosen || m.Ballot == 0 || m.Ballot.Node() != m.From ||
		m.Ballot.Life() != m.Life:
		// Nothing is asked, or not by the owner of the ballot.
	case m.Ballot < a.promised:
		a.Nack(m, &out)
		send(&out)
	case m.Kind == Prepare:
		w.onPrepare(now, election, m, send)
	default:
		w.active, w.presence, w.activeAt = m.From, followsLeader|leaderExpected, now
		w.onLeader(m, send)
	}
}

// advance moves the window behind a chosen prefix, however far that is.
func (w *Witness) advance(prefix Slot) {
	g := w.acceptor.log
	g.forgetUpTo(prefix)
	// A ring would fill both halves of its arena in time, and a witness has little memory.
	for i := range g.cells {
		if g.cells[i].slot == 0 {
			g.entries[i] = Entry{}
		}
	}
	g.trim()
	w.save()
}

// save forgets the oldest votes if there are too many, and writes row 0. Every answer that counts
// in a quorum calls it, also if nothing has changed: a Durable Object that another instance has
// replaced finds that out only by using its storage.
func (w *Witness) save() {
	a := &w.acceptor
	for w.bytes > w.keepBytes {
		s, row := w.storage.Next(a.firstSupplied)
		if row == nil || s > a.log.prefix {
			break
		}
		w.bytes, a.firstSupplied = w.bytes-len(row), s+1
		w.storage.Put(s, nil)
	}
	w.row = appendWords(w.row[:0], uint64(a.promised), uint64(a.voted), uint64(a.log.prefix),
		uint64(a.firstSupplied), uint64(w.bytes))
	w.storage.Put(0, w.row)
}

// onBeat answers a heartbeat with one whose empty Span is at the first slot from which on no vote
// is forgotten. A machine that lacks earlier ones is not told that it is heard: it need not stand.
func (w *Witness) onBeat(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	out := Message{Kind: Beat, From: m.To, To: m.From, Span: Span{a.firstSupplied, a.firstSupplied}}
	if m.Chosen+1 >= a.firstSupplied {
		out.Chosen, out.Round = a.log.prefix, 1<<(hearsShift+m.From)
	}
	if ago := now - w.activeAt; m.From != w.active && ago >= 0 && ago < election/4*3 {
		out.Round |= uint64(w.presence)
	}
	send(&out)
}

// onPrepare promises, and reports about a batch: the candidate asks again for the rest.
func (w *Witness) onPrepare(now, election Time, m *Message, send func(*Message)) {
	a := &w.acceptor
	var out Message
	// A candidate that cannot catch up here could only unseat the machine that can lead.
	if m.Chosen+1 < a.firstSupplied || !a.Prepare(m, &out) {
		return
	}
	if m.Chosen == a.log.prefix {
		w.active, w.presence, w.activeAt = m.From, leaderExpected, now
	}
	w.save()
	if out.Span.Len() > 0 && a.log.high >= m.Span.Lo && !w.report.due(now, election, m) {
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

// onLeader answers an Accept, a Read or a Beat at a ballot that is not below the promise.
func (w *Witness) onLeader(m *Message, send func(*Message)) {
	a := &w.acceptor
	var out Message
	switch m.Kind {
	case Read:
		a.promise(m.Ballot, 0)
		m.answer(ReadOK, 0, &out)
		out.VBallot, out.Round = a.promised, m.Round
	case Accept, Beat: // the answer to an earlier Accept may have been lost
		if m.Kind == Accept && a.Accept(m, &out) {
			w.storeVotes(m)
		}
		m.answer(Accepted, 0, &out)
		out.Span = Span{a.log.prefix + 1, a.heldTo(a.log.prefix, Forever, m.Ballot) + 1}
		if m.Kind == Beat && out.Span.Len() == 0 {
			return
		}
	default:
		return
	}
	w.save()
	send(&out)
}

// storeVotes writes the votes that the acceptor has for the entries of m.
func (w *Witness) storeVotes(m *Message) {
	for i := range m.Entries {
		s := m.Span.Lo + Slot(i)
		if !w.acceptor.heldAt(s, m.Ballot) {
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

// onFetch reports the votes in chosen slots, as a part of a promise at no ballot. Replica.onVotes
// finds out from them what was chosen.
func (w *Witness) onFetch(m *Message, send func(*Message)) {
	a := &w.acceptor
	lo, end := m.Span.Lo, min(m.Span.Hi, a.log.prefix+1)
	if lo < a.firstSupplied || lo >= end {
		return // a vote that is forgotten must not pass for one that was never given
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
