package fuzz

// This file contains the tactics against read rounds and leases.

// overlapReadRounds starts several read rounds at different times. Only the first few reach the
// followers, and their replies arrive after the last round has begun.
func (a *adversary) overlapReadRounds() {
	n := a.pickLeader()
	set := a.pickRecipients(n)
	rounds := pick(&a.prng, 2, 2, 2, 3, 5, 18)
	answered := a.between(1, rounds)
	for round := range rounds {
		a.sendGet(n)
		a.runServerUntilIdle(n)
		if round < answered {
			a.deliverRequests(n, set, "read")
		}
		if a.usesLeases && (round == answered-1 || a.oneIn(rounds)) {
			a.advanceClocks(set, adversaryLease/pick[Millis](&a.prng, 2, 4))
		}
	}
	if !a.oneIn(4) {
		a.takeStep(pick(&a.prng, "deliver", "deliver all"), "readok", set.String(), "->",
			serverNameByIndex(n))
		a.maybeFlushBatch(n)
	}
}

// electAfterLeaseExpiry elects another leader as soon as the leases allow it, and gets a command
// chosen. No earlier leader may answer a read from its lease afterwards.
func (a *adversary) electAfterLeaseExpiry() {
	n := a.pickCandidate()
	set := a.pickQuorum(n, preparePhase, 0)
	step := adversaryLease / pick[Millis](&a.prng, 4, 8, 16)
	a.driftClocks(set)
	for waited := Millis(0); waited <= adversaryLease; waited += step {
		a.tick(n)
		a.takeStep(serverNameByIndex(n), "leads")
		a.exchangeMessagesWith(n, set, 4, "beat")
		if a.observedNodeState(n).role == Leader {
			break
		}
		a.advanceClocks(set, step)
	}
	a.commitCommand(n, set|a.pickQuorum(n, acceptPhase, ^set))
	a.sendGetToEveryLeader()
}

// stressLeaseDuration lets a leader obtain a lease in an irregular way, and then tests how long it
// lasts.
func (a *adversary) stressLeaseDuration() {
	a.commitCommand(a.pickLeader(), a.allServers())
	a.advanceClocks(a.allServers(), adversaryLease/pick[Millis](&a.prng, 1, 1, 2))
	a.overlapReadRounds()
	for range a.intN(3) {
		a.rivalTactics.pick(&a.prng)(a)
	}
	a.electAfterLeaseExpiry()
}
