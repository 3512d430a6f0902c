package paxos

// AppendTo appends the canonical encoding of o to dst. The fields are encoded in order, and each
// list has a four-byte length prefix.
func (o *Output) AppendTo(dst []byte) []byte {
	dst = byteOrder.AppendUint32(dst, uint32(len(o.Send)))
	for i := range o.Send {
		dst = AppendMessage(dst, &o.Send[i])
	}

	dst = byteOrder.AppendUint32(dst, uint32(len(o.Write)))
	for i := range o.Write {
		dst = AppendRecord(dst, &o.Write[i])
	}
	dst = appendBool(dst, o.Sync)

	dst = byteOrder.AppendUint64(dst, uint64(o.First))
	dst = appendEntries(dst, o.Chosen)

	dst = byteOrder.AppendUint32(dst, uint32(len(o.Fates)))
	for _, f := range o.Fates {
		dst = appendUint64s(dst, uint64(f.Kind), f.Client, f.Seq, uint64(f.Slot), uint64(f.Outcome))
	}

	dst = byteOrder.AppendUint32(dst, uint32(len(o.Reads)))
	for _, c := range o.Reads {
		dst = appendUint64s(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}

	dst = byteOrder.AppendUint32(dst, uint32(len(o.Supply)))
	for i := range o.Supply {
		dst = o.Supply[i].appendEncoded(dst)
	}

	dst = byteOrder.AppendUint64(dst, uint64(o.WakeAt))
	dst = appendBool(dst, o.More)
	if o.Settled != 0 { // so that recordings of earlier releases keep their hashes
		dst = byteOrder.AppendUint32(dst, uint32(o.Settled))
	}
	return dst
}

func (s *Supply) appendEncoded(dst []byte) []byte {
	dst = append(dst, byte(s.To))
	dst = byteOrder.AppendUint16(dst, uint16(s.Life))
	dst = appendUint64s(dst, uint64(s.Span.Lo), uint64(s.Span.Hi))
	return appendBool(dst, s.Snapshot)
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// AppendState appends a canonical encoding of all state that affects the replica's behavior.
// Replicas with equal encodings respond identically to the same inputs. The encoding omits the
// counters and the location of payloads in memory. It is meant for hashing, comparing and dumping
// replicas, and does not modify r.
func (r *Replica) AppendState(dst []byte) []byte {
	e := &r.elector
	c := &r.catchup
	j := &r.journal

	dst = append(dst, byte(r.config.Node), byte(r.role), byte(e.leader), byte(c.peerAhead))
	dst = appendBool(dst, r.started)
	dst = appendBool(dst, r.slowPathPending)
	dst = appendBool(dst, r.ackPending)
	dst = appendUint64s(dst, uint64(r.now), uint64(r.lastSlotToRepropose),
		uint64(r.sentChosenPrefix), uint64(r.deliveredSlot), uint64(r.appliedSlot))

	dst = r.acceptor.AppendState(dst)
	dst = r.proposer.AppendState(dst)
	dst = byteOrder.AppendUint16(dst, uint16(r.incarnation))
	dst = append(dst, byte(e.transferTo))
	dst = r.memberships.appendTo(dst, r.deliveredSlot)

	dst = appendUint64s(dst, uint64(e.leaderBallot), e.highestRound, uint64(e.leaderHeardAt),
		uint64(e.timerResetAt), uint64(e.electionTimeout), uint64(e.nextHeartbeatAt),
		uint64(e.prepareRetryAt), uint64(e.quorumSeenAt), uint64(e.lastChosenAt),
		uint64(e.newConfigPrepareAt), uint64(e.windowFullPeers), uint64(e.prepareTargets),
		uint64(e.partialPromises), uint64(e.resendTargets), uint64(e.nextSlotAtHeartbeat),
		uint64(e.random), uint64(r.acceptor.promiseLSN), uint64(r.acceptor.firstRetainedSlot))
	dst = appendBool(dst, e.promiseDurable)
	dst = appendBool(dst, e.heartbeatPending)
	dst = appendBool(dst, r.identityRecordPending)
	for _, s := range e.promisedEndAtRetry {
		dst = appendUint64s(dst, uint64(s))
	}

	dst = appendUint64s(dst, uint64(e.commitLatency), uint64(e.campaignStart),
		uint64(e.promiseWriteTime), uint64(e.lastProgressAt), uint64(e.peersMissingPromiseParts),
		uint64(r.congestedPeers), uint64(r.bottleneckPeer), uint64(r.maxInflightBytes))
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendUint64s(dst, uint64(e.retryTimers[n].notBefore),
			uint64(e.retryTimers[n].backoff), r.links[n].bytesPerSecond,
			uint64(r.links[n].queuedBytes))
	}

	for i := range e.peers {
		if p := &e.peers[i]; p.everHeard {
			dst = append(dst, byte(i))
			dst = appendUint64s(dst, uint64(p.heardAt), uint64(p.incarnation), uint64(p.status),
				uint64(p.chosenPrefix), p.ballotJump.round, uint64(p.ballotJump.firstSeenAt),
				uint64(p.ballotJump.lastSeenAt))
		}
	}
	dst = append(dst, 255)

	dst = appendUint64s(dst, uint64(r.lease.expiresAt), uint64(r.lease.holder),
		uint64(r.lease.grantedUntil))
	if r.config.Lease > 0 {
		dst = appendUint64s(dst, uint64(r.lease.earlierGrantsExpireAt), r.lease.lastReadRound)
	}

	dst = r.readRounds.appendEncodedState(dst)

	dst = appendUint64s(dst, uint64(j.lsn), uint64(j.submittedLSN), uint64(j.durableLSN),
		uint64(j.loggedChosenPrefix), uint64(j.deliveredSlot))
	dst = appendBool(dst, j.idleSinceHeartbeat)
	dst = byteOrder.AppendUint32(dst, uint32(len(j.pending)))
	for _, p := range j.pending {
		dst = append(dst, byte(p.Kind))
		dst = appendUint64s(dst, uint64(p.LSN), uint64(p.Ballot), uint64(p.Span.Lo),
			uint64(p.Span.Hi))
	}

	dst = r.outbox.AppendState(dst)
	for s := r.log.lastReleasedSlot + 1; s < r.log.windowEnd(); s++ {
		if c := r.log.headerForSlot(s); c != nil && c.lsn > j.durableLSN {
			dst = appendUint64s(dst, uint64(s), uint64(c.lsn))
		}
	}

	dst = appendEncodedAcks(dst, r.peersToAck, &r.sentAcks)
	dst = byteOrder.AppendUint16(dst, uint16(r.peersAwaitingPromise))
	for i := range r.sentPromises {
		if g := &r.sentPromises[i]; g.ballot != 0 && g.ballot == r.acceptor.promised {
			dst = append(dst, byte(i))
			dst = appendBool(dst, g.waitsForDisk)
			dst = appendUint64s(dst, uint64(g.ballot), uint64(g.peerIncarnation),
				uint64(g.nextSlot), uint64(g.updatedAt), uint64(g.sendQueueBytes),
				uint64(g.retry.notBefore), uint64(g.retry.backoff))
		}
	}

	dst = appendUint64s(dst, uint64(c.peerChosenPrefix), uint64(c.nextFetchAt),
		uint64(c.unansweredFetches), uint64(c.requesters), uint64(c.snapshotSlot))
	for i := range c.requests {
		w := &c.requests[i]
		if c.requesters.Has(NodeID(i)) || w.firstSentSlot > r.elector.peers[i].chosenPrefix {
			s := Supply{To: NodeID(i), Life: w.incarnation, Span: w.span}
			dst = s.appendEncoded(dst)
			dst = appendUint64s(dst, uint64(w.firstSentSlot),
				uint64(w.retry.notBefore), uint64(w.retry.backoff))
		}
	}

	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendUint64s(dst, uint64(e.ackedEndAtHeartbeat[n]))
	}

	dst = byteOrder.AppendUint16(dst, uint16(c.laggingNonVoters))
	for n := c.laggingNonVoters.Next(0); n != NoNode; n = c.laggingNonVoters.Next(n + 1) {
		dst = byteOrder.AppendUint16(dst, uint16(c.nonVoterIncarnations[n]))
	}

	if s := &r.witnessStandby; s.witnesses != 0 {
		dst = appendUint64s(dst, uint64(s.witnesses), uint64(s.activeUntil),
			uint64(s.replicationTarget), uint64(s.replicationTargetSetAt))
	}

	if r.rulesVersion > 0 {
		t := &r.configTransition
		dst = appendUint64s(dst, uint64(t.configEndLSN), uint64(t.previousChosenPrefix),
			uint64(t.lastDurableConfig), uint64(c.source.node), uint64(c.source.chosenPrefix),
			uint64(c.source.heardAt))
		for i := range e.peers {
			if p := &e.peers[i]; p.everHeard {
				dst = appendUint64s(dst, uint64(p.heartbeatChosenPrefix))
			}
		}
	}

	if p := &r.leaderVotes; *p != (announcedLeaderAccepts{}) {
		dst = appendUint64s(dst, uint64(p.peers), uint64(p.sentTo), uint64(p.lastSentSlot),
			uint64(p.ballot), uint64(p.votedSpan.Lo), uint64(p.votedSpan.Hi))
	}

	switch e.suspicion {
	case suspectedCrash:
		dst = append(dst, '?')
	case suspectedSilence:
		dst = append(dst, '~')
	}

	if l := r.acceptor.unreadableVotes; l != nil {
		dst = appendUint64s(dst, uint64(l.highestSlot))
		for _, c := range l.slots {
			dst = appendUint64s(dst, uint64(c.slot), uint64(c.ballot), uint64(c.promisedBy))
		}
	}

	return r.proposals.appendEncodedState(dst)
}

// appendEncodedAcks appends set and the last acknowledgment sent to each node. An acknowledgment
// affects later replies, so it is included even if no reply to that node is pending.
func appendEncodedAcks(dst []byte, set NodeSet, acks *[MaxNodes]ackProgress) []byte {
	dst = byteOrder.AppendUint16(dst, uint16(set))
	for i := range acks {
		if p := &acks[i]; *p != (ackProgress{}) {
			dst = append(dst, byte(i))
			dst = appendUint64s(dst, uint64(p.ballot), uint64(p.peerIncarnation),
				uint64(p.firstUnacked))
		}
	}
	return append(dst, 255)
}

func (pc *pendingCommands) appendEncodedState(dst []byte) []byte {
	dst = appendUint64s(dst, uint64(pc.count), uint64(len(pc.outcomes)))
	for i := range pc.bySlot {
		if m := &pc.bySlot[i]; m.slot != 0 {
			dst = appendUint64s(dst, uint64(m.slot), m.client, m.seq, uint64(m.kind))
		}
	}
	for _, e := range pc.outcomes {
		dst = appendUint64s(dst, uint64(e.Kind), e.Client, e.Seq, uint64(e.Slot), uint64(e.Outcome))
	}
	return dst
}

func (rr *readIndexRounds) appendEncodedState(dst []byte) []byte {
	dst = appendBool(dst, rr.readsWaiting)
	dst = appendBool(dst, rr.sendPending)
	dst = appendUint64s(dst, rr.lastRound, uint64(rr.numPending))
	for i := range rr.numPending {
		at := (rr.pendingHead + i) % maxReadRounds
		c := &rr.pending[at]
		dst = appendUint64s(dst, c.Round, uint64(c.Index), uint64(rr.startedAt[at]))
	}

	for i := range rr.ackedRounds {
		if rr.ackedRounds[i] != 0 {
			dst = append(dst, byte(i))
			dst = appendUint64s(dst, uint64(rr.ackedRounds[i]), uint64(rr.incarnations[i]))
		}
	}

	dst = append(dst, 255, byte(rr.numResults))
	for _, c := range rr.results[rr.activeResultBuffer][:rr.numResults] {
		dst = appendUint64s(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	return dst
}
