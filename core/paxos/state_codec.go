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

func (sc *stateCodec) visitUvarint(n uint64) uint64 {
	if sc.decodingPlayer == nil {
		sc.buf = binary.AppendUvarint(sc.buf, n)
		return n
	}

	n, size := binary.Uvarint(sc.buf)
	sc.markInvalidUnless(size > 0)
	sc.buf = sc.buf[max(size, 0):]
	return n
}

// visitReservedFields encodes or skips words that the format contains but the replica does not
// need.
func (sc *stateCodec) visitReservedFields(words ...uint64) {
	for _, n := range words {
		sc.visitUvarint(n)
	}
}

func (sc *stateCodec) markInvalidUnless(holds bool) { sc.invalid = sc.invalid || !holds }

// visitLength encodes or decodes a length or index, and checks that it does not exceed limit.
func (sc *stateCodec) visitLength(n, limit int) int {
	read := sc.visitUvarint(uint64(n))
	sc.markInvalidUnless(read <= uint64(limit))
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

func (sc *stateCodec) visitBools(fields ...*bool) {
	for _, f := range fields {
		*f = sc.visitUvarint(boolToUint64(*f)) != 0
	}
}

func (sc *stateCodec) visitReplica(r *Replica) {
	a := &r.acceptor
	c := &r.catchup

	sc.visitBools(&r.started, &r.slowPathPending, &r.ackPending, &r.isVoter,
		&r.identityRecordPending)
	visitVarints(sc, &r.now, &r.lease.expiresAt, &r.lease.grantedUntil, &c.nextFetchAt)
	visitVarints(sc, &r.role)
	visitVarints(sc, &r.incarnation, &a.incarnation)
	visitVarints(sc, &r.peersToAck, &r.peers, &r.peersAwaitingPromise, &r.congestedPeers,
		&c.requesters, &c.laggingNonVoters)
	sc.visitReservedFields(uint64(r.proposer.nextSlot), uint64(r.proposer.nextSlot))
	visitVarints(sc, &r.lastSlotToRepropose, &r.sentChosenPrefix, &r.deliveredSlot, &r.appliedSlot,
		&a.firstRetainedSlot, &a.votedSpan.Lo, &a.votedSpan.Hi, &a.durableVotesEnd,
		&c.peerChosenPrefix, &c.snapshotSlot)
	visitVarints(sc, &r.bottleneckPeer, &c.peerAhead)
	visitVarints(sc, &r.maxInflightBytes, &c.unansweredFetches)
	visitVarints(sc, &r.lease.holder, &a.promised, &a.votedBallot)
	visitVarints(sc, &a.promiseLSN)

	for n := range NodeID(MaxNodes) {
		sc.visitPeer(r, n)
	}

	sc.visitLogRing(&r.log)
	sc.visitProposer(&r.proposer)
	sc.visitElectionState(&r.elector)
	sc.visitMemberships(&r.memberships)
	sc.visitReadIndexRounds(&r.readRounds)
	sc.visitWALBuffer(&r.journal)
	sc.visitOutbox(&r.outbox)
	sc.visitPendingCommands(&r.proposals)

	if !sc.beforeVersion6 {
		sc.visitVersion6Fields(r)
	}
	if r.rulesVersion >= 2 { // recordings before version 7 have neither these rules nor this field
		visitVarints(sc, &r.elector.suspicion)
		sc.markInvalidUnless(r.elector.suspicion <= suspectedSilence)
	}

	sc.visitWitnessActivation(&r.witnessStandby, &r.memberships)
	sc.visitEntryBufferOverflow(r)
	sc.visitVotesLostOnDisk(&r.acceptor)

	// The replica loops over the slots between these values, and assumes that none of them is
	// beyond the end of its ring buffer. Reject a decoded state that breaks this assumption.
	g := &r.log
	p := &r.proposer
	highest := max(r.appliedSlot, a.votedSpan.Hi, a.durableVotesEnd, p.nextSlot, p.firstUnchosen,
		p.chosenPrefix)
	sc.markInvalidUnless(g.lastReleasedSlot <= g.chosenPrefix && g.chosenPrefix < g.windowEnd())
	sc.markInvalidUnless(r.deliveredSlot == g.lastReleasedSlot)
	sc.markInvalidUnless(highest <= g.windowEnd())
}

// visitVersion6Fields encodes or decodes the fields that earlier recordings lack.
func (sc *stateCodec) visitVersion6Fields(r *Replica) {
	t := &r.configTransition
	s := &r.catchup.source
	visitVarints(sc, &r.lease.earlierGrantsExpireAt, &s.heardAt)
	visitVarints(sc, &r.lease.lastReadRound)
	visitVarints(sc, &t.configEndLSN)
	visitVarints(sc, &t.previousChosenPrefix, &s.chosenPrefix)
	visitVarints(sc, &t.lastDurableConfig)
	visitVarints(sc, &s.node)

	p := &r.leaderVotes
	visitVarints(sc, &p.peers, &p.sentTo)
	visitVarints(sc, &p.lastSentSlot, &p.votedSpan.Lo, &p.votedSpan.Hi)
	visitVarints(sc, &p.ballot)

	for n := range r.elector.peers {
		visitVarints(sc, &r.elector.peers[n].heartbeatChosenPrefix)
	}
}

// visitPeer encodes or decodes all of the replica's state about node n.
func (sc *stateCodec) visitPeer(r *Replica, n NodeID) {
	e := &r.elector
	p := &r.proposer
	d := &r.readRounds
	heard := &e.peers[n]
	reply := &r.sentAcks[n]
	promise := &r.sentPromises[n]
	fetch := &r.catchup.requests[n]

	sc.visitBools(&heard.everHeard, &promise.waitsForDisk)
	visitVarints(sc, &r.incarnations[n], &p.incarnations[n], &d.incarnations[n],
		&r.catchup.nonVoterIncarnations[n], &heard.incarnation, &reply.peerIncarnation,
		&promise.peerIncarnation, &fetch.incarnation)
	visitVarints(sc, &p.promisedSlotsEnd[n], &p.ackedSlotsEnd[n], &e.promisedEndAtRetry[n],
		&e.ackedEndAtHeartbeat[n], &d.ackedRounds[n], &heard.chosenPrefix, &reply.firstUnacked,
		&promise.nextSlot, &fetch.span.Lo, &fetch.span.Hi, &fetch.firstSentSlot)
	visitVarints(sc, &e.retryTimers[n].notBefore, &e.retryTimers[n].backoff, &heard.heardAt,
		&heard.ballotJump.firstSeenAt, &heard.ballotJump.lastSeenAt, &promise.updatedAt,
		&promise.retry.notBefore, &promise.retry.backoff, &fetch.retry.notBefore,
		&fetch.retry.backoff)
	visitVarints(sc, &reply.ballot, &promise.ballot)
	visitVarints(sc, &heard.ballotJump.round, (*uint64)(&heard.status), &r.links[n].bytesPerSecond)
	visitVarints(sc, &promise.sendQueueBytes, &r.links[n].queuedBytes)
}

// visitLogRing encodes or decodes the in-memory log, including the old slots that it caches and how
// full its payload buffer is. A replay needs both, because they determine whether a peer's request
// for entries is served from memory or from disk.
func (sc *stateCodec) visitLogRing(g *logRing) {
	sc.visitBools(&g.replaying, &g.payloadsLocked, &g.buffersSwapped)
	visitVarints(sc, &g.lastReleasedSlot, &g.chosenPrefix, &g.lastConfigSlot, &g.highestSlot)
	visitVarints(sc, &g.submittedLSN, &g.lastLSN)

	var before slotHeader // XOR with the previous cell, which usually differs in only a few bits
	for i := range g.headers {
		c := &g.headers[i]
		e := &g.entries[i]
		c.slot = before.slot ^ Slot(sc.visitUvarint(uint64(c.slot^before.slot)))
		c.ballot = before.ballot ^ Ballot(sc.visitUvarint(uint64(c.ballot^before.ballot)))
		c.lsn = before.lsn ^ LSN(sc.visitUvarint(uint64(c.lsn^before.lsn)))
		before = *c
		if c.slot == 0 {
			continue
		}

		if sc.decodingPlayer == nil {
			sc.buf = appendEncodedEntryHeader(sc.buf, e, &sc.lastEntry)
			continue
		}

		sc.decodeEntryHeader(e)
		sc.markInvalidUnless(c.slot&g.slotMask == Slot(i) && g.activeBufferHasSpace(len(e.Data)))
		if sc.invalid {
			return
		}
		g.copyPayload(e, e.Data)
	}

	g.usedBytes = sc.visitLength(g.usedBytes, g.bufferCapacity)
	g.unreleasedBytes = sc.visitLength(g.unreleasedBytes, g.bufferCapacity)
}

func (sc *stateCodec) visitProposer(p *Proposer) {
	sc.visitBools(&p.phase1Done)
	visitVarints(sc, &p.incarnation)
	visitVarints(sc, &p.ballot)
	visitVarints(sc, &p.phase1EndSlot, &p.phase1FirstSlot, &p.chosenPrefix, &p.peerChosenPrefix,
		&p.lastReportedSlot, &p.nextSlot, &p.firstUnchosen)
	visitVarints(sc, &p.promisedBy, &p.nodesAckedPastChosen)
	sc.visitLogRing(p.adoptedEntries)
}

func (sc *stateCodec) visitElectionState(e *elector) {
	sc.visitBools(&e.promiseDurable, &e.heartbeatPending)
	visitVarints(sc, &e.leader, &e.transferTo)
	visitVarints(sc, &e.leaderBallot)
	sc.visitReservedFields(0)
	visitVarints(sc, &e.highestRound, (*uint64)(&e.random), (*uint64)(&e.nextSlotAtHeartbeat))
	visitVarints(sc, &e.leaderHeardAt, &e.timerResetAt, &e.electionTimeout, &e.nextHeartbeatAt,
		&e.prepareRetryAt, &e.quorumSeenAt, &e.lastChosenAt, &e.commitLatency, &e.campaignStart,
		&e.promiseWriteTime, &e.lastProgressAt, &e.newConfigPrepareAt)
	visitVarints(sc, &e.prepareTargets, &e.peersMissingPromiseParts, &e.partialPromises,
		&e.resendTargets)
}

func (sc *stateCodec) visitMemberships(all *membershipHistory) {
	all.count = 1 + sc.visitLength(all.count-1, maxRetainedConfigs-1)
	for i := range all.count {
		e := &all.list[i]
		visitVarints(sc, &e.From)
		visitVarints(sc, &e.Era)
		visitVarints(sc, &e.Members.voters)
		visitVarints(sc, &e.Members.prepareQuorum, &e.Members.acceptQuorum)
		for n := range MaxNodes {
			visitVarints(sc, &e.incarnations[n], &e.Members.incarnations[n])
			for k := range e.diskIDs[n] {
				visitVarints(sc, &e.diskIDs[n][k], &e.Members.diskIDs[n][k])
			}
		}
	}
}

// visitWitnessActivation encodes or decodes the state that decides when to contact a witness. This
// state is present only if a configuration has a witness, so that state dumps from releases without
// witnesses stay readable.
func (sc *stateCodec) visitWitnessActivation(s *witnessActivationState, all *membershipHistory) {
	for i := range all.count {
		if all.list[i].Members.Witnesses() != 0 {
			visitVarints(sc, &s.witnesses)
			visitVarints(sc, &s.activeUntil, &s.replicationTargetSetAt)
			visitVarints(sc, &s.replicationTarget)
			return
		}
	}
}

// visitEntryBufferOverflow encodes or decodes two optional fields at the end of a state dump: the
// first slot whose phase 1 entries did not fit in memory, and the peers that are out of memory for
// undecided entries. They are present only while a new leader is recovering more data than it or a
// peer can hold, or if lost votes follow. Dumps from older releases never have them.
func (sc *stateCodec) visitEntryBufferOverflow(r *Replica) {
	horizon := &r.proposer.firstDroppedVoteSlot
	fullPeers := &r.elector.windowFullPeers
	present := *horizon != Forever || *fullPeers != 0 || r.acceptor.unreadableVotes != nil
	if sc.decodingPlayer != nil {
		present = len(sc.buf) > 0
	}
	if present {
		visitVarints(sc, horizon)
		visitVarints(sc, fullPeers)
	}
}

// visitVotesLostOnDisk encodes or decodes the last part of a state dump, which is present only if
// the disk has lost votes.
func (sc *stateCodec) visitVotesLostOnDisk(a *Acceptor) {
	if sc.decodingPlayer != nil && len(sc.buf) > 0 {
		a.unreadableVotes = &unreadableVotes{slots: make([]unreadableVote, a.log.limits.Window)}
	}
	if a.unreadableVotes == nil {
		return
	}

	visitVarints(sc, &a.unreadableVotes.highestSlot)
	for i := range a.unreadableVotes.slots {
		c := &a.unreadableVotes.slots[i]
		visitVarints(sc, &c.slot)
		visitVarints(sc, &c.ballot)
		visitVarints(sc, &c.promisedBy)
	}
}

func (sc *stateCodec) visitReadIndexRounds(d *readIndexRounds) {
	sc.visitBools(&d.readsWaiting, &d.sendPending)
	visitVarints(sc, &d.lastRound)

	d.pendingHead = sc.visitLength(d.pendingHead, maxReadRounds-1)
	d.numPending = sc.visitLength(d.numPending, maxReadRounds)
	for i := range d.pending {
		sc.visitReadIndexResult(&d.pending[i])
		visitVarints(sc, &d.startedAt[i])
	}

	d.numResults = sc.visitLength(d.numResults, maxReadResults)
	for i := range d.numResults {
		sc.visitReadIndexResult(&d.results[d.activeResultBuffer][i])
	}
}

func (sc *stateCodec) visitReadIndexResult(c *Confirmed) {
	visitVarints(sc, &c.Round, (*uint64)(&c.Index))
	visitVarints(sc, &c.Until)
	visitVarints(sc, &c.Refusal)
}

func (sc *stateCodec) visitWALBuffer(j *walBuffer) {
	// Both flags share one word, so that state dumps from older releases, which lack the idle flag,
	// have the same layout.
	flags := boolToUint64(j.hasIdentityRecord) | boolToUint64(j.idleSinceHeartbeat)<<1
	flags = sc.visitUvarint(flags)
	j.hasIdentityRecord = flags&1 != 0
	j.idleSinceHeartbeat = flags&2 != 0

	visitVarints(sc, &j.lsn, &j.submittedLSN, &j.durableLSN)
	visitVarints(sc, &j.loggedChosenPrefix, &j.deliveredSlot)
	visitVarints(sc, &j.segmentHeaderPromise)
	visitVarints(sc, &j.lastRecordBytes)

	format := j.diskIdentityAsEntries()[0].Data
	visitVarints(sc, &format[incarnationFieldOffset], &format[incarnationFieldOffset+1])

	count := sc.visitLength(len(j.pending), cap(j.pending))
	j.pending = j.pending[:count]
	for i := range j.pending {
		rec := &j.pending[i]
		visitVarints(sc, &rec.Kind)
		visitVarints(sc, &rec.LSN)
		visitVarints(sc, &rec.Ballot)
		visitVarints(sc, &rec.Span.Lo, &rec.Span.Hi)
	}
}

func (sc *stateCodec) visitOutbox(b *Outbox) {
	visitVarints(sc, &b.durableLSN)
	b.count = sc.visitLength(b.count, len(b.queue))
	for i := range b.count {
		h := &b.queue[(b.head+i)%len(b.queue)]
		visitVarints(sc, &h.lsn)
		visitVarints(sc, &h.message.Kind) // a replica's held replies have no entries
		visitVarints(sc, &h.message.From, &h.message.To)
		visitVarints(sc, &h.message.Life, &h.message.Echo)
		visitVarints(sc, &h.message.Era)
		visitVarints(sc, &h.message.Ballot, &h.message.VBallot)
		visitVarints(sc, &h.message.Span.Lo, &h.message.Span.Hi, &h.message.Chosen,
			(*Slot)(&h.message.Round))
	}
}

func (sc *stateCodec) visitPendingCommands(f *pendingCommands) {
	for i, c := range f.bySlot {
		visitVarints(sc, &c.slot)
		if c.slot == 0 {
			continue
		}
		visitVarints(sc, &c.client, &c.seq)
		visitVarints(sc, &c.kind)
		sc.markInvalidUnless(c.slot&f.slotMask == Slot(i))

		// Rebuild the hash table instead of decoding it, because a lookup in a corrupt table might
		// never terminate.
		if sc.decodingPlayer != nil && !sc.invalid {
			f.track(c.slot, &Entry{Kind: c.kind, Client: c.client, Seq: c.seq})
		}
	}

	count := sc.visitLength(len(f.outcomes), cap(f.outcomes))
	f.outcomes = f.outcomes[:count]
	for i := range f.outcomes {
		e := &f.outcomes[i]
		visitVarints(sc, &e.Kind)
		visitVarints(sc, &e.Client, &e.Seq, (*uint64)(&e.Slot))
		visitVarints(sc, &e.Outcome)
	}
}
