package paxos

// Phase 1 of a replica that stands: it begins a ballot, collects promises, and proposes again what
// they reported. The elector says when; the Proposer has the rules, for which promises count and
// for what must be proposed.

// Campaign lets this node stand now, at a ballot above every one seen, without waiting for an
// election timeout: for an operator who wants this node to lead. It can unseat a healthy leader,
// and cannot make anything unsafe. It returns Taken, also if the node leads already; NotLeader if
// it is no voter of the cluster or was not started; Electing while another node holds a lease that
// this node granted.
func (r *Replica) Campaign() Refusal {
	switch {
	case !r.started || !r.voter:
		return NotLeader
	case r.leasedToOther(NewBallot(0, r.incarnation, r.config.Node)):
		return Electing
	case r.role != Leader:
		r.campaign()
	}
	return Taken
}

// campaign begins a ballot above every one seen. Its prepares leave when the own promise is
// durable: else this node could begin the same ballot again after a crash (B-15).
func (r *Replica) campaign() {
	e := &r.elector
	round := max(e.round, r.acceptor.promised.Round(), r.proposer.ballot.Round()) + 1
	// First, because reads that wait were asked of the ballot that ends here.
	r.stepDown()
	e.transferTo = NoNode // a hand-over that was not sent yet would name the new ballot
	b := NewBallot(round, r.incarnation, r.config.Node)
	// Nothing is promised that cannot be written (B-02), and a candidate whose own promise cannot
	// wait in the outbox would never send a Prepare. The next election timeout tries again.
	busy := r.journal.full() || r.outbox.Len() == outboxMessages
	if round > MaxRound || busy || !r.proposer.Begin(b, r.log.prefix) {
		r.counts[DropBusy]++
		return
	}
	r.counts[Campaigns]++
	e.round = round
	e.following, e.leader = b, NoNode
	e.promiseDurable, e.resendFrom, e.incomplete, e.coveredAtAsk = false, 0, 0, [MaxNodes]Slot{}
	e.repeatAt, e.reachedAt = r.now+r.config.Beat, r.now
	e.begunAt, e.progressAt, e.retries = r.now, r.now, [MaxNodes]retry{}
	e.beatAt = min(e.beatAt, r.now+r.config.Beat) // others wait for a disk that takes longer
	r.role = Candidate
	r.promise(b)
	own := Message{Kind: Prepare, From: r.config.Node, To: r.config.Node, Ballot: b}
	r.holdAnswer(&own)
}

// onOwnPromise counts this candidate's own promise at b, now that it is durable, and lets the
// prepares to the others go.
func (r *Replica) onOwnPromise(b Ballot) {
	if r.role != Candidate || r.proposer.ballot != b {
		return // it gave up while the disk was writing; the promise binds it all the same
	}
	e := &r.elector
	e.promiseDurable, e.prepareTo, e.progressAt = true, r.peers, r.now
	e.writeTime = r.now - e.begunAt
	var ask, part Message
	r.proposer.Prepare(r.config.Node, &ask)
	for s := ask.Span.Lo; s != Forever; s = part.Span.Hi {
		r.acceptor.Report(&ask, s, &part)
		if r.proposer.Promise(&part) {
			r.lead()
		}
	}
}

// repeatPrepare asks again for promises, as long as the candidate reaches its quorums: its prepares
// keep the others from standing, so a candidate that hears nobody must fall silent (B-52).
func (r *Replica) repeatPrepare() {
	e := &r.elector
	if r.reachesQuorums() {
		e.reachedAt = r.now
	}
	if r.now-e.reachedAt > r.config.Election {
		r.stepDown()
		return
	}
	e.repeatAt = r.now + r.config.Beat
	for n := r.peers.Next(0); e.promiseDurable && n != NoNode; n = r.peers.Next(n + 1) {
		if r.now >= e.retries[n].notBefore { // else the last question is on its way
			e.prepareTo = e.prepareTo.With(n)
		}
	}
}

// makesProgress reports whether this candidate still comes nearer to lead, measured by the speed of
// its own disk: then the others wait for it. They do not wait for a candidate that must fetch first
// what others know.
func (r *Replica) makesProgress() bool {
	e := &r.elector
	return r.role == Candidate && r.proposer.behind == 0 &&
		r.now-e.progressAt <= 2*r.config.Election+4*e.writeTime
}

// onPromise takes in a part of a promise. A leader still counts them: the next configuration may
// need promises of nodes that the last one did not name.
func (r *Replica) onPromise(m *Message) {
	if m.Ballot == 0 && r.standby.witnesses.Has(m.From) {
		r.onVotes(m)
		return
	}
	if r.role == Follower || m.Ballot != r.proposer.ballot {
		r.counts[DropStale]++
		return
	}
	covered := r.proposer.covered[m.From]
	ready := r.proposer.Promise(m)
	if r.proposer.covered[m.From] > covered {
		r.elector.progressAt = r.now
	}
	if ready && r.role == Candidate {
		r.lead()
	} else if r.role == Leader {
		r.refillTo = max(r.refillTo, r.proposer.reported)
	}
	if m.Chosen > r.log.prefix {
		r.scheduleFetch(m.From, m.Chosen, 0)
	} else {
		r.askMissingParts(m)
	}
}

// askMissingParts asks a node at once for the missing parts of its promise, if the last part is
// here. Parts that overtook others do not count, and a wait for the next beat each time would
// exceed the election timeouts of the others. It asks again only if more counts than when it asked
// last.
func (r *Replica) askMissingParts(m *Message) {
	e, n := &r.elector, m.From
	if m.Span.Hi == Forever {
		e.incomplete = e.incomplete.With(n)
	}
	switch counts := r.proposer.covered[n]; {
	case counts == Forever:
		e.incomplete, e.coveredAtAsk[n] = e.incomplete.Without(n), 0
	case e.incomplete.Has(n) && counts > e.coveredAtAsk[n]:
		e.incomplete, e.coveredAtAsk[n] = e.incomplete.Without(n), counts
		e.prepareTo, e.resendFrom, r.workPending = e.prepareTo.With(n), e.resendFrom.With(n), true
	}
}

// onNack gives up the ballot that was refused, since a higher one is promised. The next attempt
// waits for an election timeout, in which the node with the higher ballot can win.
func (r *Replica) onNack(m *Message) {
	if r.role == Follower || m.Ballot != r.proposer.ballot || m.VBallot <= m.Ballot {
		r.counts[DropStale]++
		return
	}
	r.stepDown()
}

// lead begins phase 2: what phase 1 reported is proposed again at the own ballot, with noops in the
// gaps (B-25, B-26).
func (r *Replica) lead() {
	r.counts[Leads]++
	r.role, r.workPending = Leader, true
	e := &r.elector
	e.leader = r.config.Node
	e.prepareTo, e.beatPending = 0, true
	e.beatAt = r.now + r.config.Beat
	e.reachedAt, e.movedAt, e.askedAt = r.now, r.now, r.now
	e.choiceTime = max(e.choiceTime, r.now-e.begunAt) // phase 2 takes as long as phase 1
	e.matchAtBeat, e.nextAtBeat, e.retries = r.proposer.match, 0, [MaxNodes]retry{}
	r.updateBudget()
	r.announced = 0
	r.refillTo = r.proposer.reported
	r.refill()
}

// refilling reports whether a leader must still fill slots before it may take commands.
func (r *Replica) refilling() bool { return r.proposer.next <= r.refillTo }

// refill proposes what phase 1 found, as far as there is room now and phase 1 is complete.
func (r *Replica) refill() {
	p := &r.proposer
	for r.refilling() && p.next < min(p.limit, p.horizon) {
		var entry Entry
		p.Adopted(p.next, &entry)
		if !r.acceptor.vote(p.ballot, p.next, &entry) {
			break
		}
		p.next++
	}
}
