package fuzz

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// A messageFlow is the set of in-flight messages of one kind from one server. The adversary selects
// messages by kind and link, never by number, so that a line keeps its meaning when shrinking
// removes earlier lines.
type messageFlow struct {
	kind   string
	from   int
	to     nodeSet
	hidden nodeSet // receivers from which one of the messages is withheld
	count  int
}

// flows returns the messages in flight between servers, grouped by kind and sender. The group with
// the oldest message comes first.
func (a *adversary) flows() []messageFlow {
	all := a.inFlight[:0]
	var index [32][MaxAdversaryNodes]uint8 // by kind and sender: the position in all, plus 1
	a.run.World.Flights(func(_ int, f *sim.Flight) bool {
		m := &f.Message
		if int(max(m.From, m.To)) >= a.plan.serverCount() {
			return true
		}
		at := &index[m.Kind][m.From]
		if *at == 0 {
			all = append(all, messageFlow{kind: a.run.Log.Kinds[m.Kind], from: int(m.From)})
			*at = uint8(len(all))
		}
		x := &all[*at-1]
		x.to, x.count = x.to.with(int(m.To)), x.count+1
		if a.hidesBallots && a.deposesLeader(x.kind, m) ||
			a.hiddenFrom.has(int(m.To)) && m.N >= a.hiddenBallot ||
			slices.Contains(a.mutedKinds, x.kind) {
			x.hidden = x.hidden.with(int(m.To))
		}
		return true
	})
	a.inFlight = all
	return all
}

// deposesLeader reports whether m would make a leader aware of a higher ballot. A follower's
// heartbeat does not count, because the leader learns from it only that there are chosen slots to
// fetch.
func (a *adversary) deposesLeader(kind string, m *sim.Message) bool {
	to := a.node(int(m.To))
	return to.role == Leader && (kind == "nack" ||
		m.N > to.ballot && (kind != "beat" || m.N <= a.node(int(m.From)).ballot))
}

// openReceivers returns the receivers to which the messages of f may be delivered now.
func (a *adversary) openReceivers(f *messageFlow) nodeSet {
	return f.to &^ f.hidden &^ a.held[f.from] & a.upServers()
}

func (a *adversary) upServers() (set nodeSet) {
	for n := range a.plan.serverCount() {
		if !a.node(n).down {
			set = set.with(n)
		}
	}
	return set
}

// pickFrom returns a random server from set, which must not be empty.
func (a *adversary) pickFrom(set nodeSet) int {
	for {
		if n := a.below(a.plan.serverCount()); set.has(n) {
			return n
		}
	}
}

// deliverOne picks a link and a message kind, and delivers the oldest such message or all of them.
func (a *adversary) deliverOne() {
	all := slices.DeleteFunc(a.flows(), func(f messageFlow) bool {
		return a.openReceivers(&f) == 0
	})
	if len(all) == 0 {
		return
	}
	// prefer newer messages, which cause more activity
	f := all[max(a.below(len(all)), a.below(len(all)))]
	to := a.pickFrom(a.openReceivers(&f))
	if a.oneIn(12) {
		// The duplicate is queued after newer messages, so it also reorders them.
		a.move("duplicate", f.kind, name(f.from), "->", name(to))
	}
	a.move(pick(&a.random, "deliver", "deliver all"), f.kind, name(f.from), "->", name(to))
	a.afterInput(to)
}

// loseOne picks a link and a message kind, and drops the oldest such message or all of them.
func (a *adversary) loseOne() {
	if all := a.flows(); len(all) > 0 {
		f := pick(&a.random, all...)
		verb := pick(&a.random, "lose", "lose all")
		a.move(verb, f.kind, name(f.from), "->", name(a.pickFrom(f.to)))
	}
}

// loseBacklog drops the messages of one kind from one server if too many are in flight, so that
// they do not pile up.
func (a *adversary) loseBacklog() {
	for _, f := range a.flows() {
		if f.count > 4*f.to.len() {
			a.move("lose all", f.kind, name(f.from), "->", "*")
		}
	}
}

// deliverRounds lets the servers in set exchange messages for up to hops rounds of delivery.
func (a *adversary) deliverRounds(set nodeSet, hops int) {
	for moved := true; moved && hops >= 0; hops-- {
		for n := range a.plan.serverCount() {
			if set.has(n) {
				a.finishLocalWork(n)
			}
		}
		moved = false
		flows := a.flows()
		if a.reorders {
			shuffle(&a.random, flows)
		}
		for _, f := range flows {
			if to := a.openReceivers(&f) & set; to != 0 && set.has(f.from) && hops > 0 {
				a.move("deliver all", f.kind, name(f.from), "->", to.String())
				moved = true
			}
		}
	}
}

// afterInput is called after server n has received an input. At random, it either lets the server
// act on the input now, or leaves the input to be batched with later ones.
func (a *adversary) afterInput(n int) {
	if a.below(100) >= a.batchPercent {
		a.fireTimer(n, "batch")
	}
}

// finishLocalWork lets server n do all work that needs no further message: it processes its pending
// input, syncs its disk and applies chosen commands.
func (a *adversary) finishLocalWork(n int) {
	for range 4 {
		a.fireTimer(n, "batch")
		if a.run.World.Writing(sim.Node(n)) && !a.stalled.has(n) {
			a.move("sync", name(n))
		} else if !a.fireTimer(n, "apply") {
			return
		}
	}
}

// fireTimer fires a timer of server n, and reports whether it was set.
func (a *adversary) fireTimer(n int, timer string) bool {
	t := slices.Index(a.run.Protocol.Timers, timer)
	set := t >= 0 && a.run.World.Running(sim.Node(n), t)
	if set {
		a.move("timeout", name(n), timer)
	}
	return set
}

// holdRandomLinks randomly chooses which links hold back their messages. Held messages are not
// lost, and may arrive later.
func (a *adversary) holdRandomLinks() {
	shape := a.below(4)
	a.partition(nodeSet(a.next()))
	a.hidesBallots = !a.oneIn(8)
	for n := range a.held {
		switch shape {
		case 0:
			a.held[n] = nodeSet(a.next())
		case 1:
			a.held[n] = 0
		case 2:
			// Let messages through on about a quarter of the partition's links.
			half := a.next()
			a.held[n] &^= nodeSet(half & a.next())
		}
	}
}

// partition holds back the messages between side and the other servers.
func (a *adversary) partition(side nodeSet) {
	for n := range a.held {
		if a.held[n] = side; side.has(n) {
			a.held[n] = ^side
		}
	}
}
