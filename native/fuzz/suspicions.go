package fuzz

import (
	"strings"

	"github.com/synodlab/synod/core/protocols"
)

// This file makes servers suspect each other, rightly or not. A suspicion is only a hint, so it may
// come at any time. Servers with earlier rules would refuse it.

func (p *Plan) allowsSuspicions() bool {
	// The user can ask for earlier rules, also through the option defaults.
	options := protocols.Find(Shipping).Given(func(option string) []string {
		return strings.Fields(p.protocolOption(option))
	})
	return options.Word("rules") == "2"
}

// maybeSuspect runs between other moves. Some servers suspect a leader or any other server of a
// crash or of silence, and may then exchange the heartbeats that lead to an election.
func (a *adversary) maybeSuspect() {
	if !a.servesClients() || !a.oneIn(8) {
		return
	}
	suspect := a.pickRequestTarget()
	others := a.allServers() &^ (1 << suspect)
	reason := pick(&a.prng, "", " of silence")
	for n := range pick(&a.prng, others, others, a.randomSubset(others)).all {
		a.takeStep(serverNameByIndex(n), "suspects", serverNameByIndex(suspect)+reason)
		a.maybeFlushBatch(n)
	}
	a.exchangeMessagesAmong(pick(&a.prng, others, others, a.allServers()), a.intN(7))
}

// watchedElectionTimeout is an election timeout that leaves the watchdog time to act. Its patience
// is at least 160 ms, which is longer than most plans' timeouts.
const watchedElectionTimeout Millis = 1000

// useWatchdog turns on the watchdog, unless the user has decided otherwise. In some plans, it also
// raises the election timeout.
func (pg *planGenerator) useWatchdog() {
	p := pg.plan
	if !strings.HasPrefix(p.Protocol, Shipping) || !p.allowsSuspicions() {
		return
	}
	if p.protocolOption("watchdog") == "" {
		p.Protocol += " watchdog=on"
	}

	// Use a separate generator, so that the rest of the plan does not depend on this choice.
	if own := (&prng{state: splitMix64(p.Seed + 1<<62)}); own.oneIn(3) {
		pg.electionTimeout = watchedElectionTimeout
	}
}

// addSuspicions lets the servers notice crashes, and adds false suspicions of the leader.
func (pg *planGenerator) addSuspicions() {
	if !pg.plan.allowsSuspicions() {
		return
	}
	if pg.oneIn(2) {
		pg.plan.World = append(pg.plan.World,
			Option{Line: "detector accurate 1ms", Simpler: []string{""}})
	}
	for range pg.intN(4) {
		at, suspect := Millis(pg.intN(int(pg.faultsEnd))), pg.randomServer()
		for n := 1; n <= pg.plan.serverCount(); n++ {
			if n != suspect && !pg.oneIn(4) {
				pg.addOptionalStep(at, serverName(n)+" suspects "+serverName(suspect))
			}
		}
	}
}
