package fuzz

// This file contains the tactics that fill a replica's buffers, or keep its requests unanswered.

// churn lets several leaders in a row fill the window, while few slots are chosen. The acceptors
// end up with votes of many ballots and sizes, so promises are long. They also replace votes in a
// full window, which makes them move the payloads.
func (a *adversary) churn() {
	for range a.within(2, 5) {
		n := a.challenger()
		a.hides = a.oneIn(2)
		a.win(n, a.quorum(n, preparing, 0), 2)
		a.propose(n, a.audience(n), min(a.window(), 8))
		if a.oneIn(3) {
			a.talk(n, a.audience(n), a.within(1, 3), a.someKinds()...)
		}
	}
	a.compete()
}

// rewrite lets leader after leader propose the same full window. One acceptor replaces all its
// votes except one, whose payload must survive while both payload buffers are reused.
func (a *adversary) rewrite() {
	a.reunite()
	n, slots := a.rival(), min(a.window(), 8)
	x := a.prefer(a.voters(n) &^ (1 << n))
	size := min(a.largest, a.largest*(a.plan.number("capacity")-1)/slots)
	a.send(n, slots, ofSize(size))
	a.ask(n, a.everyone(), "accept")
	kept := pick(&a.random, 0, slots-1, a.below(slots))
	for range a.within(4, 10) {
		a.move("restart", name(n))
		a.move("lose all accept")
		a.move("lose all accepted")
		a.win(n, a.quorum(n, preparing, 1<<x), 1)
		for slot := range slots {
			verb := "deliver accept"
			if slot == kept {
				verb = "lose accept"
			}
			a.move(verb, name(n), "->", name(x))
		}
		a.finish(x)
	}
	a.win(x, a.quorum(x, preparing, 1<<n), 1)
	a.compete()
}

// interrupt makes the acceptors send long promises, and disturbs them before they have finished.
func (a *adversary) interrupt() {
	old := a.rival()
	a.commit(old, a.everyone())
	a.send(old, min(a.window(), 8), ofSize(a.largest))
	a.ask(old, a.everyone(), "accept")
	n := a.challenger()
	a.awaitLease(n)
	a.move("lose all accepted")
	for range a.within(2, 3) {
		a.ask(n, a.everyone(), "prepare")
		a.move(name(n), "leads")
		a.finish(n)
	}
	// Links have queues only while the clock runs. It stops when the last promise is still waiting
	// for the first one to leave the link.
	a.move("run", pick[Millis](&a.random, 20, 30, 60).String())
	for range a.within(3, 8) {
		set := a.audience(n)
		if a.oneIn(3) {
			a.stalled = a.subset(set &^ (1 << n))
		}
		switch a.below(6) {
		case 0, 1:
			a.move(name(n), "leads")
		case 2: // the candidate asks again for the part that it has missed
			a.move("lose promise", set.String(), "->", name(n))
			a.move("deliver all promise", set.String(), "->", name(n))
		case 3:
			a.move("deliver promise", set.String(), "->", name(n))
			a.pass(set, adversaryTimeout/2)
			a.tick(n)
		case 4:
			a.commit(n, set, a.someKinds()...)
		default:
			a.moves.pick(&a.random)(a)
		}
		a.ask(n, set, "prepare")
	}
	a.talk(n, a.everyone(), 4)
	a.compete()
}

// starve leaves a server behind while the leader changes, and then drops its fetches until it asks
// its peers in turn. Some of those know fewer slots than it asks for, and hold votes that lost.
func (a *adversary) starve() {
	old := a.rival()
	x := a.prefer(a.everyone() &^ a.witnesses() &^ (1 << old))
	others := a.everyone() &^ (1 << x)
	a.commit(old, others)
	a.send(old, a.within(1, 2), a.someSize())
	a.finish(old)
	n := a.prefer(a.candidates() & others &^ (1 << old))
	a.win(n, a.quorum(n, preparing, 1<<old), 2)
	a.commit(n, a.quorum(n, accepting, 1<<old), "fetch")

	// A server asks for as many slots as the last heartbeat has announced.
	peers := a.byPrefix(others)
	for round := range a.within(6, 8) {
		a.pass(a.everyone(), adversaryTimeout/4)
		for _, peer := range peers {
			a.tick(peer)
			a.fire(peer, "batch")
			a.move("deliver all beat", name(peer), "->", name(x))
		}
		a.move("lose all beat")
		a.tick(x)
		a.finish(x)
		if round < 4 {
			a.move("lose all fetch", name(x), "->", "*")
		} else {
			a.ask(x, others, "fetch")
		}
	}
	a.talk(x, a.subset(others), 4)
	a.compete()
}

// overload fills a server's queue of records or of replies. The requests of a leader with a higher
// ballot then arrive before the server can empty the queue.
func (a *adversary) overload() {
	n := a.challenger()
	x := a.prefer(a.candidates() &^ (1 << n))
	set := a.quorum(n, preparing, 1<<x)
	const ballots = 44 // more than the journal has records, unless batches are tiny
	a.awaitLease(n)
	for range ballots {
		a.move(name(n), "leads")
		a.finish(n)
	}
	a.move("lose all prepare", name(n), "->", "*")
	a.win(n, set, 2)
	a.commit(n, a.everyone()&^(1<<x))
	a.get(n)
	a.finish(n)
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
	a.compete()
}
