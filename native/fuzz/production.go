package fuzz

import (
	"strconv"
	"strings"
)

// This file adds the features of a real node to the generated plans: read indexes, leases,
// leadership transfers, and a limit on the bytes in flight. It uses separate random number
// generators, so that the rest of a plan does not depend on it.

// pickProductionOptions picks the protocol options for reads, quorum sizes and pairs.
func (pg *planGenerator) pickProductionOptions() {
	p := pg.plan
	own := &prng{state: splitMix64(^pg.plan.Seed)}
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}
	pg.usesReadIndex = own.oneIn(2)
	if pg.usesReadIndex {
		p.Protocol += " reads=index"
		pg.hasLease = own.oneIn(3)
	}
	if !pg.hasWitness && own.oneIn(6) {
		p.Protocol += " accept-quorum=" + strconv.Itoa(own.between(1, p.Servers))
	}
	if own.oneIn(2) && p.protocolOption("pairs") == "" {
		p.Protocol += randomQuorumPairsOption(own, p.Servers)
	}
}

// addProductionOptionsAndSteps picks the options that depend on the election timeout, and adds
// steps that exercise them.
func (pg *planGenerator) addProductionOptionsAndSteps() {
	p := pg.plan
	if !strings.HasPrefix(p.Protocol, Shipping) {
		return
	}

	defer func(shared prng) { pg.prng = shared }(pg.prng)
	pg.prng = prng{state: splitMix64(p.Seed + 1<<63)}

	if pg.hasLease {
		p.Protocol += " lease=" + (pg.electionTimeout * 3 / 4).String()
	}
	if pg.oneIn(4) {
		p.Protocol += " beat=" + (pg.electionTimeout / 10).String() // as on a native node
		pg.needsFastLinks = true
	}

	if pg.oneIn(4) {
		pg.saturateInFlightBytes()
	}
	if pg.oneIn(2) {
		for range pg.between(1, 6) {
			pg.addLeaderFault(Millis(pg.intN(int(pg.faultsEnd))))
		}
	}
	if pg.oneIn(4) {
		pg.restartServersWhenIdle()
	}
	pg.addSuspicions()
}

// saturateInFlightBytes limits the bytes in flight to the size of a few commands, and sends bursts
// that reach the limit.
func (pg *planGenerator) saturateInFlightBytes() {
	capacity := pick(&pg.prng, 2, 4, 8)
	pg.plan.Protocol += " capacity=" + strconv.Itoa(capacity)
	pg.needsFastLinks = true
	size := "1KiB"
	if capacity == 4 && pg.oneIn(4) {
		// With commands this large, a replica allocates their buffer in several chunks.
		size = "300KiB"
	}
	for range pg.between(1, 4) {
		text := clientName(pg.plan.Clients[0]) + " sends"
		for range pg.between(capacity, 2*capacity) {
			text += " " + pg.randomCommand()
		}
		pg.addStep(Millis(pg.intN(int(pg.faultsEnd))), text+" of "+size+" to leader")
		pg.plan.Steps[len(pg.plan.Steps)-1].Try = true
	}
}

// addLeaderFault aims a fault at whichever server leads at that time.
func (pg *planGenerator) addLeaderFault(at Millis) {
	all := pg.otherServers(0)
	back := min(at+pg.faultDuration(), pg.faultsEnd)
	switch pg.intN(6) {
	case 0, 1:
		pg.addOptionalStep(at, "transfer leader to "+serverName(pg.randomServer()))
	case 2:
		pg.addOptionalStep(at, "restart leader")
	case 3:
		// When the leader resumes, it may have been deposed and be far enough behind to need a
		// snapshot.
		pg.addOptionalStep(at, "pause leader")
		pg.addOptionalStep(back, "resume "+all)
	case 4:
		pg.addOptionalStep(at, "cut leader "+pick(&pg.prng, "->", "<->")+" "+all)
		pg.addStep(back, "heal")
	default:
		// Keep the leader unaware of the election, while it learns from its peers what its
		// successor has chosen.
		pg.addOptionalStep(at, "hold every nack * -> leader until "+back.String())
		pg.addOptionalStep(at, "hold every prepare * -> leader until "+back.String())
		pg.addOptionalStep(at, serverName(pg.randomServer())+" leads")
	}
}

// restartServersWhenIdle adds a last operation, lets the cluster go idle, and restarts some
// servers, which then lose any state that they had only in memory.
func (pg *planGenerator) restartServersWhenIdle() {
	last := pg.faultsEnd + pg.electionTimeout
	pg.addStep(pg.faultsEnd, "heal")
	if pg.changesMembers && pg.oneIn(2) {
		pg.addMemberChange(last)
	} else {
		pg.issueCommands(last, 1, 1)
	}
	pg.faultsEnd = last + pg.electionTimeout*Millis(pg.between(1, 8))
	for n := 1; n <= pg.plan.serverCount(); n++ {
		if pg.oneIn(2) {
			pg.addStep(pg.faultsEnd, "restart "+serverName(n))
		}
	}
}
