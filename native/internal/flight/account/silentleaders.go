package account

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// This file finds the leaders that were replaced because they had fallen silent.
//
// Followers can give up on their leader after a silence that is too brief to show as missing heartbeats.
// Their notes then measure it. Such a doubt counts only if an election follows.

const (
	// minDoubt is less than any node waits before it doubts its leader.
	minDoubt = 100 * events.Millisecond
	// maxCampaignDelay is how long a candidate may need to record its ballot, which it first syncs.
	maxCampaignDelay = 250 * events.Millisecond
)

// findSilentLeaders sets the silence of each term that has ended in that way.
func (h *History) findSilentLeaders() {
	for i := 1; i < len(h.terms); i++ {
		old := h.terms[i-1]
		next := h.terms[i]
		if !next.isDated || old.isStale || old.leader() == next.leader() || old.isHandedTo(next) {
			continue
		}

		campaign := h.campaignBetween(old, next)
		s, doubters := h.doubtedSilence(old, campaign)
		if doubters == nil {
			s = h.missedSilence(old, campaign)
		}
		// A leader that has stepped down before its silence was not replaced because of it.
		if s.length() > 0 && s.from <= old.to+h.patience/2 {
			old.silence = s
			old.doubters = doubters
		}
	}
}

// missedSilence returns the time before a campaign in which all recordings lack a leader's heartbeats.
func (h *History) missedSilence(old *term, campaign Time) span {
	s := span{max(h.lastHeard(old.leader(), campaign), old.from+1), campaign}
	isMissed := slices.ContainsFunc(h.unexplained, func(other silence) bool {
		return other.sender == old.leader() && other.contains(campaign)
	})
	if !isMissed || s.length() <= h.patience {
		return span{}
	}
	return s
}

// doubtedSilence returns the silence of a leader that has led to a campaign, with the nodes that have
// doubted the leader during it. It returns no nodes if there was no such silence.
func (h *History) doubtedSilence(old *term, campaign Time) (s span, doubters []uint8) {
	doubts := map[uint8]span{}
	s.from = old.from + 1
	for _, n := range h.nodes {
		if doubt, found := n.lastDoubt(old.leader(), span{old.from, campaign + 1}); found {
			doubts[n.Node] = doubt
			s.from = max(s.from, doubt.from)
			s.to = max(s.to, doubt.to)
		}
	}
	if len(doubts) == 0 {
		return span{}, nil
	}

	// With one broken link, the other followers still hear the leader. After a hiccup, all of them do.
	s.from = max(s.from, h.lastHeard(old.leader(), s.to))
	s.to = min(campaign, h.firstHeard(old.leader(), span{s.to, forever}, anyMessage))
	if s.length() < minDoubt || campaign-s.to > maxCampaignDelay {
		return span{}, nil
	}

	mayHaveHeard := 0
	c := h.configAt(s.from)
	for _, id := range c.voters {
		if doubt, found := doubts[id]; found && doubt.to > s.from {
			doubters = append(doubters, id)
		} else if id == old.leader() || !h.covers(id, s.from) {
			mayHaveHeard++
		}
	}
	if mayHaveHeard >= c.accept {
		return span{}, nil
	}
	return s, doubters
}

// lastDoubt returns the silence after which a node has last doubted a leader during a span.
func (n *node) lastDoubt(leader uint8, during span) (silence span, found bool) {
	for _, p := range n.processes {
		for _, e := range p.eventsDuring(during) {
			if e.Kind != trace.Note || e.Peer != leader {
				continue
			}
			if length, ok := events.ParseSilence(n.Value(&e)); ok {
				silence = span{e.At - length, e.At}
				found = true
			}
		}
	}
	return silence, found
}

// isGivenUp reports whether the followers have lost a term's leader for good by the given time.
func (t *term) isGivenUp(at Time) bool { return t.doubters != nil && t.silence.from <= at }

// replacementBands returns a band for each leader that its followers have doubted and replaced.
func (h *History) replacementBands() (all []Band) {
	for _, t := range h.terms {
		if t.doubters != nil {
			b := newBand(t.leader(), timeline.Unheard, t.silence)
			b.Peers = t.doubters
			b.IsReplaced = true
			all = append(all, b)
		}
	}
	return all
}

// campaignBetween returns when a recording first shows a ballot of the election that ends a term.
func (h *History) campaignBetween(old, next *term) Time {
	first := next.from
	for _, n := range h.nodes {
		for _, p := range n.processes {
			for _, e := range p.eventsDuring(span{next.from - maxElectionTime, first}) {
				if e.Ballot > old.ballot && e.Kind != trace.Configure {
					first = min(first, e.At)
				}
			}
		}
	}
	return first
}
