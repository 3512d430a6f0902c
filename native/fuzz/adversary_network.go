package fuzz

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// An inFlightMessageGroup is the set of in-flight messages of one kind from one server. The
// adversary selects messages by kind and link, never by number, so that a line keeps its meaning
// when shrinking removes earlier lines.
type inFlightMessageGroup struct {
	kind         string
	sender       int
	receivers    nodeSet
	withheldFrom nodeSet // receivers from which one of the messages is withheld
	count        int
}

// inFlightByKindAndSender returns the messages in flight between servers, grouped by kind and
// sender. The group with the oldest message comes first.
func (a *adversary) inFlightByKindAndSender() []inFlightMessageGroup {
	all := a.inFlightBuf[:0]
	var index [32][MaxAdversaryNodes]uint8 // by kind and sender: the position in all, plus 1
	a.simulation.World.Flights(func(_ int, f *sim.Flight) bool {
		m := &f.Message
		if int(max(m.From, m.To)) >= a.plan.serverCount() {
			return true
		}

		at := &index[m.Kind][m.From]
		if *at == 0 {
			all = append(all,
				inFlightMessageGroup{kind: a.simulation.Log.Kinds[m.Kind], sender: int(m.From)})
			*at = uint8(len(all))
		}

		x := &all[*at-1]
		x.receivers = x.receivers.with(int(m.To))
		x.count++
		if (a.hidesNewBallots && a.messageWouldDeposeLeader(x.kind, m)) ||
			(a.ballotHiddenFrom.has(int(m.To)) && m.N >= a.hiddenBallot) ||
			(a.holdsReadAcks && x.kind == "readok") ||
			slices.Contains(a.heldMessageKinds, x.kind) {
			x.withheldFrom = x.withheldFrom.with(int(m.To))
		}
		return true
	})

	a.inFlightBuf = all
	return all
}

// messageWouldDeposeLeader reports whether m would make a leader aware of a higher ballot. A
// follower's heartbeat does not count, because the leader learns from it only that there are chosen
// slots to fetch.
func (a *adversary) messageWouldDeposeLeader(kind string, m *sim.Message) bool {
	to := a.observedNodeState(int(m.To))
	return to.role == Leader && (kind == "nack" ||
		(m.N > to.ballot && (kind != "beat" || m.N <= a.observedNodeState(int(m.From)).ballot)))
}

// reachableReceivers returns the receivers to which the messages of f may be delivered now.
func (a *adversary) reachableReceivers(f *inFlightMessageGroup) nodeSet {
	return f.receivers &^ f.withheldFrom &^ a.heldLinks[f.sender] & a.upServers()
}

func (a *adversary) upServers() (set nodeSet) {
	for n := range a.plan.serverCount() {
		if !a.observedNodeState(n).down {
			set = set.with(n)
		}
	}
	return set
}

// pickServer returns a random server from set, which must not be empty.
func (a *adversary) pickServer(set nodeSet) int {
	for {
		if n := a.intN(a.plan.serverCount()); set.has(n) {
			return n
		}
	}
}

// deliverMessagesOnRandomLink picks a link and a message kind, and delivers the oldest such message
// or all of them.
func (a *adversary) deliverMessagesOnRandomLink() {
	all := slices.DeleteFunc(a.inFlightByKindAndSender(), func(f inFlightMessageGroup) bool {
		return a.reachableReceivers(&f) == 0
	})
	if len(all) == 0 {
		return
	}
	// prefer newer messages, which cause more activity
	f := all[max(a.intN(len(all)), a.intN(len(all)))]
	to := a.pickServer(a.reachableReceivers(&f))
	if a.oneIn(12) {
		// The duplicate is queued after newer messages, so it also reorders them.
		a.takeStep("duplicate", f.kind, serverNameByIndex(f.sender), "->", serverNameByIndex(to))
	}
	a.takeStep(pick(&a.prng, "deliver", "deliver all"), f.kind, serverNameByIndex(f.sender), "->",
		serverNameByIndex(to))
	a.maybeFlushBatch(to)
}

// loseMessagesOnRandomLink picks a link and a message kind, and drops the oldest such message or
// all of them.
func (a *adversary) loseMessagesOnRandomLink() {
	if all := a.inFlightByKindAndSender(); len(all) > 0 {
		f := pick(&a.prng, all...)
		verb := pick(&a.prng, "lose", "lose all")
		a.takeStep(verb, f.kind, serverNameByIndex(f.sender), "->",
			serverNameByIndex(a.pickServer(f.receivers)))
	}
}

// dropMessageBacklog drops the messages of one kind from one server if too many are in flight, so
// that they do not pile up.
func (a *adversary) dropMessageBacklog() {
	for _, f := range a.inFlightByKindAndSender() {
		if f.count > 4*f.receivers.len() {
			a.takeStep("lose all", f.kind, serverNameByIndex(f.sender), "->", "*")
		}
	}
}

// exchangeMessagesAmong lets the servers in set exchange messages for up to hops rounds of
// delivery.
func (a *adversary) exchangeMessagesAmong(set nodeSet, hops int) {
	for moved := true; moved && hops >= 0; hops-- {
		for n := range a.plan.serverCount() {
			if set.has(n) {
				a.runServerUntilIdle(n)
			}
		}
		moved = false
		flows := a.inFlightByKindAndSender()
		if a.reordersMessages {
			shuffle(&a.prng, flows)
		}
		for _, f := range flows {
			if to := a.reachableReceivers(&f) & set; to != 0 && set.has(f.sender) && hops > 0 {
				a.takeStep("deliver all", f.kind, serverNameByIndex(f.sender), "->", to.String())
				moved = true
			}
		}
	}
}

// maybeFlushBatch is called after server n has received an input. At random, it either lets the
// server act on the input now, or leaves the input to be batched with later ones.
func (a *adversary) maybeFlushBatch(n int) {
	if a.intN(100) >= a.batchPercent {
		a.fireTimer(n, "batch")
	}
}

// runServerUntilIdle lets server n do all work that needs no further message: it processes its
// pending input, syncs its disk and applies chosen commands.
func (a *adversary) runServerUntilIdle(n int) {
	for range 4 {
		// One batch can start another, because a disk without a delay reports its write at once.
		hadBatch := a.fireTimer(n, "batch")
		if a.simulation.World.Writing(sim.Node(n)) && !a.stalledDisks.has(n) {
			a.takeStep("sync", serverNameByIndex(n))
		} else if !a.fireTimer(n, "apply") && !hadBatch {
			return
		}
	}
}

// fireTimer fires a timer of server n, and reports whether it was set.
func (a *adversary) fireTimer(n int, timer string) bool {
	t := slices.Index(a.simulation.Protocol.Timers, timer)
	set := t >= 0 && a.simulation.World.Running(sim.Node(n), t)
	if set {
		a.takeStep("timeout", serverNameByIndex(n), timer)
	}
	return set
}

// delayMessagesOnRandomLinks randomly chooses which links hold back their messages. Held messages
// are not lost, and may arrive later.
func (a *adversary) delayMessagesOnRandomLinks() {
	shape := a.intN(4)
	a.partition(nodeSet(a.next()))
	a.hidesNewBallots = !a.oneIn(8)
	for n := range a.heldLinks {
		switch shape {
		case 0:
			a.heldLinks[n] = nodeSet(a.next())
		case 1:
			a.heldLinks[n] = 0
		case 2:
			// Let messages through on about a quarter of the partition's links.
			half := a.next()
			a.heldLinks[n] &^= nodeSet(half & a.next())
		}
	}
}

// partition holds back the messages between side and the other servers.
func (a *adversary) partition(side nodeSet) {
	for n := range a.heldLinks {
		a.heldLinks[n] = side
		if side.has(n) {
			a.heldLinks[n] = ^side
		}
	}
}
