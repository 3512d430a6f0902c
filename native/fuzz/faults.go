package fuzz

import (
	"slices"
	"strings"
)

// A fault generates one fault that starts at the given time. It adds the steps that cause the fault
// and, usually, the steps that end it.
type fault func(w *generator, at Millis)

// faultGenerators lists the faults from which each seed picks a few. Changing their order changes
// the plan of every seed.
var faultGenerators = []fault{(*generator).addCrash, (*generator).powerCut,
	(*generator).crashAtMessage,
	(*generator).addPause, (*generator).addPartition, (*generator).addIsolation,
	(*generator).addOneWayCut,
	(*generator).addElection, (*generator).addMessageLoss, (*generator).addMessageHold,
	(*generator).addDelay,
	(*generator).addCorruption, (*generator).crashKeepingWrites, (*generator).crashAtRecord,
	(*generator).slowDisk, (*generator).addDiskDamage, (*generator).addClockFault,
	(*generator).addPartialNetwork, (*generator).addWipe}

// addFaults picks the kinds of faults for this seed, and schedules them at random intervals.
func (w *generator) addFaults() {
	mine := slices.Clone(faultGenerators)
	shuffle(&w.random, mine)
	mine = mine[:w.within(1, 6)]
	if w.changesMembers {
		mine = append(mine, (*generator).addMemberChange, (*generator).addMemberChange)
	}
	gap := int(w.timeout) * pick(&w.random, 1, 2, 4) / 2
	for at := Millis(w.below(2 * gap)); at < w.faultsEnd; at += Millis(w.within(1, 2*gap)) {
		mine[w.below(len(mine))](w, at)
	}
}

// faultDuration picks the duration of a fault: usually up to three election timeouts, sometimes
// much longer.
func (w *generator) faultDuration() Millis {
	if w.oneIn(8) {
		return w.timeout * Millis(w.within(4, 12))
	}
	return 1 + Millis(w.below(3*int(w.timeout)))
}

// victim picks the server for a fault. It often reuses the previous victim, so that faults overlap.
func (w *generator) victim() int {
	if w.oneIn(3) {
		w.lastVictim = w.server()
	}
	return w.lastVictim
}

func (w *generator) crash(at Millis, n int) {
	w.try(at, "crash "+server(n))
	back := at + w.faultDuration()
	if w.oneIn(3) {
		back = at + Millis(w.below(3)) // at once
	}
	if w.down[n] = back >= w.faultsEnd; !w.down[n] {
		w.step(back, "restart "+server(n))
	}
}

func (w *generator) addCrash(at Millis) { w.crash(at, w.victim()) }

// powerCut crashes several servers at once, perhaps all of them.
func (w *generator) powerCut(at Millis) {
	for n := 1; n <= w.plan.serverCount(); n++ {
		if !w.oneIn(3) {
			w.crash(at, n)
		}
	}
}

// messageKinds are the message kinds that faults can target, as the scenario language names them.
var messageKinds = []string{"prepare", "promise", "accept", "accepted", "chosen", "beat", "nack"}

// mayStayDown reports whether a fault may leave server n permanently down or unable to vote. That
// is allowed for only a minority of servers. It is not allowed at all if the membership changes, if
// clients always retry at the same server, or if the witness forgets votes.
func (w *generator) mayStayDown(n int) bool {
	others := 0
	for i, down := range w.mayBeDown {
		if down && i != n {
			others++
		}
	}
	return !w.stickyClients && !w.changesMembers && !w.witnessDropsVotes && n <= w.plan.Servers &&
		others < w.plan.faultTolerance()
}

// crashAt schedules a crash that waits for the given moment, such as " before sending accept". The
// moment may come after all other faults have ended, or never.
func (w *generator) crashAt(at Millis, moment string) {
	n := w.victim()
	if !w.mayStayDown(n) {
		w.crash(at, n)
		return
	}
	w.mayBeDown[n] = true
	w.try(at, "crash "+server(n)+moment)
	w.step(at+w.faultDuration(), "restart "+server(n))
}

// crashAtMessage crashes a server just before or after it sends a message of some kind.
func (w *generator) crashAtMessage(at Millis) {
	moment := pick(&w.random, " before", " after") + " sending "
	w.crashAt(at, moment+messageKinds[w.below(len(messageKinds))])
}

func (w *generator) addPause(at Millis) {
	n := server(w.victim())
	w.try(at, "pause "+n)
	w.try(at+w.faultDuration(), "resume "+n)
}

// addPartition partitions the servers, and sometimes the clients, into two or three groups.
func (w *generator) addPartition(at Millis) {
	groups := make([][]string, pick(&w.random, 2, 2, 2, 3))
	for n := 1; n <= w.plan.serverCount(); n++ {
		g := w.below(len(groups))
		groups[g] = append(groups[g], server(n))
	}
	if w.oneIn(2) {
		for _, c := range w.plan.Clients {
			g := w.below(len(groups))
			groups[g] = append(groups[g], client(c))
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
	w.step(at, "partition "+strings.Join(sides, " | "))
	if !w.oneIn(4) {
		w.step(at+w.faultDuration(), "heal")
	}
}

// addIsolation cuts one server off from all others, either in both directions or in only one
// (B-52).
func (w *generator) addIsolation(at Millis) {
	n := w.victim()
	others := w.otherServers(n)
	me := server(n)
	back := at + w.faultDuration()
	hears, heard := true, true
	switch w.below(3) {
	case 0:
		hears = false
	case 1:
		heard = false
	}
	if hears {
		w.try(at, "cut "+others+" -> "+me)
		w.try(back, "mend "+others+" -> "+me)
	}
	if heard {
		w.try(at, "cut "+me+" -> "+others)
		w.try(back, "mend "+me+" -> "+others)
	}
}

func (w *generator) otherServers(n int) string {
	var others []string
	for i := 1; i <= w.plan.serverCount(); i++ {
		if i != n {
			others = append(others, server(i))
		}
	}
	return strings.Join(others, " ")
}

func (w *generator) addOneWayCut(at Millis) {
	a, b := w.server(), w.server()
	if a == b {
		return
	}
	link := server(a) + " -> " + server(b)
	w.try(at, "cut "+link)
	w.try(at+w.faultDuration(), "mend "+link)
}

// addPartialNetwork gives the network a shape in which not every server reaches every other one
// (B-51, B-52).
func (w *generator) addPartialNetwork(at Millis) {
	order := make([]string, w.plan.serverCount())
	for i := range order {
		order[i] = server(i + 1)
	}
	shuffle(&w.random, order)
	w.step(at, "topology "+pick(&w.random, "chained", "hub", "constrained", "ring", "deaf", "mute")+
		" "+strings.Join(order, " "))
	w.step(at+w.faultDuration(), "heal")
}

// addElection makes a server start an election, even if another server is the leader.
func (w *generator) addElection(at Millis) { w.try(at, server(w.victim())+" leads") }

// messageSelector generates a message selector: a kind, a sender and a receiver.
func (w *generator) messageSelector() string {
	return messageKinds[w.below(len(messageKinds))] + " " + server(w.victim()) + " -> " +
		pick(&w.random, "*", server(w.server()))
}

func (w *generator) addMessageLoss(at Millis) {
	w.try(at, "lose every "+w.messageSelector()+" until "+(at+w.faultDuration()).String())
}

// addMessageHold holds back messages of one kind, so that they arrive after newer messages or after
// restarts.
func (w *generator) addMessageHold(at Millis) {
	w.try(at, "hold every "+w.messageSelector()+" until "+(at+w.faultDuration()).String())
}

func (w *generator) addDelay(at Millis) {
	w.try(at, "delay "+w.messageSelector()+" by "+w.faultDuration().String())
}

func (w *generator) addCorruption(at Millis) { w.try(at, "corrupt "+w.messageSelector()) }
