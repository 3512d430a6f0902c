package votes

import "slices"

// MaxSteps is the work that a Solver may do for its questions, counted in tops that it visits. The
// hardest known votes of seven acceptors take less than a third of it.
const MaxSteps = 200_000

// Solver answers questions about one cluster. Once it has done MaxSteps, its answers are unknown.
type Solver struct {
	Cluster
	Steps int // the work so far
}

func (s *Solver) isExhausted() bool { return s.Steps >= MaxSteps }

// valueID is an index into search.values, or lateValue.
type valueID = uint8

// lateValue stands for the wanted value in a vote that is cast only after the question's moment; see
// future.go. No shown ballot can have adopted such a vote.
const lateValue valueID = 31

// top holds the highest votes of different acceptors, highest first.
type top struct {
	held      valueSet // all its values
	members   Set      // all its acceptors
	size      uint8
	acceptors [MaxAcceptors]uint8
	values    [MaxAcceptors]valueID
}

// follow fills an empty top with the one after some acceptors have voted in a higher ballot. It
// takes most of a search's time, and so calls nothing.
func (t *top) follow(before *top, voters Set, value valueID, capacity uint8) {
	for a := uint8(0); voters>>a != 0 && t.size < capacity; a++ {
		if voters>>a&1 == 1 {
			t.acceptors[t.size] = a
			t.values[t.size] = value
			t.size++
		}
	}
	for i := uint8(0); i < before.size && t.size < capacity; i++ {
		if a := before.acceptors[i]; voters>>a&1 == 0 {
			t.acceptors[t.size] = a
			t.values[t.size] = before.values[i]
			t.size++
		}
	}
	for i := range t.size {
		t.members |= 1 << t.acceptors[i]
		t.held |= 1 << t.values[i]
	}
}

// valueSet is a set of valueIDs.
type valueSet uint32

func (s valueSet) has(v valueID) bool { return s>>v&1 == 1 }

// position is all that decides how a run can continue, apart from the numbers that are left.
type position struct {
	top
	numShown uint8 // the number of shown ballots that have taken place
}

// step is a ballot of a run, and the position after it.
type step struct {
	position
	value    valueID
	voters   Set
	previous int32 // the index of the step before it
	ballot   int64
}

// search looks for the run with the fewest hidden ballots that ends with the given votes.
type search struct {
	*Solver
	last   []Vote
	open   Set // the acceptors whose last votes do not matter
	shown  []shownBallot
	values []string
	// wanted, unless it is empty, is a value that a late vote must have put into the top at the end.
	wanted valueSet

	capacity    uint8              // the size of a full top
	shownValues []valueID          // for each shown ballot, its value
	needed      []valueSet         // for each index into shown, the values from there on
	steps       []step             // in the order of their number of hidden ballots
	lowest      map[position]int64 // the lowest ballot with which each position was reached
}

func (s *Solver) newSearch(last []Vote, open Set) *search {
	x := &search{Solver: s, last: last, open: open, shown: shownBallots(last)}
	x.values = valuesOf(x.shown)
	x.capacity = uint8(s.topSize())
	x.lowest = map[position]int64{}
	x.needed = make([]valueSet, len(x.shown)+1)
	for i, b := range x.shown {
		value := valueID(slices.Index(x.values, b.Value))
		x.shownValues = append(x.shownValues, value)
		for j := range i + 1 {
			x.needed[j] |= 1 << value
		}
	}
	return x
}

// run reports whether there is a run. If so, its last step is the last of x.steps. A false result
// means nothing if the solver is exhausted.
func (x *search) run() bool {
	if x.visit(&step{previous: -1}) {
		return true
	}
	for i := 0; i < len(x.steps) && !x.isExhausted(); i++ {
		if x.tryHiddenBallots(i) {
			return true
		}
	}
	return false
}

// visit records a step, and continues with the remaining shown ballots. It reports whether that
// has led to the end.
func (x *search) visit(s *step) bool {
	// A value that is missing from a full top can never be proposed again.
	if s.size == x.capacity && x.stillNeeded(&s.position)&^s.held != 0 {
		return false
	}
	// An earlier visit had no more hidden ballots, and had at least as many numbers left.
	if ballot, ok := x.lowest[s.position]; ok && ballot <= s.ballot {
		return false
	}

	x.Steps++
	x.lowest[s.position] = s.ballot
	x.steps = append(x.steps, *s)
	if int(s.numShown) == len(x.shown) {
		return x.wanted == 0 || s.held.has(lateValue)
	}
	return x.tryShownBallot(len(x.steps) - 1)
}

// stillNeeded returns the values that some ballot must yet propose.
func (x *search) stillNeeded(p *position) valueSet {
	if p.held.has(lateValue) {
		return x.needed[p.numShown]
	}
	return x.needed[p.numShown] | x.wanted
}

// tryShownBallot continues step i with the next shown ballot. Its value is needed, so visit has
// checked that it can be proposed.
func (x *search) tryShownBallot(i int) bool {
	next := x.steps[i].numShown
	b := &x.shown[next]
	value := x.shownValues[next]
	if x.tryBallot(i, b.Ballot, value, b.holders) {
		return true
	}

	// A late vote may take the only holder away from later quorums, which then need another voter.
	if x.wanted == 0 || b.holders.Len() > 1 || !(x.needed[next+1] | x.wanted).has(value) {
		return false
	}
	for a := range x.last {
		if x.votesAbove(a, b.Ballot) && x.tryBallot(i, b.Ballot, value, b.holders|1<<a) {
			return true
		}
	}
	return false
}

// tryHiddenBallots continues step i with each hidden ballot that a later one could adopt.
func (x *search) tryHiddenBallots(i int) bool {
	from := x.steps[i]
	if from.numShown == 0 || int(from.numShown) == len(x.shown) {
		return false
	}
	ballot, ok := x.nextUsable(from.ballot, x.shown[from.numShown].Ballot)
	if !ok {
		return false
	}

	values := x.stillNeeded(&from.position)
	for a := range x.last {
		if x.hasEarlierTwin(a, from.members, ballot) {
			continue
		}
		if !x.votesAbove(a, ballot) {
			if x.mayVoteLate(a, &from.top) && x.tryBallot(i, ballot, lateValue, 1<<a) {
				return true
			}
			continue
		}
		for value := range valueID(len(x.values)) {
			if values.has(value) && x.tryBallot(i, ballot, value, 1<<a) {
				return true
			}
		}
	}
	return false
}

// votesAbove reports whether acceptor a may vote in a higher ballot, and so replace a vote in this one.
func (x *search) votesAbove(a int, ballot int64) bool {
	return x.open.Has(a) || (!x.last[a].IsNone() && x.last[a].Ballot > ballot)
}

// hasEarlierTwin reports whether an acceptor before a has the same prospects, so that trying a too
// would repeat the same runs under another name.
func (x *search) hasEarlierTwin(a int, inTop Set, ballot int64) bool {
	if inTop.Has(a) {
		return false
	}

	isDone := !x.votesAbove(a, ballot)
	for b := range a {
		if inTop.Has(b) {
			continue
		}
		areAlike := x.last[a] == x.last[b] && x.open.Has(a) == x.open.Has(b)
		if areAlike || (isDone && !x.votesAbove(b, ballot)) {
			return true
		}
	}
	return false
}

// mayVoteLate reports whether acceptor a, which has cast its last vote, may cast a late one. A
// single acceptor can carry the wanted value through all late ballots.
func (x *search) mayVoteLate(a int, t *top) bool {
	i := slices.Index(t.values[:t.size], lateValue)
	return x.wanted != 0 && (i < 0 || int(t.acceptors[i]) == a)
}

// tryBallot continues step i with a ballot, and reports whether that has led to the end.
func (x *search) tryBallot(i int, ballot int64, value valueID, voters Set) bool {
	from := &x.steps[i]
	next := step{value: value, voters: voters, previous: int32(i), ballot: ballot}
	next.follow(&from.top, voters, value, x.capacity)
	next.numShown = from.numShown
	if ballot == x.shown[from.numShown].Ballot {
		next.numShown++
	}

	// A late vote that drops out of the top was useless.
	if from.held.has(lateValue) && !next.held.has(lateValue) {
		return false
	}
	return x.visit(&next)
}

// path returns the steps of the run that the search has found.
func (x *search) path() (path []step) {
	for i := int32(len(x.steps) - 1); i > 0; i = x.steps[i].previous {
		path = append(path, x.steps[i])
	}
	slices.Reverse(path)
	return path
}

// ballots returns the run that the search has found, with a quorum for each ballot.
func (x *search) ballots() (run []Ballot) {
	votes := make([]Vote, len(x.last))
	for _, s := range x.path() {
		b := Ballot{Number: s.ballot, Value: x.values[s.value], Voters: s.voters}
		var isFree bool
		if b.Quorum, isFree = x.quorumFor("", votes, s.voters); !isFree {
			b.Quorum, _ = x.quorumFor(b.Value, votes, s.voters)
		}
		run = append(run, b)

		for a := range votes {
			if s.voters.Has(a) {
				votes[a] = Vote{b.Number, b.Value}
			}
		}
	}

	for i := range run {
		run[i].Hidden = !slices.Contains(votes, Vote{run[i].Number, run[i].Value})
	}
	return run
}
