package account

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file collects the signs of each term from one recording.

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
