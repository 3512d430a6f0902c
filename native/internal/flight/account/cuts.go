package account

import (
	"cmp"
	"maps"
	"slices"

	"github.com/synodlab/synod/native/internal/timeline"
)

// This file describes the silences that no death or pause explains. It names no cause for them,
// because a node that is starved of CPU time is as silent as one behind a broken network.

// A disappearance is a span in which no recording has a message from a node, or any of its events.
type disappearance struct {
	span
	node      uint8
	observers []uint8 // the nodes that have missed it
	isOlder   bool    // it has begun before the recordings
}

// A cut describes the silences between one node and some of its peers.
type cut struct {
	node  uint8
	peers []uint8
	// At least one of these is set.
	isUnheard, isDeaf bool
	silences          []silence
}

// findDisappearances separates the nodes that nobody hears, and that have no recording of their own,
// from the other unexplained silences.
func (h *History) findDisappearances() {
	type key struct {
		node uint8
		from Time
	}
	known := map[key]*disappearance{}

	for _, s := range h.unexplained {
		missedAt := s.from + h.patience
		all := span{
			from: h.lastHeard(s.sender, missedAt),
			to:   h.firstHeard(s.sender, span{missedAt, forever}, anyMessage),
		}
		isStillHeard := all.length() <= h.patience || h.hasIdleListener(s.sender, s.from)
		if isStillHeard || h.coversOnset(s.sender, s.from) {
			h.broken = append(h.broken, s)
			continue
		}

		d := known[key{s.sender, all.from}]
		if d == nil {
			d = &disappearance{span: all, node: s.sender, isOlder: all.from == 0}
			known[key{s.sender, all.from}] = d
			if d.isOlder {
				d.from = s.from
			}
			h.gone = append(h.gone, d)
		}
		if !slices.Contains(d.observers, s.receiver) {
			d.observers = append(d.observers, s.receiver)
		}
	}
}

// hasIdleListener reports whether a node that has heard a peer stays idle after the given time. It
// records no heartbeats then, but it would have woken if it had missed them.
func (h *History) hasIdleListener(peer uint8, at Time) bool {
	after := span{at, at + h.patience}
	return slices.ContainsFunc(h.nodes, func(n *node) bool {
		isIdle := n.covered.includes(after) && len(n.watched.overlapping(after)) == 0 &&
			len(n.absent.overlapping(after)) == 0
		return isIdle && !h.byLink[link{peer, n.Node}].contains(at) &&
			len(n.deliveriesDuring(peer, span{0, at})) > 0
	})
}

func (h *History) silenceFacts() (all []*fact) {
	for _, d := range h.gone {
		all = append(all, h.disappearanceFacts(d)...)
	}
	for _, begun := range divide(h.broken, func(a, b silence) bool { return a.onset == b.onset }) {
		first := slices.MinFunc(begun, func(a, b silence) int { return cmp.Compare(a.from, b.from) })
		for _, c := range groupByNode(begun, h.leaderAt(first.from)) {
			all = append(all, h.cutFact(c))
			all = append(all, h.healingFacts(c)...)
		}
	}
	return all
}

func (h *History) disappearanceFacts(d *disappearance) []*fact {
	onset := h.fault(d.from, disappearances, d.node, "{nodes} {falls|fall} silent")
	onset.until = d.to
	if d.isOlder {
		onset.claims[0].Form = "{nodes} {is|are} already silent"
	}
	// A single observer cannot tell whether it is the one that was cut off.
	if len(d.observers) == 1 && len(h.configAt(d.from).voters) > 2 {
		onset.closing = ", as seen from " + nodeText(d.observers[0])
	}
	all := []*fact{onset}

	// If its recording begins with its next start, that start has a line of its own.
	if d.to != forever && !h.startsDuring(d.node, d.span) {
		all = append(all, h.comeback(d.to, returns, d.node, IsHeardAgain))
	}
	return all
}

func (h *History) startsDuring(id uint8, s span) bool {
	n := h.node(id)
	if n == nil {
		return false
	}
	p := n.processAt(s.to)
	return p != nil && p.beginning != beganEarlier && p.start > s.from
}

// groupByNode describes silences with few cuts. It keeps taking the node that the most silences
// have in common, and prefers the leader in a tie.
func groupByNode(silences []silence, leader uint8) (all []cut) {
	rest := slices.Clone(silences)
	for len(rest) > 0 {
		scores := map[uint8]int{}
		for _, s := range rest {
			scores[s.sender] += 2
			scores[s.receiver] += 2
		}
		if scores[leader] > 0 {
			scores[leader]++
		}
		hub := slices.MaxFunc(slices.Sorted(maps.Keys(scores)), func(a, b uint8) int {
			return cmp.Compare(scores[a], scores[b])
		})

		all = append(all, cutsOf(hub, rest)...)
		rest = slices.DeleteFunc(rest, func(s silence) bool { return s.peerOf(hub) != 0 })
	}
	return all
}

// peerOf returns the other end of a link, or 0 if the node is not one of its ends.
func (l link) peerOf(id uint8) uint8 {
	switch id {
	case l.sender:
		return l.receiver
	case l.receiver:
		return l.sender
	}
	return 0
}

// cutsOf sorts the silences of one node into up to three cuts, by their directions.
func cutsOf(id uint8, silences []silence) (all []cut) {
	byPeer := map[uint8][]silence{}
	for _, s := range silences {
		if peer := s.peerOf(id); peer != 0 {
			byPeer[peer] = append(byPeer[peer], s)
		}
	}

	for _, peer := range slices.Sorted(maps.Keys(byPeer)) {
		isUnheard := slices.ContainsFunc(byPeer[peer], func(s silence) bool { return s.sender == id })
		isDeaf := slices.ContainsFunc(byPeer[peer], func(s silence) bool { return s.receiver == id })
		i := slices.IndexFunc(all, func(c cut) bool {
			return c.isUnheard == isUnheard && c.isDeaf == isDeaf
		})
		if i < 0 {
			i = len(all)
			all = append(all, cut{node: id, isUnheard: isUnheard, isDeaf: isDeaf})
		}
		all[i].peers = append(all[i].peers, peer)
		all[i].silences = append(all[i].silences, byPeer[peer]...)
	}
	return all
}

// ends returns the nodes that are not heard, and those that do not hear them, in a one-way cut.
func (c *cut) ends() (senders, receivers []uint8) {
	if c.isDeaf {
		return c.peers, []uint8{c.node}
	}
	return []uint8{c.node}, c.peers
}

// state describes a cut without the claim that its nodes are running.
func (c *cut) state() Claim {
	if c.isUnheard && c.isDeaf {
		return Claim{Form: "{nodes} has no contact with {peers}", Nodes: []uint8{c.node}, Peers: c.peers}
	}
	senders, receivers := c.ends()
	return Claim{Form: "{nodes} {hears|hear} nothing from {peers}", Nodes: receivers, Peers: senders}
}

func (h *History) cutFact(c cut) *fact {
	var at, until Time
	for _, s := range c.silences {
		at = max(at, s.from)
		until = max(until, s.to)
	}

	f := h.fault(at, cuts, c.node, "{nodes} {keeps|keep} running, but {loses|lose} contact with {peers}")
	f.until = until
	if c.isUnheard && c.isDeaf {
		f.claims[0].Peers = c.peers
		return f
	}

	f.claims[0] = c.state()
	f.isShared = false
	senders, _ := c.ends()
	isUnknown := func(id uint8) bool { return !h.keepsRunning(id, at) }
	if !slices.ContainsFunc(senders, isUnknown) {
		f.claims = append(f.claims, Claim{Form: ", which {keeps|keep} running", Nodes: senders})
	}
	return f
}

// keepsRunning reports whether a node's own lines show that it runs for a while after a moment.
func (h *History) keepsRunning(id uint8, at Time) bool {
	if !h.coversOnset(id, at) {
		return false
	}
	p := h.node(id).processAt(at)
	return p != nil && p.last >= at+h.patience
}

// healingFacts says when the links of a cut work again. Links that heal together share a line.
func (h *History) healingFacts(c cut) (all []*fact) {
	// The silences of each peer are in the order of their ends. One that never heals decides too.
	last := map[uint8]silence{}
	for _, s := range c.silences {
		if other, isKnown := last[s.peerOf(c.node)]; !isKnown || other.heals {
			last[s.peerOf(c.node)] = s
		}
	}

	healed := slices.DeleteFunc(slices.Clone(c.peers), func(id uint8) bool { return !last[id].heals })
	slices.SortStableFunc(healed, func(a, b uint8) int { return byEnd(last[a].span, last[b].span) })
	for _, peers := range divide(healed, func(a, b uint8) bool { return last[a].ending == last[b].ending }) {
		c.peers = peers
		f := h.healingFact(c, last[peers[len(peers)-1]].to)
		f.ends = timeline.Unheard
		all = append(all, f)
	}
	return all
}

func (h *History) healingFact(c cut, at Time) *fact {
	if c.isUnheard && c.isDeaf {
		f := h.comeback(at, returns, c.node, "{nodes} {is|are} in contact with {peers} again")
		f.claims[0].Peers = c.peers
		return f
	}

	senders, receivers := c.ends()
	f := newFact(at, returns, receivers, "{nodes} {hears|hear} {peers} again")
	f.claims[0].Peers = senders
	return f
}
