package account

import "github.com/synodlab/synod/native/internal/flight/events"

// This file gives package electionreplay the facts that a replay shares with the account and the timeline.

// aftermath is how long after its end an outage may still make the leader step down.
const aftermath = 5 * events.Second

// An Election is the beginning of a term, at a time that the recordings show.
type Election struct {
	Ballot events.Ballot
	At     Time
	Voters []uint8
	// FaultAt is when the cluster has lost its working leader, or At if the recordings do not show it.
	FaultAt Time
	Old     Predecessor
}

// A Predecessor describes the term before an election. It is zero if the recordings show none.
type Predecessor struct {
	Leader    uint8
	From, To  Time
	StepsDown bool // at the time To
	// SilentFrom is when the last message arrived from a leader that was replaced for its silence. It
	// is 0 otherwise.
	SilentFrom Time
}

// Elections returns the elections, oldest first.
func (h *History) Elections() (all []Election) {
	for i, t := range h.terms {
		if !t.isDated {
			continue
		}

		e := Election{Ballot: t.ballot, At: t.from, Voters: h.configAt(t.from).voters, FaultAt: t.from}
		if o, found := h.outageEndingAt(t.from); found {
			e.FaultAt = o.from
		}
		if i > 0 {
			old := h.terms[i-1]
			e.Old = Predecessor{
				Leader:     old.leader(),
				From:       old.from,
				To:         old.to,
				StepsDown:  old.stepsDown,
				SilentFrom: old.silence.from,
			}
			e.FaultAt = h.faultOf(old, min(e.FaultAt, old.to))
		}
		all = append(all, e)
	}
	return all
}

// faultOf returns the onset of the fault that has ended a term, whose leader worked no longer than
// until the given time.
func (h *History) faultOf(t *term, end Time) Time {
	// The leader's absence is no known outage if too many recordings are missing.
	if n := h.node(t.leader()); n != nil {
		if absence, found := n.absent.around(end - 1); found {
			return max(absence.from, t.from)
		}
	}

	// A leader that was frozen, or alone, may step down only after the outage is over.
	onset := end
	for _, o := range h.leaderless {
		if t.stepsDown && t.to == end && t.from < o.from && end-aftermath < o.to && o.to <= end {
			onset = o.from
		}
	}
	return onset
}

// Absences returns the bands in which a node is down or paused. A lasting one ends after End.
func (h *History) Absences() (all []Band) {
	for _, n := range h.nodes {
		all = append(all, n.absenceBands()...)
	}
	return all
}

// HasTooFewVoters reports whether so many voters are down or paused that the rest form no quorum.
func (h *History) HasTooFewVoters(at Time) bool {
	c := h.configAt(at)
	running := 0
	for _, id := range c.voters {
		if !h.isAbsent(id, at) {
			running++
		}
	}
	return running < min(c.accept, c.smallest)
}
