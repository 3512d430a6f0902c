package check

import "github.com/synodlab/synod/core/trace"

// rounds are the rounds of proposers and leaders, in the order in which they began.
type rounds struct {
	list      []round
	index     hashTable // by number and node: the last such round
	preempted int
	faults    int // failures so far
	cuts      int // links that are cut now
	cut       [trace.MaxNodes]Set
	down      Set // nodes that are down now
}

type round struct {
	event     int32
	preempted bool // an acceptor refused or ignored it because of a higher number
	clean     bool // no fault or decision occurred between its start and its preemption
	faults    int
	decisions int
}

// begin records that node r.Node starts a round with proposal number r.Ballot.
func (s *rounds) begin(i int, r *trace.Record, decisions int) {
	s.index.set(r.Ballot, int64(r.Node), len(s.list))
	s.list = append(s.list, round{event: int32(i), faults: s.faults, decisions: decisions,
		clean: s.cuts == 0 && s.down == 0})
}

// markPreempted marks a round as preempted: acceptor r.Node has refused or ignored the number
// r.Ballot of proposer r.To, because it has promised a higher number.
func (s *rounds) markPreempted(r *trace.Record, decisions int) {
	at := s.index.get(r.Ballot, int64(r.To))
	if at < 0 || s.list[at].preempted {
		return
	}
	n := &s.list[at]
	n.preempted = true
	n.clean = n.clean && n.faults == s.faults && n.decisions == decisions
	s.preempted++
}

// countFault counts a failure: a crash, a restart, a lost or damaged message, a cut link, a pause.
func (s *rounds) countFault() { s.faults++ }

// setLinkCut records that the link r.From -> r.To is cut, or works again.
func (s *rounds) setLinkCut(r *trace.Record, cut bool) {
	s.countFault()
	if r.From >= trace.MaxNodes {
		return
	}
	to := &s.cut[r.From]
	s.cuts -= to.Len()
	if cut {
		*to = to.With(r.To)
	} else {
		*to = to.Without(r.To)
	}
	s.cuts += to.Len()
}

func (s *rounds) reset() {
	list := s.list[:0]
	index := s.index
	index.reset()
	*s = rounds{list: list, index: index}
}

func (s *rounds) copyFrom(o *rounds) {
	list, index := copyInto(s.list, o.list), s.index
	index.copyFrom(&o.index)
	*s = *o
	s.list, s.index = list, index
}

// Rounds returns how many rounds were started.
func (j *Judge) Rounds() int { return len(j.rounds.list) }

// Preempted returns the number of rounds that an acceptor refused or ignored because it had
// promised a higher number.
func (j *Judge) Preempted() int { return j.rounds.preempted }

// Livelock reports whether proposers kept interrupting each other: n consecutive rounds were each
// preempted by a higher proposal number, while nothing was chosen and there was no crash, lost
// message or cut link (scenarios L-08, T-10, E-16). The rounds may be anywhere in the run. In the
// result, Event is the start of the last of them and Other is the start of the first.
func (j *Judge) Livelock(n int) Result {
	r := Result{Name: propertyNames[propLivelock], Event: -1, Other: -1}
	if len(j.rounds.list) == 0 {
		return r
	}
	r.Status = Breaks
	length, first, longest := 0, 0, 0
	for at := range j.rounds.list {
		k, before := &j.rounds.list[at], &j.rounds.list[max(at-1, 0)]
		// A round that coincided with a failure is not evidence of dueling proposers.
		if !k.preempted || !k.clean {
			length = 0
			continue
		}
		if length == 0 || k.faults != before.faults || k.decisions != before.decisions {
			length, first = 0, at
		}
		length++
		longest = max(longest, length)
		if length >= n {
			r.Status, r.Event, r.Other = Holds, int(k.event), int(j.rounds.list[first].event)
			r.Detail = j.sentence(int64(length), " consecutive rounds were preempted")
			return r
		}
	}
	r.Detail = j.sentence("at most ", int64(longest), " consecutive rounds were preempted")
	return r
}
