package account

import (
	"cmp"
	"slices"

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

		campaign := min(cmp.Or(next.promisedAt, next.from), next.from)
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
	doubtedAt := map[uint8]Time{}
	s.from = old.from + 1
	for _, n := range h.nodes {
		for _, e := range eventsWithin(n.suspects[old.leader()], span{old.from, campaign + 1}) {
			if length, isDoubt := events.ParseSilence(n.Value(e)); isDoubt {
				doubtedAt[n.Node] = e.At
				s.from = max(s.from, e.At-length)
				s.to = max(s.to, e.At)
			}
		}
	}
	if len(doubtedAt) == 0 {
		return span{}, nil
	}

	// With one broken link, the other followers still hear the leader. After a hiccup, all of them do.
	s.from = max(s.from, h.lastHeard(old.leader(), s.to))
	later := span{s.to, forever}
	s.to = min(campaign, h.firstHeard(old.leader(), later, anyMessage), h.firstTrusted(old.leader(), later))
	if s.length() < minDoubt || campaign-s.to > maxCampaignDelay {
		return span{}, nil
	}

	mayHaveHeard := 0
	c := h.configAt(s.from)
	for _, id := range c.voters {
		if doubtedAt[id] > s.from {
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

// firstTrusted returns when any node first noted during a span that it hears a peer again, or forever.
// A busy node records only a sample of the messages, so that note may be the only sign of one.
func (h *History) firstTrusted(peer uint8, s span) Time {
	first := forever
	for _, n := range h.nodes {
		if notes := eventsWithin(n.trusts[peer], s); len(notes) > 0 {
			first = min(first, notes[0].At)
		}
	}
	return first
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
