package fuzz

// This file contains traps. A trap is a long tactic that sets up a situation which single random
// moves would almost never reach, and in which safety depends on one rule of the protocol.

// relay delivers server n's requests of one kind to the servers in set, and delivers their
// responses back. All other messages stay in flight.
func (a *adversary) relay(n int, set nodeSet, question, answer string) {
	a.ask(n, set, question)
	a.move("deliver all", answer, "*", "->", name(n))
	a.finish(n)
}

// ask delivers server n's requests of one kind to the servers in set. Unlike relay, it leaves the
// responses in flight.
func (a *adversary) ask(n int, set nodeSet, question string) {
	a.finish(n)
	a.move("deliver all", question, name(n), "->", set.String())
	a.settle(set, 0)
}

// calm opens all links, lets the servers catch up, and returns the leader.
func (a *adversary) calm() int {
	clear(a.held[:])
	a.chat(a.everyone(), 4)
	_, n := a.leaders()
	return n
}

// hurry sends reads to a new leader before it has recovered the slots that its predecessor
// executed.
func (a *adversary) hurry() {
	old := a.calm()
	if a.uses(changeMembers) && a.oneIn(2) {
		a.move("members", a.someMembers(1<<old).String())
	}
	a.send(old, a.within(1, 4), "")
	a.relay(old, a.everyone(), "accept", "accepted")
	a.move("lose all chosen", name(old), "->", "*")
	side := a.elect(2)
	_, n := a.leaders()
	for range 3 {
		a.get(n)
		if a.oneIn(3) {
			a.relay(n, side, "accept", "accepted")
		}
		a.relay(n, side, "read", "readok")
	}
}

// echo makes a leader start a new ballot, and then delivers stale responses to a read from its old
// ballot.
func (a *adversary) echo() {
	if a.oneDecree {
		a.retry()
		return
	}
	n := a.calm()
	a.get(n)
	a.ask(n, a.everyone(), "read")
	// Restart the leader, so that its new read requests reuse the numbers of its old ones.
	a.move("crash", name(n))
	a.move("restart", name(n))
	a.awaitLease(n)
	a.move(name(n), "leads")
	a.relay(n, a.everyone(), "prepare", "promise")
	a.relay(n, a.everyone(), "accept", "accepted")
	a.get(n)
	a.finish(n)
	a.move("deliver all readok", "*", "->", name(n))
	a.finish(n)
}

// retry makes a single-decree proposer start a second attempt, and then delivers the stale promises
// from its first attempt.
func (a *adversary) retry() {
	n, rival := a.anyone(), a.anyone()
	a.move(name(n), "proposes red")
	a.ask(n, a.everyone(), "prepare")
	a.move(name(rival), "proposes blue")
	a.relay(rival, a.everyone(), "prepare", "promise")
	a.ask(rival, a.everyone()&^(1<<n), "accept")
	a.move(name(n), "proposes red")
	a.finish(n)
	a.move("deliver all promise", "*", "->", name(n))
	a.exchange()
}

// outlast tries to elect a new leader and commit a write through it, while the old leader still
// serves reads under its lease.
func (a *adversary) outlast() {
	old := a.calm()
	granters := a.everyone()
	if a.oneIn(2) {
		granters = granters&nodeSet(a.next()) | 1<<old
		for range 4 { // let the other servers' lease grants expire
			a.chat(granters, 4)
		}
	}
	a.pass(granters, adversaryTimeout/4)
	a.tick(old)
	a.ask(old, granters, "read")
	a.pass(granters, pick[Millis](&a.random, 1, 1, 1, adversaryLease/2))
	a.settle(granters, 2)
	if a.uses(changeMembers) && a.oneIn(2) {
		a.move("members", a.someMembers(1<<old).String())
		a.send(old, 3, "")
		a.settle(a.everyone(), 10)
	}
	side, n := a.isolateLeader()
	if a.oneIn(4) {
		a.move("crash", side.String())
		a.move("restart", side.String())
	}
	// Advance the clocks by less than the whole lease, because each step of the election also takes
	// a millisecond.
	a.pass(side, pick[Millis](&a.random, 1, adversaryLease/2, adversaryLease-adversaryDrift))
	a.drift(side)
	a.tick(n)
	a.move(name(n), "leads")
	a.settle(side, 2)
	a.send(n, 1, "")
	a.settle(side, 2)
	a.get(old)
	a.finish(old)
}

// replaceDisk wipes a server whose promise the leader relies on, and makes it a member again with
// its new disk. The leader then hears from that server and from few others, and must not count the
// old disk's promise for the new disk.
func (a *adversary) replaceDisk() {
	side := a.elect(4)
	_, n := a.leaders()
	if side &^= 1 << n; side == 0 || a.wiped {
		return
	}
	x := a.member(side)
	a.wipe(x)
	for range 3 {
		a.calm()
	}
	a.move("members", a.founders().String())
	a.relay(n, a.everyone(), "accept", "accepted")
	half := a.next()
	few := nodeSet(half&a.next())&a.everyone() | 1<<n | 1<<x
	for range 3 {
		a.send(n, a.within(1, 3), "")
		a.chat(few, 4)
	}
}

// raceSnapshot stalls a server's disk while it writes a snapshot from a peer, and lets its log
// advance past that snapshot in the meantime.
func (a *adversary) raceSnapshot() {
	n := a.calm()
	x := a.anyone()
	others := a.everyone() &^ (1 << x)
	a.send(n, a.within(1, 3), "")
	a.relay(n, a.everyone(), "accept", "accepted")
	a.settle(others, 2)
	a.stalled = 1 << x
	for range 3 {
		a.chat(a.everyone()&^(1<<n), 3)
	}
	a.send(n, 1, "")
	a.settle(a.everyone(), 4)
	a.stalled = 0
	a.finish(x)
}

// strand makes half of the followers accept a value that is not chosen, and the other half accept
// the value that is chosen. It then cuts the leader off, so the followers must determine which
// value was chosen. In a cluster with a witness, the witness is the one that first accepts the
// value that is not chosen. The other follower then has only the witness's votes to catch up from.
func (a *adversary) strand() {
	n := a.calm()
	losers := a.witnesses()
	for losers.len() < a.plan.Servers/2 {
		losers = losers.with(a.below(a.plan.Servers)) &^ (1 << n)
	}
	winners := a.founders() &^ losers &^ (1 << n)
	work := func(side nodeSet) {
		a.split(side)
		for range 4 { // long enough for the leader to start using the witness's vote
			a.chat(side, 4)
		}
	}
	propose := func(side nodeSet) {
		work(side)
		a.move(name(n), "leads")
		a.settle(side, 4)
		a.send(n, 1, "")
		a.fire(n, "batch")
		a.move("deliver all accept", name(n), "->", side.String())
	}
	propose(losers.with(n))
	a.move("crash", name(n)) // before its own vote is durable
	a.move("restart", name(n))
	a.settle(losers, 0)
	propose(winners.with(n))
	a.settle(winners.with(n), 1)
	a.move("lose all chosen")
	a.move("lose all accept")
	work(losers.with(n))
	work(losers | winners)
}
