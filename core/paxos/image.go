package paxos

import "encoding/binary"

// An image is the state of a replica between two calls, encoded as a sequence of varints. It
// contains everything that affects the replica's behavior, except for its Config and the payloads
// of commands. The same functions walk the fields for both encoding and decoding, so the two cannot
// disagree. The order of the fields is a stored format. A change that makes older images unreadable
// needs a new kind of open event, which precedes the image.
type image struct {
	b      []byte  // the output so far, or the remaining input
	player *Player // the player that is decoding; nil when encoding
	last   Entry   // the previous entry, relative to which the next one is encoded
	old    bool    // the input is from a recording of version 5 or earlier
	bad    bool    // the input is not a valid image
}

func (m *image) word(n uint64) uint64 {
	if m.player == nil {
		m.b = binary.AppendUvarint(m.b, n)
		return n
	}
	n, size := binary.Uvarint(m.b)
	m.expect(size > 0)
	m.b = m.b[max(size, 0):]
	return n
}

// unused encodes or skips words that the format contains but the replica does not need.
func (m *image) unused(words ...uint64) {
	for _, n := range words {
		m.word(n)
	}
}

func (m *image) expect(holds bool) { m.bad = m.bad || !holds }

// count encodes or decodes a length or index, and checks that it does not exceed limit.
func (m *image) count(n, limit int) int {
	read := m.word(uint64(n))
	m.expect(read <= uint64(limit))
	return int(min(read, uint64(limit)))
}

// walk encodes or decodes the given integer fields. Inlining it at every call would add several
// kilobytes to the WebAssembly build.
//
//go:noinline
func walk[T ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~int64 | ~int](m *image, fields ...*T) {
	for _, f := range fields {
		*f = T(m.word(uint64(*f)))
	}
}

func (m *image) flags(fields ...*bool) {
	for _, f := range fields {
		*f = m.word(flag(*f)) != 0
	}
}

func (m *image) replica(r *Replica) {
	a, c := &r.acceptor, &r.catchup
	m.flags(&r.started, &r.workPending, &r.ackPending, &r.voter, &r.formatPending)
	walk(m, &r.now, &r.lease.until, &r.lease.grantedUntil, &c.at)
	walk(m, &r.role)
	walk(m, &r.incarnation, &a.incarnation)
	walk(m, &r.ackTo, &r.peers, &r.sendingPromise, &r.congested, &c.requesters, &c.hints)
	m.unused(uint64(r.proposer.next), uint64(r.proposer.next))
	walk(m, &r.reproposeTo, &r.announced, &r.delivered, &r.applied,
		&a.firstSupplied, &a.run.Lo, &a.run.Hi, &a.durable, &c.to, &c.snapshotSlot)
	walk(m, &r.bottleneck, &c.from)
	walk(m, &r.budget, &c.unansweredFetches)
	walk(m, &r.lease.holder, &a.promised, &a.voted)
	walk(m, &a.promiseLSN)
	for n := range NodeID(MaxNodes) {
		m.peer(r, n)
	}
	m.ring(&r.log)
	m.proposer(&r.proposer)
	m.elector(&r.elector)
	m.eras(&r.eras)
	m.reader(&r.reader)
	m.journal(&r.journal)
	m.outbox(&r.outbox)
	m.pending(&r.pending)
	if !m.old {
		m.sinceVersion6(r)
	}
	m.standby(&r.standby, &r.eras)
	m.fullWindows(r)
	m.lostVotes(&r.acceptor)

	// The replica loops over the slots between these values, and assumes that none of them is
	// beyond the end of its ring buffer. Reject a decoded state that breaks this assumption.
	g, p := &r.log, &r.proposer
	m.expect(g.base <= g.prefix && g.prefix < g.top() && r.delivered == g.base &&
		max(r.applied, a.run.Hi, a.durable, p.next, p.chosen, p.prefix) <= g.top())
}

// sinceVersion6 encodes or decodes the fields that earlier recordings lack.
func (m *image) sinceVersion6(r *Replica) {
	t, s := &r.transition, &r.catchup.source
	walk(m, &r.lease.earlierUntil, &s.at)
	walk(m, &r.lease.answered)
	walk(m, &t.lsn)
	walk(m, &t.before, &s.prefix)
	walk(m, &t.settled)
	walk(m, &s.node)
	p := &r.pairing
	walk(m, &p.with, &p.told)
	walk(m, &p.shared, &p.votes.Lo, &p.votes.Hi)
	walk(m, &p.ballot)
	for n := range r.elector.peers {
		walk(m, &r.elector.peers[n].heartbeatPrefix)
	}
}

// peer encodes or decodes all of the replica's state about node n.
func (m *image) peer(r *Replica, n NodeID) {
	e, p, d := &r.elector, &r.proposer, &r.reader
	heard, reply, promise, fetch := &e.peers[n], &r.acks[n], &r.promises[n],
		&r.catchup.requests[n]
	m.flags(&heard.known, &promise.waitsForDisk)
	walk(m, &r.incarnations[n], &p.incarnations[n], &d.incarnations[n], &r.catchup.hinted[n],
		&heard.incarnation, &reply.echo, &promise.echo, &fetch.incarnation)
	walk(m, &p.covered[n], &p.match[n], &e.coveredAtAsk[n], &e.matchAtHeartbeat[n], &d.answered[n],
		&heard.prefix, &reply.from, &promise.from, &fetch.span.Lo, &fetch.span.Hi, &fetch.sent)
	walk(m, &e.retries[n].notBefore, &e.retries[n].pause, &heard.heardAt, &heard.claim.since,
		&heard.claim.last, &promise.at, &promise.retry.notBefore, &promise.retry.pause,
		&fetch.retry.notBefore, &fetch.retry.pause)
	walk(m, &reply.ballot, &promise.ballot)
	walk(m, &heard.claim.round, (*uint64)(&heard.status), &r.links[n].rate)
	walk(m, &promise.linkBytes, &r.links[n].queued)
}

// ring encodes or decodes the in-memory log, including the old slots that it caches and how full
// its payload buffer is. A replay needs both, because they determine whether a peer's request for
// entries is served from memory or from disk.
func (m *image) ring(g *ring) {
	m.flags(&g.replaying, &g.locked, &g.flipped)
	walk(m, &g.base, &g.prefix, &g.lastConfig, &g.high)
	walk(m, &g.sealed, &g.lastLSN)
	var before cell // XOR with the previous cell, which usually differs in only a few bits
	for i := range g.cells {
		c, e := &g.cells[i], &g.entries[i]
		c.slot = before.slot ^ Slot(m.word(uint64(c.slot^before.slot)))
		c.ballot = before.ballot ^ Ballot(m.word(uint64(c.ballot^before.ballot)))
		c.lsn = before.lsn ^ LSN(m.word(uint64(c.lsn^before.lsn)))
		if before = *c; c.slot == 0 {
			continue
		}
		if m.player == nil {
			m.b = appendBare(m.b, e, &m.last)
			continue
		}
		m.bare(e)
		if m.expect(c.slot&g.mask == Slot(i) && g.hasSpace(len(e.Data))); m.bad {
			return
		}
		g.copyData(e, e.Data)
	}
	g.used, g.openBytes = m.count(g.used, g.capacity), m.count(g.openBytes, g.capacity)
}

func (m *image) proposer(p *Proposer) {
	m.flags(&p.ready)
	walk(m, &p.incarnation)
	walk(m, &p.ballot)
	walk(m, &p.limit, &p.phase1From, &p.prefix, &p.behind, &p.reported, &p.next, &p.chosen)
	walk(m, &p.promised, &p.aboveChosen)
	m.ring(p.adopted)
}

func (m *image) elector(e *elector) {
	m.flags(&e.promiseDurable, &e.heartbeatPending)
	walk(m, &e.leader, &e.transferTo)
	walk(m, &e.following)
	m.unused(0)
	walk(m, &e.round, (*uint64)(&e.random), (*uint64)(&e.nextAtHeartbeat))
	walk(m, &e.heard, &e.lastContact, &e.electionTimeout, &e.heartbeatAt, &e.repeatAt, &e.reachedAt,
		&e.movedAt, &e.choiceTime, &e.begunAt, &e.writeTime, &e.progressAt, &e.askedAt)
	walk(m, &e.prepareTo, &e.lostParts, &e.incomplete, &e.resendTo)
}

func (m *image) eras(all *eras) {
	all.n = 1 + m.count(all.n-1, maxEras-1)
	for i := range all.n {
		e := &all.list[i]
		walk(m, &e.From)
		walk(m, &e.Era)
		walk(m, &e.Members.voters)
		walk(m, &e.Members.prepare, &e.Members.accept)
		for n := range MaxNodes {
			walk(m, &e.lives[n], &e.Members.lives[n])
			for k := range e.disks[n] {
				walk(m, &e.disks[n][k], &e.Members.disks[n][k])
			}
		}
	}
}

// standby encodes or decodes the state that decides when to contact a witness. This state is
// present only if a configuration has a witness, so that state dumps from releases without
// witnesses stay readable.
func (m *image) standby(s *standby, all *eras) {
	for i := range all.n {
		if all.list[i].Members.Witnesses() != 0 {
			walk(m, &s.witnesses)
			walk(m, &s.until, &s.markedAt)
			walk(m, &s.mark)
			return
		}
	}
}

// fullWindows encodes or decodes two optional fields at the end of a state dump: the first slot
// whose phase 1 entries did not fit in memory, and the peers that are out of memory for undecided
// entries. They are present only while a new leader is recovering more data than it or a peer can
// hold, or if lost votes follow. Dumps from older releases never have them.
func (m *image) fullWindows(r *Replica) {
	horizon, fullPeers := &r.proposer.horizon, &r.elector.fullPeers
	if m.player == nil && (*horizon != Forever || *fullPeers != 0 || r.acceptor.lost != nil) ||
		m.player != nil && len(m.b) > 0 {
		walk(m, horizon)
		walk(m, fullPeers)
	}
}

// lostVotes encodes or decodes the last part of a state dump, which is present only if the disk has
// lost votes.
func (m *image) lostVotes(a *Acceptor) {
	if m.player != nil && len(m.b) > 0 {
		a.lost = &lostVotes{slots: make([]lostSlot, a.log.limits.Window)}
	}
	if a.lost == nil {
		return
	}
	walk(m, &a.lost.top)
	for i := range a.lost.slots {
		c := &a.lost.slots[i]
		walk(m, &c.slot)
		walk(m, &c.ballot)
		walk(m, &c.reporters)
	}
}

func (m *image) reader(d *reader) {
	m.flags(&d.readsWaiting, &d.askPending)
	walk(m, &d.round)
	d.first, d.n = m.count(d.first, maxRounds-1), m.count(d.n, maxRounds)
	for i := range d.waiting {
		m.confirmed(&d.waiting[i])
		walk(m, &d.startedAt[i])
	}
	d.ended = m.count(d.ended, maxEnded)
	for i := range d.ended {
		m.confirmed(&d.done[d.doneIndex][i])
	}
}

func (m *image) confirmed(c *Confirmed) {
	walk(m, &c.Round, (*uint64)(&c.Index))
	walk(m, &c.Until)
	walk(m, &c.Refusal)
}

func (m *image) journal(j *journal) {
	// Both flags share one word, so that state dumps from older releases, which lack the idle flag,
	// have the same layout.
	flags := m.word(flag(j.formatted) | flag(j.idle)<<1)
	j.formatted, j.idle = flags&1 != 0, flags&2 != 0
	walk(m, &j.lsn, &j.sealed, &j.durable)
	walk(m, &j.loggedPrefix, &j.delivered)
	walk(m, &j.floor)
	walk(m, &j.bytes)
	format := j.formatEntries()[0].Data
	walk(m, &format[formatLife], &format[formatLife+1])
	j.waiting = j.waiting[:m.count(len(j.waiting), cap(j.waiting))]
	for i := range j.waiting {
		rec := &j.waiting[i]
		walk(m, &rec.Kind)
		walk(m, &rec.LSN)
		walk(m, &rec.Ballot)
		walk(m, &rec.Span.Lo, &rec.Span.Hi)
	}
}

func (m *image) outbox(b *Outbox) {
	walk(m, &b.durable)
	b.n = m.count(b.n, len(b.held))
	for i := range b.n {
		h := &b.held[(b.first+i)%len(b.held)]
		walk(m, &h.lsn)
		walk(m, &h.m.Kind) // a replica's held replies have no entries
		walk(m, &h.m.From, &h.m.To)
		walk(m, &h.m.Life, &h.m.Echo)
		walk(m, &h.m.Era)
		walk(m, &h.m.Ballot, &h.m.VBallot)
		walk(m, &h.m.Span.Lo, &h.m.Span.Hi, &h.m.Chosen, (*Slot)(&h.m.Round))
	}
}

func (m *image) pending(f *pendingCommands) {
	for i, c := range f.bySlot {
		if walk(m, &c.slot); c.slot == 0 {
			continue
		}
		walk(m, &c.client, &c.seq)
		walk(m, &c.kind)
		// Rebuild the hash table instead of decoding it, because a lookup in a corrupt table might
		// never terminate.
		if m.expect(c.slot&f.mask == Slot(i)); m.player != nil && !m.bad {
			f.begin(c.slot, &Entry{Kind: c.kind, Client: c.client, Seq: c.seq})
		}
	}
	f.ended = f.ended[:m.count(len(f.ended), cap(f.ended))]
	for i := range f.ended {
		e := &f.ended[i]
		walk(m, &e.Kind)
		walk(m, &e.Client, &e.Seq, (*uint64)(&e.Slot))
		walk(m, &e.Outcome)
	}
}
