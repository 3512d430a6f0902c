package fuzz

// This file contains the moves of rival leaders. In each move, one server talks to a few others.
// All other messages stay in flight, and a leader's timers rarely fire, so several leaders stay
// active and their old requests can arrive at any time.

// makeRivalMoves makes a few random moves. While several servers lead, it often reads from all of
// them, which exposes a lease that is no longer valid.
func (a *adversary) makeRivalMoves() {
	for range a.within(3, 12) {
		a.hidesBallots = !a.oneIn(12)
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
		a.fireTimer(n, "batch")
	}
}

// reconnectAll lets all servers hear each other.
func (a *adversary) reconnectAll() {
	a.hidesBallots = false
	a.stabilize()
	a.stabilize()
	a.hidesBallots = true
}

// pickLeader returns one of the leaders. If there is none, it tries to elect one.
func (a *adversary) pickLeader() int {
	all, _ := a.leaders()
	if all == 0 {
		a.electRival()
		all, _ = a.leaders()
	}
	return a.pickPreferring(all)
}

// exchangeWith lets server n exchange messages with the servers in set, except for the muted kinds.
// Those servers do not hear each other.
func (a *adversary) exchangeWith(n int, set nodeSet, hops int, muted ...string) {
	for i := range a.held {
		a.held[i] = ^nodeSet(1 << n)
	}
	a.held[n], a.mutedKinds = 0, muted
	a.deliverRounds(set.with(n), hops)
	clear(a.held[:])
	a.mutedKinds = nil
}

// randomKinds returns random kinds of messages to hold back. It often includes the kinds that tell
// a follower which of its votes are chosen, because a promise reports only the other votes.
func (a *adversary) randomKinds() (kinds []string) {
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
		a.advanceClocks(set, adversaryTimeout/4)
		a.tick(n)
		a.deliverRequests(n, a.witnesses(), "beat")
		a.move("deliver all beat", a.witnesses().String(), "->", name(n))
		a.finishLocalWork(n)
	}
}

// runElection makes server n start the given number of ballots, and runs phase 1 of the last one
// with the servers in set. It leaves the new leader's proposals in flight.
func (a *adversary) runElection(n int, set nodeSet, ballots int) {
	defer func(hides bool) { a.hidesBallots = hides }(a.hidesBallots)
	a.hidesBallots = false // set may include a leader
	a.awaitLease(n)
	a.wakeWitness(n, set)
	for range ballots {
		a.move(name(n), "leads")
	}
	for i := 0; i < 4 && (i == 0 || a.node(n).role == Candidate); i++ {
		a.exchangeWith(n, set, 2, "accept", "read", "beat")
	}
}

// pickCandidate returns a server that could become an additional leader.
func (a *adversary) pickCandidate() int {
	leaders, _ := a.leaders()
	return a.pickPreferring(a.candidates()&^leaders, a.candidates())
}

// electRival elects another leader with a bare quorum.
func (a *adversary) electRival() {
	if a.lease && a.oneIn(2) {
		a.electAfterLease()
		return
	}
	n := a.pickCandidate()
	a.runElection(n, a.quorum(n, preparePhase, 0), a.within(1, 3))
}

// commit lets leader n try to get a command chosen by the servers in set.
func (a *adversary) commit(n int, set nodeSet, muted ...string) {
	a.sendPuts(n, 1, a.randomSizeClause())
	a.exchangeWith(n, set, 6, muted...)
}

func (a *adversary) commitAny() {
	n := a.pickLeader()
	a.commit(n, a.pickRecipients(n), a.randomKinds()...)
}

// propose gives leader n commands of different sizes. Each proposal reaches a different subset of
// set, so the servers' votes have gaps. Their replies stay in flight.
func (a *adversary) propose(n int, set nodeSet, commands int) {
	set &^= 1 << n
	for range commands {
		a.sendPuts(n, 1, a.randomSizeClause())
		a.fireTimer(n, "batch")
		some := a.randomSubset(set)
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
	a.deliverRounds(set, 0)
}

func (a *adversary) proposeAny() {
	n := a.pickLeader()
	a.propose(n, a.pickRecipients(n), a.within(1, min(a.window(), 8)))
}

// startPartialRead starts a read, and runs none, half or all of its round.
func (a *adversary) startPartialRead() {
	n := a.pickLeader()
	a.get(n)
	a.exchangeWith(n, a.pickRecipients(n), pick(&a.random, 0, 1, 2, 2), "accept", "prepare",
		"chosen", "beat")
}

// deliverSomeHeld delivers some of the messages that were held between a leader and other servers.
func (a *adversary) deliverSomeHeld() {
	n := a.pickTarget()
	a.exchangeWith(n, a.pickRecipients(n), a.within(1, 4), a.randomKinds()...)
}

// tickAnyLeader lets a leader send heartbeats and repeat its requests.
func (a *adversary) tickAnyLeader() {
	n := a.pickLeader()
	set := a.pickRecipients(n)
	a.advanceClocks(set, adversaryTimeout/4)
	a.sendHeartbeatsTo(n, set)
	a.tick(n)
	a.wakeWitness(n, set)
	a.exchangeWith(n, set, a.below(4), a.randomKinds()...)
}

// sendHeartbeatsTo sends server n a heartbeat from each follower in set, so that n considers it
// reachable.
func (a *adversary) sendHeartbeatsTo(n int, set nodeSet) {
	leaders, _ := a.leaders()
	if set &^= leaders.with(n); set == 0 {
		return
	}
	for x := range set.all {
		a.tick(x)
		a.fireTimer(x, "batch")
	}
	a.move("deliver all beat", set.String(), "->", name(n))
}

// catchUpFrom lets the servers in set fetch chosen entries from server n and from each other.
func (a *adversary) catchUpFrom(n int, set nodeSet, rounds int) {
	clear(a.held[:])
	a.mutedKinds = []string{"prepare", "accept", "read"}
	for ; rounds > 0 && a.anyBehind(set, n); rounds-- {
		a.advanceClocks(set.with(n), adversaryTimeout/4)
		a.sendHeartbeatsTo(n, set)
		a.deliverRounds(set.with(n), 12)
	}
	a.mutedKinds = nil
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

func (a *adversary) catchUpFromAny() {
	a.catchUpFrom(a.pickTarget(), a.randomSubset(a.allServers()), 2)
}

// startTransfer makes leader n hand over, and leaves the message to its successor in flight.
func (a *adversary) startTransfer(n, to int) {
	a.sendHeartbeatsTo(n, 1<<to)
	a.move("transfer", name(n), "to", name(to))
}

// transferAny makes a leader hand over, and usually lets its successor get a command chosen.
func (a *adversary) transferAny() {
	n := a.pickLeader()
	to := a.pickPreferring(a.voters(n) &^ (1 << n))
	a.startTransfer(n, to)
	if !a.oneIn(4) {
		a.exchangeWith(n, 1<<to, 1)
		a.commit(to, a.pickRecipients(to), a.randomKinds()...)
	}
}

// reboot restarts a server, which is usually a follower.
func (a *adversary) reboot() {
	leaders, _ := a.leaders()
	n := pick(&a.random, a.randomServer(), a.pickPreferring(a.allServers()&^leaders))
	a.move("crash", name(n)+pick(&a.random, "", "", " keeping 1 record", " keeping all"))
	a.move("restart", name(n))
}

// stallDisk makes one disk complete no writes for the next few moves.
func (a *adversary) stallDisk() { a.stalled = 1 << a.randomServer() }
