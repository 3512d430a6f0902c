package fuzz

// This file contains the tactics against read rounds and leases.

// overlapReads starts several read rounds at different times. Only the first few reach the
// followers, and their replies arrive after the last round has begun.
func (a *adversary) overlapReads() {
	n := a.rival()
	set, rounds := a.audience(n), pick(&a.random, 2, 2, 2, 3, 5, 18)
	answered := a.within(1, rounds)
	for round := range rounds {
		a.get(n)
		a.finish(n)
		if round < answered {
			a.ask(n, set, "read")
		}
		if a.lease && (round == answered-1 || a.oneIn(rounds)) {
			a.pass(set, adversaryLease/pick[Millis](&a.random, 2, 4))
		}
	}
	if !a.oneIn(4) {
		a.move(pick(&a.random, "deliver", "deliver all"), "readok", set.String(), "->", name(n))
		a.touch(n)
	}
}

// usurp elects another leader as soon as the leases allow it, and gets a command chosen. No earlier
// leader may answer a read from its lease afterwards.
func (a *adversary) usurp() {
	n := a.challenger()
	set, step := a.quorum(n, preparing, 0), adversaryLease/pick[Millis](&a.random, 4, 8, 16)
	a.drift(set)
	for waited := Millis(0); waited <= adversaryLease; waited += step {
		a.tick(n)
		a.move(name(n), "leads")
		if a.talk(n, set, 4, "beat"); a.node(n).role == Leader {
			break
		}
		a.pass(set, step)
	}
	a.commit(n, set|a.quorum(n, accepting, ^set))
	a.readAtLeaders()
}

// stretchLease lets a leader obtain a lease in an irregular way, and then tests how long it lasts.
func (a *adversary) stretchLease() {
	a.commit(a.rival(), a.everyone())
	a.pass(a.everyone(), adversaryLease/pick[Millis](&a.random, 1, 1, 2))
	a.overlapReads()
	for range a.below(3) {
		a.moves.pick(&a.random)(a)
	}
	a.usurp()
}
