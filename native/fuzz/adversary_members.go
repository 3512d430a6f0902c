package fuzz

// This file contains the tactics that keep work in flight across a membership change.

// requestChange asks leader n for a membership change. The scenario language offers a change to
// each server in turn, so the leaders that come before n are paused meanwhile.
func (a *adversary) requestChange(n int, members nodeSet) {
	leaders, _ := a.leaders()
	if earlier := leaders & (1<<n - 1); earlier != 0 {
		a.move("pause", earlier.String())
		defer a.move("resume", earlier.String())
	}
	a.move("members", members.String())
}

// change lets leader n get a membership change chosen by the servers in set. The leader's requests
// for the promises of the new members stay in flight.
func (a *adversary) change(n int, set, members nodeSet) {
	if added := members &^ a.voters(n); added != 0 {
		a.teach(n, added, 2) // a leader adds only servers that have caught up
		a.pass(added, adversaryTimeout/4)
		a.greet(n, added)
	}
	a.requestChange(n, members)
	a.talk(n, set, 2, "prepare", "read")
}

// completeChange fills the slots that remain before the newest configuration takes effect.
func (a *adversary) completeChange(n int, set nodeSet) {
	a.talk(n, set, 4, "prepare", "read")
	if all := a.governing(n); len(all) > 1 {
		a.send(n, int(all[len(all)-1].from-a.node(n).prefix-1), "")
		a.talk(n, set, 6, "prepare", "read")
	}
}

func (a *adversary) changeAny() {
	if a.uses(changeMembers) {
		n := a.rival()
		a.change(n, a.audience(n), a.someMembers(1<<n))
	}
}

// rejoin replaces the disk of a follower, and makes it a voter again. The new disk may vote without
// having promised, and may then be needed for every quorum.
func (a *adversary) rejoin() {
	if a.wiped {
		return
	}
	n := a.rival()
	x := a.prefer(a.voters(n) &^ (1 << n))
	a.wipe(x)
	a.teach(n, 1<<x, 2)
	a.pass(1<<x, adversaryTimeout/4)
	a.greet(n, 1<<x)
	a.change(n, a.everyone(), a.voters(n))
	if a.oneIn(3) {
		return
	}
	a.completeChange(n, a.everyone())
	a.teach(n, 1<<x, 2)
	a.talk(n, a.everyone()&^(1<<x), 2)
	a.commit(n, a.everyone(), "prepare")
	a.change(n, a.everyone(), nodeSet(0).with(n).with(x))
	a.completeChange(n, a.everyone())
}

// replaceVoter replaces the disk of a voter that has promised and confirmed a read.
func (a *adversary) replaceVoter() {
	n := a.challenger()
	a.win(n, a.everyone(), 2)
	a.get(n)
	a.talk(n, a.everyone(), 4)
	a.rejoin()
	a.compete()
}

// overtake lets a new leader change the membership. The old leader then catches up from a follower,
// by entries or by a snapshot, and serves clients without having seen the new ballot.
func (a *adversary) overtake() {
	old := a.rival()
	a.commit(old, a.everyone())
	if a.oneIn(3) {
		a.moves.pick(&a.random)(a)
	}
	n, others := a.challenger(), a.everyone()&^(1<<old)
	a.win(n, others, 2)
	a.change(n, others, a.someMembers(1<<old))
	if !a.oneIn(4) {
		a.completeChange(n, others)
	}
	a.commit(n, others)
	source := a.prefer(others & a.voters(old))
	a.move("restart", name(source))
	a.move("lose all beat", name(source), "->", name(old))
	a.move("lose all chosen", name(source), "->", name(old))
	a.greet(old, 1<<source)
	a.pass(1<<old, adversaryTimeout/4)
	a.tick(old)
	a.talk(old, 1<<source, 8, "nack", "accept", "prepare", "read")
	a.get(old)
	a.commit(old, a.audience(old), "nack")
	a.compete()
}

// straddle gives a leader proposals and reads on both sides of the first slot of a configuration.
func (a *adversary) straddle() {
	n := a.rival()
	a.commit(n, a.everyone())
	if a.oneIn(2) {
		a.confirmAny()
	}
	a.change(n, a.quorum(n, accepting, 0), a.someMembers(1<<n))
	if !a.oneIn(4) {
		a.teach(n, a.voters(n), 2)
		a.tick(n)
		a.relay(n, a.audience(n), "prepare", "promise")
	}
	a.readAtLeaders()
	a.send(n, min(a.window(), 8), "")
	a.compete()
}

// fork creates two leaders that were elected by different configurations, with the lower ballot in
// the newer one. The first leader is elected by a bare quorum, and makes other servers the voters.
// They learn of that change without ever seeing its ballot, and elect the second leader.
func (a *adversary) fork() {
	a.reunite()
	old := a.challenger()
	leaders, _ := a.leaders()
	insiders := a.quorum(old, preparing, ^leaders)
	insiders |= a.quorum(old, accepting, ^insiders)
	outsiders := a.everyone() &^ insiders
	if outsiders == 0 {
		return
	}
	a.hides = false
	a.win(old, insiders, a.within(3, 6))
	a.unaware, a.secret = outsiders, a.node(old).ballot
	a.talk(old, insiders, 4)
	a.hides = true
	a.get(old)
	a.talk(old, insiders, pick(&a.random, 0, 0, 0, 2))
	members := a.membersLedBy(outsiders, old)
	a.change(old, insiders, members)
	a.completeChange(old, insiders)
	if !a.oneIn(4) {
		a.tick(old) // it repeats an unanswered read round, now also to the new members
		a.finish(old)
	}
	a.leakLog(old, insiders)

	n := a.prefer(members&outsiders&a.candidates(), outsiders)
	a.win(n, a.quorum(n, preparing, insiders), 1)
	if a.lease || a.oneIn(2) {
		a.get(n)
		a.talk(n, a.quorum(n, accepting, insiders), 2)
	}
	if a.oneIn(3) || !a.lease && a.oneIn(2) {
		a.send(n, a.within(1, 3), a.someSize())
		a.talk(n, a.quorum(n, accepting, insiders), a.within(1, 2))
	}
	a.unaware = 0
	if !a.oneIn(4) {
		a.comeBack(old, members&^(1<<n))
	}
	a.compete()
}

// comeBack lets a leader that was cut off reach the servers in set. Its held requests arrive one
// kind at a time. It then writes, or hands over to a server that does.
func (a *adversary) comeBack(n int, set nodeSet) {
	if set &^= 1 << n; set == 0 {
		return
	}
	if a.oneIn(4) {
		a.move("restart", set.String())
	}
	for range a.below(5) {
		kind := pick(&a.random, "read", "read", "read", "prepare", "accept")
		if a.oneIn(3) {
			a.move("duplicate", kind, name(n), "->", set.String())
		}
		a.ask(n, set, kind)
	}
	if a.oneIn(3) {
		to := a.member(set)
		a.transfer(n, to)
		a.talk(n, 1<<to, 1, a.someKinds()...)
		n, set = to, set.with(n)
	}
	a.commit(n, set, a.someKinds()...)
	a.readAtLeaders()
}

// membersLedBy returns a membership in which servers from set have a majority. It usually includes
// server n.
func (a *adversary) membersLedBy(set nodeSet, n int) nodeSet {
	members := a.subset(set)
	for members.len() < min(2, set.len()) {
		members = members.with(a.member(set))
	}
	for range members.len() - 1 {
		members = members.with(pick(&a.random, n, n, n, a.anyone()))
	}
	return members
}

// leakLog lets the servers that must not see the ballot of leader n learn its chosen entries.
func (a *adversary) leakLog(n int, insiders nodeSet) {
	set := a.unaware
	if followers := insiders &^ (1 << n); followers != 0 && a.oneIn(2) {
		// The heartbeats of a follower that has just restarted name no leader.
		x := a.member(followers)
		a.move("restart", name(x))
		a.move("lose all beat", name(x), "->", "*")
		set = set.with(x)
	}
	a.move("lose all chosen", name(n), "->", "*")
	if leaders, _ := a.leaders(); leaders&a.unaware != 0 {
		a.move("restart", (leaders & a.unaware).String())
	}
	a.teach(n, set, 5)
}

// pileChanges gets membership changes chosen in consecutive slots, up to and beyond the limit on
// changes that wait to take effect.
func (a *adversary) pileChanges() {
	a.reunite()
	n := a.rival()
	for range a.within(5, 10) {
		// A server repeats a pending change whenever it acts, so the leader acts only once.
		a.requestChange(n, a.subset(a.everyone()).with(n))
		a.fire(n, "batch")
		a.move("deliver all accept", name(n), "->", "*")
		a.settle(a.everyone()&^(1<<n), 0)
		a.move("sync", name(n))
		a.move("deliver all accepted", "*", "->", name(n))
		a.finish(n)
	}
	a.compete()
}
