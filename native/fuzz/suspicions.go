package fuzz

// This file makes servers suspect each other, rightly or not. A suspicion is only a hint, so it may
// come at any time. Servers with earlier rules would refuse it.

func (p *Plan) allowsSuspicions() bool { return p.numericOption("rules") >= 2 }

// maybeSuspect runs between other moves. Some servers suspect a leader or any other server, and
// may then exchange the heartbeats that lead to an election.
func (a *adversary) maybeSuspect() {
	if !a.plan.allowsSuspicions() || !a.oneIn(8) {
		return
	}
	suspect := a.pickRequestTarget()
	others := a.allServers() &^ (1 << suspect)
	for n := range pick(&a.prng, others, others, a.randomSubset(others)).all {
		a.takeStep(serverNameByIndex(n), "suspects", serverNameByIndex(suspect))
		a.maybeFlushBatch(n)
	}
	a.exchangeMessagesAmong(pick(&a.prng, others, others, a.allServers()), a.intN(7))
}

// addSuspicions lets the servers notice crashes, and adds false suspicions of the leader.
func (w *planGenerator) addSuspicions() {
	if !w.plan.allowsSuspicions() {
		return
	}
	if w.oneIn(2) {
		w.plan.World = append(w.plan.World,
			Option{Line: "detector accurate 1ms", Simpler: []string{""}})
	}
	for range w.intN(4) {
		at, suspect := Millis(w.intN(int(w.faultsEnd))), w.randomServer()
		for n := 1; n <= w.plan.serverCount(); n++ {
			if n != suspect && !w.oneIn(4) {
				w.addOptionalStep(at, serverName(n)+" suspects "+serverName(suspect))
			}
		}
	}
}
