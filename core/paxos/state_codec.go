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

func (m *stateCodec) codeUvarint(n uint64) uint64 {
	if m.decodingPlayer == nil {
		m.buf = binary.AppendUvarint(m.buf, n)
		return n
	}
	n, size := binary.Uvarint(m.buf)
	m.failUnless(size > 0)
	m.buf = m.buf[max(size, 0):]
	return n
}

// codeUnusedFields encodes or skips words that the format contains but the replica does not need.
func (m *stateCodec) codeUnusedFields(words ...uint64) {
	for _, n := range words {
		m.codeUvarint(n)
	}
}

func (m *stateCodec) failUnless(holds bool) { m.invalid = m.invalid || !holds }

// codeLength encodes or decodes a length or index, and checks that it does not exceed limit.
func (m *stateCodec) codeLength(n, limit int) int {
	read := m.codeUvarint(uint64(n))
	m.failUnless(read <= uint64(limit))
	return int(min(read, uint64(limit)))
}

// codeVarints encodes or decodes the given integer fields. Inlining it at every call would add
// several kilobytes to the WebAssembly build.
//
//go:noinline
func codeVarints[T ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~int64 | ~int](
	m *stateCodec, fields ...*T,
) {
	for _, f := range fields {
		*f = T(m.codeUvarint(uint64(*f)))
	}
}

func (m *stateCodec) codeBools(fields ...*bool) {
	for _, f := range fields {
		*f = m.codeUvarint(boolToUint64(*f)) != 0
	}
}

func (m *stateCodec) codeReplica(r *Replica) {
	a, c := &r.acceptor, &r.catchup
	m.codeBools(&r.started, &r.slowPathPending, &r.ackPending, &r.isVoter, &r.identityRecordPending)
	codeVarints(m, &r.now, &r.lease.expiresAt, &r.lease.grantedUntil, &c.nextFetchAt)
	codeVarints(m, &r.role)
	codeVarints(m, &r.incarnation, &a.incarnation)
	codeVarints(m, &r.peersToAck, &r.peers, &r.peersAwaitingPromise, &r.congestedPeers,
		&c.requesters, &c.laggingNonVoters)
	m.codeUnusedFields(uint64(r.proposer.nextSlot), uint64(r.proposer.nextSlot))
	codeVarints(m, &r.lastSlotToRepropose, &r.sentChosenPrefix, &r.deliveredSlot, &r.appliedSlot,
		&a.firstRetainedSlot, &a.votedSpan.Lo, &a.votedSpan.Hi, &a.durableVotesEnd,
		&c.peerChosenPrefix, &c.snapshotSlot)
	codeVarints(m, &r.bottleneckPeer, &c.peerAhead)
	codeVarints(m, &r.maxInflightBytes, &c.unansweredFetches)
	codeVarints(m, &r.lease.holder, &a.promised, &a.votedBallot)
	codeVarints(m, &a.promiseLSN)
	for n := range NodeID(MaxNodes) {
		m.codePeer(r, n)
	}
	m.codeLogRing(&r.log)
	m.codeProposer(&r.proposer)
	m.codeElector(&r.elector)
	m.codeMemberships(&r.memberships)
	m.codeReadRounds(&r.readRounds)
	m.codeWALBuffer(&r.journal)
	m.codeOutbox(&r.outbox)
	m.codePendingCommands(&r.proposals)
	if !m.beforeVersion6 {
		m.codeVersion6Fields(r)
	}
	m.codeWitnessStandby(&r.witnessStandby, &r.memberships)
	m.codeWindowOverflow(r)
	m.codeUnreadableVotes(&r.acceptor)

	// The replica loops over the slots between these values, and assumes that none of them is
	// beyond the end of its ring buffer. Reject a decoded state that breaks this assumption.
	g, p := &r.log, &r.proposer
	m.failUnless(g.lastReleasedSlot <= g.chosenPrefix && g.chosenPrefix < g.windowEnd() &&
		r.deliveredSlot == g.lastReleasedSlot &&
		max(r.appliedSlot, a.votedSpan.Hi, a.durableVotesEnd, p.nextSlot, p.firstUnchosen,
			p.chosenPrefix) <= g.windowEnd())
}

// codeVersion6Fields encodes or decodes the fields that earlier recordings lack.
func (m *stateCodec) codeVersion6Fields(r *Replica) {
	t, s := &r.configTransition, &r.catchup.source
	codeVarints(m, &r.lease.earlierGrantsExpireAt, &s.heardAt)
	codeVarints(m, &r.lease.lastReadRound)
	codeVarints(m, &t.configEndLSN)
	codeVarints(m, &t.previousChosenPrefix, &s.chosenPrefix)
	codeVarints(m, &t.lastDurableConfig)
	codeVarints(m, &s.node)
	p := &r.leaderVotes
	codeVarints(m, &p.peers, &p.sentTo)
	codeVarints(m, &p.lastSentSlot, &p.votedSpan.Lo, &p.votedSpan.Hi)
	codeVarints(m, &p.ballot)
	for n := range r.elector.peers {
		codeVarints(m, &r.elector.peers[n].heartbeatChosenPrefix)
	}
}

// codePeer encodes or decodes all of the replica's state about node n.
func (m *stateCodec) codePeer(r *Replica, n NodeID) {
	e, p, d := &r.elector, &r.proposer, &r.readRounds
	heard, reply, promise, fetch := &e.peers[n], &r.sentAcks[n], &r.sentPromises[n],
		&r.catchup.requests[n]
	m.codeBools(&heard.everHeard, &promise.waitsForDisk)
	codeVarints(m, &r.incarnations[n], &p.incarnations[n], &d.incarnations[n],
		&r.catchup.nonVoterIncarnations[n], &heard.incarnation, &reply.peerIncarnation,
		&promise.peerIncarnation, &fetch.incarnation)
	codeVarints(m, &p.promisedSlotsEnd[n], &p.ackedSlotsEnd[n], &e.promisedEndAtRetry[n],
		&e.ackedEndAtHeartbeat[n], &d.ackedRounds[n], &heard.chosenPrefix, &reply.firstUnacked,
		&promise.nextSlot, &fetch.span.Lo, &fetch.span.Hi, &fetch.firstSentSlot)
	codeVarints(m, &e.retryTimers[n].notBefore, &e.retryTimers[n].backoff, &heard.heardAt,
		&heard.ballotJump.firstSeenAt, &heard.ballotJump.lastSeenAt, &promise.updatedAt,
		&promise.retry.notBefore, &promise.retry.backoff, &fetch.retry.notBefore,
		&fetch.retry.backoff)
	codeVarints(m, &reply.ballot, &promise.ballot)
	codeVarints(m, &heard.ballotJump.round, (*uint64)(&heard.status), &r.links[n].bytesPerSecond)
	codeVarints(m, &promise.sendQueueBytes, &r.links[n].queuedBytes)
}

// codeLogRing encodes or decodes the in-memory log, including the old slots that it caches and how
// full its payload buffer is. A replay needs both, because they determine whether a peer's request
// for entries is served from memory or from disk.
func (m *stateCodec) codeLogRing(g *logRing) {
	m.codeBools(&g.replaying, &g.payloadsLocked, &g.buffersSwapped)
	codeVarints(m, &g.lastReleasedSlot, &g.chosenPrefix, &g.lastConfigSlot, &g.highestSlot)
	codeVarints(m, &g.submittedLSN, &g.lastLSN)
	var before slotHeader // XOR with the previous cell, which usually differs in only a few bits
	for i := range g.headers {
		c, e := &g.headers[i], &g.entries[i]
		c.slot = before.slot ^ Slot(m.codeUvarint(uint64(c.slot^before.slot)))
		c.ballot = before.ballot ^ Ballot(m.codeUvarint(uint64(c.ballot^before.ballot)))
		c.lsn = before.lsn ^ LSN(m.codeUvarint(uint64(c.lsn^before.lsn)))
		if before = *c; c.slot == 0 {
			continue
		}
		if m.decodingPlayer == nil {
			m.buf = appendEntryHeader(m.buf, e, &m.lastEntry)
			continue
		}
		m.decodeEntryHeader(e)
		if m.failUnless(c.slot&g.slotMask == Slot(i) && g.hasSpace(len(e.Data))); m.invalid {
			return
		}
		g.copyPayload(e, e.Data)
	}
	g.usedBytes = m.codeLength(g.usedBytes, g.bufferCapacity)
	g.unreleasedBytes = m.codeLength(g.unreleasedBytes, g.bufferCapacity)
}

func (m *stateCodec) codeProposer(p *Proposer) {
	m.codeBools(&p.phase1Done)
	codeVarints(m, &p.incarnation)
	codeVarints(m, &p.ballot)
	codeVarints(m, &p.phase1EndSlot, &p.phase1FirstSlot, &p.chosenPrefix, &p.peerChosenPrefix,
		&p.lastReportedSlot, &p.nextSlot, &p.firstUnchosen)
	codeVarints(m, &p.promisedBy, &p.nodesAckedPastChosen)
	m.codeLogRing(p.adoptedEntries)
}

func (m *stateCodec) codeElector(e *elector) {
	m.codeBools(&e.promiseDurable, &e.heartbeatPending)
	codeVarints(m, &e.leader, &e.transferTo)
	codeVarints(m, &e.leaderBallot)
	m.codeUnusedFields(0)
	codeVarints(m, &e.highestRound, (*uint64)(&e.random), (*uint64)(&e.nextSlotAtHeartbeat))
	codeVarints(m, &e.leaderHeardAt, &e.timerResetAt, &e.electionTimeout, &e.nextHeartbeatAt,
		&e.prepareRetryAt, &e.quorumSeenAt, &e.lastChosenAt, &e.commitLatency, &e.campaignStart,
		&e.promiseWriteTime, &e.lastProgressAt, &e.newConfigPrepareAt)
	codeVarints(m, &e.prepareTargets, &e.peersMissingPromiseParts, &e.partialPromises,
		&e.resendTargets)
}

func (m *stateCodec) codeMemberships(all *membershipHistory) {
	all.count = 1 + m.codeLength(all.count-1, maxRetainedConfigs-1)
	for i := range all.count {
		e := &all.list[i]
		codeVarints(m, &e.From)
		codeVarints(m, &e.Era)
		codeVarints(m, &e.Members.voters)
		codeVarints(m, &e.Members.prepareQuorum, &e.Members.acceptQuorum)
		for n := range MaxNodes {
			codeVarints(m, &e.incarnations[n], &e.Members.incarnations[n])
			for k := range e.diskIDs[n] {
				codeVarints(m, &e.diskIDs[n][k], &e.Members.diskIDs[n][k])
			}
		}
	}
}

// codeWitnessStandby encodes or decodes the state that decides when to contact a witness. This
// state is present only if a configuration has a witness, so that state dumps from releases without
// witnesses stay readable.
func (m *stateCodec) codeWitnessStandby(s *witnessStandby, all *membershipHistory) {
	for i := range all.count {
		if all.list[i].Members.Witnesses() != 0 {
			codeVarints(m, &s.witnesses)
			codeVarints(m, &s.activeUntil, &s.replicationTargetSetAt)
			codeVarints(m, &s.replicationTarget)
			return
		}
	}
}

// codeWindowOverflow encodes or decodes two optional fields at the end of a state dump: the first
// slot whose phase 1 entries did not fit in memory, and the peers that are out of memory for
// undecided entries. They are present only while a new leader is recovering more data than it or a
// peer can hold, or if lost votes follow. Dumps from older releases never have them.
func (m *stateCodec) codeWindowOverflow(r *Replica) {
	horizon, fullPeers := &r.proposer.firstDroppedVoteSlot, &r.elector.windowFullPeers
	if m.decodingPlayer == nil &&
		(*horizon != Forever || *fullPeers != 0 || r.acceptor.unreadableVotes != nil) ||
		m.decodingPlayer != nil && len(m.buf) > 0 {
		codeVarints(m, horizon)
		codeVarints(m, fullPeers)
	}
}

// codeUnreadableVotes encodes or decodes the last part of a state dump, which is present only if
// the disk has lost votes.
func (m *stateCodec) codeUnreadableVotes(a *Acceptor) {
	if m.decodingPlayer != nil && len(m.buf) > 0 {
		a.unreadableVotes = &unreadableVotes{slots: make([]unreadableVote, a.log.limits.Window)}
	}
	if a.unreadableVotes == nil {
		return
	}
	codeVarints(m, &a.unreadableVotes.highestSlot)
	for i := range a.unreadableVotes.slots {
		c := &a.unreadableVotes.slots[i]
		codeVarints(m, &c.slot)
		codeVarints(m, &c.ballot)
		codeVarints(m, &c.promisedBy)
	}
}

func (m *stateCodec) codeReadRounds(d *readIndexRounds) {
	m.codeBools(&d.readsWaiting, &d.sendPending)
	codeVarints(m, &d.lastRound)
	d.pendingHead = m.codeLength(d.pendingHead, maxReadRounds-1)
	d.numPending = m.codeLength(d.numPending, maxReadRounds)
	for i := range d.pending {
		m.codeReadResult(&d.pending[i])
		codeVarints(m, &d.startedAt[i])
	}
	d.numResults = m.codeLength(d.numResults, maxReadResults)
	for i := range d.numResults {
		m.codeReadResult(&d.results[d.activeResultBuffer][i])
	}
}

func (m *stateCodec) codeReadResult(c *Confirmed) {
	codeVarints(m, &c.Round, (*uint64)(&c.Index))
	codeVarints(m, &c.Until)
	codeVarints(m, &c.Refusal)
}

func (m *stateCodec) codeWALBuffer(j *walBuffer) {
	// Both flags share one word, so that state dumps from older releases, which lack the idle flag,
	// have the same layout.
	flags := m.codeUvarint(boolToUint64(j.hasIdentityRecord) |
		boolToUint64(j.idleSinceHeartbeat)<<1)
	j.hasIdentityRecord, j.idleSinceHeartbeat = flags&1 != 0, flags&2 != 0
	codeVarints(m, &j.lsn, &j.submittedLSN, &j.durableLSN)
	codeVarints(m, &j.loggedChosenPrefix, &j.deliveredSlot)
	codeVarints(m, &j.segmentHeaderPromise)
	codeVarints(m, &j.lastRecordBytes)
	format := j.identityRecordEntries()[0].Data
	codeVarints(m, &format[incarnationFieldOffset], &format[incarnationFieldOffset+1])
	j.pending = j.pending[:m.codeLength(len(j.pending), cap(j.pending))]
	for i := range j.pending {
		rec := &j.pending[i]
		codeVarints(m, &rec.Kind)
		codeVarints(m, &rec.LSN)
		codeVarints(m, &rec.Ballot)
		codeVarints(m, &rec.Span.Lo, &rec.Span.Hi)
	}
}

func (m *stateCodec) codeOutbox(b *Outbox) {
	codeVarints(m, &b.durableLSN)
	b.count = m.codeLength(b.count, len(b.queue))
	for i := range b.count {
		h := &b.queue[(b.head+i)%len(b.queue)]
		codeVarints(m, &h.lsn)
		codeVarints(m, &h.message.Kind) // a replica's held replies have no entries
		codeVarints(m, &h.message.From, &h.message.To)
		codeVarints(m, &h.message.Life, &h.message.Echo)
		codeVarints(m, &h.message.Era)
		codeVarints(m, &h.message.Ballot, &h.message.VBallot)
		codeVarints(m, &h.message.Span.Lo, &h.message.Span.Hi, &h.message.Chosen,
			(*Slot)(&h.message.Round))
	}
}

func (m *stateCodec) codePendingCommands(f *pendingCommands) {
	for i, c := range f.bySlot {
		if codeVarints(m, &c.slot); c.slot == 0 {
			continue
		}
		codeVarints(m, &c.client, &c.seq)
		codeVarints(m, &c.kind)
		// Rebuild the hash table instead of decoding it, because a lookup in a corrupt table might
		// never terminate.
		if m.failUnless(c.slot&f.slotMask == Slot(i)); m.decodingPlayer != nil && !m.invalid {
			f.track(c.slot, &Entry{Kind: c.kind, Client: c.client, Seq: c.seq})
		}
	}
	f.outcomes = f.outcomes[:m.codeLength(len(f.outcomes), cap(f.outcomes))]
	for i := range f.outcomes {
		e := &f.outcomes[i]
		codeVarints(m, &e.Kind)
		codeVarints(m, &e.Client, &e.Seq, (*uint64)(&e.Slot))
		codeVarints(m, &e.Outcome)
	}
}
