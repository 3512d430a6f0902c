package fuzz

// This file contains the tactics that keep work in flight across a membership change.

// requestReconfig asks leader n for a membership change. The scenario language offers a change to
// each server in turn, so the leaders that come before n are paused meanwhile.
func (a *adversary) requestReconfig(n int, members nodeSet) {
	leaders, _ := a.leaders()
	if earlier := leaders & (1<<n - 1); earlier != 0 {
		a.takeStep("pause", earlier.String())
		defer a.takeStep("resume", earlier.String())
	}
	a.takeStep("members", members.String())
}

// commitReconfig lets leader n get a membership change chosen by the servers in set. The leader's
// requests for the promises of the new members stay in flight.
func (a *adversary) commitReconfig(n int, set, members nodeSet) {
	if added := members &^ a.voters(n); added != 0 {
		a.catchUpFrom(n, added, 2) // a leader adds only servers that have caught up
		a.advanceClocks(added, adversaryElectionTimeout/4)
		a.sendHeartbeatsTo(n, added)
	}
	a.requestReconfig(n, members)
	a.exchangeMessagesWith(n, set, 2, "prepare", "read")
}

// completeReconfig fills the slots that remain before the newest configuration takes effect.
func (a *adversary) completeReconfig(n int, set nodeSet) {
	a.exchangeMessagesWith(n, set, 4, "prepare", "read")
	if all := a.activeConfigs(n); len(all) > 1 {
		a.sendPuts(n, int(all[len(all)-1].firstSlot-a.observedNodeState(n).chosenPrefix-1), "")
		a.exchangeMessagesWith(n, set, 6, "prepare", "read")
	}
}

func (a *adversary) reconfigureAtRandomLeader() {
	if a.hasTrait(traitReconfig) {
		n := a.pickLeader()
		a.commitReconfig(n, a.pickRecipients(n), a.randomMembers(1<<n))
	}
}

// wipeAndRejoin replaces the disk of a follower, and makes it a voter again. The new disk may vote
// without having promised, and may then be needed for every quorum.
func (a *adversary) wipeAndRejoin() {
	if a.hasWipedDisk {
		return
	}
	n := a.pickLeader()
	a.replaceDisk(n, a.pickFromFirstNonEmpty(a.voters(n)&^(1<<n)))
}

// introduceNewDisk wipes the disk of server x, and lets leader n see that the new disk has caught
// up.
func (a *adversary) introduceNewDisk(n, x int) {
	a.wipeDisk(x)
	a.catchUpFrom(n, 1<<x, 2)
	a.advanceClocks(1<<x, adversaryElectionTimeout/4)
	a.sendHeartbeatsTo(n, 1<<x)
}

// replaceDisk wipes the disk of server x, and lets leader n make the new disk a voter.
func (a *adversary) replaceDisk(n, x int) {
	a.introduceNewDisk(n, x)
	a.commitReconfig(n, a.allServers(), a.voters(n))
	if a.oneIn(3) {
		return
	}
	a.completeReconfig(n, a.allServers())
	a.catchUpFrom(n, 1<<x, 2)
	a.exchangeMessagesWith(n, a.allServers()&^(1<<x), 2)
	a.commitCommand(n, a.allServers(), "prepare")
	a.commitReconfig(n, a.allServers(), nodeSet(0).with(n).with(x))
	a.completeReconfig(n, a.allServers())
}

// replaceDiskAfterRead replaces the disk of a voter that has promised and confirmed a read.
func (a *adversary) replaceDiskAfterRead() {
	n := a.pickCandidate()
	a.runElection(n, a.allServers(), 2)
	a.sendGet(n)
	a.exchangeMessagesWith(n, a.allServers(), 4)
	if a.oneIn(3) {
		a.answerReadRoundsFromTwoDisks(n)
	} else {
		a.wipeAndRejoin()
	}
	a.runRivalLeaders()
}

// answerReadRoundsFromTwoDisks replaces the disk of a voter while two read rounds of leader n are
// pending. The old disk answers the later round, and the new disk only the earlier one. The leader
// must not count the old disk's answer for the new disk.
func (a *adversary) answerReadRoundsFromTwoDisks(n int) {
	if a.hasWipedDisk {
		return
	}
	x := a.pickFromFirstNonEmpty(a.voters(n) &^ (1 << n))
	leader := serverNameByIndex(n)
	voter := serverNameByIndex(x)
	for range 2 {
		a.sendGet(n)
		a.runServerUntilIdle(n)
	}

	// The copy of the first round is queued behind the second, and stays in flight for the new disk.
	a.takeStep("duplicate read", leader, "->", voter)
	a.takeStep("lose read", leader, "->", voter)
	a.takeStep("deliver read", leader, "->", voter)
	a.runServerUntilIdle(x)

	// The old disk's answer arrives once the change is chosen, so that it completes no quorum.
	a.holdsReadAcks = true
	a.introduceNewDisk(n, x)
	a.commitReconfig(n, a.allServers(), a.voters(n))
	a.holdsReadAcks = false
	a.completeReconfig(n, a.allServers())
	a.catchUpFrom(n, 1<<x, 2)

	a.takeStep("deliver read", leader, "->", voter)
	a.runServerUntilIdle(x)
	others := a.pickQuorum(n, acceptPhase, ^nodeSet(1<<x)) &^ (1 << x)
	a.deliverRequestsAndReplies(n, others, "read", "readok")
}

// reconfigureWithoutOldLeader lets a new leader change the membership. The old leader then catches
// up from a follower, by entries or by a snapshot, and serves clients without having seen the new
// ballot.
func (a *adversary) reconfigureWithoutOldLeader() {
	old := a.pickLeader()
	a.commitCommand(old, a.allServers())
	if a.oneIn(3) {
		a.rivalTactics.pick(&a.prng)(a)
	}

	n := a.pickCandidate()
	others := a.allServers() &^ (1 << old)
	a.runElection(n, others, 2)
	a.commitReconfig(n, others, a.randomMembers(1<<old))
	if !a.oneIn(4) {
		a.completeReconfig(n, others)
	}
	a.commitCommand(n, others)

	source := a.pickFromFirstNonEmpty(others & a.voters(old))
	a.takeStep("restart", serverNameByIndex(source))
	a.takeStep("lose all beat", serverNameByIndex(source), "->", serverNameByIndex(old))
	a.takeStep("lose all chosen", serverNameByIndex(source), "->", serverNameByIndex(old))

	a.sendHeartbeatsTo(old, 1<<source)
	a.advanceClocks(1<<old, adversaryElectionTimeout/4)
	a.tick(old)
	a.exchangeMessagesWith(old, 1<<source, 8, "nack", "accept", "prepare", "read")

	a.sendGet(old)
	a.commitCommand(old, a.pickRecipients(old), "nack")
	a.runRivalLeaders()
}

// proposeAcrossConfigs gives a leader proposals and reads on both sides of the first slot of a
// configuration.
func (a *adversary) proposeAcrossConfigs() {
	n := a.pickLeader()
	a.commitCommand(n, a.allServers())
	if a.oneIn(2) {
		a.startReadAndMaybeFinish()
	}
	a.commitReconfig(n, a.pickQuorum(n, acceptPhase, 0), a.randomMembers(1<<n))
	if !a.oneIn(4) {
		a.catchUpFrom(n, a.voters(n), 2)
		a.tick(n)
		a.deliverRequestsAndReplies(n, a.pickRecipients(n), "prepare", "promise")
	}
	a.sendGetToEveryLeader()
	a.sendPuts(n, min(a.maxSlotsInFlight(), 8), "")
	a.runRivalLeaders()
}

// electLeadersInTwoConfigs creates two leaders that were elected by different configurations, with
// the lower ballot in the newer one. The first leader is elected by a bare quorum, and makes other
// servers the voters. They learn of that change without ever seeing its ballot, and elect the
// second leader.
func (a *adversary) electLeadersInTwoConfigs() {
	a.reconnectAll()
	old := a.pickCandidate()
	leaders, _ := a.leaders()
	insiders := a.pickQuorum(old, preparePhase, ^leaders)
	insiders |= a.pickQuorum(old, acceptPhase, ^insiders)
	outsiders := a.allServers() &^ insiders
	if outsiders == 0 {
		return
	}
	a.hidesNewBallots = false
	a.runElection(old, insiders, a.between(3, 6))
	a.ballotHiddenFrom = outsiders
	a.hiddenBallot = a.observedNodeState(old).ballot
	a.exchangeMessagesWith(old, insiders, 4)
	a.hidesNewBallots = true
	a.sendGet(old)
	a.exchangeMessagesWith(old, insiders, pick(&a.prng, 0, 0, 0, 2))
	members := a.randomMembersDominatedBy(outsiders, old)
	a.commitReconfig(old, insiders, members)
	a.completeReconfig(old, insiders)
	if !a.oneIn(4) {
		a.tick(old) // it repeats an unanswered read round, now also to the new members
		a.runServerUntilIdle(old)
	}
	a.catchUpWithoutNewBallot(old, insiders)

	n := a.pickFromFirstNonEmpty(members&outsiders&a.candidates(), outsiders)
	a.runElection(n, a.pickQuorum(n, preparePhase, insiders), 1)
	if a.usesLeases || a.oneIn(2) {
		a.sendGet(n)
		a.exchangeMessagesWith(n, a.pickQuorum(n, acceptPhase, insiders), 2)
	}
	if a.oneIn(3) || (!a.usesLeases && a.oneIn(2)) {
		a.sendPuts(n, a.between(1, 3), a.randomCommandSizeClause())
		a.exchangeMessagesWith(n, a.pickQuorum(n, acceptPhase, insiders), a.between(1, 2))
	}
	a.ballotHiddenFrom = 0
	if !a.oneIn(4) {
		a.reconnectLeader(old, members&^(1<<n))
	}
	a.runRivalLeaders()
}

// reconnectLeader lets a leader that was cut off reach the servers in set. Its held requests arrive
// one kind at a time. It then writes, or hands over to a server that does.
func (a *adversary) reconnectLeader(n int, set nodeSet) {
	set &^= 1 << n
	if set == 0 {
		return
	}
	if a.oneIn(4) {
		a.takeStep("restart", set.String())
	}
	for range a.intN(5) {
		kind := pick(&a.prng, "read", "read", "read", "prepare", "accept")
		if a.oneIn(3) {
			a.takeStep("duplicate", kind, serverNameByIndex(n), "->", set.String())
		}
		a.deliverRequests(n, set, kind)
	}
	if a.oneIn(3) {
		to := a.pickServer(set)
		a.startLeaderTransfer(n, to)
		a.exchangeMessagesWith(n, 1<<to, 1, a.pickMessageKindsToHold()...)
		n, set = to, set.with(n)
	}
	a.commitCommand(n, set, a.pickMessageKindsToHold()...)
	a.sendGetToEveryLeader()
}

// randomMembersDominatedBy returns a membership in which servers from set have a majority. It
// usually includes server n.
func (a *adversary) randomMembersDominatedBy(set nodeSet, n int) nodeSet {
	members := a.randomSubset(set)
	for members.len() < min(2, set.len()) {
		members = members.with(a.pickServer(set))
	}
	for range members.len() - 1 {
		members = members.with(pick(&a.prng, n, n, n, a.randomServer()))
	}
	return members
}

// catchUpWithoutNewBallot lets the servers that must not see the ballot of leader n learn its
// chosen entries.
func (a *adversary) catchUpWithoutNewBallot(n int, insiders nodeSet) {
	set := a.ballotHiddenFrom
	if followers := insiders &^ (1 << n); followers != 0 && a.oneIn(2) {
		// The heartbeats of a follower that has just restarted name no leader.
		x := a.pickServer(followers)
		a.takeStep("restart", serverNameByIndex(x))
		a.takeStep("lose all beat", serverNameByIndex(x), "->", "*")
		set = set.with(x)
	}
	a.takeStep("lose all chosen", serverNameByIndex(n), "->", "*")
	if leaders, _ := a.leaders(); leaders&a.ballotHiddenFrom != 0 {
		a.takeStep("restart", (leaders & a.ballotHiddenFrom).String())
	}
	a.catchUpFrom(n, set, 5)
}

// commitManyReconfigs gets membership changes chosen in consecutive slots, up to and beyond the
// limit on changes that wait to take effect.
func (a *adversary) commitManyReconfigs() {
	a.reconnectAll()
	n := a.pickLeader()
	for range a.between(5, 10) {
		// A server repeats a pending change whenever it acts, so the leader acts only once.
		a.requestReconfig(n, a.randomSubset(a.allServers()).with(n))
		a.fireTimer(n, "batch")
		a.takeStep("deliver all accept", serverNameByIndex(n), "->", "*")
		a.exchangeMessagesAmong(a.allServers()&^(1<<n), 0)
		a.takeStep("sync", serverNameByIndex(n))
		a.takeStep("deliver all accepted", "*", "->", serverNameByIndex(n))
		a.runServerUntilIdle(n)
	}
	a.runRivalLeaders()
}
