package fuzz

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/sim"
)

// This file contains the tactics that make disks lose votes. They may destroy every copy of a vote,
// after which the cluster must stop rather than guess.

// countRecords returns how many records of the given kind the disk of server n holds.
func (a *adversary) countRecords(n int, kind string) int {
	return len(slices.DeleteFunc(a.simulation.World.Stored(nil, sim.Node(n)),
		func(k string) bool { return k != kind }))
}

// corruptRecord corrupts a record of the given kind on the disk of server n. age counts back from
// the newest one. The server notices when it restarts.
func (a *adversary) corruptRecord(n int, kind string, age int) {
	if nth := a.countRecords(n, kind) - age; nth > 0 {
		a.takeStep("disk", serverNameByIndex(n), "corrupts", kind, "#"+strconv.Itoa(nth))
	}
}

// corruptNewestVotes corrupts neighboring records of votes on the disk of server n, as a bad sector
// would.
func (a *adversary) corruptNewestVotes(n, records int) {
	for age := range records {
		a.corruptRecord(n, "accepted", age)
	}
}

// loseVotes restarts server n without some of its recent votes.
func (a *adversary) loseVotes(n int) {
	if a.witnesses().has(n) {
		return
	}
	if a.oneIn(4) {
		a.corruptNewestVotes(n, a.between(2, 4))
	} else {
		for range pick(&a.prng, 1, 1, 1, 2, 3) {
			a.corruptRecord(n, "accepted", pick(&a.prng, 0, 0, 0, 1, 1, 2, 3))
		}
	}
	if a.oneIn(12) {
		a.corruptRecord(n, pick(&a.prng, "snapshot", "chosen"), 0)
	}
	a.takeStep("restart", serverNameByIndex(n))
}

// maybeLoseVotes runs between other moves, so that lost votes meet every other feature.
func (a *adversary) maybeLoseVotes() {
	if a.hasTrait(traitLostVotes) && a.intN(100) < a.damagePercent {
		leaders, _ := a.leaders()
		a.loseVotes(a.pickFromFirstNonEmpty(a.allServers() &^ a.randomSubset(leaders)))
	}
}

// scatterVotes scatters the votes of a leader, which is often a new one, and returns that leader.
func (a *adversary) scatterVotes() int {
	n := a.pickCandidate()
	if leaders, newest := a.leaders(); leaders != 0 && a.oneIn(2) {
		n = newest
	} else {
		a.runElection(n, a.pickQuorum(n, preparePhase, 0), 2)
	}
	if a.hasTrait(traitReconfig) && a.oneIn(2) {
		a.commitReconfig(n, a.pickRecipients(n), a.randomMembers(1<<n))
	}
	a.scatterVotesOf(n)
	return n
}

// scatterVotesOf lets leader n propose commands, each of which reaches other servers. The leader
// may learn that some are chosen, but its followers do not.
func (a *adversary) scatterVotesOf(n int) {
	from := serverNameByIndex(n)
	for range a.between(1, min(a.maxSlotsInFlight(), 4)) {
		a.sendPuts(n, 1, "")
		set := pick(&a.prng, a.pickQuorum(n, acceptPhase, 0), a.randomSubset(a.allServers()))
		a.deliverRequests(n, set.with(n), "accept")
		if !a.oneIn(6) {
			a.takeStep("lose all accept", from, "-> *")
		}
	}
	if a.oneIn(2) {
		a.takeStep("deliver all accepted * ->", from)
		a.runServerUntilIdle(n)
	}
	a.takeStep("lose all chosen", from, "-> *")
}

// raceCandidates makes two servers campaign at the same moment, so that their ballots usually have
// the same round. The lower ballot wins first, and then the higher one. Both leaders scatter their
// votes. raceCandidates returns them in that order.
func (a *adversary) raceCandidates() (first, second int) {
	a.reconnectAll()
	first = a.pickCandidate()
	leaders, _ := a.leaders()
	second = a.pickFromFirstNonEmpty(a.candidates() &^ leaders.with(first))
	both := nodeSet(0).with(first).with(second)
	for n := range both.all {
		a.runElection(n, 1<<n, 1)
	}
	if a.observedNodeState(first).ballot > a.observedNodeState(second).ballot {
		first, second = second, first
	}
	for _, n := range []int{first, second} {
		a.runElection(n, a.pickQuorum(n, preparePhase, both), 0)
	}
	a.scatterVotesOf(first)
	a.scatterVotesOf(second)
	return first, second
}

// loseWinningVotes lets the winner of a race lose votes, and campaign again. It usually hears from
// the loser, whose votes are only just lower than the lost ones.
func (a *adversary) loseWinningVotes() {
	loser, winner := a.raceCandidates()
	if a.oneIn(2) {
		a.corruptNewestVotes(winner, min(a.maxSlotsInFlight(), 4))
	}
	a.loseVotes(winner)
	for i := 0; i < 3 && a.observedNodeState(winner).role != Leader; i++ {
		a.campaignWithFewPeers(winner, a.allServers()&^(1<<loser))
	}
	a.commitCommand(winner, a.pickRecipients(winner))
	a.runRivalLeaders()
}

// proposeTo lets leader n propose commands, one to a slot, and delivers them to voters.
func (a *adversary) proposeTo(n int, voters nodeSet, commands int) {
	for range commands {
		a.sendPuts(n, 1, "")
		a.deliverRequests(n, voters.with(n), "accept")
	}
}

// endRunWithLostVotes restarts the servers and ends the run. The first server loses its newest
// lostByFirst votes. The others lose one vote each, and take turns among the newest slots.
func (a *adversary) endRunWithLostVotes(servers []int, slots, lostByFirst int) {
	for i, n := range servers {
		if i == 0 {
			a.corruptNewestVotes(n, lostByFirst)
		} else {
			a.corruptRecord(n, "accepted", i%slots)
		}
		a.takeStep("restart", serverNameByIndex(n))
	}
	a.numTacticsToRun = 0
}

// damageThenRecover makes several servers lose a vote, each in another slot if there are enough,
// and ends the run before any election can repair that.
func (a *adversary) damageThenRecover() {
	a.reconnectAll()
	old := a.pickLeader()
	voters := pick(&a.prng, a.allServers(), a.allServers(), a.randomSubset(a.allServers()), 0)
	commands := a.between(1, min(a.maxSlotsInFlight(), 4))
	a.proposeTo(old, voters, commands)
	a.takeStep("lose all accept")
	a.takeStep("lose all accepted")
	damaged := voters.with(old) &^ a.randomSubset(a.randomSubset(voters&^(1<<old))) &^ a.witnesses()
	a.endRunWithLostVotes(slices.Collect(damaged.all), commands, 1)
}

// leaveOneElectableServer makes one server lose its votes in several slots, and each other server
// its vote in one of them. Often only the first can then win, although all of them campaign.
func (a *adversary) leaveOneElectableServer() {
	a.reconnectAll()
	old := a.pickLeader()
	// Each slot should lose as many votes as an accept quorum has.
	accept := cmp.Or(a.plan.numericOption("accept-quorum"), a.plan.Servers/2+1)
	commands := min(a.maxSlotsInFlight(), max(2, (a.plan.Servers-1)/max(1, accept-1)))
	a.proposeTo(old, a.allServers(), commands)
	a.takeStep("lose all accepted")
	servers := slices.Collect((a.allServers() &^ a.witnesses()).all)
	if a.oneIn(4) { // otherwise the first server has the lowest ID, which loses every tie
		shuffle(&a.prng, servers)
	}
	a.endRunWithLostVotes(servers, commands, commands)
}

// loseVoteBeyondMemory leaves two groups of servers with large votes in different slots, which
// together exceed the memory of a candidate. A server then loses its vote in the last slot.
func (a *adversary) loseVoteBeyondMemory() {
	a.reconnectAll()
	old := a.pickLeader()
	from := serverNameByIndex(old)
	voters := a.pickQuorum(old, acceptPhase, 0)
	commands := min(a.maxSlotsInFlight(), a.plan.numericOption("capacity"), 8)
	for _, set := range []nodeSet{voters, a.allServers() &^ voters} {
		a.sendPuts(old, commands, commandSizeClause(a.maxCommandBytes))
		a.deliverRequests(old, set.with(old), "accept")
		a.takeStep("lose all accept", from, "-> *")
		a.takeStep("deliver all accepted * ->", from)
		a.runServerUntilIdle(old)
	}
	n := a.pickFromFirstNonEmpty(a.candidates() &^ voters)
	a.corruptRecord(n, "accepted", 0)
	a.takeStep("restart", serverNameByIndex(n))
	if a.oneIn(2) {
		a.campaignWithFewPeers(n, 1<<old)
		a.commitCommand(n, a.pickRecipients(n))
		a.sendGetToEveryLeader()
	} else {
		a.numTacticsToRun = 0
	}
}

// electAmongDamagedServers scatters the votes of several leaders, and destroys some of them. A
// damaged server then campaigns, with different peers for each ballot, so that it must count a
// quorum slot by slot.
func (a *adversary) electAmongDamagedServers() {
	var damaged nodeSet
	for range a.between(1, 3) {
		old := a.scatterVotes()
		if a.oneIn(2) {
			old = a.scatterVotes()
		}

		for range pick(&a.prng, 1, 1, 2, 2, 3) {
			n := a.pickFromFirstNonEmpty(a.candidates()&^a.randomSubset(1<<old), a.candidates())
			a.loseVotes(n)
			damaged = damaged.with(n)
		}

		n := pick(&a.prng, a.pickServer(damaged), a.pickServer(damaged), a.pickCandidate())
		for range a.between(1, 3) {
			a.campaignWithFewPeers(n, 1<<old)
			if a.observedNodeState(n).role == Leader {
				break
			}
			switch a.intN(4) {
			case 0: // other servers vote after they have reported to the failed ballot
				old = a.scatterVotes()
			case 1:
				a.rivalTactics.pick(&a.prng)(a)
			}
		}

		a.commitCommand(n, a.pickRecipients(n), a.pickMessageKindsToHold()...)
		a.sendGetToEveryLeader()
	}

	if a.oneIn(2) {
		a.runRivalLeaders()
	}
}

// campaignWithFewPeers makes server n campaign, and lets peers answer one at a time. Parts of their
// promises get lost, and n may fetch entries in between.
func (a *adversary) campaignWithFewPeers(n int, avoid nodeSet) {
	defer func(hides bool) { a.hidesNewBallots = hides }(a.hidesNewBallots)
	a.hidesNewBallots = false
	set := pick(&a.prng, a.pickQuorum(n, preparePhase, avoid), a.pickQuorum(n, preparePhase, 0),
		a.randomSubset(a.allServers()), a.allServers())
	a.awaitLeaseExpiry(n)
	a.activateWitness(n, set)
	for range a.between(1, 2) {
		a.takeStep(serverNameByIndex(n), "leads")
	}
	peers := slices.Collect((set &^ (1 << n)).all)
	shuffle(&a.prng, peers)
	for _, x := range peers {
		a.deliverRequests(n, 1<<x, "prepare")
		if a.oneIn(5) {
			a.takeStep("lose promise", serverNameByIndex(x), "->", serverNameByIndex(n))
		}
		a.exchangeMessagesWith(n, 1<<x, pick(&a.prng, 1, 1, 3, 5), "accept", "read", "beat")
	}
}

// overtakeDamagedCandidate lets the peers of a damaged candidate learn a chosen slot between two
// parts of their promises. The last part arrives after the candidate has caught up.
func (a *adversary) overtakeDamagedCandidate() {
	a.reconnectAll()
	old := a.pickLeader()
	n := a.pickFromFirstNonEmpty(a.candidates() &^ (1 << old))
	peers := a.allServers() &^ nodeSet(0).with(old).with(n)
	a.proposeTo(old, a.allServers(), 1)
	a.proposeTo(old, peers, 2)

	forEachPeer := func(to int, verbs ...string) {
		for x := range peers.all {
			for _, verb := range verbs {
				a.takeStep(verb, serverNameByIndex(x), "->", serverNameByIndex(to))
			}
		}
		a.runServerUntilIdle(to)
	}

	a.takeStep("lose all accept")
	forEachPeer(old, "deliver accepted", "lose all accepted")

	a.loseVotes(n)
	a.awaitLeaseExpiry(n)
	a.takeStep(serverNameByIndex(n), "leads")
	a.deliverRequests(n, a.allServers(), "prepare")
	forEachPeer(n, "deliver promise", "lose all promise")

	a.hidesNewBallots = false
	for range 3 {
		a.exchangeHeartbeats(peers.with(old), 3)
	}

	a.advanceClocks(peers.with(n), adversaryElectionTimeout/2)
	a.tick(n)
	a.deliverRequests(n, peers, "prepare")
	forEachPeer(n, "deliver promise")
	a.exchangeMessagesWith(n, peers, 2, "prepare", "promise", "accept")
	forEachPeer(n, "deliver promise")

	a.commitCommand(n, a.pickRecipients(n))
	a.runRivalLeaders()
}

// loseChosenEntries makes a leader lose entries that only it knows to be chosen. It asks its peers
// for them, some of which hold other votes in those slots, or lag further behind.
func (a *adversary) loseChosenEntries() {
	a.scatterVotes()
	n := a.scatterVotes()
	for range a.between(1, 3) { // each record logs that the earlier slots are chosen
		a.commitCommand(n, a.pickQuorum(n, acceptPhase, 0), "chosen", "beat", "voted", "fetch")
		a.takeStep("lose all accept", serverNameByIndex(n), "-> *")
	}
	a.corruptRecord(n, "accepted", a.between(1, 3))
	a.takeStep("restart", serverNameByIndex(n))
	for range 2 {
		a.exchangeMessagesWith(n, a.randomSubset(a.allServers()), 4, "accept", "beat")
		a.tick(n)
	}
	a.runRivalLeaders()
}

// loseVotesDuringReconfig damages a server from which a leader needs a promise for a new
// configuration.
func (a *adversary) loseVotesDuringReconfig() {
	a.reconnectAll()
	old := a.pickLeader()
	x := a.pickFromFirstNonEmpty(a.voters(old) &^ (1 << old))
	a.proposeTo(old, 1<<x, min(a.maxSlotsInFlight(), 4))
	a.takeStep("lose all accept")
	a.takeStep("lose all accepted")
	a.loseVotes(x)
	n := a.pickFromFirstNonEmpty(a.candidates() &^ nodeSet(0).with(old).with(x))
	set := a.pickQuorum(n, preparePhase, nodeSet(0).with(old).with(x))
	a.runElection(n, set, 2)
	a.requestReconfig(n, nodeSet(0).with(n).with(x)|a.randomSubset(a.voters(n)))
	a.exchangeMessagesWith(n, set, 4, "read")
	a.advanceClocks(1<<x, adversaryElectionTimeout/2)
	a.sendHeartbeatsTo(n, 1<<x)
	a.tick(n)
	a.deliverRequestsAndReplies(n, a.pickRecipients(n).with(x), "prepare", "promise")
	a.completeReconfig(n, a.pickRecipients(n))
	a.runRivalLeaders()
}

// reviveReplacedDisk replaces the disk of a voter, and later starts the old disk again. Its votes
// must no longer count, even among the messages that the new disk has left in flight.
func (a *adversary) reviveReplacedDisk() {
	if a.hasWipedDisk {
		return
	}
	n := a.scatterVotes()
	x := a.backUpVoter(n)
	a.replaceDisk(n, x)
	a.scatterVotes()
	a.takeStep("restart", serverNameByIndex(x), "from backup")
	a.maybeLoseVotes()
	a.campaignWithFewPeers(pick(&a.prng, x, a.pickCandidate()), 0)
	a.runRivalLeaders()
}

// outliveReplacement replaces the disk of a voter whose machine was wrongly given up for dead. The
// new disk runs only until the change is proposed. The old disk then returns, follows the leader as
// a voter, and keeps running after the change has taken effect.
func (a *adversary) outliveReplacement() {
	if a.hasWipedDisk {
		return
	}
	a.reconnectAll()
	n := a.pickLeader()
	x := a.backUpVoter(n)
	a.introduceNewDisk(n, x)
	a.requestReconfig(n, a.voters(n))
	a.runServerUntilIdle(n)
	a.takeStep("restart", serverNameByIndex(x), "from backup")
	a.heldMessageKinds = []string{"accept"}
	for range a.between(1, 4) {
		a.exchangeHeartbeats(a.allServers(), 2)
	}
	a.heldMessageKinds = nil
	a.reconnectAll()
	a.completeReconfig(n, a.allServers())
	if a.oneIn(4) {
		a.runRivalLeaders()
	} else {
		a.numTacticsToRun = 0 // stop here, before a restart makes a server forget the old disk
	}
}

// backUpVoter stops a voter other than leader n, copies its disk, and returns it.
func (a *adversary) backUpVoter(n int) int {
	x := a.pickFromFirstNonEmpty(a.voters(n) &^ a.witnesses() &^ (1 << n))
	a.takeStep("crash", serverNameByIndex(x))
	a.takeStep("disk", serverNameByIndex(x), "backup")
	return x
}
