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
		} else if p := t.process; p != nil && p.endsAt-t.to < h.patience {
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

// addOwnTerms adds the terms in which a process has led.
func (n *node) addOwnTerms(all termsByBallot, p *process) {
	var current *term
	for i := range p.events {
		e := &p.events[i]
		isOwn := e.Ballot != 0 && e.Ballot.Owner() == n.Node
		switch {
		case e.Kind == trace.Lead && isOwn:
			current = all.see(e.Ballot, e.At)
			current.isDated = true
		case isOwn && e.IsBeat && successorOf(p.events[:i+1], e.At, e.Ballot) != 0:
			// This is a hand-over. A node can win and hand over in one step, without ever leading.
		case isOwn && ((e.Kind == trace.Send && e.IsBeat) || n.IsMark(e)):
			current = all.see(e.Ballot, e.At)
		case isOwn && e.Kind == trace.Accept && p.lastSend == nil:
			current = all.see(e.Ballot, e.At) // a single node sends no heartbeats
		case e.Kind == trace.Send && e.IsBeat && current != nil && !p.stepsDownAt(e.At):
			// It leads no more, but a stalled disk has made the recorder drop the end of the term.
			current = nil
		case e.Kind == trace.StepDown && current != nil:
			current.to = e.At
			current.stepsDown = true
			// A node that wins in this very step sends the same heartbeats as one that hands over.
			if current.from < e.At {
				current.successor = successorOf(p.events[:i], e.At, current.ballot)
			}
			current = nil
		}
	}

	if current != nil && !current.stepsDown {
		// The peers' recordings show whether it led until a witnessed end.
		current.to = max(current.to, p.last)
		current.process = p
	}
}

func (p *process) stepsDownAt(at Time) bool {
	return slices.ContainsFunc(p.eventsDuring(span{at, at + 1}), func(e events.Event) bool {
		return e.Kind == trace.StepDown
	})
}

// successorOf returns the node to which a leader hands over as it steps down, or 0. Such a leader
// tells all peers that it has no leader, and then sends its successor one more heartbeat with its
// old ballot.
func successorOf(before []events.Event, at Time, old events.Ballot) (successor uint8) {
	for _, e := range slices.Backward(before) {
		switch {
		case e.At != at:
			return 0
		case e.Kind != trace.Send || !e.IsBeat:
		case successor == 0 && e.Ballot == old:
			successor = e.Peer
		case e.Ballot == 0:
			return successor
		default:
			return 0
		}
	}
	return 0
}

// addTermsOfPeers adds what a node has seen of other leaders.
func (n *node) addTermsOfPeers(all termsByBallot) {
	var peers [256]candidacy
	for i := range n.Events {
		e := &n.Events[i]
		isFromOwner := e.Kind == trace.Deliver && e.Ballot.Owner() == e.Peer
		switch {
		case e.Ballot.Owner() == 0:
		case n.IsMark(e):
			all.see(e.Ballot, e.At)
		case e.Kind == trace.Promise:
			t := all.of(e.Ballot)
			t.promisedAt = min(cmp.Or(t.promisedAt, forever), e.At)
		case !isFromOwner:
		case n.mayHaveWaited(e) && all.of(e.Ballot).from != forever:
			// A stale message can reveal a term, but does not prolong it.
			if t := all.of(e.Ballot); isSendUnrecorded(e) {
				t.mayLastUntil = max(t.mayLastUntil, e.At)
			}
		case !isSendUnrecorded(e):
			// The leader's own recording has the exact time.
		case e.IsBeat || all.of(e.Ballot).from < e.At:
			// Other messages prolong a term, because they can get through while heartbeats do not.
			t := all.see(e.Ballot, e.At)
			t.isStale = n.mayHaveWaited(e)
			if t.from == e.At {
				t.notYetAt = peers[e.Peer].notLeadingAt
			}
		}

		if e.Kind != trace.Deliver || !e.IsBeat {
			continue
		}
		peer := &peers[e.Peer]
		switch {
		case !isFromOwner:
			peer.noteHeartbeat(e.At)
		case !n.mayHaveWaited(e):
			peer.leading = all.of(e.Ballot)
		}
	}
}

// A candidacy follows the heartbeats in which a peer does not claim to lead.
type candidacy struct {
	leading *term // the term that its last heartbeat has claimed instead, or nil

	steadySince, lastAt Time
	notLeadingAt        Time // the last such heartbeat that was certainly fresh
}

// noteHeartbeat distrusts the first heartbeats after a gap, which may have been held up for long.
func (c *candidacy) noteHeartbeat(at Time) {
	const burst = 20 * events.Millisecond
	if c.leading != nil {
		c.leading.noLongerAt = max(c.leading.noLongerAt, at)
		c.leading = nil
	}

	if at-c.lastAt > maxElectionTime {
		c.steadySince = at
	}
	c.lastAt = at
	if at-c.steadySince > burst {
		c.notLeadingAt = at
	}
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
	if p == nil {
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
