package votes

import "slices"

// Future says which values can still be chosen, in any run that has led to some last votes.
//
// A new ballot can choose the values in the top. But the votes do not show the messages in flight.
// If an unused number lies within the top, its accept may yet reach an acceptor that has promised
// nothing higher. That late vote enters the top, and a new ballot can then adopt it.
type Future struct {
	// Chosen is the ballot whose votes show that its value is chosen, or none.
	Chosen Vote
	Voters Set // the acceptors that show Chosen

	New  []Quorum   // see Cluster.Proposable
	Late []LateVote // the other values that can be chosen
	// IsIncomplete is set if the solver has reached its limit, so that Late may lack values.
	IsIncomplete bool
}

// LateVote is an accept that may still be in flight, and that lets its value be chosen.
type LateVote struct {
	Value    string // if it is empty, any value is possible
	Ballot   int64
	Acceptor int
}

// Future returns the values that can be chosen after some reachable last votes.
func (s *Solver) Future(last []Vote) Future {
	f := Future{New: s.Proposable(last)}
	shown := shownBallots(last)
	for _, b := range shown {
		if b.holders.Len() >= s.VoteQuorum {
			f.Chosen = b.Vote
			f.Voters = b.holders
		}
	}

	from := s.startOfTop(shown)
	if from < 0 || s.countUnused(shown[from:], 1) == 0 {
		return f
	}

	// The empty value stands for one that nobody shows. A run that brings it in would bring in any other.
	for _, value := range append([]string{""}, valuesOf(shown)...) {
		if slices.Contains(valuesOf(shown[from:]), value) {
			continue
		}
		vote, ok := s.findLateVote(last, value)
		if !ok {
			f.IsIncomplete = s.isExhausted()
			continue
		}
		f.Late = append(f.Late, vote)
		if value == "" {
			break
		}
	}
	return f
}

// findLateVote looks for a run after which late votes can put a value into the top. It returns the
// first of them.
func (s *Solver) findLateVote(last []Vote, value string) (vote LateVote, ok bool) {
	x := s.newSearch(last, 0)
	if !slices.Contains(x.values, value) {
		x.values = append(x.values, value)
	}
	x.wanted = 1 << slices.Index(x.values, value)
	if !x.run() {
		return vote, false
	}

	path := x.path()
	late := path[slices.IndexFunc(path, func(s step) bool { return s.value == lateValue })]
	return LateVote{Value: value, Ballot: late.ballot, Acceptor: int(late.acceptors[0])}, true
}
