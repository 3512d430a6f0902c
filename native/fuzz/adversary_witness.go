package fuzz

import "slices"

// alternateLeaders lets the replicas lead in turn, each time with either the witness or another
// replica. Some proposals are chosen, and others survive on one disk only. The witness's votes thus
// have gaps and mixed ballots when a replica has to catch up from them.
func (a *adversary) alternateLeaders() {
	witness := a.witnesses()
	for range a.between(3, 7) {
		n := a.pickFromFirstNonEmpty(a.candidates())
		set := a.pickQuorum(n, preparePhase, pick(&a.prng, witness, ^witness, ^witness))
		a.hidesNewBallots = false
		a.runElection(n, set, 3)

		a.sendPuts(n, a.between(1, 3), a.randomCommandSizeClause())
		switch a.intN(4) {
		case 0: // only the leader votes
			a.runServerUntilIdle(n)
		case 1: // only its partner votes
			a.fireTimer(n, "batch")
			a.takeStep("deliver all accept", serverNameByIndex(n), "->", set.String())
			a.takeStep("restart", serverNameByIndex(n))
			a.exchangeMessagesAmong(set, 0)
		default:
			a.exchangeMessagesWith(n, set, 4, a.pickMessageKindsToHold()...)
		}

		if !a.oneIn(4) {
			a.takeStep("lose all accept")
			a.takeStep("lose all chosen")
		}
		if a.oneIn(2) {
			a.takeStep("restart", serverNameByIndex(pick(&a.prng, n, a.pickServer(witness))))
		}
		if a.oneIn(3) {
			a.rivalTactics.pick(&a.prng)(a)
		}
		if a.hasTrait(traitLostVotes) && a.oneIn(3) {
			a.loseVotes(a.randomServer())
		}
		if a.oneIn(2) {
			a.catchUpFromWitness()
		}
	}
}

// catchUpFromWitness lets each replica exchange heartbeats with the witness only, and fetch from
// it.
func (a *adversary) catchUpFromWitness() {
	witness := a.witnesses()
	replicas := a.sortByChosenPrefix(a.candidates())
	for _, n := range slices.Backward(replicas) { // the first one tells the witness what is chosen
		a.activateWitness(n, witness.with(n))
		a.advanceClocks(1<<n, adversaryElectionTimeout/4)
		a.tick(n)
		a.exchangeMessagesWith(n, witness, 4, "accept", "prepare")
	}
}
