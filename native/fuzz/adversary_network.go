package fuzz

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// A flow is the messages of one kind that are in flight from one server. The adversary moves
// messages by kind and link, never by number: such a line keeps its meaning when shrinking removes
// the lines before it.
type flow struct {
	kind   string
	from   int
	to     nodeSet
	hidden nodeSet // receivers that would be deposed by one of the messages
	count  int
}

// flows returns the messages in flight between servers, oldest flow first.
func (a *adversary) flows() []flow {
	all := a.inFlight[:0]
	var index [32][MaxAdversaryNodes]uint8 // by kind and sender: the position in all, plus 1
	a.run.World.Flights(func(_ int, f *sim.Flight) bool {
		m := &f.Message
		if int(max(m.From, m.To)) >= a.plan.all() {
			return true
		}
		at := &index[m.Kind][m.From]
		if *at == 0 {
			all = append(all, flow{kind: a.run.Log.Kinds[m.Kind], from: int(m.From)})
			*at = uint8(len(all))
		}
		x := &all[*at-1]
		x.to, x.count = x.to.with(int(m.To)), x.count+1
		if a.hides && a.deposes(x.kind, m) {
			x.hidden = x.hidden.with(int(m.To))
		}
		return true
	})
	a.inFlight = all
	return all
}

// deposes reports whether m would tell a leader of a higher ballot. A follower's heartbeat does
// not: from that, a leader learns only that there is something to fetch.
func (a *adversary) deposes(kind string, m *sim.Message) bool {
	to := a.node(int(m.To))
	return to.role == Leader && (kind == "nack" ||
		m.N > to.ballot && (kind != "beat" || m.N <= a.node(int(m.From)).ballot))
}

// open returns the receivers to which the messages of f may be delivered now.
func (a *adversary) open(f *flow) nodeSet {
	return f.to &^ f.hidden &^ a.held[f.from] & a.up()
}

func (a *adversary) up() (set nodeSet) {
	for n := range a.plan.all() {
		if !a.node(n).down {
			set = set.with(n)
		}
	}
	return set
}

// member returns one of the servers in set, which is not empty.
func (a *adversary) member(set nodeSet) int {
	for {
		if n := a.below(a.plan.all()); set.has(n) {
			return n
		}
	}
}

// deliverOne delivers the oldest message on one link, or all of that kind.
func (a *adversary) deliverOne() {
	all := slices.DeleteFunc(a.flows(), func(f flow) bool { return a.open(&f) == 0 })
	if len(all) == 0 {
		return
	}
	f := all[max(a.below(len(all)), a.below(len(all)))] // young flows lead to more
	to := a.member(a.open(&f))
	if a.oneIn(12) {
		// The copy goes behind the younger messages, so it also changes their order.
		a.move("duplicate", f.kind, name(f.from), "->", name(to))
	}
	a.move(pick(&a.random, "deliver", "deliver all"), f.kind, name(f.from), "->", name(to))
	a.touch(to)
}

// loseOne loses the oldest message on one link, or all of that kind.
func (a *adversary) loseOne() {
	if all := a.flows(); len(all) > 0 {
		f := pick(&a.random, all...)
		verb := pick(&a.random, "lose", "lose all")
		a.move(verb, f.kind, name(f.from), "->", name(a.member(f.to)))
	}
}

// loseBacklog keeps messages that are held from piling up.
func (a *adversary) loseBacklog() {
	for _, f := range a.flows() {
		if f.count > 4*f.to.len() {
			a.move("lose all", f.kind, name(f.from), "->", "*")
		}
	}
}

// settle lets the servers in set exchange messages, so many hops deep.
func (a *adversary) settle(set nodeSet, hops int) {
	for moved := true; moved && hops >= 0; hops-- {
		for n := range a.plan.all() {
			if set.has(n) {
				a.finish(n)
			}
		}
		moved = false
		for _, f := range a.flows() {
			if to := a.open(&f) & set; to != 0 && set.has(f.from) && hops > 0 {
				a.move("deliver all", f.kind, name(f.from), "->", to.String())
				moved = true
			}
		}
	}
}

// touch follows an input at server n. It may leave the input to share a Drain with later ones.
func (a *adversary) touch(n int) {
	if a.below(100) >= a.patience {
		a.fire(n, "batch")
	}
}

// finish lets server n do all that it can without another message.
func (a *adversary) finish(n int) {
	for range 4 {
		a.fire(n, "batch")
		if a.run.World.Writing(sim.Node(n)) && !a.stalled.has(n) {
			a.move("sync", name(n))
		} else if !a.fire(n, "apply") {
			return
		}
	}
}

// fire fires a timer of server n, and reports whether it was set.
func (a *adversary) fire(n int, timer string) bool {
	t := slices.Index(a.run.Protocol.Timers, timer)
	set := t >= 0 && a.run.World.Running(sim.Node(n), t)
	if set {
		a.move("timeout", name(n), timer)
	}
	return set
}

// reshape draws which links hold their messages back. They lose nothing: all may arrive late.
func (a *adversary) reshape() {
	shape := a.below(4)
	a.split(nodeSet(a.next()))
	a.hides = !a.oneIn(8)
	for n := range a.held {
		switch shape {
		case 0:
			a.held[n] = nodeSet(a.next())
		case 1:
			a.held[n] = 0
		case 2:
			// The partition leaks: about a quarter of its links open.
			half := a.next()
			a.held[n] &^= nodeSet(half & a.next())
		}
	}
}

// split holds back the messages between side and the other servers.
func (a *adversary) split(side nodeSet) {
	for n := range a.held {
		if a.held[n] = side; side.has(n) {
			a.held[n] = ^side
		}
	}
}
