package account

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/timeline"
)

// A Band is a span of a timeline, before the layout has merged it with others.
type Band struct {
	Node     uint8 // 0 for the cluster's lane
	Kind     timeline.Kind
	From, To Time

	// Peers are the nodes that do not hear Node, in a band of the kind Unheard.
	Peers []uint8
	// Condition is the name of a health condition, or UnnamedCondition. A band of the kind Unknown
	// has it too if the condition may have lasted, because its end is not recorded.
	Condition string
	// IsHearsay marks a term or a condition that only the recordings of other nodes show.
	IsHearsay bool
	// IsPlanned marks the brief outage of a hand-over, and a node that is down after a shutdown.
	IsPlanned bool
	// IsOfLeader marks the copy of a leader's critical condition in the cluster's lane.
	IsOfLeader bool
	// IsReplaced marks the silence for which a leader was replaced, in a band of the kind Unheard.
	IsReplaced bool
	// IsRecovery marks the finished wait of a new disk for its vote.
	IsRecovery bool
	// Typical is the median time of the slow commands, in a band of the kind Slow.
	Typical Time
	// These say that the true span may be longer or shorter than the band.
	MayBeLonger, MayBeShorter bool
}

// UnnamedCondition stands for the name of a condition that an older release has recorded.
const UnnamedCondition = "a health condition"

func (b *Band) span() span { return span{b.From, b.To} }

func (b *Band) outage() outage {
	return outage{span: b.span(), mayBeLonger: b.MayBeLonger, mayBeShorter: b.MayBeShorter}
}

func newBand(id uint8, kind timeline.Kind, s span) Band {
	return Band{Node: id, Kind: kind, From: s.from, To: s.to}
}

func outageBand(kind timeline.Kind, o outage) Band {
	b := newBand(0, kind, o.span)
	b.MayBeLonger = o.mayBeLonger
	b.MayBeShorter = o.mayBeShorter
	return b
}

// Bands returns the bands of all lanes from since on, in the order of their beginnings.
func (h *History) Bands(since Time) []Band {
	if len(h.nodes) == 0 {
		return nil
	}
	period := h.periodFrom(since)

	all := slices.Concat(h.clusterBands(period), h.unheardBands(), h.conditionBands())
	all = append(all, h.replacementBands()...)
	for _, id := range h.laneNodes(period) {
		all = append(all, h.stateBands(id, period)...)
	}
	all = append(all, leaderConditionBands(all)...)

	var clipped []Band
	for _, b := range all {
		// A band that only touches the period's end remains, because the end may be its cause.
		if b.From > period.to || (b.To <= period.from && b.From < period.from) {
			continue
		}
		if b.From < period.from {
			b.From = period.from
			b.MayBeLonger = true
		}
		b.To = min(b.To, period.to)
		clipped = append(clipped, b)
	}
	slices.SortStableFunc(clipped, func(a, b Band) int { return cmp.Compare(a.From, b.From) })
	return clipped
}

// laneNodes returns the nodes that have a lane, in the order of their numbers.
func (h *History) laneNodes(period span) []uint8 {
	ids := h.nodesWithoutRecording(period)
	for _, n := range h.nodes {
		ids = append(ids, n.Node)
	}
	for _, t := range h.terms {
		if t.to > period.from {
			ids = append(ids, t.leader())
		}
	}
	for _, s := range h.silences {
		if s.to > period.from {
			ids = append(ids, s.sender)
		}
	}

	for _, e := range h.episodes {
		if e.to >= period.from {
			ids = append(ids, e.about)
		}
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id uint8) bool { return id == 0 })
}

func (h *History) clusterBands(period span) (all []Band) {
	known := slices.Clone(h.led)
	for _, o := range h.certainOutages() {
		b := outageBand(timeline.NoLeader, o)
		b.IsPlanned = h.isHandOver(o)
		all = append(all, b)
		known = append(known, o.span)
	}
	for _, o := range h.quorumLosses() {
		all = append(all, outageBand(timeline.NoQuorum, o))
		known = append(known, o.span)
	}
	all = append(all, h.unknownBands(0, period, unite(known))...)

	for _, s := range h.slowPeriods(span{period.from, forever}) {
		median, _ := s.times()
		for _, occasion := range s.occasions() {
			b := newBand(0, timeline.Slow, occasion)
			b.Typical = min(median, occasion.length())
			all = append(all, b)
		}
	}
	return all
}

func (h *History) isHandOver(o outage) bool {
	before := h.termAt(o.from)
	after := h.termAt(o.to)
	return before != nil && before != after && before.isHandedTo(after) && o.length() <= h.patience
}

// leaderConditionBands repeats the critical conditions of leaders in the cluster's lane, which would
// otherwise look undisturbed while, for example, the leader's state machine hangs.
func leaderConditionBands(bands []Band) (all []Band) {
	terms := map[uint8][]span{}
	for _, b := range bands {
		if b.Kind == timeline.Leading {
			terms[b.Node] = append(terms[b.Node], b.span())
		}
	}

	for _, b := range bands {
		isOwn := health.Name(b.Condition).Kind().Scope == health.OfNode
		if b.Kind != timeline.Critical || !isOwn {
			continue
		}
		for _, term := range terms[b.Node] {
			if common := term.clip(b.span()); common.length() >= minEpisode {
				copied := newBand(0, timeline.Critical, common)
				copied.Condition = b.Condition
				copied.IsOfLeader = true
				all = append(all, copied)
			}
		}
	}
	return all
}

// unknownBands returns the parts of a period that are not known.
func (h *History) unknownBands(id uint8, period span, known spans) (all []Band) {
	for _, s := range period.without(known) {
		// Recordings begin and end between two heartbeats, and not at the same moment.
		isAtOneEdge := (s.from == period.from) != (s.to == period.to)
		precedesElection := id == 0 && len(h.terms) > 0 && h.terms[0].isDated && h.terms[0].from == s.to
		if !isAtOneEdge || precedesElection || s.length() > h.patience {
			all = append(all, newBand(id, timeline.Unknown, s))
		}
	}
	return all
}

// stateBands returns the times in which a node leads, is down, is paused or is not recorded.
func (h *History) stateBands(id uint8, period span) (all []Band) {
	var covered spans
	var inactive []span // it is absent, or may have died
	if n := h.node(id); n != nil {
		covered = n.covered
		inactive = slices.Clone(n.absent)
		for _, p := range n.processes {
			inactive = append(inactive, span{p.endsAt + 1, p.endsBy})
		}
		all = n.absenceBands()
	}

	var unrecorded spans
	for _, b := range h.unknownBands(id, period, covered) {
		all = append(all, b)
		if b.To == period.to {
			b.To = forever
		}
		unrecorded = append(unrecorded, b.span())
	}

	for _, s := range h.leadingSpans(id, unite(inactive)) {
		for _, part := range s.without(unrecorded) {
			all = append(all, newBand(id, timeline.Leading, part))
		}
		for _, gap := range unrecorded.overlapping(s) {
			b := newBand(id, timeline.Leading, s.clip(gap))
			b.IsHearsay = true
			all = append(all, b)
		}
	}
	return all
}

// leadingSpans returns the terms of a node, without the times in which it is inactive.
func (h *History) leadingSpans(id uint8, inactive spans) spans {
	var leading []span
	for _, t := range h.terms {
		// A stale message shows that there was a term, but not when.
		if t.leader() == id && !t.isStale {
			// A node can win and step down in one turn.
			elected := h.electionTime(t)
			leading = append(leading, span{elected, max(t.to, elected+1)}.without(inactive)...)
		}
	}
	return unite(leading)
}

func (n *node) absenceBands() (all []Band) {
	for _, pause := range n.pauses {
		all = append(all, newBand(n.Node, timeline.Paused, pause))
	}
	for _, p := range n.processes {
		// This is empty if the process may have run until the next one started. It still marks a death.
		absence := span{p.endsBy, max(p.endsBy, p.returnsAt)}
		switch {
		case p.ending == frozen:
			all = append(all, newBand(n.Node, timeline.Paused, absence))
		case p.ending == superseded:
			b := newBand(n.Node, timeline.Down, span{p.returnsAt, p.returnsAt})
			b.MayBeLonger = true
			all = append(all, b)
		case p.isKnownToEnd():
			b := newBand(n.Node, timeline.Down, absence)
			b.MayBeLonger = p.endsAt < p.endsBy
			b.IsPlanned = p.ending == stopped && p.stopError == ""
			all = append(all, b)
		}
	}
	return all
}

// unheardBands returns the silences that no death or pause explains. Peers that miss a node at about
// the same times share a band, which covers the time that they have in common.
func (h *History) unheardBands() (all []Band) {
	index := map[[2]int]int{}
	for _, s := range h.unexplained {
		key := [2]int{int(s.sender), s.ending}
		if _, isKnown := index[key]; !isKnown {
			index[key] = len(all)
			all = append(all, newBand(s.sender, timeline.Unheard, s.span))
		}

		b := &all[index[key]]
		b.From = max(b.From, s.from)
		b.To = min(b.To, s.to)
		b.Peers = append(b.Peers, s.receiver)
	}
	return all
}

// conditionBands returns the health conditions by their names. Those that every node reports about
// the whole cluster go into its lane, and one about a peer into that peer's.
func (h *History) conditionBands() (all []Band) {
	type subject struct {
		node      uint8
		name      string
		isHearsay bool
	}
	var subjects []subject
	bySubject := map[subject][]*episode{}
	for _, e := range h.episodes {
		key := subject{e.node, cmp.Or(string(e.name), UnnamedCondition), false}
		switch {
		case e.name.Kind().Scope == health.OfCluster:
			key.node = 0
		case e.about != 0:
			key.node = e.about
			key.isHearsay = true
		}

		if bySubject[key] == nil {
			subjects = append(subjects, key)
		}
		bySubject[key] = append(bySubject[key], e)
	}

	for _, key := range subjects {
		for _, b := range h.bandsOfEpisodes(key.node, bySubject[key]) {
			b.Condition = key.name
			b.IsHearsay = key.isHearsay
			all = append(all, b)
		}
	}
	return all
}

// bandsOfEpisodes unites the episodes of one condition.
func (h *History) bandsOfEpisodes(lane uint8, episodes []*episode) (all []Band) {
	var reported, possible []span
	beganEarlier := map[Time]bool{}
	for _, e := range episodes {
		// An older release records only the moment of the onset.
		s := span{e.from, max(e.to, e.from+1)}
		if h.lastsToTheEnd(e) && h.period.to-s.to < maxUnwritten {
			s.to = max(s.to, h.period.to)
		}
		reported = append(reported, s)

		until := e.mayLastUntil
		// The end of the reporter's process or recording does not end another's condition.
		if lane != e.node && e.end != cleared && e.end != endUnrecorded {
			until = h.nextNewsOf(episodes, e)
		}
		possible = append(possible, span{s.to, until})
		beganEarlier[e.from] = beganEarlier[e.from] || e.beganEarlier
	}
	certain := unite(reported)
	uncertain := unite(possible)

	kind := timeline.Warning
	isRecovery := areRecovery(episodes)
	if episodes[0].severity() == health.Critical && !isRecovery {
		kind = timeline.Critical
	}
	for _, s := range certain {
		b := newBand(lane, kind, s)
		b.IsRecovery = isRecovery
		b.MayBeLonger = beganEarlier[s.from] || uncertain.contains(s.to)
		all = append(all, b)
	}
	for _, s := range uncertain {
		for _, part := range s.without(certain) {
			all = append(all, newBand(lane, timeline.Unknown, part))
		}
	}
	return all
}

// nextNewsOf returns when a condition is next known to hold or to have ended, after an episode that
// was cut short. A node that starts again reports it within moments if it still holds.
func (h *History) nextNewsOf(episodes []*episode, interrupted *episode) Time {
	next := h.period.to
	n := h.node(interrupted.node)
	if p := n.processAt(interrupted.to); p != nil && p.returnsAt != forever {
		next = min(next, n.readyAfter(p.returnsAt))
	}
	for _, e := range episodes {
		switch {
		case e == interrupted:
		case e.from >= interrupted.to:
			next = min(next, e.from)
		case e.to > interrupted.to:
			return interrupted.to // another node still reports it
		}
	}
	return next
}
