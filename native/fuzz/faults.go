package fuzz

import (
	"slices"
	"strings"
)

// A faultGenerator generates one fault that starts at the given time. It adds the steps that cause
// the fault and, usually, the steps that end it.
type faultGenerator func(w *planGenerator, at Millis)

// faultGenerators lists the faults from which each seed picks a few. Changing their order changes
// the plan of every seed.
var faultGenerators = []faultGenerator{
	(*planGenerator).addCrash,
	(*planGenerator).addPowerCut,
	(*planGenerator).addCrashAroundSend,
	(*planGenerator).addPause,
	(*planGenerator).addPartition,
	(*planGenerator).addIsolation,
	(*planGenerator).addOneWayCut,
	(*planGenerator).addElection,
	(*planGenerator).addMessageLoss,
	(*planGenerator).addMessageHold,
	(*planGenerator).addMessageDelay,
	(*planGenerator).addMessageCorruption,
	(*planGenerator).crashKeepingUnsyncedWrites,
	(*planGenerator).addCrashAtDiskWrite,
	(*planGenerator).addSlowDisk,
	(*planGenerator).addDiskDamage,
	(*planGenerator).addClockFault,
	(*planGenerator).addPartialConnectivity,
	(*planGenerator).addWipe,
}

// addFaults picks the kinds of faults for this seed, and schedules them at random intervals.
func (pg *planGenerator) addFaults() {
	mine := slices.Clone(faultGenerators)
	shuffle(&pg.prng, mine)
	mine = mine[:pg.between(1, 6)]
	if pg.changesMembers {
		mine = append(mine, (*planGenerator).addMemberChange, (*planGenerator).addMemberChange)
	}
	gap := int(pg.electionTimeout) * pick(&pg.prng, 1, 2, 4) / 2
	for at := Millis(pg.intN(2 * gap)); at < pg.faultsEnd; at += Millis(pg.between(1, 2*gap)) {
		mine[pg.intN(len(mine))](pg, at)
	}
}

// faultDuration picks the duration of a fault: usually up to three election timeouts, sometimes
// much longer.
func (pg *planGenerator) faultDuration() Millis {
	if pg.oneIn(8) {
		return pg.electionTimeout * Millis(pg.between(4, 12))
	}
	return 1 + Millis(pg.intN(3*int(pg.electionTimeout)))
}

// pickFaultTarget picks the server for a fault. It often reuses the previous victim, so that faults
// overlap.
func (pg *planGenerator) pickFaultTarget() int {
	if pg.oneIn(3) {
		pg.lastFaultTarget = pg.randomServer()
	}
	return pg.lastFaultTarget
}

func (pg *planGenerator) crashServer(at Millis, n int) {
	pg.addOptionalStep(at, "crash "+serverName(n))
	back := at + pg.faultDuration()
	if pg.oneIn(3) {
		back = at + Millis(pg.intN(3)) // at once
	}
	pg.serverDown[n] = back >= pg.faultsEnd
	if !pg.serverDown[n] {
		pg.addStep(back, "restart "+serverName(n))
	}
}

func (pg *planGenerator) addCrash(at Millis) { pg.crashServer(at, pg.pickFaultTarget()) }

// addPowerCut crashes several servers at once, perhaps all of them.
func (pg *planGenerator) addPowerCut(at Millis) {
	for n := 1; n <= pg.plan.serverCount(); n++ {
		if !pg.oneIn(3) {
			pg.crashServer(at, n)
		}
	}
}

// messageKinds are the message kinds that faults can target, as the scenario language names them.
var messageKinds = []string{"prepare", "promise", "accept", "accepted", "chosen", "beat", "nack"}

// canLeaveServerDown reports whether a fault may leave server n permanently down or unable to vote.
// That is allowed for only a minority of servers. It is not allowed at all if the membership
// changes, if clients always retry at the same server, or if the witness forgets votes.
func (pg *planGenerator) canLeaveServerDown(n int) bool {
	others := 0
	for i, down := range pg.serverMayStayDown {
		if down && i != n {
			others++
		}
	}
	return !pg.stickyClients && !pg.changesMembers && !pg.witnessDropsVotes &&
		n <= pg.plan.Servers && others < pg.plan.faultTolerance()
}

// addTriggeredCrash schedules a crash that waits for the given moment, such as " before sending
// accept". The moment may come after all other faults have ended, or never.
func (pg *planGenerator) addTriggeredCrash(at Millis, moment string) {
	n := pg.pickFaultTarget()
	if !pg.canLeaveServerDown(n) {
		pg.crashServer(at, n)
		return
	}
	pg.serverMayStayDown[n] = true
	pg.addOptionalStep(at, "crash "+serverName(n)+moment)
	pg.addStep(at+pg.faultDuration(), "restart "+serverName(n))
}

// addCrashAroundSend crashes a server just before or after it sends a message of some kind.
func (pg *planGenerator) addCrashAroundSend(at Millis) {
	moment := pick(&pg.prng, " before", " after") + " sending "
	pg.addTriggeredCrash(at, moment+messageKinds[pg.intN(len(messageKinds))])
}

func (pg *planGenerator) addPause(at Millis) {
	n := serverName(pg.pickFaultTarget())
	pg.addOptionalStep(at, "pause "+n)
	pg.addOptionalStep(at+pg.faultDuration(), "resume "+n)
}

// addPartition partitions the servers, and sometimes the clients, into two or three groups.
func (pg *planGenerator) addPartition(at Millis) {
	groups := make([][]string, pick(&pg.prng, 2, 2, 2, 3))
	for n := 1; n <= pg.plan.serverCount(); n++ {
		g := pg.intN(len(groups))
		groups[g] = append(groups[g], serverName(n))
	}
	if pg.oneIn(2) {
		for _, c := range pg.plan.Clients {
			g := pg.intN(len(groups))
			groups[g] = append(groups[g], clientName(c))
		}
	}
	groups = slices.DeleteFunc(groups, func(g []string) bool { return len(g) == 0 })
	if len(groups) < 2 {
		return
	}
	var sides []string
	for _, g := range groups {
		sides = append(sides, strings.Join(g, " "))
	}
	pg.addStep(at, "partition "+strings.Join(sides, " | "))
	if !pg.oneIn(4) {
		pg.addStep(at+pg.faultDuration(), "heal")
	}
}

// addIsolation cuts one server off from all others, either in both directions or in only one
// (B-52).
func (pg *planGenerator) addIsolation(at Millis) {
	n := pg.pickFaultTarget()
	others := pg.otherServers(n)
	me := serverName(n)
	back := at + pg.faultDuration()
	hears := true
	heard := true
	switch pg.intN(3) {
	case 0:
		hears = false
	case 1:
		heard = false
	}
	if hears {
		pg.addOptionalStep(at, "cut "+others+" -> "+me)
		pg.addOptionalStep(back, "mend "+others+" -> "+me)
	}
	if heard {
		pg.addOptionalStep(at, "cut "+me+" -> "+others)
		pg.addOptionalStep(back, "mend "+me+" -> "+others)
	}
}

func (pg *planGenerator) otherServers(n int) string {
	var others []string
	for i := 1; i <= pg.plan.serverCount(); i++ {
		if i != n {
			others = append(others, serverName(i))
		}
	}
	return strings.Join(others, " ")
}

func (pg *planGenerator) addOneWayCut(at Millis) {
	a, b := pg.randomServer(), pg.randomServer()
	if a == b {
		return
	}
	link := serverName(a) + " -> " + serverName(b)
	pg.addOptionalStep(at, "cut "+link)
	pg.addOptionalStep(at+pg.faultDuration(), "mend "+link)
}

// addPartialConnectivity gives the network a shape in which not every server reaches every other
// one (B-51, B-52).
func (pg *planGenerator) addPartialConnectivity(at Millis) {
	order := make([]string, pg.plan.serverCount())
	for i := range order {
		order[i] = serverName(i + 1)
	}
	shuffle(&pg.prng, order)
	pg.addStep(at,
		"topology "+pick(&pg.prng, "chained", "hub", "constrained", "ring", "deaf", "mute")+
			" "+strings.Join(order, " "))
	pg.addStep(at+pg.faultDuration(), "heal")
}

// addElection makes a server start an election, even if another server is the leader.
func (pg *planGenerator) addElection(at Millis) {
	pg.addOptionalStep(at, serverName(pg.pickFaultTarget())+" leads")
}

// messageSelector generates a message selector: a kind, a sender and a receiver.
func (pg *planGenerator) messageSelector() string {
	return messageKinds[pg.intN(len(messageKinds))] + " " + serverName(pg.pickFaultTarget()) +
		" -> " + pick(&pg.prng, "*", serverName(pg.randomServer()))
}

func (pg *planGenerator) addMessageLoss(at Millis) {
	pg.addOptionalStep(at,
		"lose every "+pg.messageSelector()+" until "+(at+pg.faultDuration()).String())
}

// addMessageHold holds back messages of one kind, so that they arrive after newer messages or after
// restarts.
func (pg *planGenerator) addMessageHold(at Millis) {
	pg.addOptionalStep(at,
		"hold every "+pg.messageSelector()+" until "+(at+pg.faultDuration()).String())
}

func (pg *planGenerator) addMessageDelay(at Millis) {
	pg.addOptionalStep(at, "delay "+pg.messageSelector()+" by "+pg.faultDuration().String())
}

func (pg *planGenerator) addMessageCorruption(at Millis) {
	pg.addOptionalStep(at, "corrupt "+pg.messageSelector())
}
