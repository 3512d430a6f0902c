package votes

import "slices"

// Verdict says whether a run can end with the votes.
type Verdict uint8

// The verdicts.
const (
	Unknown Verdict = iota // the solver has reached its limit
	Reachable
	Unreachable
)

// String returns the verdict as one word.
func (v Verdict) String() string { return [...]string{"unknown", "reachable", "unreachable"}[v] }

// Answer is the answer to a question about last votes.
type Answer struct {
	Verdict  Verdict
	Run      []Ballot  // if the votes are reachable: a short run that ends with them
	Obstacle *Obstacle // if they are unreachable: the reason
}

func unreachable(o *Obstacle) Answer { return Answer{Verdict: Unreachable, Obstacle: o} }

// Pattern describes the last votes that a question allows for one acceptor.
type Pattern struct {
	Any     bool // the question does not mention the acceptor
	None    bool // it may have no vote
	Ballots []int64
	Values  []string // it may have any of these, in any of the ballots
}

// count returns the number of votes that the pattern lists.
func (p *Pattern) count() int {
	if p.None {
		return len(p.Ballots)*len(p.Values) + 1
	}
	return len(p.Ballots) * len(p.Values)
}

// vote returns the i-th vote that the pattern lists.
func (p *Pattern) vote(i int) Vote {
	if p.None {
		if i == 0 {
			return Vote{}
		}
		i--
	}
	return Vote{p.Ballots[i/len(p.Values)], p.Values[i%len(p.Values)]}
}

// Exactly returns the votes that the patterns describe, or nil unless each allows exactly one.
func Exactly(patterns []Pattern) (last []Vote) {
	for i := range patterns {
		if patterns[i].Any || patterns[i].count() != 1 {
			return nil
		}
		last = append(last, patterns[i].vote(0))
	}
	return last
}

// Solve says whether a run can end with last votes that match the patterns, one for each acceptor.
func (s *Solver) Solve(patterns []Pattern) Answer {
	last := make([]Vote, len(patterns))
	var open Set
	var values []string // those that some acceptor must have
	for a := range patterns {
		switch p := &patterns[a]; {
		case p.Any || p.count() > 1:
			open |= 1 << a
		case p.count() == 1:
			last[a] = p.vote(0)
		default:
			return unreachable(&Obstacle{Kind: OutOfBounds, Holders: 1 << a})
		}
		if p := &patterns[a]; !p.None && len(p.Values) == 1 && !slices.Contains(values, p.Values[0]) {
			values = append(values, p.Values[0])
		}
	}

	// This needs no ballots, so it spares the attempts to fill them in.
	if len(values) > s.topSize() && s.findObstacle(last) == nil {
		return unreachable(&Obstacle{Kind: TooManyValues, Values: values})
	}
	return s.fillIn(patterns, last, open)
}

// fillIn tries each vote of the open acceptors that have a pattern. The others' votes are in last.
func (s *Solver) fillIn(patterns []Pattern, last []Vote, open Set) Answer {
	answer := s.solve(last, open)
	a := 0
	for a < len(patterns) && (patterns[a].Any || !open.Has(a)) {
		a++
	}
	if a == len(patterns) || answer.Verdict != Reachable {
		return answer
	}

	last = slices.Clone(last)
	for i := range patterns[a].count() {
		last[a] = patterns[a].vote(i)
		if answer = s.fillIn(patterns, last, open&^(1<<a)); answer.Verdict != Unreachable {
			return answer
		}
	}
	return unreachable(&Obstacle{Kind: NoMatch})
}

// solve says whether a run can end with the last votes, whatever the open acceptors end with.
func (s *Solver) solve(last []Vote, open Set) Answer {
	if s.isExhausted() {
		return Answer{}
	}
	// Looking for an obstacle costs about as much as visiting ten tops.
	s.Steps += 10
	if o := s.findObstacle(last); o != nil {
		return unreachable(o)
	}

	x := s.newSearch(last, open)
	switch {
	case x.run():
		return Answer{Verdict: Reachable, Run: x.ballots()}
	case s.isExhausted():
		return Answer{}
	}
	return unreachable(s.lackOfRoom(x.shown))
}
