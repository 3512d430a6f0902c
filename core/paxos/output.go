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
	Supply []Supply    // peers' requests for old entries, which are no longer in memory
	WakeAt Time        // when to call Tick next, or Never
	More   bool        // some output did not fit, so call Drain again

	// Settled is the newest configuration that is known to stay in effect even if all nodes lose
	// power. A removed voter may be switched off once Settled has reached the configuration that
	// removed it. After a restart, Settled can be lower until the voters have been heard. Do not
	// rely on it while any voter has [RulesOfRelease03].
	Settled Era
}

// maxNonWALBatchesPerDrain is the number of extra batches of entries that one Output can hold, in
// addition to the entries of its log records.
const maxNonWALBatchesPerDrain = 8

// maxPromisePartsPerDrain is the maximum number of messages that one Drain sends for a promise
// that is too large for a single message.
const maxPromisePartsPerDrain = 2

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
			Send:   reuseSlice(o.Send, MaxNodes*(maxBufferedWALRecords(l)+8)+1)[:0],
			Write:  reuseSlice(o.Write, maxBufferedWALRecords(l))[:0],
			Chosen: reuseSlice(o.Chosen, l.Window)[:0],
			Supply: reuseSlice(o.Supply, MaxNodes)[:0],
		},
		entryBuffer: reuseSlice(o.entryBuffer,
			l.Window+maxNonWALBatchesPerDrain*l.BatchEntries)[:0],
	}
}

// reset empties o for the next Drain.
func (o *outputBuffers) reset() {
	o.Send = o.Send[:0]
	o.Write = o.Write[:0]
	o.Chosen = o.Chosen[:0]
	o.Fates = o.Fates[:0]
	o.Reads = o.Reads[:0]
	o.Supply = o.Supply[:0]
	o.entryBuffer = o.entryBuffer[:0]
	o.More = false
}

// bufferForNextMessage returns the buffer in which to build the next message before calling send.
// The buffer exists even if Send is full.
func (o *outputBuffers) bufferForNextMessage() *Message {
	n := len(o.Send)
	return &o.Send[:n+1][n]
}

// Drain returns the work that has accumulated since the previous call, and invalidates the previous
// Output. A leader sends a separate Chosen message only if it has no proposals in flight. Otherwise
// the next Accept or heartbeat carries the chosen prefix.
func (r *Replica) Drain() *Output {
	o := &r.out
	r.log.allowPayloadReuse()
	o.reset()

	if r.slowPathPending {
		r.resumeBlockedWork()
	}
	if len(r.journal.pending) > 0 && r.started {
		r.emitWALRecordsAndAccepts()
	}
	if r.slowPathPending {
		r.sendControlAndRetryMessages()
	}

	nothingInFlight := r.log.chosenPrefix+1 == r.proposer.nextSlot
	if r.role == Leader && r.sentChosenPrefix < r.log.chosenPrefix && nothingInFlight {
		r.sendChosen()
	}
	if r.peersToAck != 0 && (r.ackPending || r.slowPathPending) {
		r.sendAccepted()
	}

	if r.leaderVotes.peers != 0 && r.role == Leader {
		r.announceLeaderAccepts()
	}
	if r.leaderVotes.votedSpan.Hi > r.log.chosenPrefix+1 {
		r.learnFromLeaderAccepts()
	}

	if r.deliveredSlot < r.log.chosenPrefix {
		r.deliverChosen()
	}
	if len(r.proposals.outcomes) > 0 {
		o.Fates = r.proposals.takeOutcomes()
	}

	o.Sync = len(o.Write) > 0
	o.First = r.deliveredSlot + 1 - Slot(len(o.Chosen))
	o.WakeAt = r.wakeAt()
	o.Settled = r.configTransition.lastDurableConfig

	if r.slowPathPending {
		r.sendFetch()
		r.answerFetches()
		o.Reads = r.readRounds.takeFinished()
		o.WakeAt = r.nextRetryAt(o.WakeAt)
		r.slowPathPending = r.hasWorkBesidesPhase2()
	}

	if r.witnessStandby.witnesses != 0 && r.now >= r.witnessStandby.activeUntil {
		r.dropWitnessMessages()
	}
	return &o.Output
}

// resumeBlockedWork continues the work that was waiting for the disk or for free space.
func (r *Replica) resumeBlockedWork() {
	r.sendDurableReplies()
	if r.role == Leader && r.reproposing() {
		r.repropose()
		// Proposing the entries from phase 1 again may have stopped for lack of space. If this
		// Drain frees some by returning records or chosen entries, ask the caller to call Drain
		// again.
		freesSpace := len(r.journal.pending) > 0 || r.deliveredSlot < r.log.chosenPrefix
		r.out.More = r.reproposing() && freesSpace
	}

	if r.rulesVersion > 0 {
		r.advanceConfigTransition()
	}
}

// hasWorkBesidesPhase2 reports whether the next Drain must do anything besides phase 2. If not,
// Drain takes its fast path. Every event that can create such work sets slowPathPending.
func (r *Replica) hasWorkBesidesPhase2() bool {
	e := &r.elector
	c := &r.catchup
	d := &r.readRounds

	switch {
	case !r.started, r.role == Candidate, r.out.More, r.outbox.count > 0:
		return true
	case !r.finishedConfigsAreDurable():
		return true
	case r.role == Leader && r.reproposing():
		return true
	case r.peersAwaitingPromise|e.prepareTargets|e.resendTargets != 0:
		return true
	case c.laggingNonVoters|c.requesters != 0, c.peerAhead != NoNode:
		return true
	case e.heartbeatPending, d.readsWaiting, d.sendPending, d.numPending > 0, d.numResults > 0:
		return true
	}
	return false
}

// emitWALRecordsAndAccepts moves the waiting records to the output. For a leader's own proposals it
// also sends the Accept messages, so that the entries go to the disk and to the peers in parallel.
func (r *Replica) emitWALRecordsAndAccepts() {
	j := &r.journal
	r.out.Write, j.pending = j.pending, r.out.Write
	write := r.out.Write

	for i := range write {
		rec := &write[i]
		rec.Chosen = r.deliveredSlot
		if rec.Kind == Format {
			rec.Entries = j.diskIdentityAsEntries()
		} else {
			rec.Entries = r.borrowEntries(rec.Span)
		}

		if rec.Kind == Accepted && r.role == Leader && rec.Ballot == r.proposer.ballot {
			e := r.memberships.forSlot(rec.Span.Lo)
			to := (e.Members.voters &^ r.congestedPeers).Without(r.config.Node)
			r.sendAcceptsTo(to, e.Era, rec.Span.Lo, rec.Entries)
			r.sentChosenPrefix = r.log.chosenPrefix
		}
	}

	j.loggedChosenPrefix = r.log.chosenPrefix // the records so far hold every chosen slot
	write[len(write)-1].Chosen = j.loggedChosenPrefix
	r.identityRecordPending = false
	j.idleSinceHeartbeat = false
	j.submittedLSN = j.lsn
	r.log.submittedLSN = j.lsn
}

// sendAcceptsTo sends each of the nodes an Accept message for the slots starting at lo. era is the
// number of the cluster configuration that governs those slots.
func (r *Replica) sendAcceptsTo(nodes NodeSet, era Era, lo Slot, entries []Entry) {
	m := r.out.bufferForNextMessage()
	if r.proposer.Accept(NoNode, lo, entries, m) {
		m.Era = era
		r.broadcast(nodes, m)
	}
}

// sendControlAndRetryMessages adds the remaining messages to the output: phase 1, retransmissions,
// reads and heartbeats.
func (r *Replica) sendControlAndRetryMessages() {
	r.sendPromises()
	e := &r.elector
	d := &r.readRounds

	if e.prepareTargets != 0 {
		r.sendPrepare()
	}

	if r.role == Leader {
		r.resendAccepts()
		if d.readsWaiting {
			r.beginReadRound()
		}
		if e.heartbeatPending || r.leaderVotes.lastSentSlot != 0 {
			// A membership change may have changed the quorums that pending reads need, or their
			// index may have been chosen, so check them even though no new reply has arrived.
			r.confirmReads()
		}
		retryDue := d.numPending > 0 && e.heartbeatPending
		if d.sendPending || retryDue {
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
	for n := r.peersAwaitingPromise.Next(0); n != NoNode; n = r.peersAwaitingPromise.Next(n + 1) {
		p := &r.sentPromises[n]
		ask := Message{
			Kind:   Prepare,
			From:   n,
			To:     r.config.Node,
			Life:   p.peerIncarnation,
			Ballot: p.ballot,
			Span:   Span{p.nextSlot, Forever},
		}

		bytes := 0
		for range maxPromisePartsPerDrain {
			if r.links[n].queuedBytes > r.log.limits.BatchBytes {
				// Send the rest later, because the link drops messages when its queue is full.
				waits = waits.With(n)
				break
			}
			if p.ballot != r.acceptor.promised || r.acceptor.checkPrepare(&ask) != verdictOK {
				r.peersAwaitingPromise = r.peersAwaitingPromise.Without(n)
				break
			}

			part := r.out.bufferForNextMessage()
			r.acceptor.Report(&ask, p.nextSlot, part)
			if !r.copyMessageEntriesToOutput(part) {
				break
			}
			r.send()
			bytes += totalPayloadBytes(part.Entries)

			if p.noteSent(r, part.Span.Hi, bytes) {
				r.peersAwaitingPromise = r.peersAwaitingPromise.Without(n)
				break
			}
		}
	}

	if r.peersAwaitingPromise&^waits != 0 {
		r.out.More = true
	}
}

// copyMessageEntriesToOutput copies m's entries into the output buffer, where they stay valid until
// the next Drain. It returns false if they do not fit.
func (r *Replica) copyMessageEntriesToOutput(m *Message) bool {
	at := len(r.out.entryBuffer)
	if at+len(m.Entries) > cap(r.out.entryBuffer) {
		return false
	}

	r.out.entryBuffer = append(r.out.entryBuffer, m.Entries...)
	if len(m.Entries) > 0 {
		end := len(r.out.entryBuffer)
		m.Entries = r.out.entryBuffer[at:end:end]
	}
	return true
}

// sendPrepare sends a Prepare to each scheduled peer whose promise is not complete yet.
func (r *Replica) sendPrepare() {
	to := r.elector.prepareTargets & r.peers
	r.elector.prepareTargets = 0
	for n := to.Next(0); n != NoNode; n = to.Next(n + 1) {
		if r.proposer.promisedBy.Has(n) &&
			r.proposer.incarnations[n] == r.memberships.incarnationOf(n) {
			continue
		}

		m := r.out.bufferForNextMessage()
		r.proposer.Prepare(n, m)
		if r.elector.peersMissingPromiseParts.Has(n) {
			m.Round = flagPromiseIncomplete
		}
		r.send()
		if r.links[n].queuedBytes > 0 {
			r.elector.retryTimers[n].schedule(r, n, MessageHeaderBytes)
		}
	}

	r.elector.peersMissingPromiseParts = 0
}

// sendChosen announces the chosen prefix to the peers.
func (r *Replica) sendChosen() {
	r.sentChosenPrefix = r.log.chosenPrefix
	m := r.out.bufferForNextMessage()
	*m = Message{}
	m.Kind = Chosen
	m.Era = r.memberships.newest().Era
	m.Ballot = r.proposer.ballot
	m.Chosen = r.log.chosenPrefix
	r.broadcast(r.peers, m)
}

// resendAccepts retransmits the first unacknowledged batch to each peer in resendTargets. It skips
// chosen slots, because the peer can fetch those.
func (r *Replica) resendAccepts() {
	e := &r.elector
	for n := e.resendTargets.Next(0); n != NoNode; n = e.resendTargets.Next(n + 1) {
		lo := max(r.proposer.ackedSlotsEnd[n], r.log.chosenPrefix+1)
		lo = max(lo, r.memberships.firstVotingSlot(n, r.memberships.incarnationOf(n), lo))
		if lo >= r.proposer.nextSlot {
			continue
		}

		i := r.memberships.indexForSlot(lo)
		end := min(r.proposer.nextSlot, r.memberships.firstSlotAfterConfig(i))
		if e.windowFullPeers.Has(n) {
			end = lo + 1
		}

		if entries := r.cachedEntries(Span{lo, end}); entries != nil {
			r.counters[Resent]++
			r.sendAcceptsTo(NodeSet(0).With(n), r.memberships.list[i].Era, lo, entries)
			e.retryTimers[n].schedule(r, n, totalPayloadBytes(entries))
		}
	}

	e.windowFullPeers &^= e.resendTargets // a peer that is still full says so in its next reply
	e.resendTargets = 0
}

// sendAccepted sends Accepted replies for the votes that have become durable. A leader stays in
// peersToAck until all votes at its ballot have been acknowledged.
func (r *Replica) sendAccepted() {
	a := &r.acceptor
	r.ackPending = false
	for set := r.peersToAck; set != 0; set = set.withoutFirst() {
		n := set.first()
		ack := &r.sentAcks[n]

		var held Span
		waits := false
		if ack.ballot == a.votedBallot {
			// Acknowledge only durable votes. A vote that a crash can erase must not count toward a
			// quorum (B-01).
			held = a.durablyAcceptedSlots(r.journal.durableLSN)
			waits = held.Hi < a.votedSpan.Hi
		}
		if held.Lo == held.Hi {
			held = Span{}
		}

		if !waits {
			r.peersToAck = r.peersToAck.Without(n)
		} else if held.Hi <= ack.firstUnacked {
			continue
		}
		ack.firstUnacked = held.Hi

		if ack.ballot >= a.promised {
			m := r.out.bufferForNextMessage()
			*m = Message{}
			m.Kind = Accepted
			m.To = n
			m.Echo = ack.peerIncarnation
			m.Ballot = ack.ballot
			m.Era = r.memberships.newest().Era
			m.Span = held
			m.Chosen = r.log.chosenPrefix
			holdsLaterSlots := max(held.Hi, r.log.chosenPrefix+1) <= r.log.highestSlot
			if !waits && holdsLaterSlots && r.log.nearlyFull() {
				m.Round = ackStatusBufferFull
			}

			r.setMessageSender(m)
			r.queueMessage()
		}
	}
}

// send fills in the sender and the newest configuration number in the message built in
// out.bufferForNextMessage(), and queues it. If the output is full, the message is dropped as if
// the network had lost it.
func (r *Replica) send() {
	m := r.out.bufferForNextMessage()
	m.Era = r.memberships.newest().Era
	r.setMessageSender(m)
	r.queueMessage()
}

// setMessageSender fills in the sender of m.
func (r *Replica) setMessageSender(m *Message) {
	m.From = r.config.Node
	m.Life = r.incarnation
}

// queueMessage appends the message built in out.bufferForNextMessage() to the output. It drops the
// message if that would leave no spare element for building the next one.
func (r *Replica) queueMessage() {
	o := &r.out
	if n := len(o.Send) + 1; n < cap(o.Send) {
		o.Send = o.Send[:n]
	} else {
		r.counters[DropBusy]++
	}
}

// broadcast sends m, which must have been built in out.bufferForNextMessage(), to each of the
// nodes.
func (r *Replica) broadcast(nodes NodeSet, m *Message) {
	r.setMessageSender(m)
	for nodes != 0 {
		m.To = nodes.first()
		r.queueMessage()

		nodes = nodes.withoutFirst()
		if nodes == 0 {
			return
		}
		if next := r.out.bufferForNextMessage(); next != m { // next == m if the output is full
			*next = *m
			m = next
		}
	}
}

// borrowEntries returns the entries of a range of slots, which must be in memory. They are valid
// until the next Drain. It returns nil if they do not fit in the output buffer.
func (r *Replica) borrowEntries(span Span) []Entry {
	o := &r.out
	n := uint(span.Len())
	at := uint(len(o.entryBuffer))
	if n == 0 || n > uint(cap(o.entryBuffer))-at {
		return nil
	}

	v := o.entryBuffer[at : at+n : at+n]
	o.entryBuffer = o.entryBuffer[:at+n]
	r.log.borrowEntries(span.Lo, v)
	return v
}

// deliverChosen adds the newly chosen entries to the output, in order and without gaps (B-29).
// Their memory may then be reused for later slots.
func (r *Replica) deliverChosen() {
	o := &r.out
	to := r.log.chosenPrefix
	o.Chosen = o.Chosen[:to-r.deliveredSlot]
	r.log.borrowEntries(r.deliveredSlot+1, o.Chosen)
	r.log.releaseEntries(to, o.Chosen)

	r.deliveredSlot = to
	r.journal.deliveredSlot = to
	if r.memberships.count > 1 {
		r.memberships.discardThrough(to)
	}
}

// wakeAt returns the time of the next heartbeat or election timeout, whichever comes first.
func (r *Replica) wakeAt() Time {
	at := r.elector.nextHeartbeatAt
	if r.role != Leader && r.isVoter {
		if due := r.electionDueAt(); due < at && due > r.now {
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
	if r.catchup.peerAhead != NoNode {
		at = min(at, r.catchup.nextFetchAt)
	}
	return at
}
