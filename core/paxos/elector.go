package paxos

// An elector decides when to stand, and when to give up. It is about liveness alone: it may be
// wrong at will, and nothing that it does can make two values chosen.
//
// A node stands when it has seen nobody follow a leader for a random while, everyone it hears says
// the same, and it reaches the quorums that a leader needs. So ballots rise only where somebody can
// use them: a node that was cut off comes back to the ballot that it left (B-23 of
// library/pitfalls).
type elector struct {
	leader          NodeID         // the leader that is followed; NoNode if unknown
	following       Ballot         // highest ballot at which a leader was heard, or the own attempt
	round           uint64         // highest round seen from a voter
	heard           Time           // when the leader itself was heard last
	lastContact     Time           // when the election timeout was last reset
	electionTimeout Time           // stand when it has passed since lastContact
	beatAt          Time           // when the next heartbeat is due
	repeatAt        Time           // when a candidate asks again for promises
	reachedAt       Time           // when a leader or candidate last reached its quorums
	movedAt         Time           // when its prefix last moved, or nothing was under way
	choiceTime      Time           // how long phase 1, or a choice in phase 2, took recently
	begunAt         Time           // when the ballot was begun
	writeTime       Time           // how long the disk took for the own promise
	progressAt      Time           // when a candidate last got promises, or a leader votes
	askedAt         Time           // when a leader began phase 1 in a new configuration
	promiseDurable  bool           // the own promise at following is durable
	beatPending     bool           // the next Drain sends heartbeats
	transferTo      NodeID         // the successor to be told to stand; NoNode if none
	prepareTo       NodeSet        // peers to which the next Drain sends a Prepare
	resendFrom      NodeSet        // those in prepareTo that must send a lost part again
	incomplete      NodeSet        // peers whose last part arrived while one before it is missing
	coveredAtAsk    [MaxNodes]Slot // up to where each promise counted when asked for more
	silent          NodeSet        // peers to which the next Drain sends unacknowledged accepts
	crowded         NodeSet        // peers that have room for the first open slot only
	matchAtBeat     [MaxNodes]Slot // what each peer had acknowledged at the last beat
	retries         [MaxNodes]retry
	nextAtBeat      Slot // first slot without a proposal at the last beat
	random          splitMix
	peers           [MaxNodes]peer
}

// awaitLeader resets the election timeout, and draws a new random one: from a quarter of
// Config.Election on, because it begins only when the last heartbeat of a leader counts no more,
// three quarters after that arrived (heartbeatTTL). All know of a candidate soon if beats are
// frequent: then the nodes need not stand far apart.
func (r *Replica) awaitLeader() {
	e := &r.elector
	e.lastContact = r.now
	apart := uint64(min(r.config.Election, 5*r.config.Beat))
	e.electionTimeout = r.config.Election/4 + Time(e.random.next()%apart) + r.config.Delay
}

// heardLeader resets the election timeout if b is the ballot of the leader that is followed. It
// reports whether b is newer: then the replica must follow its leader.
func (e *elector) heardLeader(b Ballot, now Time) (newer bool) {
	if b == e.following {
		e.leader, e.heard, e.lastContact = b.Node(), now, now
	}
	return b > e.following
}

// followBallot follows the leader at ballot b from now on.
func (r *Replica) followBallot(b Ballot) {
	r.stepDown()
	r.elector.following = b
	r.elector.heardLeader(b, r.now)
}

// stepDown ends any attempt to lead. Reads that wait for it fail first. Commands under way keep
// their slots; their fates come when these are known to be chosen.
func (r *Replica) stepDown() {
	r.failReads()
	if r.role == Candidate {
		r.elector.beatPending = true // the others need not wait for it any longer
	}
	r.role = Follower
	r.elector.leader = NoNode
	r.elector.prepareTo = 0
	r.elector.silent, r.elector.crowded = 0, 0
	r.workPending = true
	r.awaitLeader()
}

// Transfer lets this leader give up for node to, which stands at once. It returns NotLeader or
// Electing if this node does not lead, Malformed if to does not vote, is a witness, or was not
// heard within an election timeout.
func (r *Replica) Transfer(to NodeID) Refusal {
	switch {
	case r.role != Leader:
		ref, _ := r.mayPropose()
		return ref
	case to == r.config.Node:
		return Taken
	case r.standby.witnesses.Has(to):
		return Malformed
	case to >= MaxNodes || !r.heardWithin(r.config.Election).Has(to):
		// If it is down, nobody would lead before the others' election timeouts.
		return Malformed
	}
	r.abdicate(to)
	return Taken
}

// abdicate ends this leadership. Node to, unless it is NoNode, is told to stand at once; the others
// wait for their election timeouts.
func (r *Replica) abdicate(to NodeID) {
	e := &r.elector
	r.counts[Abdications]++
	r.stepDown()
	e.transferTo = to
	e.beatPending = true
	// It must not take back at once what it gave up.
	e.electionTimeout += r.config.Election
}

// tick does what is due.
func (r *Replica) tick() {
	e := &r.elector
	if r.now >= e.beatAt {
		e.beatPending = true
		e.beatAt = r.now + r.config.Beat
		r.writePrefixIfIdle()
		if r.role == Leader {
			r.checkLeadership()
		} else if r.config.Beat <= r.config.Election/8 {
			// Half as many are enough to show that a follower is there. That it hears its leader
			// no more, the others must know at once: they wait for that.
			e.beatAt += r.config.Beat
			if silence := e.heard + r.heartbeatTTL(); silence > r.now {
				e.beatAt = min(e.beatAt, silence)
			}
		}
	}
	if r.standby.witnesses != 0 {
		r.wakeWitnesses()
	}
	if r.role == Candidate && r.now >= e.repeatAt {
		r.repeatPrepare()
	}
	if r.role != Leader && r.voter {
		r.campaignIfDue()
	}
	if r.incarnation < r.namedIncarnation() {
		r.updateMembership()
	}
}

// campaignIfDue begins a ballot when the election timeout has passed. A candidate keeps the ballot
// that it has: the nodes that it asked answer it or refuse, and a higher ballot would have every
// disk and link begin anew.
func (r *Replica) campaignIfDue() {
	e := &r.elector
	if r.role == Candidate {
		return
	}
	// The timeout starts only when this node's promise has arrived. Otherwise it would stand at
	// the very moment when the candidate wins, before it can hear so, and the two would take turns.
	if r.anyPeerSays(followsLeader) || r.promiseUnderWay() {
		e.lastContact = r.now
	}
	// Silence alone is no reason to stand. A peer may hear a leader, or a candidate that will lead;
	// without its quorums this node cannot win; and the lease that it granted to another leader
	// forbids its own promise.
	own := NewBallot(0, r.incarnation, r.config.Node)
	if r.now-e.lastContact >= e.electionTimeout && !r.anyPeerSays(leaderExpected) &&
		r.reachesQuorums() && !r.leasedToOther(own) {
		r.campaign()
	}
}

// checkLeadership runs at each beat of a leader. The leader gives up if it reaches no quorum any
// more, or if what it proposed is not chosen: its disk may stand still, or the others' (B-51). Slow
// disks and links are no reason: another leader would have the same.
func (r *Replica) checkLeadership() {
	e, p := &r.elector, &r.proposer
	if r.reachesQuorums() {
		e.reachedAt = r.now
	}
	if p.next <= r.log.prefix+1 {
		e.movedAt = r.now
	}
	r.updateBudget()
	timeout := r.config.Election
	choiceTimeout := timeout + r.expectedChoiceTime()
	if r.journal.durable < r.journal.sealed || r.anyPeerSays(diskBusy) {
		choiceTimeout = max(choiceTimeout, diskTimeouts*timeout)
	}
	r.findSilent()
	if r.now-e.reachedAt > timeout {
		r.abdicate(NoNode)
		return
	}
	if waited := r.now - max(e.movedAt, e.progressAt); waited > choiceTimeout {
		// The votes may be queued behind the accepts of earlier leaders, and each new leader would
		// add its own. So this node waits longer if it leads again before anything is chosen.
		e.choiceTime = min(waited, diskTimeouts/2*timeout)
		r.abdicate(NoNode)
		return
	}
	if r.log.prefix+1 >= p.horizon {
		// This piece of phase 1 is finished. An acceptor that has voted at a ballot no longer
		// answers a Prepare at that ballot (B-18), so the next piece needs a higher one.
		r.campaign()
		return
	}
	r.renewLease()
	r.prepareNextEra()
}

// findSilent finds the peers that acknowledged nothing new since the last beat though they lacked
// something by then: it was lost, or its answer. What was proposed since may be on its way.
func (r *Replica) findSilent() {
	p, e := &r.proposer, &r.elector
	for n := r.peers.Next(0); n != NoNode; n = r.peers.Next(n + 1) {
		switch {
		case p.match[n] != e.matchAtBeat[n]:
			e.retries[n] = retry{}
			if e.matchAtBeat[n] <= p.chosen && p.match[n] > p.chosen {
				// One more accepted the first open slot: the others may be slower.
				e.progressAt = r.now
			}
		case p.match[n] < e.nextAtBeat && r.retryDue(&e.retries[n], n, 0):
			e.silent = e.silent.With(n)
		}
		e.matchAtBeat[n] = p.match[n]
	}
	e.nextAtBeat = p.next
}

// expectedChoiceTime returns how long it may take until something is chosen while all works: twice
// the recent time, and the time in which the links carry what is open.
func (r *Replica) expectedChoiceTime() Time {
	t := 2 * r.elector.choiceTime
	if r.bottleneck != NoNode {
		t += 2 * r.links[r.bottleneck].transferTime(r.log.openBytes)
	}
	return t
}

// noteChosen records that something was chosen, and how long that took.
func (e *elector) noteChosen(now Time) {
	e.choiceTime = max(e.choiceTime/4*3, now-e.movedAt)
	e.movedAt = now
}
