package fuzz

// This file contains traps. A trap is a long tactic that sets up a situation which single random
// moves would almost never reach, and in which safety depends on one rule of the protocol.

// deliverRequestsAndReplies delivers server n's requests of one kind to the servers in set, and
// delivers their responses back. All other messages stay in flight.
func (a *adversary) deliverRequestsAndReplies(n int, set nodeSet, question, answer string) {
	a.deliverRequests(n, set, question)
	a.takeStep("deliver all", answer, "*", "->", serverNameByIndex(n))
	a.runServerUntilIdle(n)
}

// deliverRequests delivers server n's requests of one kind to the servers in set. Unlike
// deliverRequestsAndReplies, it leaves the responses in flight.
func (a *adversary) deliverRequests(n int, set nodeSet, question string) {
	a.runServerUntilIdle(n)
	a.takeStep("deliver all", question, serverNameByIndex(n), "->", set.String())
	a.exchangeMessagesAmong(set, 0)
}

// healLinksAndCatchUp opens all links, lets the servers catch up, and returns the leader.
func (a *adversary) healLinksAndCatchUp() int {
	clear(a.heldLinks[:])
	a.exchangeHeartbeats(a.allServers(), 4)
	_, n := a.leaders()
	return n
}

// readAtRecoveringLeader sends reads to a new leader before it has recovered the slots that its
// predecessor executed.
func (a *adversary) readAtRecoveringLeader() {
	old := a.healLinksAndCatchUp()
	if a.hasTrait(traitReconfig) && a.oneIn(2) {
		a.takeStep("members", a.randomMembers(1<<old).String())
	}
	a.sendPuts(old, a.between(1, 4), "")
	a.deliverRequestsAndReplies(old, a.allServers(), "accept", "accepted")
	a.takeStep("lose all chosen", serverNameByIndex(old), "->", "*")
	side := a.electInPartition(2)
	_, n := a.leaders()
	for range 3 {
		a.sendGet(n)
		if a.oneIn(3) {
			a.deliverRequestsAndReplies(n, side, "accept", "accepted")
		}
		a.deliverRequestsAndReplies(n, side, "read", "readok")
	}
}

// deliverStaleReadAcks makes a leader start a new ballot, and then delivers stale responses to a
// read from its old ballot.
func (a *adversary) deliverStaleReadAcks() {
	if a.singleDecree {
		a.reproposeWithStalePromises()
		return
	}
	n := a.healLinksAndCatchUp()
	a.sendGet(n)
	a.deliverRequests(n, a.allServers(), "read")
	// Restart the leader, so that its new read requests reuse the numbers of its old ones.
	a.takeStep("crash", serverNameByIndex(n))
	a.takeStep("restart", serverNameByIndex(n))
	a.awaitLeaseExpiry(n)
	a.takeStep(serverNameByIndex(n), "leads")
	a.deliverRequestsAndReplies(n, a.allServers(), "prepare", "promise")
	a.deliverRequestsAndReplies(n, a.allServers(), "accept", "accepted")
	a.sendGet(n)
	a.runServerUntilIdle(n)
	a.takeStep("deliver all readok", "*", "->", serverNameByIndex(n))
	a.runServerUntilIdle(n)
}

// reproposeWithStalePromises makes a single-decree proposer start a second attempt, and then
// delivers the stale promises from its first attempt.
func (a *adversary) reproposeWithStalePromises() {
	n := a.randomServer()
	rival := a.randomServer()
	a.takeStep(serverNameByIndex(n), "proposes red")
	a.deliverRequests(n, a.allServers(), "prepare")
	a.takeStep(serverNameByIndex(rival), "proposes blue")
	a.deliverRequestsAndReplies(rival, a.allServers(), "prepare", "promise")
	a.deliverRequests(rival, a.allServers()&^(1<<n), "accept")
	a.takeStep(serverNameByIndex(n), "proposes red")
	a.runServerUntilIdle(n)
	a.takeStep("deliver all promise", "*", "->", serverNameByIndex(n))
	a.exchangeMessages()
}

// electDuringLease tries to elect a new leader and commit a write through it, while the old leader
// still serves reads under its lease.
func (a *adversary) electDuringLease() {
	old := a.healLinksAndCatchUp()
	granters := a.allServers()
	if a.oneIn(2) {
		granters = granters&nodeSet(a.next()) | 1<<old
		for range 4 { // let the other servers' lease grants expire
			a.exchangeHeartbeats(granters, 4)
		}
	}

	a.advanceClocks(granters, adversaryElectionTimeout/4)
	a.tick(old)
	a.deliverRequests(old, granters, "read")
	a.advanceClocks(granters, pick[Millis](&a.prng, 1, 1, 1, adversaryLease/2))
	a.exchangeMessagesAmong(granters, 2)

	if a.hasTrait(traitReconfig) && a.oneIn(2) {
		a.takeStep("members", a.randomMembers(1<<old).String())
		a.sendPuts(old, 3, "")
		a.exchangeMessagesAmong(a.allServers(), 10)
	}

	side, n := a.isolateLeader()
	if a.oneIn(4) {
		a.takeStep("crash", side.String())
		a.takeStep("restart", side.String())
	}

	// Advance the clocks by less than the whole lease, because each step of the election also takes
	// a millisecond.
	a.advanceClocks(side,
		pick[Millis](&a.prng, 1, adversaryLease/2, adversaryLease-adversaryClockDrift))
	a.driftClocks(side)

	a.tick(n)
	a.takeStep(serverNameByIndex(n), "leads")
	a.exchangeMessagesAmong(side, 2)
	a.sendPuts(n, 1, "")
	a.exchangeMessagesAmong(side, 2)

	a.sendGet(old)
	a.runServerUntilIdle(old)
}

// replaceDiskAfterPromise wipes a server whose promise the leader relies on, and makes it a member
// again with its new disk. The leader then hears from that server and from few others, and must not
// count the old disk's promise for the new disk.
func (a *adversary) replaceDiskAfterPromise() {
	side := a.electInPartition(4)
	_, n := a.leaders()
	side &^= 1 << n
	if side == 0 || a.hasWipedDisk {
		return
	}
	x := a.pickServer(side)
	a.wipeDisk(x)
	for range 3 {
		a.healLinksAndCatchUp()
	}
	a.takeStep("members", a.initialMembers().String())
	a.deliverRequestsAndReplies(n, a.allServers(), "accept", "accepted")
	half := a.next()
	few := nodeSet(half&a.next())&a.allServers() | 1<<n | 1<<x
	for range 3 {
		a.sendPuts(n, a.between(1, 3), "")
		a.exchangeHeartbeats(few, 4)
	}
}

// advanceLogDuringSnapshot stalls a server's disk while it writes a snapshot from a peer, and lets
// its log advance past that snapshot in the meantime.
func (a *adversary) advanceLogDuringSnapshot() {
	n := a.healLinksAndCatchUp()
	x := a.randomServer()
	others := a.allServers() &^ (1 << x)
	a.sendPuts(n, a.between(1, 3), "")
	a.deliverRequestsAndReplies(n, a.allServers(), "accept", "accepted")
	a.exchangeMessagesAmong(others, 2)
	a.stalledDisks = 1 << x
	for range 3 {
		a.exchangeHeartbeats(a.allServers()&^(1<<n), 3)
	}
	a.sendPuts(n, 1, "")
	a.exchangeMessagesAmong(a.allServers(), 4)
	a.stalledDisks = 0
	a.runServerUntilIdle(x)
}

// leaveUnchosenVotes makes half of the followers accept a value that is not chosen, and the other
// half accept the value that is chosen. It then cuts the leader off, so the followers must
// determine which value was chosen. In a cluster with a witness, the witness is the one that first
// accepts the value that is not chosen. The other follower then has only the witness's votes to
// catch up from.
func (a *adversary) leaveUnchosenVotes() {
	n := a.healLinksAndCatchUp()
	losers := a.witnesses()
	for losers.len() < a.plan.Servers/2 {
		losers = losers.with(a.intN(a.plan.Servers)) &^ (1 << n)
	}
	winners := a.initialMembers() &^ losers &^ (1 << n)

	work := func(side nodeSet) {
		a.partition(side)
		for range 4 { // long enough for the leader to start using the witness's vote
			a.exchangeHeartbeats(side, 4)
		}
	}
	propose := func(side nodeSet) {
		work(side)
		a.takeStep(serverNameByIndex(n), "leads")
		a.exchangeMessagesAmong(side, 4)
		a.sendPuts(n, 1, "")
		a.fireTimer(n, "batch")
		a.takeStep("deliver all accept", serverNameByIndex(n), "->", side.String())
	}

	propose(losers.with(n))
	a.takeStep("crash", serverNameByIndex(n)) // before its own vote is durable
	a.takeStep("restart", serverNameByIndex(n))
	a.exchangeMessagesAmong(losers, 0)

	propose(winners.with(n))
	a.exchangeMessagesAmong(winners.with(n), 1)
	a.takeStep("lose all chosen")
	a.takeStep("lose all accept")

	if a.hasTrait(traitLostVotes) && winners != 0 && !a.oneIn(3) {
		a.loseVotes(a.pickServer(winners))
	}
	work(losers.with(n))
	work(losers | winners)
}
