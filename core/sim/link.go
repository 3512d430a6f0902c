package sim

import "github.com/synodlab/synod/core/trace"

// link is one direction between two nodes.
type link struct {
	delay         Range
	loss          Share
	duplication   Share
	reorder       bool
	cut           bool
	partitioned   bool   // cut by a partition, until Heal or the next partition
	sent          uint64 // number of messages sent on the link
	bitsPerSecond int64  // bandwidth in bits per second; 0 is unlimited
	// busyUntil is the time at which each connection will have transmitted its queued messages.
	busyUntil [numConnections]Micros
	// burst is how many bytes were given to the link since it was last idle.
	burst int
	// tail is the last message in each connection's FIFO order, or -1 if there is none.
	tail [numConnections]int32
}

// down reports whether the link is cut, individually or by a partition.
func (l *link) down() bool { return l.cut || l.partitioned }

func (w *World) link(from, to Node) *link { return &w.links[int(from)*len(w.nodes)+int(to)] }

// SetDelay overrides the delay of the direction from -> to.
func (w *World) SetDelay(from, to Node, delay Range) { w.link(from, to).delay = delay }

// SetLoss overrides the loss of the direction from -> to.
func (w *World) SetLoss(from, to Node, loss Share) { w.link(from, to).loss = loss }

// SetCopies overrides the probability that a message on the link from -> to is duplicated.
func (w *World) SetCopies(from, to Node, copies Share) { w.link(from, to).duplication = copies }

// Calm turns off random loss and duplication on every link. Delays are unchanged.
func (w *World) Calm() {
	for i := range w.links {
		w.links[i].loss, w.links[i].duplication = 0, 0
	}
	w.noteText("calm", trace.NoNode)
}

// SetReorder lets messages overtake each other from -> to.
func (w *World) SetReorder(from, to Node) { w.link(from, to).reorder = true }

// Linked reports whether messages from node from can reach node to.
func (w *World) Linked(from, to Node) bool { return from == to || !w.link(from, to).down() }

// Cut cuts the link from -> to, in that direction only. Messages that are sent or arrive while it
// is cut are lost.
func (w *World) Cut(from, to Node) (refusal string) {
	if from == to {
		return "a node has no link to itself"
	}
	if w.link(from, to).cut {
		return "the link is already cut"
	}
	w.link(from, to).cut = true
	w.noteLink(noteCuts, from, to)
	return ""
}

// Mend restores a link that Cut has cut. It does not affect a partition.
func (w *World) Mend(from, to Node) (refusal string) {
	if from == to || !w.link(from, to).cut {
		return "the link is not cut"
	}
	w.link(from, to).cut = false
	w.noteLink(noteHeals, from, to)
	return ""
}

// Partition cuts every link between nodes of different groups, replacing any previous partition.
// group holds a group number for each node. Nodes in group 0 keep all their links.
func (w *World) Partition(group []int) {
	for a := range w.nodes {
		for b := range w.nodes {
			wall := group[a] != 0 && group[b] != 0 && group[a] != group[b]
			w.setPartitioned(Node(a), Node(b), wall)
		}
	}
}

func (w *World) setPartitioned(a, b Node, wall bool) {
	l := w.link(a, b)
	if l.partitioned == wall {
		return
	}
	was := l.down()
	l.partitioned = wall
	switch {
	case was == l.down():
		// The link was also cut by Cut, so its state does not change and nothing is recorded.
	case wall:
		w.noteLink(noteCuts, a, b)
	default:
		w.noteLink(noteHeals, a, b)
	}
}

// Heal ends the partition and every cut.
func (w *World) Heal() {
	for a := range w.nodes {
		for b := range w.nodes {
			l := w.link(Node(a), Node(b))
			if l.down() {
				// Clear both flags together, so that a link that is both cut and partitioned gets
				// only one trace record.
				l.cut, l.partitioned = false, false
				w.noteLink(noteHeals, Node(a), Node(b))
			}
		}
	}
}
