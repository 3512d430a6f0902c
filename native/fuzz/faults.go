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
func (w *planGenerator) addFaults() {
	mine := slices.Clone(faultGenerators)
	shuffle(&w.prng, mine)
	mine = mine[:w.between(1, 6)]
	if w.changesMembers {
		mine = append(mine, (*planGenerator).addMemberChange, (*planGenerator).addMemberChange)
	}
	gap := int(w.electionTimeout) * pick(&w.prng, 1, 2, 4) / 2
	for at := Millis(w.intN(2 * gap)); at < w.faultsEnd; at += Millis(w.between(1, 2*gap)) {
		mine[w.intN(len(mine))](w, at)
	}
}

// faultDuration picks the duration of a fault: usually up to three election timeouts, sometimes
// much longer.
func (w *planGenerator) faultDuration() Millis {
	if w.oneIn(8) {
		return w.electionTimeout * Millis(w.between(4, 12))
	}
	return 1 + Millis(w.intN(3*int(w.electionTimeout)))
}

// pickFaultTarget picks the server for a fault. It often reuses the previous victim, so that faults
// overlap.
func (w *planGenerator) pickFaultTarget() int {
	if w.oneIn(3) {
		w.lastFaultTarget = w.randomServer()
	}
	return w.lastFaultTarget
}

func (w *planGenerator) crashServer(at Millis, n int) {
	w.addOptionalStep(at, "crash "+serverName(n))
	back := at + w.faultDuration()
	if w.oneIn(3) {
		back = at + Millis(w.intN(3)) // at once
	}
	w.serverDown[n] = back >= w.faultsEnd
	if !w.serverDown[n] {
		w.addStep(back, "restart "+serverName(n))
	}
}

func (w *planGenerator) addCrash(at Millis) { w.crashServer(at, w.pickFaultTarget()) }

// addPowerCut crashes several servers at once, perhaps all of them.
func (w *planGenerator) addPowerCut(at Millis) {
	for n := 1; n <= w.plan.serverCount(); n++ {
		if !w.oneIn(3) {
			w.crashServer(at, n)
		}
	}
}

// messageKinds are the message kinds that faults can target, as the scenario language names them.
var messageKinds = []string{"prepare", "promise", "accept", "accepted", "chosen", "beat", "nack"}

// canLeaveServerDown reports whether a fault may leave server n permanently down or unable to vote.
// That is allowed for only a minority of servers. It is not allowed at all if the membership
// changes, if clients always retry at the same server, or if the witness forgets votes.
func (w *planGenerator) canLeaveServerDown(n int) bool {
	others := 0
	for i, down := range w.serverMayStayDown {
		if down && i != n {
			others++
		}
	}
	return !w.stickyClients && !w.changesMembers && !w.witnessDropsVotes && n <= w.plan.Servers &&
		others < w.plan.faultTolerance()
}

// addTriggeredCrash schedules a crash that waits for the given moment, such as " before sending
// accept". The moment may come after all other faults have ended, or never.
func (w *planGenerator) addTriggeredCrash(at Millis, moment string) {
	n := w.pickFaultTarget()
	if !w.canLeaveServerDown(n) {
		w.crashServer(at, n)
		return
	}
	w.serverMayStayDown[n] = true
	w.addOptionalStep(at, "crash "+serverName(n)+moment)
	w.addStep(at+w.faultDuration(), "restart "+serverName(n))
}

// addCrashAroundSend crashes a server just before or after it sends a message of some kind.
func (w *planGenerator) addCrashAroundSend(at Millis) {
	moment := pick(&w.prng, " before", " after") + " sending "
	w.addTriggeredCrash(at, moment+messageKinds[w.intN(len(messageKinds))])
}

func (w *planGenerator) addPause(at Millis) {
	n := serverName(w.pickFaultTarget())
	w.addOptionalStep(at, "pause "+n)
	w.addOptionalStep(at+w.faultDuration(), "resume "+n)
}

// addPartition partitions the servers, and sometimes the clients, into two or three groups.
func (w *planGenerator) addPartition(at Millis) {
	groups := make([][]string, pick(&w.prng, 2, 2, 2, 3))
	for n := 1; n <= w.plan.serverCount(); n++ {
		g := w.intN(len(groups))
		groups[g] = append(groups[g], serverName(n))
	}
	if w.oneIn(2) {
		for _, c := range w.plan.Clients {
			g := w.intN(len(groups))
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
	w.addStep(at, "partition "+strings.Join(sides, " | "))
	if !w.oneIn(4) {
		w.addStep(at+w.faultDuration(), "heal")
	}
}

// addIsolation cuts one server off from all others, either in both directions or in only one
// (B-52).
func (w *planGenerator) addIsolation(at Millis) {
	n := w.pickFaultTarget()
	others := w.otherServers(n)
	me := serverName(n)
	back := at + w.faultDuration()
	hears, heard := true, true
	switch w.intN(3) {
	case 0:
		hears = false
	case 1:
		heard = false
	}
	if hears {
		w.addOptionalStep(at, "cut "+others+" -> "+me)
		w.addOptionalStep(back, "mend "+others+" -> "+me)
	}
	if heard {
		w.addOptionalStep(at, "cut "+me+" -> "+others)
		w.addOptionalStep(back, "mend "+me+" -> "+others)
	}
}

func (w *planGenerator) otherServers(n int) string {
	var others []string
	for i := 1; i <= w.plan.serverCount(); i++ {
		if i != n {
			others = append(others, serverName(i))
		}
	}
	return strings.Join(others, " ")
}

func (w *planGenerator) addOneWayCut(at Millis) {
	a, b := w.randomServer(), w.randomServer()
	if a == b {
		return
	}
	link := serverName(a) + " -> " + serverName(b)
	w.addOptionalStep(at, "cut "+link)
	w.addOptionalStep(at+w.faultDuration(), "mend "+link)
}

// addPartialConnectivity gives the network a shape in which not every server reaches every other
// one (B-51, B-52).
func (w *planGenerator) addPartialConnectivity(at Millis) {
	order := make([]string, w.plan.serverCount())
	for i := range order {
		order[i] = serverName(i + 1)
	}
	shuffle(&w.prng, order)
	w.addStep(at,
		"topology "+pick(&w.prng, "chained", "hub", "constrained", "ring", "deaf", "mute")+
			" "+strings.Join(order, " "))
	w.addStep(at+w.faultDuration(), "heal")
}

// addElection makes a server start an election, even if another server is the leader.
func (w *planGenerator) addElection(at Millis) {
	w.addOptionalStep(at, serverName(w.pickFaultTarget())+" leads")
}

// messageSelector generates a message selector: a kind, a sender and a receiver.
func (w *planGenerator) messageSelector() string {
	return messageKinds[w.intN(len(messageKinds))] + " " + serverName(w.pickFaultTarget()) +
		" -> " + pick(&w.prng, "*", serverName(w.randomServer()))
}

func (w *planGenerator) addMessageLoss(at Millis) {
	w.addOptionalStep(at,
		"lose every "+w.messageSelector()+" until "+(at+w.faultDuration()).String())
}

// addMessageHold holds back messages of one kind, so that they arrive after newer messages or after
// restarts.
func (w *planGenerator) addMessageHold(at Millis) {
	w.addOptionalStep(at,
		"hold every "+w.messageSelector()+" until "+(at+w.faultDuration()).String())
}

func (w *planGenerator) addMessageDelay(at Millis) {
	w.addOptionalStep(at, "delay "+w.messageSelector()+" by "+w.faultDuration().String())
}

func (w *planGenerator) addMessageCorruption(at Millis) {
	w.addOptionalStep(at, "corrupt "+w.messageSelector())
}
