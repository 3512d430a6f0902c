package account

import (
	"cmp"
	"maps"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// reconnectTime is how long the peers of a node can take to connect to it again.
const reconnectTime = 3 * events.Second

// A link is one direction between two nodes.
type link struct{ sender, receiver uint8 }

// A silence is a span in which a node heard nothing from a peer, and missed it.
type silence struct {
	link
	span
	heals bool // it ends with a message, rather than with the recording or the membership

	// The account and the timeline both group the unexplained silences by these numbers. Those that
	// begin together have the same onset. If they also end together, they have the same ending.
	onset, ending int
}

// findSilences finds the silences of all links whose receiver has a recording.
func (h *History) findSilences() {
	h.byLink = map[link]spans{}
	for _, n := range h.nodes {
		h.findInitialSilences(n)
		suspicions := n.suspicions()
		for _, peer := range slices.Sorted(maps.Keys(suspicions)) {
			h.findSilencesOfLink(n, peer, unite(suspicions[peer]))
		}
	}

	h.unexplained = h.unexplainedSilences()
	h.groupSilences()
	h.findDisappearances()
}

// groupSilences numbers the onsets and the endings of the unexplained silences.
func (h *History) groupSilences() {
	beginTogether := func(first, s silence) bool { return s.from-first.from < h.patience }
	endTogether := func(first, s silence) bool { return s.to-first.to < reconnectTime }

	ending := 0
	for onset, begun := range divide(h.unexplained, beginTogether) {
		slices.SortStableFunc(begun, func(a, b silence) int { return byEnd(a.span, b.span) })
		for _, ended := range divide(begun, endTogether) {
			ending++
			for i := range ended {
				ended[i].onset = onset
				ended[i].ending = ending
			}
		}
	}
}

// divide cuts a list into parts, each of which has the items that belong with its first one.
func divide[T any](all []T, belongs func(first, item T) bool) (parts [][]T) {
	for len(all) > 0 {
		end := 1
		for end < len(all) && belongs(all[0], all[end]) {
			end++
		}
		parts = append(parts, all[:end])
		all = all[end:]
	}
	return parts
}

// suspicions returns the spans in which a node's failure detector suspected each peer.
func (n *node) suspicions() map[uint8][]span {
	all := map[uint8][]span{}
	for _, p := range n.processes {
		open := map[uint8]int{}
		for i := range p.events {
			e := &p.events[i]
			index, isOpen := open[e.Peer]
			switch note := n.Note(e); {
			case note == trace.Suspects && !isOpen:
				open[e.Peer] = len(all[e.Peer])
				all[e.Peer] = append(all[e.Peer], span{e.At, p.last + 1})
			case note == trace.Trusts && isOpen:
				all[e.Peer][index].to = e.At
				delete(open, e.Peer)
			case note == trace.Trusts && len(all[e.Peer]) == 0 && p.beginning == beganEarlier:
				// The suspicion was in a file that has been deleted.
				all[e.Peer] = []span{{p.start, e.At}}
			}
		}
	}
	return all
}

func (h *History) findSilencesOfLink(n *node, peer uint8, suspected spans) {
	l := link{sender: peer, receiver: n.Node}
	deliveries := n.deliveries[peer]
	for i, e := range deliveries {
		s := silence{link: l, span: span{e.At, forever}}
		if i+1 < len(deliveries) {
			s.to = deliveries[i+1].At
			s.heals = true
		}

		// Neither sign is enough alone. An idle or very busy node leaves out heartbeats, and a node
		// suspects a peer that it hears but cannot dial.
		if !h.lacksHeartbeats(n, s.span) || len(suspected.overlapping(s.span)) == 0 {
			continue
		}
		h.addSilence(n, s)
	}
}

// findInitialSilences finds the voters that a node does not hear from the start of its recording on,
// although it keeps sending them heartbeats. Its suspicion may be in a file that is long deleted.
func (h *History) findInitialSilences(n *node) {
	type unanswered struct {
		span
		beats int
	}
	byPeer := map[uint8]*unanswered{}
	for i := range n.Events {
		e := &n.Events[i]
		if e.Kind != trace.Send || !e.IsBeat {
			continue
		}

		u := byPeer[e.Peer]
		if u == nil {
			u = &unanswered{span: span{e.At, forever}}
			if heard := n.deliveries[e.Peer]; len(heard) > 0 {
				u.to = heard[0].At
			}
			byPeer[e.Peer] = u
		}
		if e.At < u.to {
			u.beats++
		}
	}

	for _, peer := range slices.Sorted(maps.Keys(byPeer)) {
		u := byPeer[peer]
		waiting := span{u.from, u.from + h.patience + reconnectTime}
		voters := h.configAt(u.from).voters
		// A node that is still joining can have old voters, or be refused by the new ones.
		areVoters := slices.Contains(voters, peer) && slices.Contains(voters, n.Node)
		if u.to > waiting.to && u.beats > 2*patienceInBeats && n.watched.includes(waiting) && areVoters {
			h.addSilence(n, silence{link: link{peer, n.Node}, span: u.span, heals: u.to != forever})
		}
	}
}

// addSilence adds the part of a silence that its receiver's recording covers, and in which both
// nodes are members.
func (h *History) addSilence(receiver *node, s silence) {
	covered, _ := receiver.covered.around(s.from)
	known := min(covered.to, h.removalOf(s.sender, s.from), h.removalOf(s.receiver, s.from))
	if known < s.to {
		s.to = known
		s.heals = false
	}
	if s.length() > h.patience {
		h.silences = append(h.silences, s)
		h.byLink[s.link] = append(h.byLink[s.link], s.span)
	}
}

// lacksHeartbeats reports whether a node would have recorded a heartbeat of a peer in a span, if
// any had arrived.
func (h *History) lacksHeartbeats(n *node, gap span) bool {
	// Even a node that leaves out events does not miss all messages of a peer for this long.
	const certainPatiences = 3

	watched, _ := n.watched.around(gap.from)
	gap.to = min(gap.to, watched.to)
	if gap.length() <= h.patience {
		return false
	}
	limit := certainPatiences * h.patience
	// A current recorder lets its sample hide a peer for only a few heartbeats.
	if p := n.processAt(gap.from); p != nil && p.hasCurrentFormat {
		limit = h.patience * 7 / 4
	}
	if gap.length() > limit {
		return true
	}
	return slices.ContainsFunc(gap.without(n.sampled), func(s span) bool {
		return s.length() > h.patience
	})
}

// areInContact reports whether two nodes hear each other, as far as the recordings show.
func (h *History) areInContact(a, b uint8, at Time) bool {
	return !h.byLink[link{a, b}].contains(at) && !h.byLink[link{b, a}].contains(at)
}

// unexplainedSilences returns the parts of the silences in which neither end is known to be down or
// paused, in the order of their beginnings.
func (h *History) unexplainedSilences() (rest []silence) {
	for _, s := range h.silences {
		var explained []span
		for _, id := range [...]uint8{s.sender, s.receiver} {
			n := h.node(id)
			if n == nil {
				continue
			}
			for _, absence := range n.absent.overlapping(s.span) {
				explained = append(explained, span{absence.from, n.readyAfter(absence.to)})
			}
		}

		for _, part := range s.without(unite(explained)) {
			onset := span{part.from, part.from + h.patience}
			if onset.to < part.to && onset.to <= h.period.to && !h.withholdsHeartbeats(s.sender, onset) {
				rest = append(rest, silence{link: s.link, span: part, heals: s.heals && part.to == s.to})
			}
		}
	}

	slices.SortStableFunc(rest, func(a, b silence) int { return cmp.Compare(a.from, b.from) })
	return rest
}

// withholdsHeartbeats reports whether a node's recording shows that it sends no heartbeats during a
// span, as while it repairs its log. That explains its silence.
func (h *History) withholdsHeartbeats(id uint8, during span) bool {
	n := h.node(id)
	if n == nil || !n.watched.includes(during) || len(n.sampled.overlapping(during)) > 0 {
		return false
	}
	p := n.processAt(during.from)
	return p != nil && !p.beatsDuring(during)
}

// readyAfter returns when a node that has returned at the given time should be heard again. A new
// process first replays its log.
func (n *node) readyAfter(back Time) Time {
	if p := n.processAt(back); p != nil {
		back = max(back, p.firstSend)
	}
	return back + reconnectTime
}

// processAt returns the last process that has started by the given time, or nil.
func (n *node) processAt(at Time) *process {
	next, _ := slices.BinarySearchFunc(n.processes, at+1, func(p *process, at Time) int {
		return cmp.Compare(p.start, at)
	})
	if next == 0 {
		return nil
	}
	return n.processes[next-1]
}
