package paxos

import "encoding/binary"

// A stateCodec encodes or decodes an image: the state of a replica between two calls, as a sequence
// of varints. An image contains everything that affects the replica's behavior, except for its
// Config and the payloads of commands. The same functions walk the fields for both encoding and
// decoding, so the two cannot disagree. The order of the fields is a stored format. A change that
// makes older images unreadable needs a new kind of open event, which precedes the image.
type stateCodec struct {
	buf            []byte  // the output so far, or the remaining input
	decodingPlayer *Player // the player that is decoding; nil when encoding
	lastEntry      Entry   // the previous entry, relative to which the next one is encoded
	beforeVersion6 bool    // the input is from a recording of version 5 or earlier
	invalid        bool    // the input is not a valid image
}

func (m *stateCodec) visitUvarint(n uint64) uint64 {
	if m.decodingPlayer == nil {
		m.buf = binary.AppendUvarint(m.buf, n)
		return n
	}
	n, size := binary.Uvarint(m.buf)
	m.markInvalidUnless(size > 0)
	m.buf = m.buf[max(size, 0):]
	return n
}

// visitReservedFields encodes or skips words that the format contains but the replica does not
// need.
func (m *stateCodec) visitReservedFields(words ...uint64) {
	for _, n := range words {
		m.visitUvarint(n)
	}
}

func (m *stateCodec) markInvalidUnless(holds bool) { m.invalid = m.invalid || !holds }

// visitLength encodes or decodes a length or index, and checks that it does not exceed limit.
func (m *stateCodec) visitLength(n, limit int) int {
	read := m.visitUvarint(uint64(n))
	m.markInvalidUnless(read <= uint64(limit))
	return int(min(read, uint64(limit)))
}

// visitVarints encodes or decodes the given integer fields. Inlining it at every call would add
// several kilobytes to the WebAssembly build.
//
//go:noinline
func visitVarints[T ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~int64 | ~int](
	m *stateCodec, fields ...*T,
) {
	for _, f := range fields {
		*f = T(m.visitUvarint(uint64(*f)))
	}
}

func (m *stateCodec) visitBools(fields ...*bool) {
	for _, f := range fields {
		*f = m.visitUvarint(boolToUint64(*f)) != 0
	}
}

func (m *stateCodec) visitReplica(r *Replica) {
	a, c := &r.acceptor, &r.catchup
	m.visitBools(&r.started, &r.slowPathPending, &r.ackPending, &r.isVoter,
		&r.identityRecordPending)
	visitVarints(m, &r.now, &r.lease.expiresAt, &r.lease.grantedUntil, &c.nextFetchAt)
	visitVarints(m, &r.role)
	visitVarints(m, &r.incarnation, &a.incarnation)
	visitVarints(m, &r.peersToAck, &r.peers, &r.peersAwaitingPromise, &r.congestedPeers,
		&c.requesters, &c.laggingNonVoters)
	m.visitReservedFields(uint64(r.proposer.nextSlot), uint64(r.proposer.nextSlot))
	visitVarints(m, &r.lastSlotToRepropose, &r.sentChosenPrefix, &r.deliveredSlot, &r.appliedSlot,
		&a.firstRetainedSlot, &a.votedSpan.Lo, &a.votedSpan.Hi, &a.durableVotesEnd,
		&c.peerChosenPrefix, &c.snapshotSlot)
	visitVarints(m, &r.bottleneckPeer, &c.peerAhead)
	visitVarints(m, &r.maxInflightBytes, &c.unansweredFetches)
	visitVarints(m, &r.lease.holder, &a.promised, &a.votedBallot)
	visitVarints(m, &a.promiseLSN)
	for n := range NodeID(MaxNodes) {
		m.visitPeer(r, n)
	}
	m.visitLogRing(&r.log)
	m.visitProposer(&r.proposer)
	m.visitElectionState(&r.elector)
	m.visitMemberships(&r.memberships)
	m.visitReadIndexRounds(&r.readRounds)
	m.visitWALBuffer(&r.journal)
	m.visitOutbox(&r.outbox)
	m.visitPendingCommands(&r.proposals)
	if !m.beforeVersion6 {
		m.visitVersion6Fields(r)
	}
	if r.config.Rules >= 2 { // only recordings of version 7 have these rules, and this field
		m.visitBools(&r.elector.leaderSuspected)
	}
	m.visitWitnessActivation(&r.witnessStandby, &r.memberships)
	m.visitEntryBufferOverflow(r)
	m.visitVotesLostOnDisk(&r.acceptor)

	// The replica loops over the slots between these values, and assumes that none of them is
	// beyond the end of its ring buffer. Reject a decoded state that breaks this assumption.
	g, p := &r.log, &r.proposer
	m.markInvalidUnless(g.lastReleasedSlot <= g.chosenPrefix && g.chosenPrefix < g.windowEnd() &&
		r.deliveredSlot == g.lastReleasedSlot &&
		max(r.appliedSlot, a.votedSpan.Hi, a.durableVotesEnd, p.nextSlot, p.firstUnchosen,
			p.chosenPrefix) <= g.windowEnd())
}

// visitVersion6Fields encodes or decodes the fields that earlier recordings lack.
func (m *stateCodec) visitVersion6Fields(r *Replica) {
	t, s := &r.configTransition, &r.catchup.source
	visitVarints(m, &r.lease.earlierGrantsExpireAt, &s.heardAt)
	visitVarints(m, &r.lease.lastReadRound)
	visitVarints(m, &t.configEndLSN)
	visitVarints(m, &t.previousChosenPrefix, &s.chosenPrefix)
	visitVarints(m, &t.lastDurableConfig)
	visitVarints(m, &s.node)
	p := &r.leaderVotes
	visitVarints(m, &p.peers, &p.sentTo)
	visitVarints(m, &p.lastSentSlot, &p.votedSpan.Lo, &p.votedSpan.Hi)
	visitVarints(m, &p.ballot)
	for n := range r.elector.peers {
		visitVarints(m, &r.elector.peers[n].heartbeatChosenPrefix)
	}
}

// visitPeer encodes or decodes all of the replica's state about node n.
func (m *stateCodec) visitPeer(r *Replica, n NodeID) {
	e, p, d := &r.elector, &r.proposer, &r.readRounds
	heard, reply, promise, fetch := &e.peers[n], &r.sentAcks[n], &r.sentPromises[n],
		&r.catchup.requests[n]
	m.visitBools(&heard.everHeard, &promise.waitsForDisk)
	visitVarints(m, &r.incarnations[n], &p.incarnations[n], &d.incarnations[n],
		&r.catchup.nonVoterIncarnations[n], &heard.incarnation, &reply.peerIncarnation,
		&promise.peerIncarnation, &fetch.incarnation)
	visitVarints(m, &p.promisedSlotsEnd[n], &p.ackedSlotsEnd[n], &e.promisedEndAtRetry[n],
		&e.ackedEndAtHeartbeat[n], &d.ackedRounds[n], &heard.chosenPrefix, &reply.firstUnacked,
		&promise.nextSlot, &fetch.span.Lo, &fetch.span.Hi, &fetch.firstSentSlot)
	visitVarints(m, &e.retryTimers[n].notBefore, &e.retryTimers[n].backoff, &heard.heardAt,
		&heard.ballotJump.firstSeenAt, &heard.ballotJump.lastSeenAt, &promise.updatedAt,
		&promise.retry.notBefore, &promise.retry.backoff, &fetch.retry.notBefore,
		&fetch.retry.backoff)
	visitVarints(m, &reply.ballot, &promise.ballot)
	visitVarints(m, &heard.ballotJump.round, (*uint64)(&heard.status), &r.links[n].bytesPerSecond)
	visitVarints(m, &promise.sendQueueBytes, &r.links[n].queuedBytes)
}

// visitLogRing encodes or decodes the in-memory log, including the old slots that it caches and how
// full its payload buffer is. A replay needs both, because they determine whether a peer's request
// for entries is served from memory or from disk.
func (m *stateCodec) visitLogRing(g *logRing) {
	m.visitBools(&g.replaying, &g.payloadsLocked, &g.buffersSwapped)
	visitVarints(m, &g.lastReleasedSlot, &g.chosenPrefix, &g.lastConfigSlot, &g.highestSlot)
	visitVarints(m, &g.submittedLSN, &g.lastLSN)
	var before slotHeader // XOR with the previous cell, which usually differs in only a few bits
	for i := range g.headers {
		c, e := &g.headers[i], &g.entries[i]
		c.slot = before.slot ^ Slot(m.visitUvarint(uint64(c.slot^before.slot)))
		c.ballot = before.ballot ^ Ballot(m.visitUvarint(uint64(c.ballot^before.ballot)))
		c.lsn = before.lsn ^ LSN(m.visitUvarint(uint64(c.lsn^before.lsn)))
		before = *c
		if c.slot == 0 {
			continue
		}
		if m.decodingPlayer == nil {
			m.buf = appendEncodedEntryHeader(m.buf, e, &m.lastEntry)
			continue
		}
		m.decodeEntryHeader(e)
		m.markInvalidUnless(c.slot&g.slotMask == Slot(i) && g.activeBufferHasSpace(len(e.Data)))
		if m.invalid {
			return
		}
		g.copyPayload(e, e.Data)
	}
	g.usedBytes = m.visitLength(g.usedBytes, g.bufferCapacity)
	g.unreleasedBytes = m.visitLength(g.unreleasedBytes, g.bufferCapacity)
}

func (m *stateCodec) visitProposer(p *Proposer) {
	m.visitBools(&p.phase1Done)
	visitVarints(m, &p.incarnation)
	visitVarints(m, &p.ballot)
	visitVarints(m, &p.phase1EndSlot, &p.phase1FirstSlot, &p.chosenPrefix, &p.peerChosenPrefix,
		&p.lastReportedSlot, &p.nextSlot, &p.firstUnchosen)
	visitVarints(m, &p.promisedBy, &p.nodesAckedPastChosen)
	m.visitLogRing(p.adoptedEntries)
}

func (m *stateCodec) visitElectionState(e *elector) {
	m.visitBools(&e.promiseDurable, &e.heartbeatPending)
	visitVarints(m, &e.leader, &e.transferTo)
	visitVarints(m, &e.leaderBallot)
	m.visitReservedFields(0)
	visitVarints(m, &e.highestRound, (*uint64)(&e.random), (*uint64)(&e.nextSlotAtHeartbeat))
	visitVarints(m, &e.leaderHeardAt, &e.timerResetAt, &e.electionTimeout, &e.nextHeartbeatAt,
		&e.prepareRetryAt, &e.quorumSeenAt, &e.lastChosenAt, &e.commitLatency, &e.campaignStart,
		&e.promiseWriteTime, &e.lastProgressAt, &e.newConfigPrepareAt)
	visitVarints(m, &e.prepareTargets, &e.peersMissingPromiseParts, &e.partialPromises,
		&e.resendTargets)
}

func (m *stateCodec) visitMemberships(all *membershipHistory) {
	all.count = 1 + m.visitLength(all.count-1, maxRetainedConfigs-1)
	for i := range all.count {
		e := &all.list[i]
		visitVarints(m, &e.From)
		visitVarints(m, &e.Era)
		visitVarints(m, &e.Members.voters)
		visitVarints(m, &e.Members.prepareQuorum, &e.Members.acceptQuorum)
		for n := range MaxNodes {
			visitVarints(m, &e.incarnations[n], &e.Members.incarnations[n])
			for k := range e.diskIDs[n] {
				visitVarints(m, &e.diskIDs[n][k], &e.Members.diskIDs[n][k])
			}
		}
	}
}

// visitWitnessActivation encodes or decodes the state that decides when to contact a witness. This
// state is present only if a configuration has a witness, so that state dumps from releases without
// witnesses stay readable.
func (m *stateCodec) visitWitnessActivation(s *witnessActivationState, all *membershipHistory) {
	for i := range all.count {
		if all.list[i].Members.Witnesses() != 0 {
			visitVarints(m, &s.witnesses)
			visitVarints(m, &s.activeUntil, &s.replicationTargetSetAt)
			visitVarints(m, &s.replicationTarget)
			return
		}
	}
}

// visitEntryBufferOverflow encodes or decodes two optional fields at the end of a state dump: the
// first slot whose phase 1 entries did not fit in memory, and the peers that are out of memory for
// undecided entries. They are present only while a new leader is recovering more data than it or a
// peer can hold, or if lost votes follow. Dumps from older releases never have them.
func (m *stateCodec) visitEntryBufferOverflow(r *Replica) {
	horizon, fullPeers := &r.proposer.firstDroppedVoteSlot, &r.elector.windowFullPeers
	present := *horizon != Forever || *fullPeers != 0 || r.acceptor.unreadableVotes != nil
	if m.decodingPlayer != nil {
		present = len(m.buf) > 0
	}
	if present {
		visitVarints(m, horizon)
		visitVarints(m, fullPeers)
	}
}

// visitVotesLostOnDisk encodes or decodes the last part of a state dump, which is present only if
// the disk has lost votes.
func (m *stateCodec) visitVotesLostOnDisk(a *Acceptor) {
	if m.decodingPlayer != nil && len(m.buf) > 0 {
		a.unreadableVotes = &unreadableVotes{slots: make([]unreadableVote, a.log.limits.Window)}
	}
	if a.unreadableVotes == nil {
		return
	}
	visitVarints(m, &a.unreadableVotes.highestSlot)
	for i := range a.unreadableVotes.slots {
		c := &a.unreadableVotes.slots[i]
		visitVarints(m, &c.slot)
		visitVarints(m, &c.ballot)
		visitVarints(m, &c.promisedBy)
	}
}

func (m *stateCodec) visitReadIndexRounds(d *readIndexRounds) {
	m.visitBools(&d.readsWaiting, &d.sendPending)
	visitVarints(m, &d.lastRound)
	d.pendingHead = m.visitLength(d.pendingHead, maxReadRounds-1)
	d.numPending = m.visitLength(d.numPending, maxReadRounds)
	for i := range d.pending {
		m.visitReadIndexResult(&d.pending[i])
		visitVarints(m, &d.startedAt[i])
	}
	d.numResults = m.visitLength(d.numResults, maxReadResults)
	for i := range d.numResults {
		m.visitReadIndexResult(&d.results[d.activeResultBuffer][i])
	}
}

func (m *stateCodec) visitReadIndexResult(c *Confirmed) {
	visitVarints(m, &c.Round, (*uint64)(&c.Index))
	visitVarints(m, &c.Until)
	visitVarints(m, &c.Refusal)
}

func (m *stateCodec) visitWALBuffer(j *walBuffer) {
	// Both flags share one word, so that state dumps from older releases, which lack the idle flag,
	// have the same layout.
	flags := m.visitUvarint(boolToUint64(j.hasIdentityRecord) |
		boolToUint64(j.idleSinceHeartbeat)<<1)
	j.hasIdentityRecord, j.idleSinceHeartbeat = flags&1 != 0, flags&2 != 0
	visitVarints(m, &j.lsn, &j.submittedLSN, &j.durableLSN)
	visitVarints(m, &j.loggedChosenPrefix, &j.deliveredSlot)
	visitVarints(m, &j.segmentHeaderPromise)
	visitVarints(m, &j.lastRecordBytes)
	format := j.diskIdentityAsEntries()[0].Data
	visitVarints(m, &format[incarnationFieldOffset], &format[incarnationFieldOffset+1])
	j.pending = j.pending[:m.visitLength(len(j.pending), cap(j.pending))]
	for i := range j.pending {
		rec := &j.pending[i]
		visitVarints(m, &rec.Kind)
		visitVarints(m, &rec.LSN)
		visitVarints(m, &rec.Ballot)
		visitVarints(m, &rec.Span.Lo, &rec.Span.Hi)
	}
}

func (m *stateCodec) visitOutbox(b *Outbox) {
	visitVarints(m, &b.durableLSN)
	b.count = m.visitLength(b.count, len(b.queue))
	for i := range b.count {
		h := &b.queue[(b.head+i)%len(b.queue)]
		visitVarints(m, &h.lsn)
		visitVarints(m, &h.message.Kind) // a replica's held replies have no entries
		visitVarints(m, &h.message.From, &h.message.To)
		visitVarints(m, &h.message.Life, &h.message.Echo)
		visitVarints(m, &h.message.Era)
		visitVarints(m, &h.message.Ballot, &h.message.VBallot)
		visitVarints(m, &h.message.Span.Lo, &h.message.Span.Hi, &h.message.Chosen,
			(*Slot)(&h.message.Round))
	}
}

func (m *stateCodec) visitPendingCommands(f *pendingCommands) {
	for i, c := range f.bySlot {
		visitVarints(m, &c.slot)
		if c.slot == 0 {
			continue
		}
		visitVarints(m, &c.client, &c.seq)
		visitVarints(m, &c.kind)
		m.markInvalidUnless(c.slot&f.slotMask == Slot(i))
		// Rebuild the hash table instead of decoding it, because a lookup in a corrupt table might
		// never terminate.
		if m.decodingPlayer != nil && !m.invalid {
			f.track(c.slot, &Entry{Kind: c.kind, Client: c.client, Seq: c.seq})
		}
	}
	f.outcomes = f.outcomes[:m.visitLength(len(f.outcomes), cap(f.outcomes))]
	for i := range f.outcomes {
		e := &f.outcomes[i]
		visitVarints(m, &e.Kind)
		visitVarints(m, &e.Client, &e.Seq, (*uint64)(&e.Slot))
		visitVarints(m, &e.Outcome)
	}
}
