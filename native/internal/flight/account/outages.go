package account

import (
	"cmp"
	"slices"
)

// A service says how far a cluster was able to work at some time.
type service uint8

const (
	// unknownService holds while the nodes without a recording could form a quorum of their own.
	unknownService service = iota
	led                    // a leader is running, and is in contact with a quorum
	leaderless
	quorumless // no running node is in contact with a quorum
)

// An outage is a span without a working leader, or without a quorum.
type outage struct {
	span
	mayBeLonger  bool // the time before or after it is unknown
	mayBeShorter bool // the recordings leave open whether a leader worked for a part of it
	// longest is its length if it began when a leader was last known to work, or 0 if none was.
	longest Time
}

// findOutages finds the spans without a working leader, and those without a quorum.
func (h *History) findOutages() {
	moments := h.turningPoints()
	previous := unknownService
	var ledUntil Time
	for i := range len(moments) - 1 {
		s := span{moments[i], moments[i+1]}
		now := h.serviceAt(s.from)
		h.leaderless = h.extend(h.leaderless, s, leaderless, previous, now)
		h.noQuorum = h.extend(h.noQuorum, s, quorumless, previous, now)
		previous = now

		switch last := len(h.leaderless) - 1; {
		case now == led:
			ledUntil = s.to
			h.led = append(h.led, s)
		case now >= leaderless && ledUntil != 0:
			h.leaderless[last].longest = s.to - ledUntil
		}
	}
	h.led = unite(h.led)
}

// extend adds a span to a list of outages, if its service is at least as bad as theirs.
func (h *History) extend(all []outage, s span, bad, previous, now service) []outage {
	last := len(all) - 1
	switch {
	case now >= bad && previous >= bad:
		all[last].to = s.to
		all[last].mayBeShorter = all[last].mayBeShorter || h.mayHaveWorked(s.from)
	case now >= bad:
		all = append(all, outage{
			span:         s,
			mayBeLonger:  previous == unknownService,
			mayBeShorter: h.mayHaveWorked(s.from),
		})
	case now == unknownService && previous >= bad:
		all[last].mayBeLonger = true
	}
	return all
}

// mayHaveWorked reports whether the evidence for an outage has a gap at about the given time.
func (h *History) mayHaveWorked(at Time) bool {
	return h.hasUnwitnessedEnd(at) || h.hasDeafEnd(at) || h.mayStillLead(at)
}

// mayStillLead reports whether a node that has just woken reads messages of the last leader. It is
// unknown whether those are fresh.
func (h *History) mayStillLead(at Time) bool {
	t := h.termAt(at)
	return t != nil && !t.stepsDown && t.to <= at && at <= t.mayLastUntil
}

// hasDeafEnd reports whether a process that was missing a peer ends at the given time, which is after
// its last written event. It may have heard that peer again meanwhile, unless the peer was absent.
func (h *History) hasDeafEnd(at Time) bool {
	return slices.ContainsFunc(h.silences, func(s silence) bool {
		p := h.node(s.receiver).processAt(at - 1)
		return p != nil && p.endsAt == at && p.last < at && s.contains(p.last) &&
			!h.isAbsent(s.sender, at)
	})
}

// hasUnwitnessedEnd reports whether a busy process ends at about the given time, and only its own
// recording shows when.
func (h *History) hasUnwitnessedEnd(at Time) bool {
	for _, n := range h.nodes {
		p := n.processAt(at)
		if p == nil || p.ending != unwitnessed || p.endsBy > p.endsAt {
			continue
		}
		if p.endsAt-h.patience <= at && at <= p.endsAt+h.patience {
			return true
		}
	}
	return false
}

// turningPoints returns the moments at which the service can change, with both ends of the period.
func (h *History) turningPoints() []Time {
	moments := []Time{h.period.from, h.period.to}
	add := func(all ...span) {
		for _, s := range all {
			moments = append(moments, s.from, s.to)
		}
	}

	for _, n := range h.nodes {
		add(n.covered...)
		add(n.absent...)
	}
	for _, s := range h.silences {
		add(s.span)
	}
	for _, t := range h.terms {
		add(t.span, span{t.from, t.from + 1}, t.silence)
	}
	for _, c := range h.configs {
		moments = append(moments, c.from)
	}

	moments = slices.DeleteFunc(moments, func(at Time) bool {
		return at < h.period.from || at > h.period.to
	})
	slices.Sort(moments)
	return slices.Compact(moments)
}

func (h *History) serviceAt(at Time) service {
	c := h.configAt(at)
	unknown := h.countUncovered(c.voters, at)
	hasQuorum := func(id uint8) bool { return h.contactsOf(id, c, at) >= c.accept }
	t := h.termAt(at)
	switch {
	case t != nil && at == t.from:
		return led // a quorum has just elected it, even if it then loses contact at once
	case t != nil && at < t.to && !t.isGivenUp(at) && hasQuorum(t.leader()) && !h.mayHaveEnded(t.leader(), at):
		return led
	case unknown >= c.smallest || (t != nil && h.mayHaveEnded(t.leader(), at)):
		return unknownService
	case t == nil && h.isFounding(at):
		return unknownService // a cluster that does not exist yet has no outage
	case c.isGuessed || slices.ContainsFunc(c.voters, hasQuorum):
		return leaderless
	}
	return quorumless
}

// countUncovered counts the nodes that no recording covers at the given time.
func (h *History) countUncovered(nodes []uint8, at Time) (count int) {
	for _, id := range nodes {
		if !h.covers(id, at) {
			count++
		}
	}
	return count
}

// mayHaveEnded reports whether a time lies between the earliest and the latest end of a process.
func (h *History) mayHaveEnded(id uint8, at Time) bool {
	n := h.node(id)
	if n == nil {
		return false
	}
	p := n.processAt(at)
	return p != nil && p.ending == unwitnessed && p.endsAt < at && at < p.endsBy
}

// contactsOf counts the voters with which a node may be in contact, including itself.
func (h *History) contactsOf(id uint8, c *config, at Time) (count int) {
	if h.isAbsent(id, at) {
		return 0
	}
	for _, other := range c.voters {
		if other == id || (!h.isAbsent(other, at) && h.areInContact(id, other, at)) {
			count++
		}
	}
	return count
}

// isFounding reports whether the nodes are still forming a new cluster at the given time.
func (h *History) isFounding(at Time) bool {
	if len(h.terms) > 0 && (at > h.terms[0].from || !h.terms[0].isDated) {
		return false
	}
	if !h.beginsWithFirstConfig() {
		return false
	}
	for _, n := range h.nodes {
		if first := n.processes[0]; first.start <= at && first.beginning != beganEmpty {
			return false
		}
	}
	return true
}

// certainOutages returns the times without a working leader, apart from those that end in a term
// without a date. Such a term may have begun at any time during them.
func (h *History) certainOutages() []outage {
	return slices.DeleteFunc(slices.Clone(h.leaderless), func(o outage) bool {
		t := h.termAt(o.to)
		return t != nil && t.from == o.to && !t.isDated
	})
}

// quorumLosses returns the times without a quorum that say more than that there is no leader.
func (h *History) quorumLosses() []outage {
	return slices.DeleteFunc(slices.Clone(h.noQuorum), func(o outage) bool {
		// For a single voter, the loss would only repeat that it is down.
		return o.length() <= h.patience || len(h.configAt(o.from).voters) == 1 || o.text() == ""
	})
}

// outageEndingAt returns the time without a working leader that ends at the given moment.
func (h *History) outageEndingAt(at Time) (o outage, ok bool) {
	i, ok := slices.BinarySearchFunc(h.leaderless, at, func(o outage, at Time) int {
		return cmp.Compare(o.to, at)
	})
	if !ok {
		return o, false
	}
	return h.leaderless[i], true
}

// timeWithoutLeader adds up the outages during a span.
func (h *History) timeWithoutLeader(during span) (total outage) {
	for _, o := range h.leaderless {
		if part := o.clip(during); part.length() > 0 {
			total.to += part.length()
			total.mayBeLonger = total.mayBeLonger || o.mayBeLonger
			total.mayBeShorter = total.mayBeShorter || o.mayBeShorter
		}
	}
	return total
}
