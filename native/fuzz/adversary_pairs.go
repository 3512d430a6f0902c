package fuzz

// This file contains the tactics against followers that form a quorum with their leader.

// pairsOption returns the option that lets all servers act as pairs, or all but one of the
// founders, as during an upgrade.
func pairsOption(r *random, servers int) string {
	if servers < 3 || !r.oneIn(3) {
		return " pairs=every-server"
	}
	option, older := " pairs=", r.within(1, servers)
	for n := 1; n <= servers; n++ {
		if n != older {
			option += server(n) + ","
		}
	}
	return option[:len(option)-1]
}

// learnBeforeLeader lets a follower learn of chosen slots before its leader does, and then uses
// that lead.
func (a *adversary) learnBeforeLeader() {
	n := a.pickLeader()
	ahead := a.pickPreferring(a.allServers() &^ (1 << n))
	for range a.within(1, 3) {
		// Without the Accept, the follower may hold an older vote when it hears of the leader's.
		a.commit(n, 1<<ahead, "accepted", "beat", pick(&a.random, "fetch", "fetch", "accept"))
	}
	if a.oneIn(2) {
		a.move("lose all accepted", name(ahead), "->", name(n))
	}
	switch a.below(5) {
	case 0:
		a.move("transfer", name(n), "to", name(a.randomServer()))
		a.afterInput(n)
	case 1:
		a.electRival()
	case 2:
		a.tick(ahead) // its heartbeat makes the others fetch from it
		a.exchangeWith(ahead, a.allServers(), 4, "accepted")
	case 3:
		a.get(n)
		a.exchangeWith(n, a.allServers(), 2, "accept", "accepted")
	}
	a.readAtFollower()
}

// readAtFollower sends a read to any server. Another move may happen while the request to the
// leader is in flight.
func (a *adversary) readAtFollower() {
	n := a.randomServer()
	a.get(n)
	if a.oneIn(3) {
		a.moves.pick(&a.random)(a)
	}
	a.move("deliver all forward", name(n), "-> *")
	a.move("deliver all index * ->", name(n))
	a.afterInput(n)
}
