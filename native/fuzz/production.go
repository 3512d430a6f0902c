package fuzz

import (
	"strconv"
	"strings"
)

// This file adds the features of a real node to the generated plans: read indexes, leases,
// leadership transfers, and a limit on the bytes in flight. It uses separate random number
// generators, so that the rest of a plan does not depend on it.

// pickProductionOptions picks the protocol options for reads, quorum sizes and the set of rules.
func (w *planGenerator) pickProductionOptions() {
	p, own := w.plan, &prng{state: splitMix64(^w.plan.Seed)}
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}
	w.usesReadIndex = own.oneIn(2)
	if w.usesReadIndex {
		p.Protocol += " reads=index"
		w.hasLease = own.oneIn(3)
	}
	if !w.hasWitness && own.oneIn(6) {
		p.Protocol += " accept-quorum=" + strconv.Itoa(own.between(1, p.Servers))
	}
	if !own.oneIn(3) && p.protocolOption("rules") == "" {
		p.Protocol += " rules=" + strconv.Itoa(1+min(int(p.Seed%4), 1))
	}
	if own.oneIn(2) && p.protocolOption("pairs") == "" {
		p.Protocol += randomQuorumPairsOption(own, p.Servers)
	}
}

// addProductionOptionsAndSteps picks the options that depend on the election timeout, and adds
// steps that exercise them.
func (w *planGenerator) addProductionOptionsAndSteps() {
	p := w.plan
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}
	defer func(shared prng) { w.prng = shared }(w.prng)
	w.prng = prng{state: splitMix64(p.Seed + 1<<63)}
	if w.hasLease {
		p.Protocol += " lease=" + (w.electionTimeout * 3 / 4).String()
	}
	if w.oneIn(4) {
		p.Protocol += " beat=" + (w.electionTimeout / 10).String() // as on a native node
		w.needsFastLinks = true
	}
	if w.oneIn(4) {
		w.saturateInFlightBytes()
	}
	if w.oneIn(2) {
		for range w.between(1, 6) {
			w.addLeaderFault(Millis(w.intN(int(w.faultsEnd))))
		}
	}
	if w.oneIn(4) {
		w.restartServersWhenIdle()
	}
	w.addSuspicions()
}

// saturateInFlightBytes limits the bytes in flight to the size of a few commands, and sends bursts
// that reach the limit.
func (w *planGenerator) saturateInFlightBytes() {
	capacity := pick(&w.prng, 2, 4, 8)
	w.plan.Protocol += " capacity=" + strconv.Itoa(capacity)
	w.needsFastLinks = true
	size := "1KiB"
	if capacity == 4 && w.oneIn(4) {
		// With commands this large, a replica allocates their buffer in several chunks.
		size = "300KiB"
	}
	for range w.between(1, 4) {
		text := clientName(w.plan.Clients[0]) + " sends"
		for range w.between(capacity, 2*capacity) {
			text += " " + w.randomCommand()
		}
		w.addStep(Millis(w.intN(int(w.faultsEnd))), text+" of "+size+" to leader")
		w.plan.Steps[len(w.plan.Steps)-1].Try = true
	}
}

// addLeaderFault aims a fault at whichever server leads at that time.
func (w *planGenerator) addLeaderFault(at Millis) {
	all, back := w.otherServers(0), min(at+w.faultDuration(), w.faultsEnd)
	switch w.intN(6) {
	case 0, 1:
		w.addOptionalStep(at, "transfer leader to "+serverName(w.randomServer()))
	case 2:
		w.addOptionalStep(at, "restart leader")
	case 3:
		// When the leader resumes, it may have been deposed and be far enough behind to need a
		// snapshot.
		w.addOptionalStep(at, "pause leader")
		w.addOptionalStep(back, "resume "+all)
	case 4:
		w.addOptionalStep(at, "cut leader "+pick(&w.prng, "->", "<->")+" "+all)
		w.addStep(back, "heal")
	default:
		// Keep the leader unaware of the election, while it learns from its peers what its
		// successor has chosen.
		w.addOptionalStep(at, "hold every nack * -> leader until "+back.String())
		w.addOptionalStep(at, "hold every prepare * -> leader until "+back.String())
		w.addOptionalStep(at, serverName(w.randomServer())+" leads")
	}
}

// restartServersWhenIdle adds a last operation, lets the cluster go idle, and restarts some
// servers, which then lose any state that they had only in memory.
func (w *planGenerator) restartServersWhenIdle() {
	last := w.faultsEnd + w.electionTimeout
	w.addStep(w.faultsEnd, "heal")
	if w.changesMembers && w.oneIn(2) {
		w.addMemberChange(last)
	} else {
		w.issueCommands(last, 1, 1)
	}
	w.faultsEnd = last + w.electionTimeout*Millis(w.between(1, 8))
	for n := 1; n <= w.plan.serverCount(); n++ {
		if w.oneIn(2) {
			w.addStep(w.faultsEnd, "restart "+serverName(n))
		}
	}
}
