package account

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// This file finds the leaders that were replaced because they had fallen silent.

// findSilentLeaders sets the silence of each term that has ended in that way.
func (h *History) findSilentLeaders() {
	for i := 1; i < len(h.terms); i++ {
		old := h.terms[i-1]
		next := h.terms[i]
		if !next.isDated || old.isStale || old.leader() == next.leader() || old.isHandedTo(next) {
			continue
		}

		campaign := h.campaignBetween(old, next)
		s := span{max(h.lastHeard(old.leader(), campaign), old.from+1), campaign}
		isMissed := slices.ContainsFunc(h.unexplained, func(other silence) bool {
			return other.sender == old.leader() && other.contains(campaign)
		})
		// A leader that has stepped down before its silence was not replaced because of it.
		if isMissed && s.length() > h.patience && s.from <= old.to+h.patience/2 {
			old.silence = s
		}
	}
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
