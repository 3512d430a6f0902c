package fuzz

// This file contains the tactics against pairs, in which a follower and its leader form a quorum.

// randomQuorumPairsOption returns the option that lets all servers act as pairs, or all but one of
// the founders, as during an upgrade.
func randomQuorumPairsOption(r *prng, servers int) string {
	if servers < 3 || !r.oneIn(3) {
		return " pairs=every-server"
	}
	option := " pairs="
	older := r.between(1, servers)
	for n := 1; n <= servers; n++ {
		if n != older {
			option += serverName(n) + ","
		}
	}
	return option[:len(option)-1]
}

// letFollowerLearnFirst lets a follower learn of chosen slots before its leader does, and then uses
// that lead.
func (a *adversary) letFollowerLearnFirst() {
	n := a.pickLeader()
	ahead := a.pickFromFirstNonEmpty(a.allServers() &^ (1 << n))
	for range a.between(1, 3) {
		// Without the Accept, the follower may hold an older vote when it hears of the leader's.
		a.commitCommand(n, 1<<ahead, "accepted", "beat",
			pick(&a.prng, "fetch", "fetch", "accept"))
	}
	if a.oneIn(2) {
		a.takeStep("lose all accepted", serverNameByIndex(ahead), "->", serverNameByIndex(n))
	}

	switch a.intN(5) {
	case 0:
		a.takeStep("transfer", serverNameByIndex(n), "to", serverNameByIndex(a.randomServer()))
		a.maybeFlushBatch(n)
	case 1:
		a.electAnotherLeader()
	case 2:
		a.tick(ahead) // its heartbeat makes the others fetch from it
		a.exchangeMessagesWith(ahead, a.allServers(), 4, "accepted")
	case 3:
		a.sendGet(n)
		a.exchangeMessagesWith(n, a.allServers(), 2, "accept", "accepted")
	}

	a.readAtFollower()
}

// readAtFollower sends a read to any server. Another move may happen while the request to the
// leader is in flight.
func (a *adversary) readAtFollower() {
	n := a.randomServer()
	a.sendGet(n)
	if a.oneIn(3) {
		a.rivalTactics.pick(&a.prng)(a)
	}
	a.takeStep("deliver all forward", serverNameByIndex(n), "-> *")
	a.takeStep("deliver all index * ->", serverNameByIndex(n))
	a.maybeFlushBatch(n)
}
