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
		dst = appendWords(dst, uint64(f.Kind), f.Client, f.Seq, uint64(f.Slot), uint64(f.Outcome))
	}
	dst = byteOrder.AppendUint32(dst, uint32(len(o.Reads)))
	for _, c := range o.Reads {
		dst = appendWords(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	dst = byteOrder.AppendUint32(dst, uint32(len(o.Supply)))
	for i := range o.Supply {
		dst = o.Supply[i].appendTo(dst)
	}
	dst = byteOrder.AppendUint64(dst, uint64(o.WakeAt))
	dst = appendBool(dst, o.More)
	if o.Settled != 0 { // so that recordings of earlier releases keep their hashes
		dst = byteOrder.AppendUint32(dst, uint32(o.Settled))
	}
	return dst
}

func (s *Supply) appendTo(dst []byte) []byte {
	dst = append(dst, byte(s.To))
	dst = byteOrder.AppendUint16(dst, uint16(s.Life))
	return appendBool(appendWords(dst, uint64(s.Span.Lo), uint64(s.Span.Hi)), s.Snapshot)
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
	e, c, j := &r.elector, &r.catchup, &r.journal
	dst = append(dst, byte(r.config.Node), byte(r.role), byte(e.leader), byte(c.peer))
	dst = appendBool(appendBool(appendBool(dst, r.started), r.workPending), r.ackPending)
	dst = appendWords(dst, uint64(r.now), uint64(r.reproposeTo), uint64(r.announcedPrefix),
		uint64(r.delivered), uint64(r.applied))
	dst = r.acceptor.AppendState(dst)
	dst = r.proposer.AppendState(dst)
	dst = append(byteOrder.AppendUint16(dst, uint16(r.incarnation)), byte(e.transferTo))
	dst = r.eras.appendTo(dst, r.delivered)
	dst = appendWords(dst, uint64(e.leaderBallot), e.round, uint64(e.leaderHeardAt),
		uint64(e.lastContact), uint64(e.electionTimeout), uint64(e.heartbeatAt),
		uint64(e.prepareRetryAt), uint64(e.quorumSeenAt), uint64(e.lastChosenAt),
		uint64(e.eraPrepareAt), uint64(e.fullPeers), uint64(e.prepareTo), uint64(e.partialPromises),
		uint64(e.resendTo), uint64(e.nextAtHeartbeat), uint64(e.random),
		uint64(r.acceptor.promiseLSN), uint64(r.acceptor.firstAvailable))
	dst = appendBool(appendBool(dst, e.promiseDurable), e.heartbeatPending)
	dst = appendBool(dst, r.formatPending)
	for _, s := range e.coveredAtPrepare {
		dst = appendWords(dst, uint64(s))
	}
	dst = appendWords(dst, uint64(e.choiceTime), uint64(e.campaignStart), uint64(e.writeTime),
		uint64(e.progressAt), uint64(e.lostParts), uint64(r.congested), uint64(r.bottleneck),
		uint64(r.byteBudget))
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendWords(dst, uint64(e.retries[n].notBefore), uint64(e.retries[n].backoff),
			r.links[n].rate, uint64(r.links[n].queued))
	}
	for i := range e.peers {
		if p := &e.peers[i]; p.known {
			dst = append(dst, byte(i))
			dst = appendWords(dst, uint64(p.heardAt), uint64(p.incarnation), uint64(p.status),
				uint64(p.prefix), p.claim.round, uint64(p.claim.since), uint64(p.claim.last))
		}
	}
	dst = appendWords(append(dst, 255), uint64(r.lease.expiresAt), uint64(r.lease.holder),
		uint64(r.lease.grantedUntil))
	if r.config.Lease > 0 {
		dst = appendWords(dst, uint64(r.lease.oldGrantsUntil), r.lease.confirmedRound)
	}
	dst = r.reader.appendState(dst)
	dst = appendWords(dst, uint64(j.lsn), uint64(j.sealedLSN), uint64(j.durable),
		uint64(j.loggedPrefix), uint64(j.delivered))
	dst = byteOrder.AppendUint32(appendBool(dst, j.idle), uint32(len(j.waiting)))
	for _, p := range j.waiting {
		dst = append(dst, byte(p.Kind))
		dst = appendWords(dst, uint64(p.LSN), uint64(p.Ballot), uint64(p.Span.Lo),
			uint64(p.Span.Hi))
	}
	dst = r.outbox.AppendState(dst)
	for s := r.log.base + 1; s < r.log.windowEnd(); s++ {
		if c := r.log.cell(s); c != nil && c.lsn > j.durable {
			dst = appendWords(dst, uint64(s), uint64(c.lsn))
		}
	}
	dst = appendAcks(dst, r.ackTo, &r.acks)
	dst = byteOrder.AppendUint16(dst, uint16(r.sendingPromise))
	for i := range r.promises {
		if g := &r.promises[i]; g.ballot != 0 && g.ballot == r.acceptor.promised {
			dst = appendBool(append(dst, byte(i)), g.waitsForDisk)
			dst = appendWords(dst, uint64(g.ballot), uint64(g.echo), uint64(g.nextSlot),
				uint64(g.updatedAt), uint64(g.linkBytes), uint64(g.retry.notBefore),
				uint64(g.retry.backoff))
		}
	}
	dst = appendWords(dst, uint64(c.peerPrefix), uint64(c.fetchAt), uint64(c.unansweredFetches),
		uint64(c.requesters), uint64(c.snapshotSlot))
	for i := range c.requests {
		if w := &c.requests[i]; c.requesters.Has(NodeID(i)) ||
			w.sentFrom > r.elector.peers[i].prefix {
			s := Supply{To: NodeID(i), Life: w.incarnation, Span: w.span}
			dst = appendWords(s.appendTo(dst), uint64(w.sentFrom), uint64(w.retry.notBefore),
				uint64(w.retry.backoff))
		}
	}
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendWords(dst, uint64(e.matchAtHeartbeat[n]))
	}
	dst = byteOrder.AppendUint16(dst, uint16(c.hintTo))
	for n := c.hintTo.Next(0); n != NoNode; n = c.hintTo.Next(n + 1) {
		dst = byteOrder.AppendUint16(dst, uint16(c.hintIncarnations[n]))
	}
	if s := &r.standby; s.witnesses != 0 {
		dst = appendWords(dst, uint64(s.witnesses), uint64(s.activeUntil), uint64(s.targetSlot),
			uint64(s.targetSetAt))
	}
	if t := &r.transition; r.config.Rules > 0 {
		dst = appendWords(dst, uint64(t.lsn), uint64(t.previousPrefix), uint64(t.settled),
			uint64(c.source.node), uint64(c.source.prefix), uint64(c.source.heardAt))
		for i := range e.peers {
			if p := &e.peers[i]; p.known {
				dst = appendWords(dst, uint64(p.heartbeatPrefix))
			}
		}
	}
	if p := &r.sharing; *p != (voteSharing{}) {
		dst = appendWords(dst, uint64(p.peers), uint64(p.sentTo), uint64(p.lastShared),
			uint64(p.ballot), uint64(p.votes.Lo), uint64(p.votes.Hi))
	}
	if l := r.acceptor.lostVotes; l != nil {
		dst = appendWords(dst, uint64(l.highestSlot))
		for _, c := range l.slots {
			dst = appendWords(dst, uint64(c.slot), uint64(c.ballot), uint64(c.reporters))
		}
	}
	return r.pending.appendState(dst)
}

// appendAcks appends set and the last acknowledgment sent to each node. An acknowledgment affects
// later replies, so it is included even if no reply to that node is pending.
func appendAcks(dst []byte, set NodeSet, acks *[MaxNodes]ackState) []byte {
	dst = byteOrder.AppendUint16(dst, uint16(set))
	for i := range acks {
		if p := &acks[i]; *p != (ackState{}) {
			dst = append(dst, byte(i))
			dst = appendWords(dst, uint64(p.ballot), uint64(p.echo), uint64(p.from))
		}
	}
	return append(dst, 255)
}

func (f *pendingCommands) appendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(f.count), uint64(len(f.outcomes)))
	for i := range f.bySlot {
		if m := &f.bySlot[i]; m.slot != 0 {
			dst = appendWords(dst, uint64(m.slot), m.client, m.seq, uint64(m.kind))
		}
	}
	for _, e := range f.outcomes {
		dst = appendWords(dst, uint64(e.Kind), e.Client, e.Seq, uint64(e.Slot), uint64(e.Outcome))
	}
	return dst
}

func (d *reader) appendState(dst []byte) []byte {
	dst = appendBool(appendBool(dst, d.readsWaiting), d.sendPending)
	dst = appendWords(dst, d.round, uint64(d.n))
	for i := range d.n {
		c := &d.waiting[(d.first+i)%maxReadRounds]
		dst = appendWords(dst, c.Round, uint64(c.Index),
			uint64(d.startedAt[(d.first+i)%maxReadRounds]))
	}
	for i := range d.ackedRounds {
		if d.ackedRounds[i] != 0 {
			dst = appendWords(append(dst, byte(i)), uint64(d.ackedRounds[i]),
				uint64(d.incarnations[i]))
		}
	}
	dst = append(dst, 255, byte(d.numResults))
	for _, c := range d.results[d.resultsIndex][:d.numResults] {
		dst = appendWords(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	return dst
}
