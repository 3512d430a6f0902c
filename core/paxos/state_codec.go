package paxos

import "encoding/binary"

// A stateCodec encodes or decodes an image: the state of a replica between two calls, as a sequence
// of varints. An image contains everything that affects the replica's behavior, except for its
// Config and the payloads of commands. The same functions walk the fields for both encoding and
// decoding, so the two cannot disagree. The order of the fields is a stored format. A change that
// makes older images unreadable needs a new kind of open event, which precedes the image.
type stateCodec struct {
	buf       []byte  // the output so far, or the remaining input
	player    *Player // the player that is decoding; nil when encoding
	lastEntry Entry   // the previous entry, relative to which the next one is encoded
	oldFormat bool    // the input is from a recording of version 5 or earlier
	invalid   bool    // the input is not a valid image
}

func (m *stateCodec) word(n uint64) uint64 {
	if m.player == nil {
		m.buf = binary.AppendUvarint(m.buf, n)
		return n
	}
	n, size := binary.Uvarint(m.buf)
	m.expect(size > 0)
	m.buf = m.buf[max(size, 0):]
	return n
}

// skipWords encodes or skips words that the format contains but the replica does not need.
func (m *stateCodec) skipWords(words ...uint64) {
	for _, n := range words {
		m.word(n)
	}
}

func (m *stateCodec) expect(holds bool) { m.invalid = m.invalid || !holds }

// count encodes or decodes a length or index, and checks that it does not exceed limit.
func (m *stateCodec) count(n, limit int) int {
	read := m.word(uint64(n))
	m.expect(read <= uint64(limit))
	return int(min(read, uint64(limit)))
}

// codeInts encodes or decodes the given integer fields. Inlining it at every call would add several
// kilobytes to the WebAssembly build.
//
//go:noinline
func codeInts[T ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~int64 | ~int](m *stateCodec, fields ...*T) {
	for _, f := range fields {
		*f = T(m.word(uint64(*f)))
	}
}

func (m *stateCodec) flags(fields ...*bool) {
	for _, f := range fields {
		*f = m.word(boolToWord(*f)) != 0
	}
}

func (m *stateCodec) replica(r *Replica) {
	a, c := &r.acceptor, &r.catchup
	m.flags(&r.started, &r.workPending, &r.ackPending, &r.voter, &r.formatPending)
	codeInts(m, &r.now, &r.lease.expiresAt, &r.lease.grantedUntil, &c.fetchAt)
	codeInts(m, &r.role)
	codeInts(m, &r.incarnation, &a.incarnation)
	codeInts(m, &r.ackTo, &r.peers, &r.sendingPromise, &r.congested, &c.requesters, &c.hintTo)
	m.skipWords(uint64(r.proposer.next), uint64(r.proposer.next))
	codeInts(m, &r.reproposeTo, &r.announcedPrefix, &r.delivered, &r.applied,
		&a.firstAvailable, &a.voteRun.Lo, &a.voteRun.Hi, &a.durableEnd, &c.peerPrefix,
		&c.snapshotSlot)
	codeInts(m, &r.bottleneck, &c.peer)
	codeInts(m, &r.byteBudget, &c.unansweredFetches)
	codeInts(m, &r.lease.holder, &a.promised, &a.highestVoted)
	codeInts(m, &a.promiseLSN)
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
	m.pendingCommands(&r.pending)
	if !m.oldFormat {
		m.sinceVersion6(r)
	}
	m.standby(&r.standby, &r.eras)
	m.fullWindows(r)
	m.lostVotes(&r.acceptor)

	// The replica loops over the slots between these values, and assumes that none of them is
	// beyond the end of its ring buffer. Reject a decoded state that breaks this assumption.
	g, p := &r.log, &r.proposer
	m.expect(g.base <= g.prefix && g.prefix < g.windowEnd() && r.delivered == g.base &&
		max(r.applied, a.voteRun.Hi, a.durableEnd, p.next, p.chosen, p.prefix) <= g.windowEnd())
}

// sinceVersion6 encodes or decodes the fields that earlier recordings lack.
func (m *stateCodec) sinceVersion6(r *Replica) {
	t, s := &r.transition, &r.catchup.source
	codeInts(m, &r.lease.oldGrantsUntil, &s.heardAt)
	codeInts(m, &r.lease.confirmedRound)
	codeInts(m, &t.lsn)
	codeInts(m, &t.previousPrefix, &s.prefix)
	codeInts(m, &t.settled)
	codeInts(m, &s.node)
	p := &r.sharing
	codeInts(m, &p.peers, &p.sentTo)
	codeInts(m, &p.lastShared, &p.votes.Lo, &p.votes.Hi)
	codeInts(m, &p.ballot)
	for n := range r.elector.peers {
		codeInts(m, &r.elector.peers[n].heartbeatPrefix)
	}
}

// peer encodes or decodes all of the replica's state about node n.
func (m *stateCodec) peer(r *Replica, n NodeID) {
	e, p, d := &r.elector, &r.proposer, &r.reader
	heard, reply, promise, fetch := &e.peers[n], &r.acks[n], &r.promises[n],
		&r.catchup.requests[n]
	m.flags(&heard.known, &promise.waitsForDisk)
	codeInts(m, &r.incarnations[n], &p.incarnations[n], &d.incarnations[n],
		&r.catchup.hintIncarnations[n], &heard.incarnation, &reply.echo, &promise.echo,
		&fetch.incarnation)
	codeInts(m, &p.covered[n], &p.match[n], &e.coveredAtPrepare[n], &e.matchAtHeartbeat[n],
		&d.ackedRounds[n], &heard.prefix, &reply.from, &promise.nextSlot, &fetch.span.Lo,
		&fetch.span.Hi, &fetch.sentFrom)
	codeInts(m, &e.retries[n].notBefore, &e.retries[n].backoff, &heard.heardAt, &heard.claim.since,
		&heard.claim.last, &promise.updatedAt, &promise.retry.notBefore, &promise.retry.backoff,
		&fetch.retry.notBefore, &fetch.retry.backoff)
	codeInts(m, &reply.ballot, &promise.ballot)
	codeInts(m, &heard.claim.round, (*uint64)(&heard.status), &r.links[n].rate)
	codeInts(m, &promise.linkBytes, &r.links[n].queued)
}

// ring encodes or decodes the in-memory log, including the old slots that it caches and how full
// its payload buffer is. A replay needs both, because they determine whether a peer's request for
// entries is served from memory or from disk.
func (m *stateCodec) ring(g *ring) {
	m.flags(&g.replaying, &g.locked, &g.swapped)
	codeInts(m, &g.base, &g.prefix, &g.lastConfig, &g.highestSlot)
	codeInts(m, &g.sealedLSN, &g.lastLSN)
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
			m.buf = appendEntryHeader(m.buf, e, &m.lastEntry)
			continue
		}
		m.entryHeader(e)
		if m.expect(c.slot&g.mask == Slot(i) && g.hasSpace(len(e.Data))); m.invalid {
			return
		}
		g.copyData(e, e.Data)
	}
	g.usedBytes, g.openBytes = m.count(g.usedBytes, g.capacity), m.count(g.openBytes, g.capacity)
}

func (m *stateCodec) proposer(p *Proposer) {
	m.flags(&p.ready)
	codeInts(m, &p.incarnation)
	codeInts(m, &p.ballot)
	codeInts(m, &p.preparedEnd, &p.phase1From, &p.prefix, &p.peerPrefix, &p.lastReported, &p.next,
		&p.chosen)
	codeInts(m, &p.promised, &p.aboveChosen)
	m.ring(p.adopted)
}

func (m *stateCodec) elector(e *elector) {
	m.flags(&e.promiseDurable, &e.heartbeatPending)
	codeInts(m, &e.leader, &e.transferTo)
	codeInts(m, &e.leaderBallot)
	m.skipWords(0)
	codeInts(m, &e.round, (*uint64)(&e.random), (*uint64)(&e.nextAtHeartbeat))
	codeInts(m, &e.leaderHeardAt, &e.lastContact, &e.electionTimeout, &e.heartbeatAt,
		&e.prepareRetryAt, &e.quorumSeenAt, &e.lastChosenAt, &e.choiceTime, &e.campaignStart,
		&e.writeTime, &e.progressAt, &e.eraPrepareAt)
	codeInts(m, &e.prepareTo, &e.lostParts, &e.partialPromises, &e.resendTo)
}

func (m *stateCodec) eras(all *eras) {
	all.n = 1 + m.count(all.n-1, maxEras-1)
	for i := range all.n {
		e := &all.list[i]
		codeInts(m, &e.From)
		codeInts(m, &e.Era)
		codeInts(m, &e.Members.voters)
		codeInts(m, &e.Members.prepareQuorum, &e.Members.acceptQuorum)
		for n := range MaxNodes {
			codeInts(m, &e.incarnations[n], &e.Members.incarnations[n])
			for k := range e.disks[n] {
				codeInts(m, &e.disks[n][k], &e.Members.disks[n][k])
			}
		}
	}
}

// standby encodes or decodes the state that decides when to contact a witness. This state is
// present only if a configuration has a witness, so that state dumps from releases without
// witnesses stay readable.
func (m *stateCodec) standby(s *witnessStandby, all *eras) {
	for i := range all.n {
		if all.list[i].Members.Witnesses() != 0 {
			codeInts(m, &s.witnesses)
			codeInts(m, &s.activeUntil, &s.targetSetAt)
			codeInts(m, &s.targetSlot)
			return
		}
	}
}

// fullWindows encodes or decodes two optional fields at the end of a state dump: the first slot
// whose phase 1 entries did not fit in memory, and the peers that are out of memory for undecided
// entries. They are present only while a new leader is recovering more data than it or a peer can
// hold, or if lost votes follow. Dumps from older releases never have them.
func (m *stateCodec) fullWindows(r *Replica) {
	horizon, fullPeers := &r.proposer.firstDropped, &r.elector.fullPeers
	if m.player == nil && (*horizon != Forever || *fullPeers != 0 || r.acceptor.lostVotes != nil) ||
		m.player != nil && len(m.buf) > 0 {
		codeInts(m, horizon)
		codeInts(m, fullPeers)
	}
}

// lostVotes encodes or decodes the last part of a state dump, which is present only if the disk has
// lost votes.
func (m *stateCodec) lostVotes(a *Acceptor) {
	if m.player != nil && len(m.buf) > 0 {
		a.lostVotes = &lostVotes{slots: make([]lostSlot, a.log.limits.Window)}
	}
	if a.lostVotes == nil {
		return
	}
	codeInts(m, &a.lostVotes.highestSlot)
	for i := range a.lostVotes.slots {
		c := &a.lostVotes.slots[i]
		codeInts(m, &c.slot)
		codeInts(m, &c.ballot)
		codeInts(m, &c.reporters)
	}
}

func (m *stateCodec) reader(d *reader) {
	m.flags(&d.readsWaiting, &d.sendPending)
	codeInts(m, &d.round)
	d.first, d.n = m.count(d.first, maxReadRounds-1), m.count(d.n, maxReadRounds)
	for i := range d.waiting {
		m.readResult(&d.waiting[i])
		codeInts(m, &d.startedAt[i])
	}
	d.numResults = m.count(d.numResults, maxReadResults)
	for i := range d.numResults {
		m.readResult(&d.results[d.resultsIndex][i])
	}
}

func (m *stateCodec) readResult(c *Confirmed) {
	codeInts(m, &c.Round, (*uint64)(&c.Index))
	codeInts(m, &c.Until)
	codeInts(m, &c.Refusal)
}

func (m *stateCodec) journal(j *journal) {
	// Both flags share one word, so that state dumps from older releases, which lack the idle flag,
	// have the same layout.
	flags := m.word(boolToWord(j.formatted) | boolToWord(j.idle)<<1)
	j.formatted, j.idle = flags&1 != 0, flags&2 != 0
	codeInts(m, &j.lsn, &j.sealedLSN, &j.durable)
	codeInts(m, &j.loggedPrefix, &j.delivered)
	codeInts(m, &j.headerPromise)
	codeInts(m, &j.bytes)
	format := j.formatEntries()[0].Data
	codeInts(m, &format[incarnationOffset], &format[incarnationOffset+1])
	j.waiting = j.waiting[:m.count(len(j.waiting), cap(j.waiting))]
	for i := range j.waiting {
		rec := &j.waiting[i]
		codeInts(m, &rec.Kind)
		codeInts(m, &rec.LSN)
		codeInts(m, &rec.Ballot)
		codeInts(m, &rec.Span.Lo, &rec.Span.Hi)
	}
}

func (m *stateCodec) outbox(b *Outbox) {
	codeInts(m, &b.durable)
	b.n = m.count(b.n, len(b.held))
	for i := range b.n {
		h := &b.held[(b.first+i)%len(b.held)]
		codeInts(m, &h.lsn)
		codeInts(m, &h.message.Kind) // a replica's held replies have no entries
		codeInts(m, &h.message.From, &h.message.To)
		codeInts(m, &h.message.Life, &h.message.Echo)
		codeInts(m, &h.message.Era)
		codeInts(m, &h.message.Ballot, &h.message.VBallot)
		codeInts(m, &h.message.Span.Lo, &h.message.Span.Hi, &h.message.Chosen,
			(*Slot)(&h.message.Round))
	}
}

func (m *stateCodec) pendingCommands(f *pendingCommands) {
	for i, c := range f.bySlot {
		if codeInts(m, &c.slot); c.slot == 0 {
			continue
		}
		codeInts(m, &c.client, &c.seq)
		codeInts(m, &c.kind)
		// Rebuild the hash table instead of decoding it, because a lookup in a corrupt table might
		// never terminate.
		if m.expect(c.slot&f.mask == Slot(i)); m.player != nil && !m.invalid {
			f.track(c.slot, &Entry{Kind: c.kind, Client: c.client, Seq: c.seq})
		}
	}
	f.outcomes = f.outcomes[:m.count(len(f.outcomes), cap(f.outcomes))]
	for i := range f.outcomes {
		e := &f.outcomes[i]
		codeInts(m, &e.Kind)
		codeInts(m, &e.Client, &e.Seq, (*uint64)(&e.Slot))
		codeInts(m, &e.Outcome)
	}
}
