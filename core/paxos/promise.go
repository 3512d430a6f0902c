package paxos

// This file implements phase 1b: how a replica replies to candidates. Acceptor.checkPrepare has the
// safety rule. The code here adds the other reasons to postpone a promise, and sends a large
// promise in parts.

// onPrepare handles a Prepare message. It replies even while this node follows a leader, because
// the candidate has already checked that an election is warranted.
func (r *Replica) onPrepare(m *Message) {
	if !r.isVoter {
		// A learner is in no quorum. Its disk may also be new, in which case its promise would omit
		// the votes of the previous disk.
		r.counters[DropLearner]++
		return
	}

	switch r.acceptor.checkPrepare(m) {
	case verdictBelowPromise:
		r.nack(m)
		// The Nack is necessary because a candidate keeps retrying its ballot until it learns of a
		// higher one.
		return
	case verdictMalformed:
		r.counters[DropMalformed]++
		return
	case verdictAlreadyVoted:
		r.counters[DropRepeated]++
		return
	}

	// The Paxos rules allow this promise, but one of the temporary conditions below may delay it.
	// In that case the message is dropped, and the candidate retries.
	switch {
	case !r.sentPromises[m.From].shouldAnswerPrepare(r, m):
		// The promise is already in flight. A second copy would only slow down the first one on the
		// same link.
		r.counters[DropRepeated]++
		return
	case r.leaseHeldByOther(m.Ballot):
		// This node has granted a lease, under which the leader answers reads without asking the
		// others. If a new leader were elected now, those reads could be stale (B-43).
		r.counters[DropLeased]++
		return
	case m.Ballot > r.acceptor.promised && r.journal.full():
		// The journal has no space to record the promise, and an unrecorded promise would be
		// forgotten in a crash (B-02).
		r.counters[DropBusy]++
		return
	}

	if m.Ballot > r.acceptor.promised {
		r.promise(m.Ballot)
		if r.elector.leaderBallot < m.Ballot {
			// Having promised a higher ballot, this node must stop leading or following the old
			// one.
			r.stepDown()
			r.elector.leaderBallot = m.Ballot
		}
		r.elector.timerResetAt = r.now
	}

	answer := *m
	m.initReply(Promise, r.incarnation, &answer)
	answer.Span = m.Span
	if r.replyWhenDurable(&answer) {
		r.sentPromises[m.From].schedulePrepareReply(r.now, m)
	}
}

// promise raises this node's promise to b and records it in the journal. The caller has checked
// that b is higher than the current promise and that the journal has space.
func (r *Replica) promise(b Ballot) {
	r.journal.writePromise(b)
	r.acceptor.promise(b, r.journal.lsn)
}

// nack queues a rejection of m, to be sent once the current promise is durable.
func (r *Replica) nack(m *Message) {
	var out Message
	r.acceptor.Nack(m, &out)
	r.counters[Nacked]++
	r.replyWhenDurable(&out)
}

// replyWhenDurable holds a reply back until all records created so far are durable. If it were sent
// earlier, a crash could make this node break a promise that another node relies on (B-01). It
// returns false if the outbox is full.
func (r *Replica) replyWhenDurable(m *Message) bool {
	r.slowPathPending = true
	held := r.outbox.Hold(m, r.journal.lsn)
	if !held {
		r.counters[DropBusy]++
	}
	return held
}

// sendDurableReplies sends the held replies whose records have become durable. A promise may need
// several messages, so it is only scheduled here, and sendPromises sends it.
func (r *Replica) sendDurableReplies() {
	for {
		m := r.out.bufferForNextMessage()
		if !r.outbox.Next(m) {
			return
		}

		switch {
		case m.Kind == Nack || m.Kind == ReadOK:
			r.send()
		case m.To == r.config.Node:
			r.onOwnPromise(m.Ballot)
		default:
			g := &r.sentPromises[m.To]
			// Skip the promise if a newer Prepare from this candidate has replaced it.
			if g.ballot == m.Ballot && g.peerIncarnation == m.Echo {
				g.nextSlot = m.Span.Lo
				g.waitsForDisk = false
				r.peersAwaitingPromise = r.peersAwaitingPromise.With(m.To)
			}
		}
	}
}

// A promiseSendProgress tracks how much of the latest promise has been sent to one candidate. A
// large promise is split into several messages, called parts, and the candidate repeats its Prepare
// until it has them all. Parts that are still in flight are not sent again, or the duplicates could
// fill a slow link and keep the election from ever finishing.
type promiseSendProgress struct {
	ballot          Ballot
	peerIncarnation Life
	nextSlot        Slot // first slot that has not been sent yet
	updatedAt       Time // when the Prepare arrived or the latest part was sent
	sendQueueBytes  int  // length of the send queue at that time, including the part
	waitsForDisk    bool // the promise is not durable yet
	retry           retryTimer
}

// flagPromiseIncomplete is a flag in the Round field of a Prepare. It says that the candidate has
// received the last message of a promise that was split into several, but not an earlier one.
const flagPromiseIncomplete = 1

// shouldAnswerPrepare reports whether the valid Prepare m should get a reply. It should if it is a
// new request, if it asks about slots that have not been reported yet, or if the earlier replies
// appear to be lost.
func (p *promiseSendProgress) shouldAnswerPrepare(r *Replica, m *Message) bool {
	switch {
	case p.ballot != m.Ballot || p.peerIncarnation != m.Life:
		return true
	case p.waitsForDisk:
		return false
	case m.Round == flagPromiseIncomplete:
		return true
	case r.peersAwaitingPromise.Has(m.From):
		return false
	}
	return m.Span.Lo > p.nextSlot || r.startResendIfDue(&p.retry, m.From, 0)
}

// schedulePrepareReply records that m will get a reply as soon as the promise is durable.
func (p *promiseSendProgress) schedulePrepareReply(now Time, m *Message) {
	if p.ballot != m.Ballot || p.peerIncarnation != m.Life {
		*p = promiseSendProgress{ballot: m.Ballot, peerIncarnation: m.Life, updatedAt: now}
	}
	p.waitsForDisk = true
}

// noteSent records that the promise has been sent for the slots below to. bytes is the size of the
// messages just sent. It returns true if there is nothing more to send, either because the promise
// is complete or because the candidate must first fetch chosen entries.
func (p *promiseSendProgress) noteSent(r *Replica, to Slot, bytes int) bool {
	all := to == Forever || to == p.nextSlot
	if to != p.nextSlot {
		p.nextSlot = to
		p.updatedAt = r.now
		p.sendQueueBytes = r.links[p.ballot.Node()%MaxNodes].queuedBytes + bytes
	}

	if all {
		p.retry.backoff = max(p.retry.backoff, r.config.Election/2)
		p.retry.schedule(r, p.ballot.Node()%MaxNodes, bytes)
	}
	return all
}

// promiseInFlight reports whether this node's promise is still being written to disk or sent to the
// candidate. Meanwhile this node does not campaign and tells its peers to wait, because a higher
// ballot would restart that work. It stops waiting if the disk or link is stuck for too long.
func (r *Replica) promiseInFlight() bool {
	b := r.acceptor.promised
	n := b.Node() % MaxNodes
	g := &r.sentPromises[n]
	if b == 0 || g.ballot != b || r.now-g.updatedAt > slowDiskTimeoutFactor*r.config.Election {
		return false
	}

	// A promise with gaps never becomes complete, so a candidate that cannot win asks for it
	// forever. Wait only for the first copy, whose end starts the retry timer.
	if g.retry.backoff != 0 && r.mayBeOnlyElectableNode() {
		return false
	}

	return g.waitsForDisk || r.peersAwaitingPromise.Has(n) ||
		r.links[n].messageMayBeQueued(g.sendQueueBytes, r.now-g.updatedAt)
}

// slowDiskTimeoutFactor is the number of election timeouts for which nodes wait for a slow disk
// write. Real disks can take several election timeouts for a single write.
const slowDiskTimeoutFactor = 16
