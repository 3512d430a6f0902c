package fuzz

import "slices"

// alternate lets the replicas lead in turn, each time with either the witness or another replica.
// Some proposals are chosen, and others survive on one disk only. The witness's votes thus have
// gaps and mixed ballots when a replica has to catch up from them.
func (a *adversary) alternate() {
	witness := a.witnesses()
	for range a.within(3, 7) {
		n := a.prefer(a.candidates())
		set := a.quorum(n, preparing, pick(&a.random, witness, ^witness, ^witness))
		a.hides = false
		a.win(n, set, 3)
		a.send(n, a.within(1, 3), a.someSize())
		switch a.below(4) {
		case 0: // only the leader votes
			a.finish(n)
		case 1: // only its partner votes
			a.fire(n, "batch")
			a.move("deliver all accept", name(n), "->", set.String())
			a.move("restart", name(n))
			a.settle(set, 0)
		default:
			a.talk(n, set, 4, a.someKinds()...)
		}
		if !a.oneIn(4) {
			a.move("lose all accept")
			a.move("lose all chosen")
		}
		if a.oneIn(2) {
			a.move("restart", name(pick(&a.random, n, a.member(witness))))
		}
		if a.oneIn(3) {
			a.moves.pick(&a.random)(a)
		}
		if a.oneIn(2) {
			a.consultWitness()
		}
	}
}

// consultWitness lets each replica exchange heartbeats with the witness only, and fetch from it.
func (a *adversary) consultWitness() {
	witness := a.witnesses()
	replicas := a.byPrefix(a.candidates())
	for _, n := range slices.Backward(replicas) { // the first one tells the witness what is chosen
		a.wakeWitness(n, witness.with(n))
		a.pass(1<<n, adversaryTimeout/4)
		a.tick(n)
		a.talk(n, witness, 4, "accept", "prepare")
	}
}
