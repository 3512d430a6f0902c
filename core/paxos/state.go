package paxos

// AppendTo appends the canonical encoding of o to dst. The fields are encoded in order, and each
// list has a four-byte length prefix.
func (o *Output) AppendTo(dst []byte) []byte {
	dst = order.AppendUint32(dst, uint32(len(o.Send)))
	for i := range o.Send {
		dst = AppendMessage(dst, &o.Send[i])
	}
	dst = order.AppendUint32(dst, uint32(len(o.Write)))
	for i := range o.Write {
		dst = AppendRecord(dst, &o.Write[i])
	}
	dst = appendBool(dst, o.Sync)
	dst = order.AppendUint64(dst, uint64(o.First))
	dst = appendEntries(dst, o.Chosen)
	dst = order.AppendUint32(dst, uint32(len(o.Fates)))
	for _, f := range o.Fates {
		dst = appendWords(dst, uint64(f.Kind), f.Client, f.Seq, uint64(f.Slot), uint64(f.Outcome))
	}
	dst = order.AppendUint32(dst, uint32(len(o.Reads)))
	for _, c := range o.Reads {
		dst = appendWords(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	dst = order.AppendUint32(dst, uint32(len(o.Supply)))
	for i := range o.Supply {
		dst = o.Supply[i].appendTo(dst)
	}
	dst = order.AppendUint64(dst, uint64(o.WakeAt))
	dst = appendBool(dst, o.More)
	if o.Settled != 0 { // so that recordings of earlier releases keep their hashes
		dst = order.AppendUint32(dst, uint32(o.Settled))
	}
	return dst
}

func (s *Supply) appendTo(dst []byte) []byte {
	dst = append(dst, byte(s.To))
	dst = order.AppendUint16(dst, uint16(s.Life))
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
	dst = append(dst, byte(r.config.Node), byte(r.role), byte(e.leader), byte(c.from))
	dst = appendBool(appendBool(appendBool(dst, r.started), r.workPending), r.ackPending)
	dst = appendWords(dst, uint64(r.now), uint64(r.reproposeTo), uint64(r.announced),
		uint64(r.delivered), uint64(r.applied))
	dst = r.acceptor.AppendState(dst)
	dst = r.proposer.AppendState(dst)
	dst = append(order.AppendUint16(dst, uint16(r.incarnation)), byte(e.transferTo))
	dst = r.eras.appendTo(dst, r.delivered)
	dst = appendWords(dst, uint64(e.following), e.round, uint64(e.heard), uint64(e.lastContact),
		uint64(e.electionTimeout), uint64(e.heartbeatAt), uint64(e.repeatAt), uint64(e.reachedAt),
		uint64(e.movedAt), uint64(e.askedAt), uint64(e.fullPeers), uint64(e.prepareTo),
		uint64(e.incomplete), uint64(e.resendTo), uint64(e.nextAtHeartbeat), uint64(e.random),
		uint64(r.acceptor.promiseLSN), uint64(r.acceptor.firstSupplied))
	dst = appendBool(appendBool(dst, e.promiseDurable), e.heartbeatPending)
	dst = appendBool(dst, r.formatPending)
	for _, s := range e.coveredAtAsk {
		dst = appendWords(dst, uint64(s))
	}
	dst = appendWords(dst, uint64(e.choiceTime), uint64(e.begunAt), uint64(e.writeTime),
		uint64(e.progressAt), uint64(e.lostParts), uint64(r.congested), uint64(r.bottleneck),
		uint64(r.budget))
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendWords(dst, uint64(e.retries[n].notBefore), uint64(e.retries[n].pause),
			r.links[n].rate, uint64(r.links[n].queued))
	}
	for i := range e.peers {
		if p := &e.peers[i]; p.known {
			dst = append(dst, byte(i))
			dst = appendWords(dst, uint64(p.heardAt), uint64(p.incarnation), uint64(p.status),
				uint64(p.prefix), p.claim.round, uint64(p.claim.since), uint64(p.claim.last))
		}
	}
	dst = appendWords(append(dst, 255), uint64(r.lease.until), uint64(r.lease.holder),
		uint64(r.lease.grantedUntil))
	if r.config.Lease > 0 {
		dst = appendWords(dst, uint64(r.lease.earlierUntil), r.lease.answered)
	}
	dst = r.reader.appendState(dst)
	dst = appendWords(dst, uint64(j.lsn), uint64(j.sealed), uint64(j.durable),
		uint64(j.loggedPrefix), uint64(j.delivered))
	dst = order.AppendUint32(appendBool(dst, j.idle), uint32(len(j.waiting)))
	for _, p := range j.waiting {
		dst = append(dst, byte(p.Kind))
		dst = appendWords(dst, uint64(p.LSN), uint64(p.Ballot), uint64(p.Span.Lo),
			uint64(p.Span.Hi))
	}
	dst = r.outbox.AppendState(dst)
	for s := r.log.base + 1; s < r.log.top(); s++ {
		if c := r.log.cell(s); c != nil && c.lsn > j.durable {
			dst = appendWords(dst, uint64(s), uint64(c.lsn))
		}
	}
	dst = appendAcks(dst, r.ackTo, &r.acks)
	dst = order.AppendUint16(dst, uint16(r.sendingPromise))
	for i := range r.promises {
		if g := &r.promises[i]; g.ballot != 0 && g.ballot == r.acceptor.promised {
			dst = appendBool(append(dst, byte(i)), g.waitsForDisk)
			dst = appendWords(dst, uint64(g.ballot), uint64(g.echo), uint64(g.from), uint64(g.at),
				uint64(g.linkBytes), uint64(g.retry.notBefore), uint64(g.retry.pause))
		}
	}
	dst = appendWords(dst, uint64(c.to), uint64(c.at), uint64(c.unansweredFetches),
		uint64(c.requesters), uint64(c.snapshotSlot))
	for i := range c.requests {
		if w := &c.requests[i]; c.requesters.Has(NodeID(i)) || w.sent > r.elector.peers[i].prefix {
			s := Supply{To: NodeID(i), Life: w.incarnation, Span: w.span}
			dst = appendWords(s.appendTo(dst), uint64(w.sent), uint64(w.retry.notBefore),
				uint64(w.retry.pause))
		}
	}
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		dst = appendWords(dst, uint64(e.matchAtHeartbeat[n]))
	}
	dst = order.AppendUint16(dst, uint16(c.hints))
	for n := c.hints.Next(0); n != NoNode; n = c.hints.Next(n + 1) {
		dst = order.AppendUint16(dst, uint16(c.hinted[n]))
	}
	if s := &r.standby; s.witnesses != 0 {
		dst = appendWords(dst, uint64(s.witnesses), uint64(s.until), uint64(s.mark),
			uint64(s.markedAt))
	}
	if t := &r.transition; r.config.Rules > 0 {
		dst = appendWords(dst, uint64(t.lsn), uint64(t.before), uint64(t.settled),
			uint64(c.source.node), uint64(c.source.prefix), uint64(c.source.at))
		for i := range e.peers {
			if p := &e.peers[i]; p.known {
				dst = appendWords(dst, uint64(p.heartbeatPrefix))
			}
		}
	}
	if p := &r.pairing; *p != (pairing{}) {
		dst = appendWords(dst, uint64(p.with), uint64(p.told), uint64(p.shared), uint64(p.ballot),
			uint64(p.votes.Lo), uint64(p.votes.Hi))
	}
	if l := r.acceptor.lost; l != nil {
		dst = appendWords(dst, uint64(l.top))
		for _, c := range l.slots {
			dst = appendWords(dst, uint64(c.slot), uint64(c.ballot), uint64(c.reporters))
		}
	}
	return r.pending.appendState(dst)
}

// appendAcks appends set and the last acknowledgment sent to each node. An acknowledgment affects
// later replies, so it is included even if no reply to that node is pending.
func appendAcks(dst []byte, set NodeSet, acks *[MaxNodes]ackState) []byte {
	dst = order.AppendUint16(dst, uint16(set))
	for i := range acks {
		if p := &acks[i]; *p != (ackState{}) {
			dst = append(dst, byte(i))
			dst = appendWords(dst, uint64(p.ballot), uint64(p.echo), uint64(p.from))
		}
	}
	return append(dst, 255)
}

func (f *pendingCommands) appendState(dst []byte) []byte {
	dst = appendWords(dst, uint64(f.count), uint64(len(f.ended)))
	for i := range f.bySlot {
		if m := &f.bySlot[i]; m.slot != 0 {
			dst = appendWords(dst, uint64(m.slot), m.client, m.seq, uint64(m.kind))
		}
	}
	for _, e := range f.ended {
		dst = appendWords(dst, uint64(e.Kind), e.Client, e.Seq, uint64(e.Slot), uint64(e.Outcome))
	}
	return dst
}

func (d *reader) appendState(dst []byte) []byte {
	dst = appendBool(appendBool(dst, d.readsWaiting), d.askPending)
	dst = appendWords(dst, d.round, uint64(d.n))
	for i := range d.n {
		c := &d.waiting[(d.first+i)%maxRounds]
		dst = appendWords(dst, c.Round, uint64(c.Index), uint64(d.startedAt[(d.first+i)%maxRounds]))
	}
	for i := range d.answered {
		if d.answered[i] != 0 {
			dst = appendWords(append(dst, byte(i)), uint64(d.answered[i]),
				uint64(d.incarnations[i]))
		}
	}
	dst = append(dst, 255, byte(d.ended))
	for _, c := range d.done[d.doneIndex][:d.ended] {
		dst = appendWords(dst, c.Round, uint64(c.Index), uint64(c.Until), uint64(c.Refusal))
	}
	return dst
}
