package fuzz

import "slices"

// alternateLeaders lets the replicas lead in turn, each time with either the witness or another
// replica. Some proposals are chosen, and others survive on one disk only. The witness's votes thus
// have gaps and mixed ballots when a replica has to catch up from them.
func (a *adversary) alternateLeaders() {
	witness := a.witnesses()
	for range a.within(3, 7) {
		n := a.pickPreferring(a.candidates())
		set := a.quorum(n, preparePhase, pick(&a.random, witness, ^witness, ^witness))
		a.hidesBallots = false
		a.runElection(n, set, 3)
		a.sendPuts(n, a.within(1, 3), a.randomSizeClause())
		switch a.below(4) {
		case 0: // only the leader votes
			a.finishLocalWork(n)
		case 1: // only its partner votes
			a.fireTimer(n, "batch")
			a.move("deliver all accept", name(n), "->", set.String())
			a.move("restart", name(n))
			a.deliverRounds(set, 0)
		default:
			a.exchangeWith(n, set, 4, a.randomKinds()...)
		}
		if !a.oneIn(4) {
			a.move("lose all accept")
			a.move("lose all chosen")
		}
		if a.oneIn(2) {
			a.move("restart", name(pick(&a.random, n, a.pickFrom(witness))))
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
	replicas := a.sortByPrefix(a.candidates())
	for _, n := range slices.Backward(replicas) { // the first one tells the witness what is chosen
		a.wakeWitness(n, witness.with(n))
		a.advanceClocks(1<<n, adversaryTimeout/4)
		a.tick(n)
		a.exchangeWith(n, witness, 4, "accept", "prepare")
	}
}
