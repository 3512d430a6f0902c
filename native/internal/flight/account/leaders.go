package account

import (
	"cmp"
	"maps"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// maxElectionTime is the longest time from a promise or a hand-over to the term that it explains.
const maxElectionTime = events.Second

// A term is the time in which a node leads with one ballot.
type term struct {
	span
	ballot    events.Ballot
	isDated   bool  // it began at its from, rather than at some time before that
	stepsDown bool  // the leader has recorded the end of the term, or its heartbeats show it
	isStale   bool  // its only sign is a message that may have waited for a paused node
	successor uint8 // the node that the leader has told to take over, or 0
	// notYetAt is the last time before the term at which a heartbeat shows its node not to lead.
	notYetAt Time
	// noLongerAt is the last time at which a peer saw its heartbeats change to not leading, or 0.
	noLongerAt Time
	// mayLastUntil is the last time at which a peer has read a message of it that may be stale, or 0.
	mayLastUntil Time
	// promisedAt is when a recorded node first promised the ballot, or 0.
	promisedAt Time
	// process is the leader's, if its recording ends during the term.
	process *process
	// silence is the time before the next campaign in which nobody has heard the leader, if any.
	silence span
	// doubters are the followers that have given up on the leader then, before their election timeout.
	doubters []uint8
}

func (t *term) leader() uint8 { return t.ballot.Owner() }

// isHandedTo reports whether the next term is the result of a hand-over at the end of this one. If a
// round lies between them, the recordings have missed an election.
func (t *term) isHandedTo(next *term) bool {
	return t.successor == next.leader() && next.from-t.to < maxElectionTime &&
		next.ballot.Round() <= t.ballot.Round()+1
}

// isSeenToEnd reports whether the leader's process has told a peer that it leads no more. A process
// that is killed soon afterwards has not written its own event.
func (t *term) isSeenToEnd() bool {
	isSameProcess := t.process == nil || t.noLongerAt <= t.process.endsAt
	return isSameProcess && t.to <= t.noLongerAt+1 && t.noLongerAt < t.to+minPatience
}

// termsByBallot collects the signs of each leader.
type termsByBallot map[events.Ballot]*term

func (all termsByBallot) of(b events.Ballot) *term {
	if all[b] == nil {
		all[b] = &term{ballot: b, span: span{forever, 0}}
	}
	return all[b]
}

// see notes that a ballot's owner was leading at the given time.
func (all termsByBallot) see(b events.Ballot, at Time) *term {
	t := all.of(b)
	if t.isStale { // this sign dates the term better
		t.span = span{forever, 0}
		t.isStale = false
	}
	t.from = min(t.from, at)
	if !t.stepsDown {
		t.to = max(t.to, at+1)
	}
	return t
}

// findTerms finds the terms, in the order of their times and their ballots.
func (h *History) findTerms() {
	all := termsByBallot{}
	for _, n := range h.nodes {
		for _, p := range n.processes {
			n.addOwnTerms(all, p)
		}
	}
	for _, n := range h.nodes {
		n.addTermsOfPeers(all)
	}

	byTime := slices.SortedFunc(maps.Values(all), func(a, b *term) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.ballot, b.ballot))
	})
	for _, t := range byTime {
		last := len(h.terms) - 1
		// A candidate can win so late that a higher ballot has already replaced it.
		if t.from == forever || (last >= 0 && t.ballot < h.terms[last].ballot) {
			continue
		}
		if t.isSeenToEnd() {
			t.stepsDown = true
		} else if p := t.process; p != nil && p.lastSign-t.to < h.patience {
			t.to = max(t.to, p.endsBy)
		}
		if last >= 0 && h.terms[last].to > t.from {
			h.terms[last].to = t.from
			h.terms[last].successor = 0 // any hand-over came too late
		}
		t.isDated = t.isDated || h.beginsWhenFirstSeen(t)
		h.terms = append(h.terms, t)
	}

	// The recordings end between two heartbeats.
	if last := len(h.terms) - 1; last >= 0 {
		t := h.terms[last]
		hasRestarted := h.startsDuring(t.leader(), span{t.from, h.period.to})
		if !t.stepsDown && !hasRestarted && h.period.to-t.to < h.patience {
			t.to = forever
		}
	}
}

// beginsWhenFirstSeen reports whether a term cannot be much older than its first sign.
func (h *History) beginsWhenFirstSeen(t *term) bool {
	// The election lies between the node's last heartbeat as a candidate and its first as the leader.
	if t.from-t.notYetAt < minPatience {
		return true
	}

	// A promise can come long after the election. It dates only the first one of a new cluster, in
	// which the leader needed the promise of a recorded node.
	hasOlderData := slices.ContainsFunc(h.nodes, func(n *node) bool {
		return n.processes[0].beginning != beganEmpty
	})
	c := h.configAt(t.promisedAt)
	isNeeded := h.countUncovered(c.voters, t.promisedAt) < c.smallest
	isFirst := len(h.terms) == 0 && !hasOlderData && h.beginsWithFirstConfig()
	isJustBefore := t.promisedAt <= t.from && t.from-t.promisedAt < maxElectionTime
	return isFirst && isNeeded && isJustBefore
}

// electionTime returns when a term began. If only a late message shows the term, its leader may have
// died by then, and must have won before that.
func (h *History) electionTime(t *term) Time {
	if n := h.node(t.leader()); n != nil {
		if p := n.processAt(t.from); p != nil && p.hasKnownLastMoment() && t.from < p.returnsAt {
			return min(t.from, p.endsAt)
		}
	}
	return t.from
}

// termAt returns the last term that has begun by the given time, or nil. It may have ended.
func (h *History) termAt(at Time) *term {
	next, _ := slices.BinarySearchFunc(h.terms, at+1, func(t *term, at Time) int {
		return cmp.Compare(t.from, at)
	})
	if next == 0 {
		return nil
	}
	return h.terms[next-1]
}

// leaderAt returns the node that leads up to the given time, or 0.
func (h *History) leaderAt(at Time) uint8 {
	t := h.termAt(at)
	switch {
	case t == nil || t.isStale:
		return 0
	case h.startsDuring(t.leader(), span{t.from, at}):
		return 0 // a new process never inherits the leadership
	case at <= t.to:
		return t.leader()
	case !t.stepsDown && t.process == nil && at < t.to+h.patience/2:
		return t.leader() // its last message need not be a heartbeat
	}
	return 0
}

// leaderFollowedBy returns the leader that a node follows once it has returned, or 0.
func (h *History) leaderFollowedBy(id uint8, back Time) uint8 {
	n := h.node(id)
	t := h.termAt(back)
	if n == nil || t == nil || t.leader() == id {
		return 0
	}
	p := n.processAt(back)
	if p == nil || n.pauses.contains(back) {
		return 0
	}

	hasHeardLeader := false
	for _, e := range p.eventsDuring(span{back, min(n.readyAfter(back), t.to)}) {
		// A node that has been away still names its old leader, so wait for that leader's message.
		isFromLeader := e.Kind == trace.Deliver && e.Ballot == t.ballot && e.Peer == t.leader()
		if isFromLeader && e.IsBeat && !n.mayHaveWaited(&e) {
			hasHeardLeader = true
		}
		if hasHeardLeader && e.Kind == trace.Send && e.IsBeat && e.Ballot == t.ballot {
			return t.leader()
		}
	}
	return 0
}
