package paxos

// An elector decides when a node starts an election and when a leader steps down. It affects only
// liveness: no decision that it makes can cause two values to be chosen.
//
// A node campaigns when it has seen no leader for a randomized timeout, the nodes that it hears
// have no leader either, and it can reach the quorums that a leader needs. A partitioned node
// therefore does not raise its ballot, and does not disrupt the cluster when it returns (B-23).
type elector struct {
	leader                   NodeID         // the current leader; NoNode if unknown
	leaderBallot             Ballot         // ballot of the newest known leader or candidate
	highestRound             uint64         // highest round seen from a voter
	leaderHeardAt            Time           // when the leader was last heard directly
	timerResetAt             Time           // when the election timeout was last reset
	electionTimeout          Time           // time after timerResetAt at which to campaign
	nextHeartbeatAt          Time           // when the next heartbeat is due
	prepareRetryAt           Time           // when a candidate repeats its Prepare messages
	quorumSeenAt             Time           // when a leader or candidate last reached its quorums
	lastChosenAt             Time           // when a slot was last chosen, or the leader last idle
	commitLatency            Time           // recent duration of phase 1 or of choosing a slot
	campaignStart            Time           // when the current ballot began
	promiseWriteTime         Time           // how long the candidate's own promise took to write
	lastProgressAt           Time           // when new promises or votes last arrived
	newConfigPrepareAt       Time           // when the leader began phase 1 for a new configuration
	promiseDurable           bool           // the candidate's own promise is durable
	heartbeatPending         bool           // the next Drain sends heartbeats
	suspicion                suspicion      // why the leader seems to have failed
	transferTo               NodeID         // target of a leadership transfer; NoNode if none
	prepareTargets           NodeSet        // peers to which the next Drain sends a Prepare
	peersMissingPromiseParts NodeSet        // peers in prepareTargets whose promise was partly lost
	partialPromises          NodeSet        // peers whose promise has ended but lacks a message
	promisedEndAtRetry       [MaxNodes]Slot // end of each peer's promised slots when last asked
	resendTargets            NodeSet        // peers to which the next Drain retransmits Accepts
	windowFullPeers          NodeSet        // peers with space for the first undecided slot only
	ackedEndAtHeartbeat      [MaxNodes]Slot // each peer's acknowledged slots at the last heartbeat
	retryTimers              [MaxNodes]retryTimer
	nextSlotAtHeartbeat      Slot // first slot without a proposal at the last heartbeat
	random                   splitMix64
	peers                    [MaxNodes]peerState
}

// resetElectionTimer restarts the election timer. The timeout is a quarter of Config.Election, plus
// Config.Delay and a random jitter. A quarter is enough, because the timer keeps being reset until
// the leader's last heartbeat expires, which takes the other three quarters (heartbeatTTL). The
// jitter is at most five heartbeat intervals, because heartbeats quickly tell the other nodes about
// a new candidate.
func (r *Replica) resetElectionTimer() {
	e := &r.elector
	e.timerResetAt = r.now
	jitter := uint64(r.config.electionJitter())
	e.electionTimeout = r.config.Election/4 + Time(e.random.next()%jitter) + r.config.Delay
}

// electionDueAt returns the time at which the election timer expires.
func (r *Replica) electionDueAt() Time {
	at := r.elector.timerResetAt + r.elector.electionTimeout
	// Config.Delay leaves the election to other nodes. If none of them can win, their campaigns
	// would restart the delay forever.
	if r.mayBeOnlyElectableNode() {
		at -= r.config.Delay
		// A peer may start its campaign a whole tick late, so each turn is longer than a tick.
		at += r.earlierTurnsToCampaign() * r.config.Election
	}
	return at
}

// noteLeaderContact resets the election timer if b is the ballot of the current leader. It reports
// whether b is higher than that ballot, in which case the caller must follow the new leader.
func (e *elector) noteLeaderContact(b Ballot, now Time) (newer bool) {
	if b == e.leaderBallot {
		e.leader = b.Node()
		e.leaderHeardAt = now
		e.timerResetAt = now
		e.suspicion = noSuspicion
	}
	return b > e.leaderBallot
}

// followBallot makes this node a follower of the leader at ballot b.
func (r *Replica) followBallot(b Ballot) {
	r.stepDown()
	r.elector.leaderBallot = b
	r.elector.noteLeaderContact(b, r.now)
}

// stepDown makes this node a follower without a known leader. Commands in flight keep their slots,
// and their outcomes are reported once those slots are chosen.
func (r *Replica) stepDown() {
	// Fail the pending reads first. If they stayed, a later ballot could confirm them with an index
	// that misses entries chosen by another leader (B-40).
	r.failReads()
	if r.role == Candidate {
		r.elector.heartbeatPending = true // tell the peers to stop waiting for this candidate
	}

	r.role = Follower
	r.elector.leader = NoNode
	r.elector.suspicion = noSuspicion
	r.elector.prepareTargets = 0
	r.elector.resendTargets = 0
	r.elector.windowFullPeers = 0
	r.slowPathPending = true
	r.resetElectionTimer()
}

// Transfer makes this leader step down and tells node to to start an election immediately. It
// returns NotLeader or Electing if this node is not the leader. It returns Malformed if the target
// is not a voter, is a witness, or has not been heard within an election timeout.
func (r *Replica) Transfer(to NodeID) Refusal {
	switch {
	case r.role != Leader:
		ref, _ := r.mayPropose()
		return ref
	case to == r.config.Node:
		return Taken
	case r.witnessStandby.witnesses.Has(to):
		return Malformed
	case to >= MaxNodes || !r.peersHeardWithin(r.config.Election).Has(to):
		// If the target is down, the cluster would have no leader until an election timeout passed.
		return Malformed
	}

	r.resignLeadership(to)
	return Taken
}

// resignLeadership gives up leadership. Unless to is NoNode, that node is told to campaign
// immediately. The other nodes wait for their election timeouts.
func (r *Replica) resignLeadership(to NodeID) {
	e := &r.elector
	r.counters[Abdications]++
	r.stepDown()
	e.transferTo = to
	e.heartbeatPending = true
	// Wait longer than the other nodes, so that this node does not win the next election.
	e.electionTimeout += r.config.Election
}

// tick runs the timers that are due.
func (r *Replica) tick() {
	e := &r.elector
	if r.now >= e.nextHeartbeatAt {
		e.heartbeatPending = true
		e.nextHeartbeatAt = r.now + r.config.Beat
		r.writeChosenPrefixIfIdle()
		if r.role == Leader {
			r.resignIfIsolatedOrStalled()
		} else if r.config.Beat <= r.config.Election/8 {
			// A follower sends heartbeats half as often as a leader. It also sends one as soon as
			// its leader's last heartbeat expires, because its peers will not start an election
			// while it still reports a leader.
			e.nextHeartbeatAt += r.config.Beat
			silence := e.leaderHeardAt + r.heartbeatTTL()
			if silence > r.now {
				e.nextHeartbeatAt = min(e.nextHeartbeatAt, silence)
			}
		}
	}

	if r.witnessStandby.witnesses != 0 {
		r.wakeWitnesses()
	}

	if r.role == Candidate && r.now >= e.prepareRetryAt {
		r.repeatPrepare()
	}
	if r.role != Leader && r.isVoter {
		r.campaignIfDue()
	}

	if r.incarnation < r.assignedIncarnation() {
		r.updateMembership()
	}
}

// campaignIfDue starts an election if the election timeout has passed. A node that is already a
// candidate keeps its ballot. Its peers will either promise or reject that ballot, and a higher one
// would only repeat all disk writes and transmissions.
func (r *Replica) campaignIfDue() {
	e := &r.elector
	if r.role == Candidate {
		return
	}

	// Keep resetting the election timer while a peer has a leader, or while this node's promise to
	// a candidate is in flight. Otherwise this node would campaign just as that candidate wins, and
	// the two would keep deposing each other.
	if r.anyPeerHasStatus(statusHasLeader) || r.promiseInFlight() || r.waitsForTurnToCampaign() {
		e.timerResetAt = r.now
	}

	// A timeout alone is not enough to campaign. No peer may report a leader or an ongoing
	// election, and this node must reach the quorums that it needs to win.
	first := r.isFirstSuccessor()
	if (first || r.now >= r.electionDueAt()) && !r.anyPeerHasStatus(statusLeaderExpected) &&
		r.mayWinElection() {
		r.campaign()
		// The other followers are waiting to see whether the first successor campaigns.
		if first && r.role == Candidate {
			e.heartbeatPending = true
		}
	}
}

// resignIfIsolatedOrStalled runs on the leader at every heartbeat. The leader steps down if it no
// longer reaches its quorums, or if its proposals are not being chosen, for example because a disk
// is stuck (B-51). It tolerates disks and links that are merely slow, because another leader would
// face the same delays.
func (r *Replica) resignIfIsolatedOrStalled() {
	e := &r.elector
	p := &r.proposer

	if r.canReachBothQuorums() {
		e.quorumSeenAt = r.now
	}
	if p.nextSlot <= r.log.chosenPrefix+1 {
		e.lastChosenAt = r.now
	}
	r.updateInflightLimit()

	timeout := r.config.Election
	choiceTimeout := timeout + r.expectedCommitLatency()
	if r.journal.durableLSN < r.journal.submittedLSN || r.anyPeerHasStatus(statusDiskBusy) {
		choiceTimeout = max(choiceTimeout, slowDiskTimeoutFactor*timeout)
	}

	r.scheduleResendsIfStalled()

	if r.now-e.quorumSeenAt > timeout {
		r.resignLeadership(NoNode)
		return
	}

	if waited := r.now - max(e.lastChosenAt, e.lastProgressAt); waited > choiceTimeout {
		// Step down, because nothing was chosen in time. The cause may be a backlog of Accept
		// messages from earlier leaders, which each new leader would make worse. So also raise the
		// estimate of how long a slot takes, to make this node more patient if it leads again.
		e.commitLatency = min(waited, slowDiskTimeoutFactor/2*timeout)
		r.resignLeadership(NoNode)
		return
	}

	if r.log.chosenPrefix+1 >= p.firstDroppedVoteSlot {
		// The entries reported in phase 1 did not all fit in memory. Those that did fit are now
		// chosen, so phase 1 must run again for the rest. That needs a higher ballot, because an
		// acceptor that has voted at a ballot no longer replies to a Prepare at that ballot (B-18).
		r.campaign()
		return
	}

	r.renewLease()
	r.advancePendingConfig()
}

// scheduleResendsIfStalled schedules a retransmission to each peer that had unacknowledged slots at
// the last heartbeat and has acknowledged nothing since. Either the Accept or the reply was
// probably lost. Newer proposals are ignored, because they may still be in flight.
func (r *Replica) scheduleResendsIfStalled() {
	p := &r.proposer
	e := &r.elector
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		switch {
		case p.ackedSlotsEnd[n] != e.ackedEndAtHeartbeat[n]:
			e.retryTimers[n] = retryTimer{}
			if e.ackedEndAtHeartbeat[n] <= p.firstUnchosen && p.ackedSlotsEnd[n] > p.firstUnchosen {
				// Another peer has accepted the first undecided slot. That counts as progress,
				// since the rest of the quorum may just be slower.
				e.lastProgressAt = r.now
			}
		case p.ackedSlotsEnd[n] < e.nextSlotAtHeartbeat:
			// When a peer first stalls on a busy link, the original Accept may still be queued. In
			// that case only start the retry timer, which allows for the queue.
			queued := e.retryTimers[n].backoff == 0 && r.links[n].queuedBytes > 0
			if r.startResendIfDue(&e.retryTimers[n], n, 0) && !queued {
				e.resendTargets = e.resendTargets.With(n)
			}
		}

		e.ackedEndAtHeartbeat[n] = p.ackedSlotsEnd[n]
	}

	e.nextSlotAtHeartbeat = p.nextSlot
}

// expectedCommitLatency returns how long a healthy cluster may take to choose the next slot. It
// allows twice the recently measured time, plus twice the time that the links need to transfer the
// undecided entries.
func (r *Replica) expectedCommitLatency() Time {
	t := 2 * r.elector.commitLatency
	if r.bottleneckPeer != NoNode {
		t += 2 * r.links[r.bottleneckPeer].transferTime(r.log.unreleasedBytes)
	}
	return t
}

// updateCommitLatency records that a slot was chosen, and updates the estimate of how long that
// takes.
func (e *elector) updateCommitLatency(now Time) {
	e.commitLatency = max(e.commitLatency/4*3, now-e.lastChosenAt)
	e.lastChosenAt = now
}
