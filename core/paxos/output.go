package paxos

// An Output is the result of Drain. It lists the I/O and other work that the caller must do for the
// replica. The Output and everything that it points to belong to the replica, and are valid until
// the next Drain.
type Output struct {
	Send   []Message   // messages to send, in order per peer; they need not wait for Write
	Write  []Record    // records to append to the log, in order
	Sync   bool        // if set, sync Write and then call Persisted with its last LSN
	First  Slot        // the slot of Chosen[0]
	Chosen []Entry     // chosen entries to execute, in slot order; each slot appears once
	Fates  []Fate      // outcomes of commands that were proposed on this node
	Reads  []Confirmed // reads that may be answered or must be retried, in order
	Supply []Supply    // peers' requests for old entries, which must be read from disk
	WakeAt Time        // when to call Tick next, or Never
	More   bool        // some output did not fit, so call Drain again

	// Settled is the newest configuration that is known to stay in effect even if all nodes lose
	// power. A removed voter may be switched off once Settled has reached the configuration that
	// removed it, provided that the voters of that configuration have set Config.Rules. After a
	// restart, Settled can be lower until the voters have been heard. It is 0 if Config.Rules is 0.
	Settled Era
}

// extraBatchesPerDrain is the number of extra batches of entries that one Output can hold, in
// addition to the entries of its log records.
const extraBatchesPerDrain = 8

// partsPerDrain is the maximum number of messages that one Drain sends for a promise that is too
// large for a single message.
const partsPerDrain = 2

// outputBuffers holds the Output and its buffers. Messages and records are built directly in these
// buffers, because copying them would cost as much as all the rest of their processing.
type outputBuffers struct {
	Output              // Send has one spare element, in which the next message is built
	entryBuffer []Entry // backs the entries of messages and records until the next Drain
}

// init empties o and sizes it for the largest output of one Drain.
func (o *outputBuffers) init(l *Limits) {
	*o = outputBuffers{
		Output: Output{
			Send:   reuseSlice(o.Send, MaxNodes*(maxWaitingRecords(l)+8)+1)[:0],
			Write:  reuseSlice(o.Write, maxWaitingRecords(l))[:0],
			Chosen: reuseSlice(o.Chosen, l.Window)[:0],
			Supply: reuseSlice(o.Supply, MaxNodes)[:0],
		},
		entryBuffer: reuseSlice(o.entryBuffer, l.Window+extraBatchesPerDrain*l.BatchEntries)[:0],
	}
}

// reset empties o for the next Drain.
func (o *outputBuffers) reset() {
	o.Send, o.Write, o.Chosen = o.Send[:0], o.Write[:0], o.Chosen[:0]
	o.Fates, o.Reads, o.Supply = o.Fates[:0], o.Reads[:0], o.Supply[:0]
	o.entryBuffer = o.entryBuffer[:0]
	o.More = false
}

// message returns the buffer in which to build the next message before calling send. The buffer
// exists even if Send is full.
func (o *outputBuffers) message() *Message { return &o.Send[:len(o.Send)+1][len(o.Send)] }

// Drain returns the work that has accumulated since the previous call, and invalidates the previous
// Output. A leader sends a separate Chosen message only if it has no proposals in flight. Otherwise
// the next Accept or heartbeat carries the chosen prefix.
func (r *Replica) Drain() *Output {
	o := &r.out
	r.log.unlock()
	o.reset()
	if r.workPending {
		r.resumeBlockedWork()
	}
	if len(r.journal.waiting) > 0 && r.started {
		r.writeRecords()
	}
	if r.workPending {
		r.sendSlowPath()
	}
	if r.role == Leader && r.announcedPrefix < r.log.prefix && r.log.prefix+1 == r.proposer.next {
		r.sendChosen()
	}
	if r.ackTo != 0 && (r.ackPending || r.workPending) {
		r.sendAccepted()
	}
	if r.sharing.peers != 0 && r.role == Leader {
		r.sendVoted()
	}
	if r.sharing.votes.Hi > r.log.prefix+1 {
		r.countPair()
	}
	if r.delivered < r.log.prefix {
		r.deliverChosen()
	}
	if len(r.pending.outcomes) > 0 {
		o.Fates = r.pending.takeOutcomes()
	}
	o.Sync = len(o.Write) > 0
	o.First = r.delivered + 1 - Slot(len(o.Chosen))
	o.WakeAt, o.Settled = r.wakeAt(), r.transition.settled
	if r.workPending {
		r.sendFetch()
		r.answerFetches()
		o.Reads = r.reader.takeFinished()
		o.WakeAt = r.nextRetryAt(o.WakeAt)
		r.workPending = r.hasWork()
	}
	if r.standby.witnesses != 0 && r.now >= r.standby.activeUntil {
		r.dropWitnessMessages()
	}
	return &o.Output
}

// resumeBlockedWork continues the work that was waiting for the disk or for free space.
func (r *Replica) resumeBlockedWork() {
	r.releaseReplies()
	if r.role == Leader && r.reproposing() {
		r.repropose()
		// Proposing the entries from phase 1 again may have stopped for lack of space. If this
		// Drain frees some by returning records or chosen entries, ask the caller to call Drain
		// again.
		r.out.More = r.reproposing() && (len(r.journal.waiting) > 0 || r.delivered < r.log.prefix)
	}
	if r.config.Rules > 0 {
		r.advanceTransition()
	}
}

// hasWork reports whether the next Drain must do anything besides phase 2. If not, Drain takes its
// fast path. Every event that can create such work sets workPending.
func (r *Replica) hasWork() bool {
	e, c, d := &r.elector, &r.catchup, &r.reader
	switch {
	case !r.started, r.role == Candidate, r.out.More, r.outbox.n > 0, !r.eraEndIsDurable():
	case r.role == Leader && r.reproposing():
	case r.sendingPromise|e.prepareTo|e.resendTo|c.hintTo|c.requesters != 0, c.peer != NoNode:
	case e.heartbeatPending, d.readsWaiting, d.sendPending, d.n > 0, d.numResults > 0:
	default:
		return false
	}
	return true
}

// writeRecords moves the waiting records to the output. For a leader's own proposals it also sends
// the Accept messages, so that the entries go to the disk and to the peers in parallel.
func (r *Replica) writeRecords() {
	j := &r.journal
	r.out.Write, j.waiting = j.waiting, r.out.Write
	write := r.out.Write
	for i := range write {
		rec := &write[i]
		rec.Chosen = r.delivered
		if rec.Kind == Format {
			rec.Entries = j.formatEntries()
		} else {
			rec.Entries = r.viewEntries(rec.Span)
		}
		if rec.Kind == Accepted && r.role == Leader && rec.Ballot == r.proposer.ballot {
			e := r.eras.governing(rec.Span.Lo)
			r.proposeTo((e.Members.voters &^ r.congested).Without(r.config.Node), e.Era,
				rec.Span.Lo, rec.Entries)
			r.announcedPrefix = r.log.prefix
		}
	}
	j.loggedPrefix = r.log.prefix // this record or an earlier one holds each chosen slot
	write[len(write)-1].Chosen = j.loggedPrefix
	r.formatPending, j.idle = false, false
	j.sealedLSN, r.log.sealedLSN = j.lsn, j.lsn
}

// proposeTo sends each of the nodes an Accept message for the slots starting at lo. era is the
// number of the cluster configuration that governs those slots.
func (r *Replica) proposeTo(nodes NodeSet, era Era, lo Slot, entries []Entry) {
	if m := r.out.message(); r.proposer.Accept(NoNode, lo, entries, m) {
		m.Era = era
		r.broadcast(nodes, m)
	}
}

// sendSlowPath adds the remaining messages to the output: phase 1, retransmissions, reads and
// heartbeats.
func (r *Replica) sendSlowPath() {
	r.sendPromises()
	e, d := &r.elector, &r.reader
	if e.prepareTo != 0 {
		r.sendPrepare()
	}
	if r.role == Leader {
		r.resendAccepts()
		if d.readsWaiting {
			r.beginReadRound()
		}
		if e.heartbeatPending || r.sharing.lastShared != 0 {
			// A membership change may have changed the quorums that pending reads need, or their
			// index may have been chosen, so check them even though no new reply has arrived.
			r.confirmReads()
		}
		if d.sendPending || d.n > 0 && e.heartbeatPending {
			r.sendReadRound()
		}
	}
	if e.heartbeatPending {
		r.sendHeartbeats()
	}
	r.sendCatchupHints()
}

// sendPromises continues sending the promises that are durable; a large promise takes several
// messages. It abandons a promise if the acceptor has since promised a higher ballot or voted at
// the promised one.
func (r *Replica) sendPromises() {
	var waits NodeSet
	for n := r.sendingPromise.Next(0); n != NoNode; n = r.sendingPromise.Next(n + 1) {
		p := &r.promises[n]
		ask := Message{
			Kind: Prepare, From: n, To: r.config.Node, Life: p.echo, Ballot: p.ballot,
			Span: Span{p.nextSlot, Forever},
		}
		bytes := 0
		for range partsPerDrain {
			if r.links[n].queued > r.log.limits.BatchBytes {
				// Send the rest later, because the link drops messages when its queue is full.
				waits = waits.With(n)
				break
			}
			if p.ballot != r.acceptor.promised || r.acceptor.checkPrepare(&ask) != acceptable {
				r.sendingPromise = r.sendingPromise.Without(n)
				break
			}
			part := r.out.message()
			r.acceptor.Report(&ask, p.nextSlot, part)
			if !r.copyToOutput(part) {
				break
			}
			r.send()
			bytes += dataBytes(part.Entries)
			if p.noteSent(r, part.Span.Hi, bytes) {
				r.sendingPromise = r.sendingPromise.Without(n)
				break
			}
		}
	}
	r.out.More = r.out.More || r.sendingPromise&^waits != 0
}

// copyToOutput copies m's entries into the output buffer, where they stay valid until the next
// Drain. It returns false if they do not fit.
func (r *Replica) copyToOutput(m *Message) bool {
	at := len(r.out.entryBuffer)
	if at+len(m.Entries) > cap(r.out.entryBuffer) {
		return false
	}
	r.out.entryBuffer = append(r.out.entryBuffer, m.Entries...)
	if len(m.Entries) > 0 {
		m.Entries = r.out.entryBuffer[at:len(r.out.entryBuffer):len(r.out.entryBuffer)]
	}
	return true
}

// sendPrepare sends a Prepare to each scheduled peer whose promise is not complete yet.
func (r *Replica) sendPrepare() {
	to := r.elector.prepareTo & r.peers
	r.elector.prepareTo = 0
	for n := to.Next(0); n != NoNode; n = to.Next(n + 1) {
		if r.proposer.promised.Has(n) && r.proposer.incarnations[n] == r.eras.incarnationOf(n) {
			continue
		}
		m := r.out.message()
		r.proposer.Prepare(n, m)
		if r.elector.lostParts.Has(n) {
			m.Round = lostPartFlag
		}
		r.send()
		if r.links[n].queued > 0 {
			r.elector.retries[n].schedule(r, n, MessageHeaderBytes)
		}
	}
	r.elector.lostParts = 0
}

// sendChosen announces the chosen prefix to the peers.
func (r *Replica) sendChosen() {
	r.announcedPrefix = r.log.prefix
	m := r.out.message()
	*m = Message{}
	m.Kind, m.Era = Chosen, r.eras.newest().Era
	m.Ballot, m.Chosen = r.proposer.ballot, r.log.prefix
	r.broadcast(r.peers, m)
}

// resendAccepts retransmits the first unacknowledged batch to each peer in resendTo. It skips
// chosen slots, because the peer can fetch those.
func (r *Replica) resendAccepts() {
	e := &r.elector
	for n := e.resendTo.Next(0); n != NoNode; n = e.resendTo.Next(n + 1) {
		lo := max(r.proposer.match[n], r.log.prefix+1)
		lo = max(lo, r.eras.firstVotingSlot(n, r.eras.incarnationOf(n), lo))
		if lo >= r.proposer.next {
			continue
		}
		i := r.eras.index(lo)
		end := min(r.proposer.next, r.eras.end(i))
		if e.fullPeers.Has(n) {
			end = lo + 1
		}
		if entries := r.cachedEntries(Span{lo, end}); entries != nil {
			r.counts[Resent]++
			r.proposeTo(NodeSet(0).With(n), r.eras.list[i].Era, lo, entries)
			e.retries[n].schedule(r, n, dataBytes(entries))
		}
	}
	e.fullPeers &^= e.resendTo // a peer whose window is still full says so in its next reply
	e.resendTo = 0
}

// sendAccepted sends Accepted replies for the votes that have become durable. A leader stays in
// ackTo until all votes at its ballot have been acknowledged.
func (r *Replica) sendAccepted() {
	a := &r.acceptor
	r.ackPending = false
	for set := r.ackTo; set != 0; set = set.rest() {
		n := set.first()
		ack := &r.acks[n]
		var held Span
		waits := false
		if ack.ballot == a.highestVoted {
			// Acknowledge only durable votes. A vote that a crash can erase must not count toward a
			// quorum (B-01).
			held = a.ackSpan(r.journal.durable)
			waits = held.Hi < a.voteRun.Hi
		}
		if held.Lo == held.Hi {
			held = Span{}
		}
		if !waits {
			r.ackTo = r.ackTo.Without(n)
		} else if held.Hi <= ack.from {
			continue
		}
		ack.from = held.Hi
		if ack.ballot >= a.promised {
			m := r.out.message()
			*m = Message{}
			m.Kind, m.To, m.Echo, m.Ballot = Accepted, n, ack.echo, ack.ballot
			m.Era, m.Span, m.Chosen = r.eras.newest().Era, held, r.log.prefix
			if !waits && max(held.Hi, r.log.prefix+1) <= r.log.highestSlot && r.log.nearlyFull() {
				m.Round = windowFull
			}
			r.setSender(m)
			r.queueMessage()
		}
	}
}

// send fills in the sender and the newest configuration number in the message built in
// out.message(), and queues it. If the output is full, the message is dropped as if the network had
// lost it.
func (r *Replica) send() {
	m := r.out.message()
	m.Era = r.eras.newest().Era
	r.setSender(m)
	r.queueMessage()
}

// setSender fills in the sender of m.
func (r *Replica) setSender(m *Message) { m.From, m.Life = r.config.Node, r.incarnation }

// queueMessage appends the message built in out.message() to the output. It drops the message if
// that would leave no spare element for building the next one.
func (r *Replica) queueMessage() {
	o := &r.out
	if n := len(o.Send) + 1; n < cap(o.Send) {
		o.Send = o.Send[:n]
	} else {
		r.counts[DropBusy]++
	}
}

// broadcast sends m, which must have been built in out.message(), to each of the nodes.
func (r *Replica) broadcast(nodes NodeSet, m *Message) {
	r.setSender(m)
	for nodes != 0 {
		m.To = nodes.first()
		r.queueMessage()
		if nodes = nodes.rest(); nodes == 0 {
			return
		}
		if next := r.out.message(); next != m { // next == m if the output is full
			*next = *m
			m = next
		}
	}
}

// viewEntries returns the entries of a range of slots, which must be in memory. They are valid
// until the next Drain. It returns nil if they do not fit in the output buffer.
func (r *Replica) viewEntries(span Span) []Entry {
	o, n := &r.out, uint(span.Len())
	at := uint(len(o.entryBuffer))
	if n == 0 || n > uint(cap(o.entryBuffer))-at {
		return nil
	}
	v := o.entryBuffer[at : at+n : at+n]
	o.entryBuffer = o.entryBuffer[:at+n]
	r.log.viewEntries(span.Lo, v)
	return v
}

// deliverChosen adds the newly chosen entries to the output, in order and without gaps (B-29).
// Their memory may then be reused for later slots.
func (r *Replica) deliverChosen() {
	o, to := &r.out, r.log.prefix
	o.Chosen = o.Chosen[:to-r.delivered]
	r.log.viewEntries(r.delivered+1, o.Chosen)
	r.log.releaseEntries(to, o.Chosen)
	r.delivered, r.journal.delivered = to, to
	if r.eras.n > 1 {
		r.eras.release(to)
	}
}

// wakeAt returns the time of the next heartbeat or election timeout, whichever comes first.
func (r *Replica) wakeAt() Time {
	e := &r.elector
	at := e.heartbeatAt
	if r.role != Leader && r.voter {
		if due := e.lastContact + e.electionTimeout; due < at && due > r.now {
			at = due
		}
	}
	return at
}

// nextRetryAt returns the earliest of at, the next Prepare retransmission and the next fetch.
func (r *Replica) nextRetryAt(at Time) Time {
	if !r.started {
		return Never
	}
	if r.role == Candidate {
		at = min(at, r.elector.prepareRetryAt)
	}
	if r.catchup.peer != NoNode {
		at = min(at, r.catchup.fetchAt)
	}
	return at
}
