package fuzz

// This file contains the moves of rival leaders. In each move, one server talks to a few others.
// All other messages stay in flight, and a leader's timers rarely fire, so several leaders stay
// active and their old requests can arrive at any time.

// compete makes a few random moves. While several servers lead, it often reads from all of them,
// which exposes a lease that is no longer valid.
func (a *adversary) compete() {
	for range a.within(3, 12) {
		a.hides = !a.oneIn(12)
		a.moves.pick(&a.random)(a)
		if all, _ := a.leaders(); all.len() > 1 && (a.lease || a.oneIn(4)) {
			a.readAtLeaders()
		}
	}
	a.stalled = 0
	a.loseBacklog()
}

func (a *adversary) readAtLeaders() {
	all, _ := a.leaders()
	for n := range all.all {
		a.get(n)
		a.fire(n, "batch")
	}
}

// reunite lets all servers hear each other.
func (a *adversary) reunite() {
	a.hides = false
	a.calm()
	a.calm()
	a.hides = true
}

// rival returns one of the leaders. If there is none, it tries to elect one.
func (a *adversary) rival() int {
	all, _ := a.leaders()
	if all == 0 {
		a.challenge()
		all, _ = a.leaders()
	}
	return a.prefer(all)
}

// talk lets server n exchange messages with the servers in set, except for the muted kinds. Those
// servers do not hear each other.
func (a *adversary) talk(n int, set nodeSet, hops int, muted ...string) {
	for i := range a.held {
		a.held[i] = ^nodeSet(1 << n)
	}
	a.held[n], a.muted = 0, muted
	a.settle(set.with(n), hops)
	clear(a.held[:])
	a.muted = nil
}

// someKinds returns random kinds of messages to hold back. It often includes the kinds that tell a
// follower which of its votes are chosen, because a promise reports only the other votes.
func (a *adversary) someKinds() (kinds []string) {
	if a.oneIn(2) {
		kinds = append(kinds, "chosen", "beat", "voted")
	}
	if a.oneIn(3) {
		kinds = append(kinds, pick(&a.random, "prepare", "promise", "accept", "accepted", "read",
			"readok", "fetch", "snapshot"))
	}
	return kinds
}

// wakeWitness lets enough time pass for server n to start using the witness, if set includes it.
func (a *adversary) wakeWitness(n int, set nodeSet) {
	for i := 0; i < 3 && set&a.witnesses() != 0; i++ {
		a.pass(set, adversaryTimeout/4)
		a.tick(n)
		a.ask(n, a.witnesses(), "beat")
		a.move("deliver all beat", a.witnesses().String(), "->", name(n))
		a.finish(n)
	}
}

// win makes server n start the given number of ballots, and runs phase 1 of the last one with the
// servers in set. It leaves the new leader's proposals in flight.
func (a *adversary) win(n int, set nodeSet, ballots int) {
	defer func(hides bool) { a.hides = hides }(a.hides)
	a.hides = false // set may include a leader
	a.awaitLease(n)
	a.wakeWitness(n, set)
	for range ballots {
		a.move(name(n), "leads")
	}
	for i := 0; i < 4 && (i == 0 || a.node(n).role == Candidate); i++ {
		a.talk(n, set, 2, "accept", "read", "beat")
	}
}

// challenger returns a server that could become an additional leader.
func (a *adversary) challenger() int {
	leaders, _ := a.leaders()
	return a.prefer(a.candidates()&^leaders, a.candidates())
}

// challenge elects another leader with a bare quorum.
func (a *adversary) challenge() {
	if a.lease && a.oneIn(2) {
		a.usurp()
		return
	}
	n := a.challenger()
	a.win(n, a.quorum(n, preparing, 0), a.within(1, 3))
}

// commit lets leader n try to get a command chosen by the servers in set.
func (a *adversary) commit(n int, set nodeSet, muted ...string) {
	a.send(n, 1, a.someSize())
	a.talk(n, set, 6, muted...)
}

func (a *adversary) commitAny() {
	n := a.rival()
	a.commit(n, a.audience(n), a.someKinds()...)
}

// propose gives leader n commands of different sizes. Each proposal reaches a different subset of
// set, so the servers' votes have gaps. Their replies stay in flight.
func (a *adversary) propose(n int, set nodeSet, commands int) {
	set &^= 1 << n
	for range commands {
		a.send(n, 1, a.someSize())
		a.fire(n, "batch")
		some := a.subset(set)
		if some != 0 {
			a.move("deliver accept", name(n), "->", some.String())
		}
		if rest := set &^ some; rest != 0 {
			if a.oneIn(2) { // the copy arrives after later proposals
				a.move("duplicate accept", name(n), "->", rest.String())
			}
			a.move("lose accept", name(n), "->", rest.String())
		}
	}
	a.settle(set, 0)
}

func (a *adversary) proposeAny() {
	n := a.rival()
	a.propose(n, a.audience(n), a.within(1, min(a.window(), 8)))
}

// confirmAny starts a read, and runs none, half or all of its round.
func (a *adversary) confirmAny() {
	n := a.rival()
	a.get(n)
	a.talk(n, a.audience(n), pick(&a.random, 0, 1, 2, 2), "accept", "prepare", "chosen", "beat")
}

// resumeAny delivers some of the messages that were held between a leader and other servers.
func (a *adversary) resumeAny() {
	n := a.target()
	a.talk(n, a.audience(n), a.within(1, 4), a.someKinds()...)
}

// tickAny lets a leader send heartbeats and repeat its requests.
func (a *adversary) tickAny() {
	n := a.rival()
	set := a.audience(n)
	a.pass(set, adversaryTimeout/4)
	a.greet(n, set)
	a.tick(n)
	a.wakeWitness(n, set)
	a.talk(n, set, a.below(4), a.someKinds()...)
}

// greet sends server n a heartbeat from each follower in set, so that n considers it reachable.
func (a *adversary) greet(n int, set nodeSet) {
	leaders, _ := a.leaders()
	if set &^= leaders.with(n); set == 0 {
		return
	}
	for x := range set.all {
		a.tick(x)
		a.fire(x, "batch")
	}
	a.move("deliver all beat", set.String(), "->", name(n))
}

// teach lets the servers in set fetch chosen entries from server n and from each other.
func (a *adversary) teach(n int, set nodeSet, rounds int) {
	clear(a.held[:])
	a.muted = []string{"prepare", "accept", "read"}
	for ; rounds > 0 && a.anyBehind(set, n); rounds-- {
		a.pass(set.with(n), adversaryTimeout/4)
		a.greet(n, set)
		a.settle(set.with(n), 12)
	}
	a.muted = nil
}

// anyBehind reports whether a replica in set knows fewer chosen slots than server n.
func (a *adversary) anyBehind(set nodeSet, n int) bool {
	for x := range (set &^ a.witnesses()).all {
		if a.node(x).prefix < a.node(n).prefix {
			return true
		}
	}
	return false
}

func (a *adversary) teachAny() { a.teach(a.target(), a.subset(a.everyone()), 2) }

// transfer makes leader n hand over, and leaves the message to its successor in flight.
func (a *adversary) transfer(n, to int) {
	a.greet(n, 1<<to)
	a.move("transfer", name(n), "to", name(to))
}

// transferAny makes a leader hand over, and usually lets its successor get a command chosen.
func (a *adversary) transferAny() {
	n := a.rival()
	to := a.prefer(a.voters(n) &^ (1 << n))
	a.transfer(n, to)
	if !a.oneIn(4) {
		a.talk(n, 1<<to, 1)
		a.commit(to, a.audience(to), a.someKinds()...)
	}
}

// reboot restarts a server, which is usually a follower.
func (a *adversary) reboot() {
	leaders, _ := a.leaders()
	n := pick(&a.random, a.anyone(), a.prefer(a.everyone()&^leaders))
	a.move("crash", name(n)+pick(&a.random, "", "", " keeping 1 record", " keeping all"))
	a.move("restart", name(n))
}

// stallDisk makes one disk complete no writes for the next few moves.
func (a *adversary) stallDisk() { a.stalled = 1 << a.anyone() }
