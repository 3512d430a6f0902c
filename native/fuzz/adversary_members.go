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

// commitChange lets leader n get a membership change chosen by the servers in set. The leader's
// requests for the promises of the new members stay in flight.
func (a *adversary) commitChange(n int, set, members nodeSet) {
	if added := members &^ a.voters(n); added != 0 {
		a.catchUpFrom(n, added, 2) // a leader adds only servers that have caught up
		a.advanceClocks(added, adversaryTimeout/4)
		a.sendHeartbeatsTo(n, added)
	}
	a.requestChange(n, members)
	a.exchangeWith(n, set, 2, "prepare", "read")
}

// completeChange fills the slots that remain before the newest configuration takes effect.
func (a *adversary) completeChange(n int, set nodeSet) {
	a.exchangeWith(n, set, 4, "prepare", "read")
	if all := a.activeConfigs(n); len(all) > 1 {
		a.sendPuts(n, int(all[len(all)-1].from-a.node(n).prefix-1), "")
		a.exchangeWith(n, set, 6, "prepare", "read")
	}
}

func (a *adversary) changeAtAnyLeader() {
	if a.hasTrait(changeMembers) {
		n := a.pickLeader()
		a.commitChange(n, a.pickRecipients(n), a.randomMembers(1<<n))
	}
}

// wipeAndRejoin replaces the disk of a follower, and makes it a voter again. The new disk may vote
// without having promised, and may then be needed for every quorum.
func (a *adversary) wipeAndRejoin() {
	if a.wiped {
		return
	}
	n := a.pickLeader()
	x := a.pickPreferring(a.voters(n) &^ (1 << n))
	a.wipe(x)
	a.catchUpFrom(n, 1<<x, 2)
	a.advanceClocks(1<<x, adversaryTimeout/4)
	a.sendHeartbeatsTo(n, 1<<x)
	a.commitChange(n, a.allServers(), a.voters(n))
	if a.oneIn(3) {
		return
	}
	a.completeChange(n, a.allServers())
	a.catchUpFrom(n, 1<<x, 2)
	a.exchangeWith(n, a.allServers()&^(1<<x), 2)
	a.commit(n, a.allServers(), "prepare")
	a.commitChange(n, a.allServers(), nodeSet(0).with(n).with(x))
	a.completeChange(n, a.allServers())
}

// replaceVoter replaces the disk of a voter that has promised and confirmed a read.
func (a *adversary) replaceVoter() {
	n := a.pickCandidate()
	a.runElection(n, a.allServers(), 2)
	a.get(n)
	a.exchangeWith(n, a.allServers(), 4)
	a.wipeAndRejoin()
	a.makeRivalMoves()
}

// reconfigureBehindLeader lets a new leader change the membership. The old leader then catches up
// from a follower, by entries or by a snapshot, and serves clients without having seen the new
// ballot.
func (a *adversary) reconfigureBehindLeader() {
	old := a.pickLeader()
	a.commit(old, a.allServers())
	if a.oneIn(3) {
		a.moves.pick(&a.random)(a)
	}
	n, others := a.pickCandidate(), a.allServers()&^(1<<old)
	a.runElection(n, others, 2)
	a.commitChange(n, others, a.randomMembers(1<<old))
	if !a.oneIn(4) {
		a.completeChange(n, others)
	}
	a.commit(n, others)
	source := a.pickPreferring(others & a.voters(old))
	a.move("restart", name(source))
	a.move("lose all beat", name(source), "->", name(old))
	a.move("lose all chosen", name(source), "->", name(old))
	a.sendHeartbeatsTo(old, 1<<source)
	a.advanceClocks(1<<old, adversaryTimeout/4)
	a.tick(old)
	a.exchangeWith(old, 1<<source, 8, "nack", "accept", "prepare", "read")
	a.get(old)
	a.commit(old, a.pickRecipients(old), "nack")
	a.makeRivalMoves()
}

// straddleConfigs gives a leader proposals and reads on both sides of the first slot of a
// configuration.
func (a *adversary) straddleConfigs() {
	n := a.pickLeader()
	a.commit(n, a.allServers())
	if a.oneIn(2) {
		a.startPartialRead()
	}
	a.commitChange(n, a.quorum(n, acceptPhase, 0), a.randomMembers(1<<n))
	if !a.oneIn(4) {
		a.catchUpFrom(n, a.voters(n), 2)
		a.tick(n)
		a.roundTrip(n, a.pickRecipients(n), "prepare", "promise")
	}
	a.readAtLeaders()
	a.sendPuts(n, min(a.window(), 8), "")
	a.makeRivalMoves()
}

// forkLeadership creates two leaders that were elected by different configurations, with the lower
// ballot in the newer one. The first leader is elected by a bare quorum, and makes other servers
// the voters. They learn of that change without ever seeing its ballot, and elect the second
// leader.
func (a *adversary) forkLeadership() {
	a.reconnectAll()
	old := a.pickCandidate()
	leaders, _ := a.leaders()
	insiders := a.quorum(old, preparePhase, ^leaders)
	insiders |= a.quorum(old, acceptPhase, ^insiders)
	outsiders := a.allServers() &^ insiders
	if outsiders == 0 {
		return
	}
	a.hidesBallots = false
	a.runElection(old, insiders, a.within(3, 6))
	a.hiddenFrom, a.hiddenBallot = outsiders, a.node(old).ballot
	a.exchangeWith(old, insiders, 4)
	a.hidesBallots = true
	a.get(old)
	a.exchangeWith(old, insiders, pick(&a.random, 0, 0, 0, 2))
	members := a.membersLedBy(outsiders, old)
	a.commitChange(old, insiders, members)
	a.completeChange(old, insiders)
	if !a.oneIn(4) {
		a.tick(old) // it repeats an unanswered read round, now also to the new members
		a.finishLocalWork(old)
	}
	a.leakLog(old, insiders)

	n := a.pickPreferring(members&outsiders&a.candidates(), outsiders)
	a.runElection(n, a.quorum(n, preparePhase, insiders), 1)
	if a.lease || a.oneIn(2) {
		a.get(n)
		a.exchangeWith(n, a.quorum(n, acceptPhase, insiders), 2)
	}
	if a.oneIn(3) || !a.lease && a.oneIn(2) {
		a.sendPuts(n, a.within(1, 3), a.randomSizeClause())
		a.exchangeWith(n, a.quorum(n, acceptPhase, insiders), a.within(1, 2))
	}
	a.hiddenFrom = 0
	if !a.oneIn(4) {
		a.reconnectLeader(old, members&^(1<<n))
	}
	a.makeRivalMoves()
}

// reconnectLeader lets a leader that was cut off reach the servers in set. Its held requests arrive
// one kind at a time. It then writes, or hands over to a server that does.
func (a *adversary) reconnectLeader(n int, set nodeSet) {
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
		a.deliverRequests(n, set, kind)
	}
	if a.oneIn(3) {
		to := a.pickFrom(set)
		a.startTransfer(n, to)
		a.exchangeWith(n, 1<<to, 1, a.randomKinds()...)
		n, set = to, set.with(n)
	}
	a.commit(n, set, a.randomKinds()...)
	a.readAtLeaders()
}

// membersLedBy returns a membership in which servers from set have a majority. It usually includes
// server n.
func (a *adversary) membersLedBy(set nodeSet, n int) nodeSet {
	members := a.randomSubset(set)
	for members.len() < min(2, set.len()) {
		members = members.with(a.pickFrom(set))
	}
	for range members.len() - 1 {
		members = members.with(pick(&a.random, n, n, n, a.randomServer()))
	}
	return members
}

// leakLog lets the servers that must not see the ballot of leader n learn its chosen entries.
func (a *adversary) leakLog(n int, insiders nodeSet) {
	set := a.hiddenFrom
	if followers := insiders &^ (1 << n); followers != 0 && a.oneIn(2) {
		// The heartbeats of a follower that has just restarted name no leader.
		x := a.pickFrom(followers)
		a.move("restart", name(x))
		a.move("lose all beat", name(x), "->", "*")
		set = set.with(x)
	}
	a.move("lose all chosen", name(n), "->", "*")
	if leaders, _ := a.leaders(); leaders&a.hiddenFrom != 0 {
		a.move("restart", (leaders & a.hiddenFrom).String())
	}
	a.catchUpFrom(n, set, 5)
}

// commitManyChanges gets membership changes chosen in consecutive slots, up to and beyond the limit
// on changes that wait to take effect.
func (a *adversary) commitManyChanges() {
	a.reconnectAll()
	n := a.pickLeader()
	for range a.within(5, 10) {
		// A server repeats a pending change whenever it acts, so the leader acts only once.
		a.requestChange(n, a.randomSubset(a.allServers()).with(n))
		a.fireTimer(n, "batch")
		a.move("deliver all accept", name(n), "->", "*")
		a.deliverRounds(a.allServers()&^(1<<n), 0)
		a.move("sync", name(n))
		a.move("deliver all accepted", "*", "->", name(n))
		a.finishLocalWork(n)
	}
	a.makeRivalMoves()
}
