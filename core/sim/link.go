package sim

import "github.com/synodlab/synod/core/trace"

// networkLink is one direction between two nodes.
type networkLink struct {
	delay            Range
	lossRate         Share
	duplicationRate  Share
	allowsReordering bool
	isCut            bool
	partitioned      bool   // cut by a partition, until Heal or the next partition
	sentCount        uint64 // number of messages sent on the link
	bitsPerSecond    int64  // bandwidth in bits per second; 0 is unlimited
	// busyUntil is the time at which each connection will have transmitted its queued messages.
	busyUntil [numConnectionKinds]Micros
	// bytesSinceIdle is how many bytes were given to the link since it was last idle.
	bytesSinceIdle int
	// lastInFlight is the last message in each connection's FIFO order, or -1 if there is none.
	lastInFlight [numConnectionKinds]int32
}

// isDown reports whether the link is cut, individually or by a partition.
func (l *networkLink) isDown() bool { return l.isCut || l.partitioned }

func (w *World) link(from, to Node) *networkLink { return &w.links[int(from)*len(w.nodes)+int(to)] }

// SetDelay overrides the delay of the direction from -> to.
func (w *World) SetDelay(from, to Node, delay Range) { w.link(from, to).delay = delay }

// SetLoss overrides the loss of the direction from -> to.
func (w *World) SetLoss(from, to Node, loss Share) { w.link(from, to).lossRate = loss }

// SetCopies overrides the probability that a message on the link from -> to is duplicated.
func (w *World) SetCopies(from, to Node, copies Share) { w.link(from, to).duplicationRate = copies }

// Calm turns off random loss and duplication on every link. Delays are unchanged.
func (w *World) Calm() {
	for i := range w.links {
		w.links[i].lossRate = 0
		w.links[i].duplicationRate = 0
	}
	r := trace.New(trace.Note, trace.NoNode)
	r.Note = w.Log.Names.Of("calm")
	w.addTraceRecord(r)
}

// SetReorder lets messages overtake each other from -> to.
func (w *World) SetReorder(from, to Node) { w.link(from, to).allowsReordering = true }

// Linked reports whether messages from node from can reach node to.
func (w *World) Linked(from, to Node) bool { return from == to || !w.link(from, to).isDown() }

// Cut cuts the link from -> to, in that direction only. Messages that are sent or arrive while it
// is cut are lost.
func (w *World) Cut(from, to Node) (refusal string) {
	if from == to {
		return "a node has no link to itself"
	}
	if w.link(from, to).isCut {
		return "the link is already cut"
	}
	w.link(from, to).isCut = true
	w.annotateLinkInTrace(traceNoteLinkCut, from, to)
	return ""
}

// Mend restores a link that Cut has cut. It does not affect a partition.
func (w *World) Mend(from, to Node) (refusal string) {
	if from == to || !w.link(from, to).isCut {
		return "the link is not cut"
	}
	w.link(from, to).isCut = false
	w.annotateLinkInTrace(traceNoteLinkHealed, from, to)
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
	was := l.isDown()
	l.partitioned = wall
	switch {
	case was == l.isDown():
		// The link was also cut by Cut, so its state does not change and nothing is recorded.
	case wall:
		w.annotateLinkInTrace(traceNoteLinkCut, a, b)
	default:
		w.annotateLinkInTrace(traceNoteLinkHealed, a, b)
	}
}

// Heal ends the partition and every cut.
func (w *World) Heal() {
	for a := range w.nodes {
		for b := range w.nodes {
			l := w.link(Node(a), Node(b))
			if l.isDown() {
				// Clear both flags together, so that a link that is both cut and partitioned gets
				// only one trace record.
				l.isCut = false
				l.partitioned = false
				w.annotateLinkInTrace(traceNoteLinkHealed, Node(a), Node(b))
			}
		}
	}
}
