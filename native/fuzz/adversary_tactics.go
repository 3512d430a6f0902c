package fuzz

import (
	"strconv"

	"github.com/synodlab/synod/core/sim"
)

// maxPlanBytes keeps a plan, including its header and recovery, within the size limit of a
// scenario.
const maxPlanBytes = 56 << 10

// runTactics repeatedly picks a random tactic and executes its steps, until the run fails or is
// long enough.
func (a *adversary) runTactics() {
	if !a.singleDecree {
		a.takeStep("deliver every request")
		a.takeStep("deliver every reply")
		// After starting, a node waits until any earlier lease has expired.
		a.advanceClocks(a.allServers(), adversaryElectionTimeout)
		a.exchangeHeartbeats(a.allServers(), 1)
		a.deposeLeaderSilently()
	}
	for turn := 0; turn < a.numTacticsToRun && a.scenarioTextBytes < maxPlanBytes &&
		a.failure == nil; turn++ {
		a.tactics.pick(&a.prng)(a)
		a.maybeLoseVotes()
		a.maybeSuspect()
		if turn%8 == 0 {
			a.dropMessageBacklog()
		}
		if down := a.allServers() &^ a.upServers(); down != 0 && a.oneIn(6) {
			a.takeStep("restart", serverNameByIndex(a.pickServer(down)))
		}
	}
}

func (a *adversary) randomServer() int { return a.intN(a.plan.serverCount()) }

// leaders returns the servers that believe they lead, and the one among them with the highest
// ballot. If there are none, newest is a random server.
func (a *adversary) leaders() (all nodeSet, newest int) {
	newest = a.randomServer()
	for n := range a.plan.serverCount() {
		if x := a.observedNodeState(n); x.role == Leader && !x.down {
			if all == 0 || x.ballot > a.observedNodeState(newest).ballot {
				newest = n
			}
			all = all.with(n)
		}
	}
	return all, newest
}

// pickRequestTarget picks a server to send a request to. A deposed leader is as likely as its
// successor.
func (a *adversary) pickRequestTarget() int {
	if all, _ := a.leaders(); all != 0 && !a.oneIn(10) {
		return a.pickServer(all)
	}
	return a.randomServer()
}

func (a *adversary) exchangeMessages() { a.exchangeMessagesAmong(a.allServers(), a.between(1, 4)) }

func (a *adversary) syncRandomDisk() {
	if n := a.randomServer(); a.simulation.World.Writing(sim.Node(n)) {
		a.takeStep("sync", serverNameByIndex(n))
		a.maybeFlushBatch(n)
	}
}

func (a *adversary) campaign() {
	n := a.randomServer()
	if a.singleDecree {
		a.takeStep(serverNameByIndex(n), "proposes", pick(&a.prng, "red", "green", "blue"))
		return
	}
	a.takeStep(serverNameByIndex(n), "leads")
	a.maybeFlushBatch(n)
}

// deposeLeaderSilently elects a new leader without the current leader noticing.
func (a *adversary) deposeLeaderSilently() { a.electInPartition(pick(&a.prng, 2, 2, 3, 4, 6)) }

// electInPartition partitions the leader off with a minority, and lets the other servers run an
// election for up to hops rounds of delivery. It returns those other servers.
func (a *adversary) electInPartition(hops int) nodeSet {
	side, n := a.isolateLeader()
	a.awaitLeaseExpiry(n)
	a.takeStep(serverNameByIndex(n), "leads")
	a.exchangeMessagesAmong(side, 1)
	if a.oneIn(8) {
		// A promise may be split into several messages, so this may lose only its first part.
		a.takeStep("lose promise", "*", "->", serverNameByIndex(n))
	}
	a.exchangeMessagesAmong(side, hops-1)
	return side
}

// isolateLeader partitions the leader off with a minority. It returns the other servers, and a
// candidate among them.
func (a *adversary) isolateLeader() (side nodeSet, n int) {
	leaders, old := a.leaders()
	side = a.allServers()
	if leaders != 0 {
		side &^= 1 << old
	}
	n = a.pickServer(side)
	if founders := side & a.initialMembers() &^ a.witnesses(); founders != 0 && !a.oneIn(4) {
		n = a.pickServer(founders) // a server that is not an initial member may have no vote
	}
	for range a.intN(a.plan.Servers / 2) {
		side &^= 1 << a.randomServer()
	}
	side = side.with(n)
	a.partition(side)
	a.hidesNewBallots = true
	return side, n
}

// awaitLeaseExpiry advances the clocks until any lease has expired, and lets server n notice.
func (a *adversary) awaitLeaseExpiry(n int) {
	if a.usesLeases {
		a.advanceClocks(a.allServers(), adversaryLease)
		a.tick(n)
	}
}

// sendRequestsToDeposedLeader elects a new leader without the old one noticing. The old leader then
// catches up through its peers and receives client requests, still unaware that it was deposed.
func (a *adversary) sendRequestsToDeposedLeader() {
	_, old := a.leaders()
	changes := a.hasTrait(traitReconfig)
	if a.oneIn(2) { // make the old leader propose commands that are not chosen yet
		if changes && !a.oneIn(4) {
			a.takeStep("members", a.randomMembers(1<<old).String())
		}
		a.sendPuts(old, a.between(1, 3), "")
		a.runServerUntilIdle(old)
		a.takeStep("deliver all accept", serverNameByIndex(old), "->",
			pick(&a.prng, "*", "*", serverNameByIndex(a.randomServer())))
	}

	side := a.electInPartition(6)
	for range a.intN(3) {
		_, successor := a.leaders()
		a.sendPuts(successor, a.between(1, 3), "")
		a.exchangeHeartbeats(side, 6)
		if changes && !a.oneIn(4) {
			a.takeStep("pause", serverNameByIndex(old)) // so that the change goes to the new leader
			a.takeStep("members", a.randomMembers(1<<old).String())
			a.takeStep("resume", serverNameByIndex(old))
			a.exchangeMessagesAmong(side, 4)
			a.exchangeHeartbeats(side, 4)
		}
	}

	if a.oneIn(2) {
		a.sendGet(old)
	}

	clear(a.heldLinks[:])
	serve := pick(&a.prng, a.sendGet, func(n int) { a.sendPuts(n, 1, "") })
	from := a.intN(4) // the first round in which clients send requests to the old leader
	for round := range 4 {
		if round >= from {
			serve(old)
		}
		peers := nodeSet(0).with(old).with(a.randomServer()) | nodeSet(a.next())&a.allServers()
		a.exchangeHeartbeats(peers, 4)
	}
}

// advanceClocks advances the clocks of the servers in set by d. If leases are enabled, it advances
// all clocks, because leases are safe only if the clocks agree.
func (a *adversary) advanceClocks(set nodeSet, d Millis) {
	if a.usesLeases {
		set = a.allServers()
	}
	a.takeStep("clock", set.String(), "jumps", d.String())
}

// driftClocks moves the clocks in set ahead by the largest drift that leases tolerate. Each clock
// drifts at most once per run, so that the total stays within that limit even if shrinking removes
// the time between steps.
func (a *adversary) driftClocks(set nodeSet) {
	set &^= a.driftedClocks
	if set != 0 {
		a.driftedClocks |= set
		a.takeStep("clock", set.String(), "jumps", adversaryClockDrift.String())
	}
}

// tick fires a timer of server n, so that it notices that time has passed.
func (a *adversary) tick(n int) {
	_ = a.fireTimer(n, "beat") || a.fireTimer(n, "election")
	a.maybeFlushBatch(n)
}

func (a *adversary) tickRandomServer() {
	n := a.randomServer()
	a.advanceClocks(1<<n,
		pick(&a.prng, adversaryElectionTimeout/10, adversaryElectionTimeout/4,
			adversaryElectionTimeout))
	a.tick(n)
}

// catchUpAcrossPartition lets a few servers exchange heartbeats and catch up with each other,
// ignoring any partition. An old leader can thus learn what its successor chose without hearing
// from the successor directly.
func (a *adversary) catchUpAcrossPartition() {
	_, newest := a.leaders()
	set := nodeSet(0).with(a.randomServer()).with(a.randomServer()).
		with(pick(&a.prng, newest, a.pickRequestTarget()))
	if a.oneIn(4) {
		set = a.allServers()
	} else {
		defer func(held [MaxAdversaryNodes]nodeSet) { a.heldLinks = held }(a.heldLinks)
		clear(a.heldLinks[:])
	}
	for range a.between(1, 3) {
		a.exchangeHeartbeats(set, a.between(1, 4))
	}
}

// exchangeHeartbeats advances the clocks of the servers in set by a heartbeat interval, and lets
// them exchange messages.
func (a *adversary) exchangeHeartbeats(set nodeSet, hops int) {
	a.advanceClocks(set, adversaryElectionTimeout/4)
	for n := range a.plan.serverCount() {
		if set.has(n) {
			a.tick(n)
		}
	}
	a.exchangeMessagesAmong(set, hops)
}

// sendPuts makes the client send count puts of the given size to server n.
func (a *adversary) sendPuts(n, count int, size string) {
	text := "C1 sends"
	for range count {
		a.commandsSent++
		text += " put(k,v" + strconv.Itoa(a.commandsSent%10) + ")"
	}
	a.takeStep(text+size, "to", serverNameByIndex(n))
	a.maybeFlushBatch(n)
}

func (a *adversary) sendRandomWrites() {
	n := a.pickRequestTarget()
	if a.oneIn(16) {
		a.takeStep("C1 resends to", serverNameByIndex(n))
		a.maybeFlushBatch(n)
		return
	}
	a.sendPuts(n, pick(&a.prng, 1, 1, 1, 2, 3, 6), a.randomCommandSizeClause())
	if a.oneIn(2) {
		a.exchangeMessages()
	}
}

// proposeToFollowerSubsets makes the leader propose large commands up to its limit on bytes in
// flight. Each command reaches only some of the followers, and they never learn that it was chosen.
// Each follower thus reaches the same limit with its own votes, but in different slots.
func (a *adversary) proposeToFollowerSubsets() {
	_, n := a.leaders()
	capacity := a.plan.numericOption("capacity")
	clear(a.heldLinks[:])
	a.exchangeHeartbeats(a.allServers(), 4)

	first := nodeSet(a.next()) & a.allServers()
	for _, some := range []nodeSet{first, a.allServers() &^ first} {
		some &^= 1 << n
		if some == 0 {
			continue
		}

		a.sendPuts(n, min(capacity, 6), commandSizeClause(a.maxCommandBytes))
		a.runServerUntilIdle(n)
		a.takeStep("deliver all accept", serverNameByIndex(n), "->", some.String())
		a.takeStep("lose all accept", serverNameByIndex(n), "->", "*")
		a.exchangeMessagesAmong(some, 0)
		a.takeStep("deliver all accepted", "*", "->", serverNameByIndex(n))
		a.runServerUntilIdle(n)
		a.takeStep("lose all chosen", serverNameByIndex(n), "->", "*")
	}

	if a.oneIn(2) {
		a.numTacticsToRun = 0 // stop here, so that recovery starts from exactly this state
	} else {
		a.deposeLeaderSilently()
	}
}

func (a *adversary) sendRandomReads() {
	n := a.pickRequestTarget()
	for range pick(&a.prng, 1, 1, 1, 1, 1, 1, 1, 2, 2, 20) {
		a.sendGet(n)
	}
}

func (a *adversary) sendGet(n int) {
	a.takeStep("C1 sends get(k) to", serverNameByIndex(n))
	a.maybeFlushBatch(n)
}

// raceLeaderTransfer starts a leadership transfer. It then delivers the messages in flight to the
// leader before the leader can notify its successor.
func (a *adversary) raceLeaderTransfer() {
	n := a.pickRequestTarget()
	a.takeStep("transfer", serverNameByIndex(n), "to", serverNameByIndex(a.randomServer()))
	a.deliverBatchTo(n)
}

// deliverBatchTo delivers most of the messages in flight to server n, all in one batch. It delivers
// nothing if the servers of this run do not batch their inputs.
func (a *adversary) deliverBatchTo(n int) {
	for _, f := range a.inFlightByKindAndSender() {
		if a.batchPercent > 0 && f.receivers.has(n) && !a.oneIn(4) {
			a.takeStep("deliver all", f.kind,
				serverNameByIndex(f.sender), "->", serverNameByIndex(n))
		}
	}
	a.maybeFlushBatch(n)
}

// randomMembers returns a random new membership. It is one of four kinds: a small change to the
// initial members, a set without any initial member, exactly the servers in keep, or an arbitrary
// set. Usually, the servers in keep are then added.
func (a *adversary) randomMembers(keep nodeSet) nodeSet {
	members := nodeSet(a.next()) & a.allServers()
	switch a.intN(4) {
	case 2:
		members = keep
	case 0:
		members = a.initialMembers().with(a.randomServer()) &^ (1 << a.randomServer())
	case 1:
		// Use only servers that are not initial members, because they have taken no part in the
		// ballots so far.
		members &^= a.initialMembers()
	}
	if members == 0 || !a.oneIn(4) {
		members |= keep
	}
	return members
}

func (a *adversary) reconfigure() {
	a.takeStep("members", a.randomMembers(1<<a.randomServer()).String())
	a.exchangeMessages()
}

// floodQueues overflows one server's queues with records to write or messages to answer.
func (a *adversary) floodQueues() {
	n := a.randomServer()
	if a.oneIn(2) {
		for range 40 {
			a.takeStep(serverNameByIndex(n), "leads")
		}
		a.deposeLeaderSilently()
	} else if all := a.inFlightByKindAndSender(); len(all) > 0 {
		f := pick(&a.prng, all...)
		n = a.pickServer(f.receivers)
		for range 7 {
			a.takeStep("duplicate all", f.kind,
				serverNameByIndex(f.sender), "->", serverNameByIndex(n))
		}
	}
	a.deliverBatchTo(n)
}

// crashRandomServer stops a server. Any number of its unfinished writes may reach the disk.
func (a *adversary) crashRandomServer() {
	n := pick(&a.prng, a.randomServer(), a.pickRequestTarget())
	a.takeStep("crash",
		serverNameByIndex(n)+pick(&a.prng, "", "", " keeping 1 record", " keeping all"))
	if a.oneIn(2) {
		a.takeStep("restart", serverNameByIndex(n))
	}
}

func (a *adversary) wipeRandomDisk() { a.wipeDisk(a.randomServer()) }

// wipeDisk gives server n an empty disk. A run may lose only one disk.
func (a *adversary) wipeDisk(n int) {
	if !a.hasWipedDisk {
		a.hasWipedDisk = true
		a.takeStep("wipe", serverNameByIndex(n))
		a.takeStep("restart", serverNameByIndex(n))
	}
}
