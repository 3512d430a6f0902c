package fuzz

import (
	"strconv"

	"github.com/synodlab/synod/core/sim"
)

// maxMoveBytes keeps a plan, including its header and recovery, within the size limit of a
// scenario.
const maxMoveBytes = 56 << 10

// runTactics repeatedly picks a random tactic and executes its steps, until the run fails or is
// long enough.
func (a *adversary) runTactics() {
	if !a.singleDecree {
		a.move("deliver every request")
		a.move("deliver every reply")
		// After starting, a node waits until any earlier lease has expired.
		a.advanceClocks(a.allServers(), adversaryTimeout)
		a.exchangeHeartbeats(a.allServers(), 1)
		a.electUnnoticed()
	}
	for turn := 0; turn < a.turns && a.bytes < maxMoveBytes && a.failure == nil; turn++ {
		a.tactics.pick(&a.random)(a)
		if turn%8 == 0 {
			a.loseBacklog()
		}
		if down := a.allServers() &^ a.upServers(); down != 0 && a.oneIn(6) {
			a.move("restart", name(a.pickFrom(down)))
		}
	}
}

func (a *adversary) randomServer() int { return a.below(a.plan.serverCount()) }

// leaders returns the servers that believe they lead, and the one among them with the highest
// ballot. If there are none, newest is a random server.
func (a *adversary) leaders() (all nodeSet, newest int) {
	newest = a.randomServer()
	for n := range a.plan.serverCount() {
		if x := a.node(n); x.role == Leader && !x.down {
			if all == 0 || x.ballot > a.node(newest).ballot {
				newest = n
			}
			all = all.with(n)
		}
	}
	return all, newest
}

// pickTarget picks a server to send a request to. A deposed leader is as likely as its successor.
func (a *adversary) pickTarget() int {
	if all, _ := a.leaders(); all != 0 && !a.oneIn(10) {
		return a.pickFrom(all)
	}
	return a.randomServer()
}

func (a *adversary) exchange() { a.deliverRounds(a.allServers(), a.within(1, 4)) }

func (a *adversary) syncOne() {
	if n := a.randomServer(); a.run.World.Writing(sim.Node(n)) {
		a.move("sync", name(n))
		a.afterInput(n)
	}
}

func (a *adversary) campaign() {
	n := a.randomServer()
	if a.singleDecree {
		a.move(name(n), "proposes", pick(&a.random, "red", "green", "blue"))
		return
	}
	a.move(name(n), "leads")
	a.afterInput(n)
}

// electUnnoticed elects a new leader without the current leader noticing.
func (a *adversary) electUnnoticed() { a.elect(pick(&a.random, 2, 2, 3, 4, 6)) }

// elect partitions the leader off with a minority, and lets the other servers run an election for
// up to hops rounds of delivery. It returns those other servers.
func (a *adversary) elect(hops int) nodeSet {
	side, n := a.isolateLeader()
	a.awaitLease(n)
	a.move(name(n), "leads")
	a.deliverRounds(side, 1)
	if a.oneIn(8) {
		// A promise may be split into several messages, so this may lose only its first part.
		a.move("lose promise", "*", "->", name(n))
	}
	a.deliverRounds(side, hops-1)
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
	n = a.pickFrom(side)
	if founders := side & a.initialMembers() &^ a.witnesses(); founders != 0 && !a.oneIn(4) {
		n = a.pickFrom(founders) // a server that is not an initial member may have no vote
	}
	for range a.below(a.plan.Servers / 2) {
		side &^= 1 << a.randomServer()
	}
	side = side.with(n)
	a.partition(side)
	a.hidesBallots = true
	return side, n
}

// awaitLease advances the clocks until any lease has expired, and lets server n notice.
func (a *adversary) awaitLease(n int) {
	if a.lease {
		a.advanceClocks(a.allServers(), adversaryLease)
		a.tick(n)
	}
}

// bypassLeader elects a new leader without the old one noticing. The old leader then catches up
// through its peers and receives client requests, still unaware that it was deposed.
func (a *adversary) bypassLeader() {
	_, old := a.leaders()
	changes := a.hasTrait(changeMembers)
	if a.oneIn(2) { // make the old leader propose commands that are not chosen yet
		if changes && !a.oneIn(4) {
			a.move("members", a.randomMembers(1<<old).String())
		}
		a.sendPuts(old, a.within(1, 3), "")
		a.finishLocalWork(old)
		a.move("deliver all accept", name(old), "->",
			pick(&a.random, "*", "*", name(a.randomServer())))
	}
	side := a.elect(6)
	for range a.below(3) {
		_, successor := a.leaders()
		a.sendPuts(successor, a.within(1, 3), "")
		a.exchangeHeartbeats(side, 6)
		if changes && !a.oneIn(4) {
			a.move("pause", name(old)) // so that the membership change goes to the new leader
			a.move("members", a.randomMembers(1<<old).String())
			a.move("resume", name(old))
			a.deliverRounds(side, 4)
			a.exchangeHeartbeats(side, 4)
		}
	}
	if a.oneIn(2) {
		a.get(old)
	}
	clear(a.held[:])
	serve := pick(&a.random, a.get, func(n int) { a.sendPuts(n, 1, "") })
	from := a.below(4) // the first round in which clients send requests to the old leader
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
	if a.lease {
		set = a.allServers()
	}
	a.move("clock", set.String(), "jumps", d.String())
}

// driftClocks moves the clocks in set ahead by the largest drift that leases tolerate. Each clock
// drifts at most once per run, so that the total stays within that limit even if shrinking removes
// the time between steps.
func (a *adversary) driftClocks(set nodeSet) {
	if set &^= a.drifted; set != 0 {
		a.drifted |= set
		a.move("clock", set.String(), "jumps", adversaryDrift.String())
	}
}

// tick fires a timer of server n, so that it notices that time has passed.
func (a *adversary) tick(n int) {
	_ = a.fireTimer(n, "beat") || a.fireTimer(n, "election")
	a.afterInput(n)
}

func (a *adversary) tickOne() {
	n := a.randomServer()
	a.advanceClocks(1<<n,
		pick(&a.random, adversaryTimeout/10, adversaryTimeout/4, adversaryTimeout))
	a.tick(n)
}

// gossip lets a few servers exchange heartbeats and catch up with each other, ignoring any
// partition. An old leader can thus learn what its successor chose without hearing from the
// successor directly.
func (a *adversary) gossip() {
	_, newest := a.leaders()
	set := nodeSet(0).with(a.randomServer()).with(a.randomServer()).
		with(pick(&a.random, newest, a.pickTarget()))
	if a.oneIn(4) {
		set = a.allServers()
	} else {
		defer func(held [MaxAdversaryNodes]nodeSet) { a.held = held }(a.held)
		clear(a.held[:])
	}
	for range a.within(1, 3) {
		a.exchangeHeartbeats(set, a.within(1, 4))
	}
}

// exchangeHeartbeats advances the clocks of the servers in set by a heartbeat interval, and lets
// them exchange messages.
func (a *adversary) exchangeHeartbeats(set nodeSet, hops int) {
	a.advanceClocks(set, adversaryTimeout/4)
	for n := range a.plan.serverCount() {
		if set.has(n) {
			a.tick(n)
		}
	}
	a.deliverRounds(set, hops)
}

// sendPuts makes the client send count puts of the given size to server n.
func (a *adversary) sendPuts(n, count int, size string) {
	text := "C1 sends"
	for range count {
		a.commands++
		text += " put(k,v" + strconv.Itoa(a.commands%10) + ")"
	}
	a.move(text+size, "to", name(n))
	a.afterInput(n)
}

func (a *adversary) write() {
	n := a.pickTarget()
	if a.oneIn(16) {
		a.move("C1 resends to", name(n))
		a.afterInput(n)
		return
	}
	a.sendPuts(n, pick(&a.random, 1, 1, 1, 2, 3, 6), a.randomSizeClause())
	if a.oneIn(2) {
		a.exchange()
	}
}

// scatterProposals makes the leader propose large commands up to its limit on bytes in flight. Each
// command reaches only some of the followers, and they never learn that it was chosen. Each
// follower thus reaches the same limit with its own votes, but in different slots.
func (a *adversary) scatterProposals() {
	_, n := a.leaders()
	capacity := a.plan.numericOption("capacity")
	clear(a.held[:])
	a.exchangeHeartbeats(a.allServers(), 4)
	first := nodeSet(a.next()) & a.allServers()
	for _, some := range []nodeSet{first, a.allServers() &^ first} {
		if some &^= 1 << n; some == 0 {
			continue
		}
		a.sendPuts(n, min(capacity, 6), sizeClause(a.maxCommand))
		a.finishLocalWork(n)
		a.move("deliver all accept", name(n), "->", some.String())
		a.move("lose all accept", name(n), "->", "*")
		a.deliverRounds(some, 0)
		a.move("deliver all accepted", "*", "->", name(n))
		a.finishLocalWork(n)
		a.move("lose all chosen", name(n), "->", "*")
	}
	if a.oneIn(2) {
		a.turns = 0 // stop here, so that recovery starts from exactly this state
	} else {
		a.electUnnoticed()
	}
}

func (a *adversary) read() {
	n := a.pickTarget()
	for range pick(&a.random, 1, 1, 1, 1, 1, 1, 1, 2, 2, 20) {
		a.get(n)
	}
}

func (a *adversary) get(n int) {
	a.move("C1 sends get(k) to", name(n))
	a.afterInput(n)
}

// handOver starts a leadership transfer. It then delivers the messages in flight to the leader
// before the leader can notify its successor.
func (a *adversary) handOver() {
	n := a.pickTarget()
	a.move("transfer", name(n), "to", name(a.randomServer()))
	a.deliverAllTo(n)
}

// deliverAllTo delivers most of the messages in flight to server n, all in one batch. It delivers
// nothing if the servers of this run do not batch their inputs.
func (a *adversary) deliverAllTo(n int) {
	for _, f := range a.flows() {
		if a.batchPercent > 0 && f.to.has(n) && !a.oneIn(4) {
			a.move("deliver all", f.kind, name(f.from), "->", name(n))
		}
	}
	a.afterInput(n)
}

// randomMembers returns a random new membership. It is one of four kinds: a small change to the
// initial members, a set without any initial member, exactly the servers in keep, or an arbitrary
// set. Usually, the servers in keep are then added.
func (a *adversary) randomMembers(keep nodeSet) nodeSet {
	members := nodeSet(a.next()) & a.allServers()
	switch a.below(4) {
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
	a.move("members", a.randomMembers(1<<a.randomServer()).String())
	a.exchange()
}

// floodQueues overflows one server's queues with records to write or messages to answer.
func (a *adversary) floodQueues() {
	n := a.randomServer()
	if a.oneIn(2) {
		for range 40 {
			a.move(name(n), "leads")
		}
		a.electUnnoticed()
	} else if all := a.flows(); len(all) > 0 {
		f := pick(&a.random, all...)
		n = a.pickFrom(f.to)
		for range 7 {
			a.move("duplicate all", f.kind, name(f.from), "->", name(n))
		}
	}
	a.deliverAllTo(n)
}

// crash stops a server. Any number of its unfinished writes may reach the disk.
func (a *adversary) crash() {
	n := pick(&a.random, a.randomServer(), a.pickTarget())
	a.move("crash", name(n)+pick(&a.random, "", "", " keeping 1 record", " keeping all"))
	if a.oneIn(2) {
		a.move("restart", name(n))
	}
}

func (a *adversary) wipeAny() { a.wipe(a.randomServer()) }

// wipe gives server n an empty disk. A run may lose only one disk.
func (a *adversary) wipe(n int) {
	if !a.wiped {
		a.wiped = true
		a.move("wipe", name(n))
		a.move("restart", name(n))
	}
}
