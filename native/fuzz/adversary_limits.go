package fuzz

// This file contains the tactics that fill a replica's buffers, or keep its requests unanswered.

// churnLeaders lets several leaders in a row fill the window, while few slots are chosen. The
// acceptors end up with votes of many ballots and sizes, so promises are long. They also replace
// votes in a full window, which makes them move the payloads.
func (a *adversary) churnLeaders() {
	for range a.between(2, 5) {
		n := a.pickCandidate()
		a.hidesNewBallots = a.oneIn(2)
		a.runElection(n, a.pickQuorum(n, preparePhase, 0), 2)
		a.propose(n, a.pickRecipients(n), min(a.maxSlotsInFlight(), 8))
		if a.oneIn(3) {
			a.exchangeMessagesWith(n, a.pickRecipients(n), a.between(1, 3),
				a.pickMessageKindsToHold()...)
		}
	}
	a.runRivalLeaders()
}

// reproposeFullSlotWindow lets leader after leader propose the same full window. One acceptor
// replaces all its votes except one, whose payload must survive while both payload buffers are
// reused.
func (a *adversary) reproposeFullSlotWindow() {
	a.reconnectAll()
	n := a.pickLeader()
	slots := min(a.maxSlotsInFlight(), 8)
	x := a.pickFromFirstNonEmpty(a.voters(n) &^ (1 << n))
	size := min(a.maxCommandBytes, a.maxCommandBytes*(a.plan.numericOption("capacity")-1)/slots)

	a.sendPuts(n, slots, commandSizeClause(size))
	a.deliverRequests(n, a.allServers(), "accept")

	kept := pick(&a.prng, 0, slots-1, a.intN(slots))
	for range a.between(4, 10) {
		a.takeStep("restart", serverNameByIndex(n))
		a.takeStep("lose all accept")
		a.takeStep("lose all accepted")
		a.runElection(n, a.pickQuorum(n, preparePhase, 1<<x), 1)
		for slot := range slots {
			verb := "deliver accept"
			if slot == kept {
				verb = "lose accept"
			}
			a.takeStep(verb, serverNameByIndex(n), "->", serverNameByIndex(x))
		}
		a.runServerUntilIdle(x)
	}

	a.runElection(x, a.pickQuorum(x, preparePhase, 1<<n), 1)
	a.runRivalLeaders()
}

// disruptMultipartPromises makes the acceptors send long promises, and disturbs them before they
// have finished.
func (a *adversary) disruptMultipartPromises() {
	old := a.pickLeader()
	a.commitCommand(old, a.allServers())
	a.sendPuts(old, min(a.maxSlotsInFlight(), 8), commandSizeClause(a.maxCommandBytes))
	a.deliverRequests(old, a.allServers(), "accept")

	n := a.pickCandidate()
	a.awaitLeaseExpiry(n)
	a.takeStep("lose all accepted")
	for range a.between(2, 3) {
		a.deliverRequests(n, a.allServers(), "prepare")
		a.takeStep(serverNameByIndex(n), "leads")
		a.runServerUntilIdle(n)
	}

	// Links have queues only while the clock runs. It stops when the last promise is still waiting
	// for the first one to leave the link.
	a.takeStep("run", pick[Millis](&a.prng, 20, 30, 60).String())

	for range a.between(3, 8) {
		set := a.pickRecipients(n)
		if a.oneIn(3) {
			a.stalledDisks = a.randomSubset(set &^ (1 << n))
		}
		switch a.intN(6) {
		case 0, 1:
			a.takeStep(serverNameByIndex(n), "leads")
		case 2: // the candidate asks again for the part that it has missed
			a.takeStep("lose promise", set.String(), "->", serverNameByIndex(n))
			a.takeStep("deliver all promise", set.String(), "->", serverNameByIndex(n))
		case 3:
			a.takeStep("deliver promise", set.String(), "->", serverNameByIndex(n))
			a.advanceClocks(set, adversaryElectionTimeout/2)
			a.tick(n)
		case 4:
			a.commitCommand(n, set, a.pickMessageKindsToHold()...)
		default:
			a.rivalTactics.pick(&a.prng)(a)
		}
		a.deliverRequests(n, set, "prepare")
	}

	a.exchangeMessagesWith(n, a.allServers(), 4)
	a.runRivalLeaders()
}

// dropCatchUpRequests leaves a server behind while the leader changes, and then drops its fetches
// until it asks its peers in turn. Some of those know fewer slots than it asks for, and hold votes
// that lost.
func (a *adversary) dropCatchUpRequests() {
	old := a.pickLeader()
	x := a.pickFromFirstNonEmpty(a.allServers() &^ a.witnesses() &^ (1 << old))
	others := a.allServers() &^ (1 << x)
	a.commitCommand(old, others)
	a.sendPuts(old, a.between(1, 2), a.randomCommandSizeClause())
	a.runServerUntilIdle(old)
	n := a.pickFromFirstNonEmpty(a.candidates() & others &^ (1 << old))
	a.runElection(n, a.pickQuorum(n, preparePhase, 1<<old), 2)
	a.commitCommand(n, a.pickQuorum(n, acceptPhase, 1<<old), "fetch")

	// A server asks for as many slots as the last heartbeat has announced.
	peers := a.sortByChosenPrefix(others)
	for round := range a.between(6, 8) {
		a.advanceClocks(a.allServers(), adversaryElectionTimeout/4)
		for _, peer := range peers {
			a.tick(peer)
			a.fireTimer(peer, "batch")
			a.takeStep("deliver all beat", serverNameByIndex(peer), "->", serverNameByIndex(x))
		}
		a.takeStep("lose all beat")
		a.tick(x)
		a.runServerUntilIdle(x)
		if round < 4 {
			a.takeStep("lose all fetch", serverNameByIndex(x), "->", "*")
		} else {
			a.deliverRequests(x, others, "fetch")
		}
	}
	a.exchangeMessagesWith(x, a.randomSubset(others), 4)
	a.runRivalLeaders()
}

// overloadQueuesThenElect fills a server's queue of records or of replies. The requests of a leader
// with a higher ballot then arrive before the server can empty the queue.
func (a *adversary) overloadQueuesThenElect() {
	n := a.pickCandidate()
	x := a.pickFromFirstNonEmpty(a.candidates() &^ (1 << n))
	set := a.pickQuorum(n, preparePhase, 1<<x)
	const ballots = 44 // more than the journal has records, unless batches are tiny

	a.awaitLeaseExpiry(n)
	for range ballots {
		a.takeStep(serverNameByIndex(n), "leads")
		a.runServerUntilIdle(n)
	}

	a.takeStep("lose all prepare", serverNameByIndex(n), "->", "*")
	a.runElection(n, set, 2)
	a.commitCommand(n, a.allServers()&^(1<<x))
	a.sendGet(n)
	a.runServerUntilIdle(n)

	if a.oneIn(2) {
		a.takeStep("restart", serverNameByIndex(x)) // a leader would start no ballot
		a.awaitLeaseExpiry(x)
		for range ballots {
			a.takeStep(serverNameByIndex(x), "leads")
		}
	} else {
		for range 64 {
			a.takeStep("duplicate read", serverNameByIndex(n), "->", serverNameByIndex(x))
		}
		a.takeStep("deliver all read", serverNameByIndex(n), "->", serverNameByIndex(x))
	}

	a.deliverBatchTo(x)
	a.runRivalLeaders()
}
