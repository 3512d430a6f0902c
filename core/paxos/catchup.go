package paxos

// catchup is what a node that is behind does, and what it does for others. Entries that are chosen
// may be taken from anyone: they cannot change.
type catchup struct {
	from              NodeID            // a peer with a longer chosen prefix, or NoNode
	to                Slot              // the chosen prefix of that peer
	at                Time              // when the next fetch is due
	unansweredFetches int               // fetches sent since entries last arrived
	requesters        NodeSet           // peers whose fetch is not answered yet
	requests          [MaxNodes]request // the last fetch of each peer
	snapshotSlot      Slot              // up to here a snapshot has the entries, not the log
	hints             NodeSet           // nodes without a vote to be told that they are behind
	hinted            [MaxNodes]Life    // the life of each of these nodes
}

// A request is the last Fetch of a peer, and how far it was answered.
type request struct {
	incarnation Life
	span        Span
	sent        Slot // first slot of the entries that were sent last
	retry       retry
}

// A Supply asks the driver for chosen entries that left memory: a peer lacks the slots of Span. The
// driver reads the last record that names each slot, as many as a batch may hold, and passes them
// to Supplied; or it sends a snapshot that holds Span.Lo, which the peer's driver installs. With
// Snapshot only the latter is right: these slots came here with a snapshot, and what the log holds
// of them need not be what was chosen (B-34). It may as well ignore it: the peer asks again,
// perhaps someone else.
type Supply struct {
	To       NodeID
	Life     Life // of the peer
	Span     Span
	Snapshot bool
}

// onStranger takes in a message of a node that no configuration of an open slot names: either this
// node is behind, or the sender is. The one that is behind must fetch, and so learns whether it
// votes. Nothing else is done for such a sender.
func (r *Replica) onStranger(m *Message) {
	r.workPending = true
	if m.Kind == Beat {
		r.noteHeard(m)
	}
	switch {
	case m.Kind != Beat && m.Kind != Prepare && m.Kind != Accept:
		return
	case m.Chosen > r.log.prefix:
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
	case m.Chosen < r.log.prefix:
		r.catchup.hints = r.catchup.hints.With(m.From)
		r.catchup.hinted[m.From] = m.Life
	}
}

// sendHints tells nodes that no configuration names, and that are behind, the chosen prefix.
func (r *Replica) sendHints() {
	c := &r.catchup
	for n := c.hints.Next(0); n != NoNode; n = c.hints.Next(n + 1) {
		if r.links[n].queued > 0 {
			continue // beats tell it too, and what it fetched needs the room
		}
		*r.out.message() = Message{Kind: Chosen, To: n, Echo: c.hinted[n], Chosen: r.log.prefix}
		r.send()
	}
	c.hints = 0
}

// scheduleFetch records that node n has the longer chosen prefix to, and schedules a fetch: after
// wait, since the entries may be on their way.
func (r *Replica) scheduleFetch(n NodeID, to Slot, wait Time) {
	c := &r.catchup
	switch {
	case to <= r.log.prefix:
		return
	case c.from == NoNode || c.to <= r.log.prefix:
		c.at, c.unansweredFetches = r.now+wait, 0
	case to < c.to && c.unansweredFetches == 0:
		return // the peer known so far has more, and no fetch from it went unanswered
	}
	c.from, c.to = n, to
	r.workPending = true
}

// sendFetch asks the node that is ahead for the missing entries, at most once a beat.
func (r *Replica) sendFetch() {
	c := &r.catchup
	if c.from == NoNode {
		return
	}
	if c.to <= r.log.prefix {
		c.from = NoNode
		return
	}
	if r.now < c.at {
		return
	}
	if c.unansweredFetches >= patientFetches {
		r.rotateSource()
	}
	c.at = r.now + r.config.Beat + r.links[c.from].transferTime(r.links[c.from].queued)
	c.unansweredFetches++
	r.counts[Fetches]++
	*r.out.message() = Message{Kind: Fetch, To: c.from, Span: Span{r.log.prefix + 1, c.to + 1}}
	r.send()
}

// patientFetches is how many fetches may bring nothing before the peers are asked in turn.
const patientFetches = 4

// rotateSource picks the next of the reachable peers that are ahead. Normally the peer that was
// heard last is asked, but that may always be one that cannot help: a peer that does not hear this
// node, or a witness whose votes do not show a new member what was chosen.
func (r *Replica) rotateSource() {
	var ahead NodeSet
	for all := r.heardNodes(); all != 0; all = all.rest() {
		if n := all.first(); r.elector.peers[n].prefix > r.log.prefix {
			ahead = ahead.With(n)
		}
	}
	if ahead == 0 {
		return
	}
	for range r.catchup.unansweredFetches % ahead.Len() {
		ahead = ahead.rest()
	}
	r.catchup.from = ahead.first()
}

// onFetch notes what a peer wants.
func (r *Replica) onFetch(m *Message) {
	if m.Span.Lo == 0 || m.Span.Lo >= m.Span.Hi {
		r.counts[DropMalformed]++
		return
	}
	w := &r.catchup.requests[m.From]
	if w.incarnation != m.Life || w.sent != m.Span.Lo {
		*w = request{incarnation: m.Life, sent: m.Span.Lo}
	}
	w.span = m.Span
	if r.retryDue(&w.retry, m.From, 0) { // else what it lacks is on its way
		r.catchup.requesters = r.catchup.requesters.With(m.From)
	}
}

// batchesPerFetch is how many batches answer one fetch. With one, a node that is far behind would
// learn one batch in each round trip, and might never catch up with a leader under load.
const batchesPerFetch = 4

// answerFetches sends the entries that peers asked for. What left memory the driver supplies.
func (r *Replica) answerFetches() {
	c := &r.catchup
	for n := c.requesters.Next(0); n != NoNode; n = c.requesters.Next(n + 1) {
		span := c.requests[n].span
		span.Hi = min(span.Hi, r.log.prefix+1)
		if span.Lo >= span.Hi {
			continue
		}
		entries := r.lendRecent(span)
		if entries == nil {
			s := Supply{n, c.requests[n].incarnation, span, span.Lo <= c.snapshotSlot}
			r.out.Supply = append(r.out.Supply, s)
			r.counts[Supplies]++
			continue
		}
		for range batchesPerFetch {
			*r.out.message() = Message{
				Kind: Chosen, To: n, Echo: c.requests[n].incarnation, Chosen: r.log.prefix,
				Span: Span{span.Lo, span.Lo + Slot(len(entries))}, Entries: entries,
			}
			r.send()
			c.requests[n].retry.schedule(r, n, dataBytes(entries))
			span.Lo += Slot(len(entries))
			if r.budget != 0 || span.Lo >= span.Hi { // a slow link is not filled in advance
				break
			}
			if entries = r.lendRecent(span); entries == nil {
				break
			}
		}
	}
	c.requesters = 0
}

// lendRecent lends the entries at the front of span that are still in memory, at most a batch.
func (r *Replica) lendRecent(span Span) []Entry {
	hi, bytes := span.Lo, 0
	for hi < span.Hi && hi-span.Lo < Slot(r.log.limits.BatchEntries) {
		if r.log.cell(hi) == nil {
			break
		}
		if bytes += r.log.size(hi); hi > span.Lo && bytes > r.log.limits.BatchBytes {
			break
		}
		hi++
	}
	return r.view(Span{span.Lo, hi})
}

// Supplied makes out the message that brings entries, the chosen ones of the slots from s.Span.Lo
// on, to the peer that lacks them; the driver sends it. It reports false if they are none, more
// than s asks for, or more than a batch may hold. out borrows entries; the replica keeps nothing.
func (r *Replica) Supplied(s *Supply, entries []Entry, out *Message) bool {
	hi := s.Span.Lo + Slot(len(entries))
	if len(entries) == 0 || s.Snapshot || hi > s.Span.Hi || !r.log.limits.batch(entries) {
		return false
	}
	*out = Message{
		Kind: Chosen, From: r.config.Node, To: s.To, Life: r.incarnation, Echo: s.Life,
		Era:  r.eras.newest().Era,
		Span: Span{s.Span.Lo, hi}, Chosen: r.log.prefix, Entries: entries,
	}
	return true
}

// onChosen learns from a leader's word.
func (r *Replica) onChosen(m *Message) {
	if !r.voter {
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
		return
	}
	if m.Ballot >= r.acceptor.promised && r.elector.heardLeader(m.Ballot, r.now) {
		r.followBallot(m.Ballot)
	}
	r.certify(m)
}

// certify learns from a leader's chosen prefix: a slot up to it is chosen here if it was accepted
// at exactly that leader's ballot, and nothing else is (B-28). The rest must be fetched.
func (r *Replica) certify(m *Message) {
	if m.Chosen > r.log.prefix {
		r.learnCertified(m)
	}
}

// learnCertified is the rest of certify, which each message of a leader calls, mostly for nothing.
func (r *Replica) learnCertified(m *Message) {
	a, p := &r.acceptor, r.log.prefix
	if m.Ballot == a.voted && a.run.Has(p+1) {
		p = min(m.Chosen, a.run.Hi-1)
	}
	if p < m.Chosen {
		p = a.heldTo(p, m.Chosen, m.Ballot)
	}
	if p > r.log.prefix {
		r.advancePrefix(p)
	}
	if p < m.Chosen {
		r.scheduleFetch(m.From, m.Chosen, r.config.Beat/4)
	}
}

// onEntries takes in a Chosen message that needs no leader's word: it carries the chosen entries,
// which cannot change, or says that there are some to fetch.
func (r *Replica) onEntries(m *Message) {
	switch {
	case m.Echo != r.incarnation:
		r.counts[DropLife]++
	case len(m.Entries) > 0:
		r.takeChosen(m)
	default:
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// takeChosen stores the chosen entries of m that follow the prefix. They replace what this node
// accepted in their slots: the record of the chosen entry comes later in the log than that of the
// accepted one (B-12).
func (r *Replica) takeChosen(m *Message) {
	if !r.log.limits.fillsSpan(m) {
		r.counts[DropMalformed]++
		return
	}
	was := r.log.prefix
	r.workPending = true
	for i := range m.Entries {
		if s := m.Span.Lo + Slot(i); s == r.log.prefix+1 && !r.storeChosen(s, &m.Entries[i]) {
			r.counts[DropWindow]++
			break
		}
	}
	r.fetchMore(m, was)
}

// onVotes takes in a witness's answer to a fetch: its votes in slots that it knew to be chosen. If
// no accept quorum can do without both the witness and this node, one of the two voted at the
// ballot that chose, and every vote from that ballot on is for the chosen value (P2b): so the
// higher of their two votes is.
func (r *Replica) onVotes(m *Message) {
	if !r.log.limits.batch(m.Entries) {
		r.counts[DropMalformed]++
		return
	}
	was := r.log.prefix
	for s := was + 1; m.Span.Has(s) && s <= m.Chosen; s++ {
		members := &r.eras.governing(s).Members
		others := members.voters
		if members.Names(r.config.Node, r.incarnation) {
			others = others.Without(r.config.Node)
		}
		if members.Names(m.From, m.Life) {
			others = others.Without(m.From)
		}
		var e Entry
		b := r.acceptor.Accepted(s, &e)
		if i := s - m.Span.Lo; i < Slot(len(m.Entries)) && m.VBallot > b {
			b, e = m.VBallot, m.Entries[i]
		}
		if others.Len() >= members.Accept() || b == 0 || !r.storeChosen(s, &e) {
			break
		}
	}
	if r.log.prefix > was { // else a machine is the better one to ask
		r.fetchMore(m, was)
	}
}

// fetchMore goes on after m, the answer to a fetch, which found the chosen prefix at was.
func (r *Replica) fetchMore(m *Message, was Slot) {
	if r.log.prefix > was {
		r.catchup.at, r.catchup.unansweredFetches = r.now, 0
		if r.role == Candidate && r.elector.promiseDurable && r.proposer.behind == 0 {
			r.elector.prepareTo = r.peers
		}
	}
	if m.Chosen > r.log.prefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	}
}

// storeChosen stores e as chosen in slot s, the one after the prefix.
func (r *Replica) storeChosen(s Slot, e *Entry) bool {
	proposed := r.role == Leader && r.acceptor.heldAt(s, r.proposer.ballot) && r.log.same(s, e)
	lsn := r.journal.recordFor(Chosen, 0, s, len(e.Data))
	if lsn == 0 || !r.log.open(s) || !r.log.put(s, Certain, lsn, e) {
		return false
	}
	r.journal.put(Chosen, 0, s, len(e.Data), lsn)
	if proposed {
		// A new leader often hears from a peer that a slot which it is proposing again was already
		// chosen. That is as good as a quorum of votes, and no reason for another election.
		r.proposer.chosen = s + 1
	}
	r.advancePrefix(s)
	return true
}
