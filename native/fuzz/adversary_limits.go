package fuzz

// This file contains the tactics that fill a replica's buffers, or keep its requests unanswered.

// churnLeaders lets several leaders in a row fill the window, while few slots are chosen. The
// acceptors end up with votes of many ballots and sizes, so promises are long. They also replace
// votes in a full window, which makes them move the payloads.
func (a *adversary) churnLeaders() {
	for range a.within(2, 5) {
		n := a.pickCandidate()
		a.hidesBallots = a.oneIn(2)
		a.runElection(n, a.quorum(n, preparePhase, 0), 2)
		a.propose(n, a.pickRecipients(n), min(a.window(), 8))
		if a.oneIn(3) {
			a.exchangeWith(n, a.pickRecipients(n), a.within(1, 3), a.randomKinds()...)
		}
	}
	a.makeRivalMoves()
}

// reproposeWindow lets leader after leader propose the same full window. One acceptor replaces all
// its votes except one, whose payload must survive while both payload buffers are reused.
func (a *adversary) reproposeWindow() {
	a.reconnectAll()
	n, slots := a.pickLeader(), min(a.window(), 8)
	x := a.pickPreferring(a.voters(n) &^ (1 << n))
	size := min(a.maxCommand, a.maxCommand*(a.plan.numericOption("capacity")-1)/slots)
	a.sendPuts(n, slots, sizeClause(size))
	a.deliverRequests(n, a.allServers(), "accept")
	kept := pick(&a.random, 0, slots-1, a.below(slots))
	for range a.within(4, 10) {
		a.move("restart", name(n))
		a.move("lose all accept")
		a.move("lose all accepted")
		a.runElection(n, a.quorum(n, preparePhase, 1<<x), 1)
		for slot := range slots {
			verb := "deliver accept"
			if slot == kept {
				verb = "lose accept"
			}
			a.move(verb, name(n), "->", name(x))
		}
		a.finishLocalWork(x)
	}
	a.runElection(x, a.quorum(x, preparePhase, 1<<n), 1)
	a.makeRivalMoves()
}

// interruptPromises makes the acceptors send long promises, and disturbs them before they have
// finished.
func (a *adversary) interruptPromises() {
	old := a.pickLeader()
	a.commit(old, a.allServers())
	a.sendPuts(old, min(a.window(), 8), sizeClause(a.maxCommand))
	a.deliverRequests(old, a.allServers(), "accept")
	n := a.pickCandidate()
	a.awaitLease(n)
	a.move("lose all accepted")
	for range a.within(2, 3) {
		a.deliverRequests(n, a.allServers(), "prepare")
		a.move(name(n), "leads")
		a.finishLocalWork(n)
	}
	// Links have queues only while the clock runs. It stops when the last promise is still waiting
	// for the first one to leave the link.
	a.move("run", pick[Millis](&a.random, 20, 30, 60).String())
	for range a.within(3, 8) {
		set := a.pickRecipients(n)
		if a.oneIn(3) {
			a.stalled = a.randomSubset(set &^ (1 << n))
		}
		switch a.below(6) {
		case 0, 1:
			a.move(name(n), "leads")
		case 2: // the candidate asks again for the part that it has missed
			a.move("lose promise", set.String(), "->", name(n))
			a.move("deliver all promise", set.String(), "->", name(n))
		case 3:
			a.move("deliver promise", set.String(), "->", name(n))
			a.advanceClocks(set, adversaryTimeout/2)
			a.tick(n)
		case 4:
			a.commit(n, set, a.randomKinds()...)
		default:
			a.moves.pick(&a.random)(a)
		}
		a.deliverRequests(n, set, "prepare")
	}
	a.exchangeWith(n, a.allServers(), 4)
	a.makeRivalMoves()
}

// starveFetches leaves a server behind while the leader changes, and then drops its fetches until
// it asks its peers in turn. Some of those know fewer slots than it asks for, and hold votes that
// lost.
func (a *adversary) starveFetches() {
	old := a.pickLeader()
	x := a.pickPreferring(a.allServers() &^ a.witnesses() &^ (1 << old))
	others := a.allServers() &^ (1 << x)
	a.commit(old, others)
	a.sendPuts(old, a.within(1, 2), a.randomSizeClause())
	a.finishLocalWork(old)
	n := a.pickPreferring(a.candidates() & others &^ (1 << old))
	a.runElection(n, a.quorum(n, preparePhase, 1<<old), 2)
	a.commit(n, a.quorum(n, acceptPhase, 1<<old), "fetch")

	// A server asks for as many slots as the last heartbeat has announced.
	peers := a.sortByPrefix(others)
	for round := range a.within(6, 8) {
		a.advanceClocks(a.allServers(), adversaryTimeout/4)
		for _, peer := range peers {
			a.tick(peer)
			a.fireTimer(peer, "batch")
			a.move("deliver all beat", name(peer), "->", name(x))
		}
		a.move("lose all beat")
		a.tick(x)
		a.finishLocalWork(x)
		if round < 4 {
			a.move("lose all fetch", name(x), "->", "*")
		} else {
			a.deliverRequests(x, others, "fetch")
		}
	}
	a.exchangeWith(x, a.randomSubset(others), 4)
	a.makeRivalMoves()
}

// overloadQueues fills a server's queue of records or of replies. The requests of a leader with a
// higher ballot then arrive before the server can empty the queue.
func (a *adversary) overloadQueues() {
	n := a.pickCandidate()
	x := a.pickPreferring(a.candidates() &^ (1 << n))
	set := a.quorum(n, preparePhase, 1<<x)
	const ballots = 44 // more than the journal has records, unless batches are tiny
	a.awaitLease(n)
	for range ballots {
		a.move(name(n), "leads")
		a.finishLocalWork(n)
	}
	a.move("lose all prepare", name(n), "->", "*")
	a.runElection(n, set, 2)
	a.commit(n, a.allServers()&^(1<<x))
	a.get(n)
	a.finishLocalWork(n)
	if a.oneIn(2) {
		a.move("restart", name(x)) // a leader would start no ballot
		a.awaitLease(x)
		for range ballots {
			a.move(name(x), "leads")
		}
	} else {
		for range 64 {
			a.move("duplicate read", name(n), "->", name(x))
		}
		a.move("deliver all read", name(n), "->", name(x))
	}
	a.deliverAllTo(x)
	a.makeRivalMoves()
}
