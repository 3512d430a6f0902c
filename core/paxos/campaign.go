package paxos

// This file implements phase 1 for a candidate: it begins a ballot, collects promises, and proposes
// the reported entries again. The elector decides when to campaign. The Proposer decides which
// promises count and which values must be proposed.

// Campaign makes this node start an election immediately, with a ballot higher than any that it has
// seen. It is meant for an operator who wants this node to lead. It can depose a healthy leader,
// but is always safe. It returns Taken on success or if the node is already the leader, NotLeader
// if the node is not a voter or has not been started, and Electing while another node holds a lease
// that this node granted.
func (r *Replica) Campaign() Refusal {
	switch {
	case !r.started || !r.isVoter:
		return NotLeader
	case r.leaseHeldByOther(NewBallot(0, r.incarnation, r.config.Node)):
		return Electing
	case r.role != Leader:
		r.campaign()
	}
	return Taken
}

// campaign begins a ballot higher than any that this node has seen. The Prepare messages are sent
// only after the node's own promise is durable. Otherwise the node could crash, forget the ballot,
// and use it again with different values (B-15).
func (r *Replica) campaign() {
	e := &r.elector
	round := max(e.highestRound, r.acceptor.promised.Round(), r.proposer.ballot.Round()) + 1
	round += r.tieBreakRoundsForLostVotes()
	b := NewBallot(round, r.incarnation, r.config.Node)

	// A candidate counts its own promise, which a lease forbids like any other (B-43).
	if r.leaseHeldByOther(b) {
		return
	}

	// Step down first, so that pending reads fail together with the ballot that they belong to.
	r.stepDown()
	e.transferTo = NoNode // cancel an unsent leadership transfer, which would carry the new ballot

	// The candidate's own promise needs space in the journal (B-02) and in the outbox, or the
	// Prepare messages would never be sent. If either is full, try again at the next election
	// timeout.
	busy := r.journal.full() || r.outbox.Len() == outboxCapacity
	if round > MaxRound || busy || !r.proposer.Begin(b, r.log.chosenPrefix) {
		r.counters[DropBusy]++
		return
	}

	r.counters[Campaigns]++
	e.highestRound = round
	e.leaderBallot = b
	e.leader = NoNode
	e.promiseDurable = false
	e.peersMissingPromiseParts = 0
	e.partialPromises = 0
	e.promisedEndAtRetry = [MaxNodes]Slot{}
	e.prepareRetryAt = r.now + r.config.Beat
	e.quorumSeenAt = r.now
	e.campaignStart = r.now
	e.lastProgressAt = r.now
	e.retryTimers = [MaxNodes]retryTimer{}
	// Send a heartbeat soon, so that the peers wait for this candidate while it writes its promise.
	e.nextHeartbeatAt = min(e.nextHeartbeatAt, r.now+r.config.Beat)
	r.role = Candidate

	r.acceptor.clearPerSlotPromises()
	r.promise(b)
	own := Message{Kind: Prepare, From: r.config.Node, To: r.config.Node, Ballot: b}
	r.replyWhenDurable(&own)
}

// onOwnPromise runs when the candidate's own promise of ballot b has become durable. It counts that
// promise and schedules the Prepare messages to the peers.
func (r *Replica) onOwnPromise(b Ballot) {
	if r.role != Candidate || r.proposer.ballot != b {
		return // the node stopped campaigning during the write, but its promise still holds
	}

	e := &r.elector
	e.promiseDurable = true
	e.prepareTargets = r.peers
	e.lastProgressAt = r.now
	e.promiseWriteTime = r.now - e.campaignStart

	var ask, part Message
	r.proposer.Prepare(r.config.Node, &ask)
	for s := ask.Span.Lo; s != Forever; s = part.Span.Hi {
		r.acceptor.Report(&ask, s, &part)
		if r.proposer.Promise(&part) {
			r.becomeLeader()
		}
	}
}

// repeatPrepare retransmits the Prepare messages, or steps down if the candidate has lost contact
// with its quorums. Prepare messages keep other nodes from campaigning, so a candidate that cannot
// hear the replies must stop sending them (B-52).
func (r *Replica) repeatPrepare() {
	e := &r.elector
	if r.abandonStalledCampaign() {
		return
	}

	if r.mayWinElection() {
		e.quorumSeenAt = r.now
	}
	if r.now-e.quorumSeenAt > r.config.Election {
		r.stepDown()
		return
	}

	e.prepareRetryAt = r.now + r.config.Beat
	for n := r.peers.Next(0); e.promiseDurable && n != NoNode; n = r.peers.Next(n + 1) {
		// Skip a peer if the previous Prepare may still be in flight.
		due := r.now >= e.retryTimers[n].notBefore
		// A witness answers each Prepare with a batch, so its pauses double. Otherwise repeated
		// replies could fill a slow link, and delay the votes that the new leader needs.
		if r.witnessStandby.witnesses.Has(n) {
			due = r.startResendIfDue(&e.retryTimers[n], n, 2*r.config.Beat)
		}
		if due {
			e.prepareTargets = e.prepareTargets.With(n)
		}
	}
}

// madeRecentPhase1Progress reports whether this candidate has recently made progress in phase 1, in
// which case other nodes postpone their elections. The slower the candidate's disk is, the longer
// "recently" lasts. A candidate that must first fetch chosen entries does not count as making
// progress.
func (r *Replica) madeRecentPhase1Progress() bool {
	return r.role == Candidate && r.proposer.peerChosenPrefix == 0 &&
		r.now-r.elector.lastProgressAt <= r.phase1Patience()
}

// phase1Patience returns how long a campaign may go without progress before it counts as stalled.
func (r *Replica) phase1Patience() Time {
	return 2*r.config.Election + 4*r.elector.promiseWriteTime
}

// onPromise handles one Promise message; a large promise is split into several. A leader keeps
// counting promises, because a new configuration may need promises from nodes that were not voters
// before.
func (r *Replica) onPromise(m *Message) {
	if m.Ballot == 0 && r.witnessStandby.witnesses.Has(m.From) {
		r.onWitnessVotes(m)
		return
	}

	if r.role == Follower || m.Ballot != r.proposer.ballot {
		r.counters[DropStale]++
		return
	}

	covered := r.proposer.promisedSlotsEnd[m.From]
	ready := r.proposer.Promise(m)
	if !ready && r.role == Candidate && r.acceptor.unreadableVotes != nil {
		ready = r.countPromisesPerSlot(m)
	}

	if r.proposer.promisedSlotsEnd[m.From] > covered {
		r.elector.lastProgressAt = r.now
		if r.rulesVersion > 0 && r.role == Candidate && r.witnessStandby.witnesses.Has(m.From) {
			// A witness reports only one batch for each Prepare, so do not back off from it while
			// its replies bring new votes.
			r.elector.retryTimers[m.From] = retryTimer{}
		}
	}

	if ready && r.role == Candidate {
		r.becomeLeader()
	} else if r.role == Leader {
		r.lastSlotToRepropose = max(r.lastSlotToRepropose, r.proposer.lastReportedSlot)
	}

	if m.Chosen > r.log.chosenPrefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	} else {
		r.requestLostPromiseParts(m)
	}
}

// requestLostPromiseParts handles a promise that was split into several messages (parts), of which
// the last has arrived but an earlier one has not. It immediately asks the sender for everything
// from the gap on, because parts after a gap do not count. Waiting a heartbeat interval for each
// retry could outlast the election timeouts of other nodes. To avoid an endless exchange, it asks
// again only if the promise covers more slots than at the previous request.
func (r *Replica) requestLostPromiseParts(m *Message) {
	e := &r.elector
	n := m.From
	if m.Span.Hi == Forever {
		e.partialPromises = e.partialPromises.With(n)
	}

	covered := r.proposer.promisedSlotsEnd[n]
	switch {
	case covered == Forever:
		e.partialPromises = e.partialPromises.Without(n)
		e.promisedEndAtRetry[n] = 0
	case e.partialPromises.Has(n) && covered > e.promisedEndAtRetry[n]:
		e.partialPromises = e.partialPromises.Without(n)
		e.promisedEndAtRetry[n] = covered
		e.prepareTargets = e.prepareTargets.With(n)
		e.peersMissingPromiseParts = e.peersMissingPromiseParts.With(n)
		r.slowPathPending = true
	}
}

// onNack abandons the current ballot, because an acceptor has promised a higher one. The next
// attempt waits for an election timeout, which gives the node with the higher ballot time to win.
func (r *Replica) onNack(m *Message) {
	if r.role == Follower || m.Ballot != r.proposer.ballot || m.VBallot <= m.Ballot {
		r.counters[DropStale]++
		return
	}
	r.stepDown()
}

// becomeLeader makes this node the leader and begins phase 2. The entries reported in phase 1 may
// already be chosen, so the leader first proposes them again at its own ballot, and fills the gaps
// between them with no-ops (B-25, B-26).
func (r *Replica) becomeLeader() {
	r.counters[Leads]++
	r.role = Leader
	r.slowPathPending = true

	e := &r.elector
	e.leader = r.config.Node
	e.prepareTargets = 0
	e.heartbeatPending = true
	e.nextHeartbeatAt = r.now + r.config.Beat
	e.quorumSeenAt = r.now
	e.lastChosenAt = r.now
	e.newConfigPrepareAt = r.now
	// Expect phase 2 to take as long as phase 1.
	e.commitLatency = max(e.commitLatency, r.now-e.campaignStart)
	e.ackedEndAtHeartbeat = r.proposer.ackedSlotsEnd
	e.nextSlotAtHeartbeat = 0
	e.retryTimers = [MaxNodes]retryTimer{}
	r.updateInflightLimit()

	r.sentChosenPrefix = 0
	r.leaderVotes.lastSentSlot = 0

	r.lastSlotToRepropose = r.proposer.lastReportedSlot
	r.fillSlotsWithLostVotes(r.slotsWithLostVotes().Hi)
	r.repropose()
}

// reproposing reports whether the leader must still fill slots with reported entries or no-ops
// before it may take new commands.
func (r *Replica) reproposing() bool { return r.proposer.nextSlot <= r.lastSlotToRepropose }

// repropose proposes the entries reported in phase 1 again, and no-ops in the empty slots. It stops
// when it runs out of space, or at a slot for which phase 1 is not complete.
func (r *Replica) repropose() {
	p := &r.proposer
	// Stop at p.firstDroppedVoteSlot, the first slot whose entries from phase 1 did not fit in
	// memory. The slots from there on look empty, but a no-op there could replace a chosen value
	// (B-59).
	for r.reproposing() && p.nextSlot < min(p.phase1EndSlot, p.firstDroppedVoteSlot) {
		var entry Entry
		p.Adopted(p.nextSlot, &entry)
		if !r.acceptor.vote(p.ballot, p.nextSlot, &entry) {
			break
		}
		p.nextSlot++
	}
}
