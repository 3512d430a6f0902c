package fuzz

// This file contains the moves of rival leaders. In each move, one server talks to a few others.
// All other messages stay in flight, and a leader's timers rarely fire, so several leaders stay
// active and their old requests can arrive at any time.

// runRivalLeaders makes a few random moves. While several servers lead, it often reads from all of
// them, which exposes a lease that is no longer valid.
func (a *adversary) runRivalLeaders() {
	for range a.between(3, 12) {
		a.hidesNewBallots = !a.oneIn(12)
		a.rivalTactics.pick(&a.prng)(a)
		a.maybeLoseVotes()
		if all, _ := a.leaders(); all.len() > 1 && (a.usesLeases || a.oneIn(4)) {
			a.sendGetToEveryLeader()
		}
	}
	a.stalledDisks = 0
	a.dropMessageBacklog()
}

func (a *adversary) sendGetToEveryLeader() {
	all, _ := a.leaders()
	for n := range all.all {
		a.sendGet(n)
		a.fireTimer(n, "batch")
	}
}

// reconnectAll lets all servers hear each other.
func (a *adversary) reconnectAll() {
	a.hidesNewBallots = false
	a.healLinksAndCatchUp()
	a.healLinksAndCatchUp()
	a.hidesNewBallots = true
}

// pickLeader returns one of the leaders. If there is none, it tries to elect one.
func (a *adversary) pickLeader() int {
	all, _ := a.leaders()
	if all == 0 {
		a.electAnotherLeader()
		all, _ = a.leaders()
	}
	return a.pickFromFirstNonEmpty(all)
}

// exchangeMessagesWith lets server n exchange messages with the servers in set, except for the
// muted kinds. Those servers do not hear each other.
func (a *adversary) exchangeMessagesWith(n int, set nodeSet, hops int, muted ...string) {
	for i := range a.heldLinks {
		a.heldLinks[i] = ^nodeSet(1 << n)
	}
	a.heldLinks[n] = 0
	a.heldMessageKinds = muted
	a.exchangeMessagesAmong(set.with(n), hops)
	clear(a.heldLinks[:])
	a.heldMessageKinds = nil
}

// pickMessageKindsToHold returns random kinds of messages to hold back. It often includes the kinds
// that tell a follower which of its votes are chosen, because a promise reports only the other
// votes.
func (a *adversary) pickMessageKindsToHold() (kinds []string) {
	if a.oneIn(2) {
		kinds = append(kinds, "chosen", "beat", "voted")
	}
	if a.oneIn(3) {
		kinds = append(kinds, pick(&a.prng, "prepare", "promise", "accept", "accepted", "read",
			"readok", "fetch", "snapshot"))
	}
	return kinds
}

// activateWitness lets enough time pass for server n to start using the witness, if set includes
// it.
func (a *adversary) activateWitness(n int, set nodeSet) {
	for i := 0; i < 3 && set&a.witnesses() != 0; i++ {
		a.advanceClocks(set, adversaryElectionTimeout/4)
		a.tick(n)
		a.deliverRequests(n, a.witnesses(), "beat")
		a.takeStep("deliver all beat", a.witnesses().String(), "->", serverNameByIndex(n))
		a.runServerUntilIdle(n)
	}
}

// runElection makes server n start the given number of ballots, and runs phase 1 of the last one
// with the servers in set. It leaves the new leader's proposals in flight.
func (a *adversary) runElection(n int, set nodeSet, ballots int) {
	defer func(hides bool) { a.hidesNewBallots = hides }(a.hidesNewBallots)
	a.hidesNewBallots = false // set may include a leader
	a.awaitLeaseExpiry(n)
	a.activateWitness(n, set)
	for range ballots {
		a.takeStep(serverNameByIndex(n), "leads")
	}
	for i := 0; i < 4 && (i == 0 || a.observedNodeState(n).role == Candidate); i++ {
		a.exchangeMessagesWith(n, set, 2, "accept", "read", "beat")
	}
}

// pickCandidate returns a server that could become an additional leader.
func (a *adversary) pickCandidate() int {
	leaders, _ := a.leaders()
	return a.pickFromFirstNonEmpty(a.candidates()&^leaders, a.candidates())
}

// electAnotherLeader elects another leader with a bare quorum.
func (a *adversary) electAnotherLeader() {
	if a.usesLeases && a.oneIn(2) {
		a.electAfterLeaseExpiry()
		return
	}
	n := a.pickCandidate()
	a.runElection(n, a.pickQuorum(n, preparePhase, 0), a.between(1, 3))
}

// commitCommand lets leader n try to get a command chosen by the servers in set.
func (a *adversary) commitCommand(n int, set nodeSet, muted ...string) {
	a.sendPuts(n, 1, a.randomCommandSizeClause())
	a.exchangeMessagesWith(n, set, 6, muted...)
}

func (a *adversary) commitAtRandomLeader() {
	n := a.pickLeader()
	a.commitCommand(n, a.pickRecipients(n), a.pickMessageKindsToHold()...)
}

// propose gives leader n commands of different sizes. Each proposal reaches a different subset of
// set, so the servers' votes have gaps. Their replies stay in flight.
func (a *adversary) propose(n int, set nodeSet, commands int) {
	set &^= 1 << n
	for range commands {
		a.sendPuts(n, 1, a.randomCommandSizeClause())
		a.fireTimer(n, "batch")
		some := a.randomSubset(set)
		if some != 0 {
			a.takeStep("deliver accept", serverNameByIndex(n), "->", some.String())
		}
		if rest := set &^ some; rest != 0 {
			if a.oneIn(2) { // the copy arrives after later proposals
				a.takeStep("duplicate accept", serverNameByIndex(n), "->", rest.String())
			}
			a.takeStep("lose accept", serverNameByIndex(n), "->", rest.String())
		}
	}
	a.exchangeMessagesAmong(set, 0)
}

func (a *adversary) proposeAtRandomLeader() {
	n := a.pickLeader()
	a.propose(n, a.pickRecipients(n), a.between(1, min(a.maxSlotsInFlight(), 8)))
}

// startReadAndMaybeFinish starts a read, and runs none, half or all of its round.
func (a *adversary) startReadAndMaybeFinish() {
	n := a.pickLeader()
	a.sendGet(n)
	a.exchangeMessagesWith(n, a.pickRecipients(n), pick(&a.prng, 0, 1, 2, 2), "accept", "prepare",
		"chosen", "beat")
}

// deliverHeldMessages delivers some of the messages that were held between a leader and other
// servers.
func (a *adversary) deliverHeldMessages() {
	n := a.pickRequestTarget()
	a.exchangeMessagesWith(n, a.pickRecipients(n), a.between(1, 4), a.pickMessageKindsToHold()...)
}

// heartbeatFromRandomLeader lets a leader send heartbeats and repeat its requests.
func (a *adversary) heartbeatFromRandomLeader() {
	n := a.pickLeader()
	set := a.pickRecipients(n)
	a.advanceClocks(set, adversaryElectionTimeout/4)
	a.sendHeartbeatsTo(n, set)
	a.tick(n)
	a.activateWitness(n, set)
	a.exchangeMessagesWith(n, set, a.intN(4), a.pickMessageKindsToHold()...)
}

// sendHeartbeatsTo sends server n a heartbeat from each follower in set, so that n considers it
// reachable.
func (a *adversary) sendHeartbeatsTo(n int, set nodeSet) {
	leaders, _ := a.leaders()
	set &^= leaders.with(n)
	if set == 0 {
		return
	}
	for x := range set.all {
		a.tick(x)
		a.fireTimer(x, "batch")
	}
	a.takeStep("deliver all beat", set.String(), "->", serverNameByIndex(n))
}

// catchUpFrom lets the servers in set fetch chosen entries from server n and from each other.
func (a *adversary) catchUpFrom(n int, set nodeSet, rounds int) {
	clear(a.heldLinks[:])
	a.heldMessageKinds = []string{"prepare", "accept", "read"}
	for ; rounds > 0 && a.anyReplicaBehind(set, n); rounds-- {
		a.advanceClocks(set.with(n), adversaryElectionTimeout/4)
		a.sendHeartbeatsTo(n, set)
		a.exchangeMessagesAmong(set.with(n), 12)
	}
	a.heldMessageKinds = nil
}

// anyReplicaBehind reports whether a replica in set knows fewer chosen slots than server n.
func (a *adversary) anyReplicaBehind(set nodeSet, n int) bool {
	for x := range (set &^ a.witnesses()).all {
		if a.observedNodeState(x).chosenPrefix < a.observedNodeState(n).chosenPrefix {
			return true
		}
	}
	return false
}

func (a *adversary) catchUpFromAny() {
	a.catchUpFrom(a.pickRequestTarget(), a.randomSubset(a.allServers()), 2)
}

// startLeaderTransfer makes leader n hand over, and leaves the message to its successor in flight.
func (a *adversary) startLeaderTransfer(n, to int) {
	a.sendHeartbeatsTo(n, 1<<to)
	a.takeStep("transfer", serverNameByIndex(n), "to", serverNameByIndex(to))
}

// transferFromRandomLeader makes a leader hand over, and usually lets its successor get a command
// chosen.
func (a *adversary) transferFromRandomLeader() {
	n := a.pickLeader()
	to := a.pickFromFirstNonEmpty(a.voters(n) &^ (1 << n))
	a.startLeaderTransfer(n, to)
	if !a.oneIn(4) {
		a.exchangeMessagesWith(n, 1<<to, 1)
		a.commitCommand(to, a.pickRecipients(to), a.pickMessageKindsToHold()...)
	}
}

// restartRandomServer restarts a server, which is usually a follower.
func (a *adversary) restartRandomServer() {
	leaders, _ := a.leaders()
	n := pick(&a.prng, a.randomServer(), a.pickFromFirstNonEmpty(a.allServers()&^leaders))
	a.takeStep("crash",
		serverNameByIndex(n)+pick(&a.prng, "", "", " keeping 1 record", " keeping all"))
	a.takeStep("restart", serverNameByIndex(n))
}

// stallDisk makes one disk complete no writes for the next few moves.
func (a *adversary) stallDisk() { a.stalledDisks = 1 << a.randomServer() }
