package explore

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// Fold adds symmetry reduction to the Paxos model [Soup]. Of all states that differ only by a
// renaming of the acceptors, it stores just the smallest. It also renames the values, if any round
// may propose any value.
//
// Fold verifies the symmetry instead of assuming it. Whenever the model computes something new,
// such as the effect of an event on an acceptor, a quorum, a learned value or a failed check, Fold
// checks that the renamed input gives the renamed result. If it does not, the search stops and Full
// returns [Uneven]. This detects setups in which earlier scenario steps, links or disks treat the
// acceptors differently.
type Fold struct {
	*Soup
	permutedAcceptors, permutedValues int

	symmetries           []symmetryMap // all renamings except the identity
	symmetryCheckedCount int           // countSymmetryCheckInputs when verifySymmetry last ran
	canonicalizer        canonicalizer
}

// Uneven is the reason that Full returns if symmetry reduction stopped the search, because the
// acceptors or the values turned out not to be interchangeable.
const Uneven = "its acceptors or its values are not alike"

// maxSymmetries limits the number of renamings to that of five acceptors and two values. Every
// computed effect is compared under every renaming, so more renamings cost more than they save.
const maxSymmetries = 240

// Alike returns how many acceptors and values of s symmetry reduction can permute, where 1 means
// none. Pure(s) must be true. Values cannot be permuted if Bounds.Attempts is set or if there are
// several learners, because each value is then tied to one proposer or learner.
func Alike(s *Scene) (acceptors, values int) {
	acceptors = len(s.Place.With(sim.Acceptor))
	values = len(s.Values)
	if s.Attempts > 0 || len(s.Place.With(sim.Learner)) > 1 {
		values = 1
	}
	if factorial(acceptors) > maxSymmetries {
		acceptors = 1
	}
	if factorial(acceptors)*factorial(values) > maxSymmetries {
		values = 1
	}
	return acceptors, values
}

func factorial(n int) int {
	all := 1
	for i := 2; i <= n && all <= maxSymmetries; i++ {
		all *= i
	}
	return all
}

// NewFold adds symmetry reduction to m, which must not have been searched yet. The flags select
// whether acceptors, values or both are permuted, within the limits that Alike reports.
func NewFold(m *Soup, acceptors, values bool) *Fold {
	f := &Fold{Soup: m}
	f.permutedAcceptors, f.permutedValues = Alike(m.scene)
	if !acceptors {
		f.permutedAcceptors = 1
	}
	if !values {
		f.permutedValues = 1
	}

	for i, p := range permutations(f.permutedAcceptors) {
		for j, q := range permutations(f.permutedValues) {
			if i+j > 0 {
				f.symmetries = append(f.symmetries, f.newSymmetryMap(p, q))
			}
		}
	}

	f.enableSymmetryCheckLog()
	for i := range f.symmetries {
		for j := range m.rounds {
			r := &m.rounds[j]
			f.stopSearchUnlessSymmetric(
				f.areMessagesSymmetric(&f.symmetries[i], r.prepares, r.prepares))
			if r.attemptAfterRestart >= 0 {
				f.stopSearchUnlessSymmetric(f.areMessagesSymmetric(&f.symmetries[i],
					[]int32{r.restartPseudoMessage},
					[]int32{r.restartPseudoMessage}))
			}
		}
	}

	f.verifySymmetry()
	return f
}

// enableSymmetryCheckLog makes the model record each result that it computes, so that
// Fold.verifySymmetry can check that the result is symmetric.
func (f *Fold) enableSymmetryCheckLog() {
	f.logsQuorumQueries = true
	for _, a := range f.actors {
		a.logsEffects = true
	}
}

// permutations returns all permutations of 0..n-1, starting with the identity.
func permutations(n int) [][]int {
	all := [][]int{nil}
	for x := range n {
		var longer [][]int
		for at := x; at >= 0; at-- {
			for _, p := range all {
				longer = append(longer, slices.Insert(slices.Clone(p), at, x))
			}
		}
		all = longer
	}
	return all
}

// stopSearchUnlessSymmetric stops the search if ok is false, which means that a symmetry check has
// failed.
func (f *Fold) stopSearchUnlessSymmetric(ok bool) {
	if !ok && f.stopReason == "" {
		f.stopReason = Uneven
	}
}

// Next implements Model. It also works out how each renaming of acceptors and values maps any newly
// found local states, messages and trace records.
func (f *Fold) Next(state []uint64, emit func(Action, []uint64)) {
	f.stateExpander.expandSoupState(f.Soup, state, func(a Action, next []uint64) {
		// Call verifySymmetry first, to extend the renamings to all parts of next. emit applies
		// every renaming to next in order to find the smallest equivalent state.
		f.verifySymmetry()
		emit(a, next)
	})
	f.verifySymmetry()
}

// Start implements Model. It verifies that renaming acceptors or values never changes the initial
// state.
func (f *Fold) Start(emit func([]uint64)) {
	f.emitInitialState(func(state []uint64) {
		there := f.Sent(make([]uint64, len(state)), state)
		for i := range f.symmetries {
			f.stopSearchUnlessSymmetric(f.areMessagesSymmetric(&f.symmetries[i], there, there))
		}
		f.verifySymmetry()
		// A state that does not fit in the encoding is truncated and cannot be checked. Start is
		// called again after Grow.
		f.stopSearchUnlessSymmetric(f.Narrow() || f.Orbit(state) == 1)
		emit(state)
	})
}

// Grow implements Grower.
func (f *Fold) Grow() (move func(out, state []uint64)) {
	move = f.Soup.Grow()
	if move != nil {
		f.symmetryCheckedCount = 0
		f.verifySymmetry()
	}
	return move
}

// Canonical implements Symmetric.
func (f *Fold) Canonical(state []uint64) { f.canonicalizer.canonicalize(f, state) }

// Names describes what f permutes, for example "3 acceptors and 2 values". It returns "" if f
// permutes nothing.
func (f *Fold) Names() string {
	var parts []string
	for _, x := range []struct {
		n    int
		what string
	}{{f.permutedAcceptors, " acceptors"}, {f.permutedValues, " values"}} {
		if x.n > 1 {
			parts = append(parts, strconv.Itoa(x.n)+x.what)
		}
	}
	return strings.Join(parts, " and ")
}

// Orbit returns how many states the given state represents: itself, and all that differ from it
// only by a renaming of acceptors or values.
func (f *Fold) Orbit(state []uint64) int {
	if f.stopReason != "" {
		return 0
	}
	same := 1
	for i := range f.symmetries {
		if f.canonicalizer.comparePermuted(f, &f.symmetries[i], state, state) == 0 {
			same++
		}
	}
	return (len(f.symmetries) + 1) / same
}

// Fork implements Forker.
func (f *Fold) Fork() Reader {
	own := canonicalizer{makeCachePaddedWords(f.Words()), makeCachePaddedWords(f.Words())}
	return &symmetryReducingModelReader{
		soupModelReader: f.Soup.Fork().(*soupModelReader),
		model:           f,
		canonicalizer:   own,
	}
}

type symmetryReducingModelReader struct {
	*soupModelReader
	model         *Fold
	canonicalizer canonicalizer
}

// Canonical implements Symmetric.
func (r *symmetryReducingModelReader) Canonical(state []uint64) {
	r.canonicalizer.canonicalize(r.model, state)
}

// canonicalizer is scratch space for renamed copies of a state.
type canonicalizer struct{ smallestState, candidateState []uint64 }

// canonicalize replaces state with the smallest state that results from renaming its acceptors and
// values. States are compared by the IDs of their local states, messages and history, so the result
// does not depend on the bit layout.
func (c *canonicalizer) canonicalize(f *Fold, state []uint64) {
	if f.stopReason != "" {
		return // the search has stopped, and the renamings may be incomplete
	}
	c.smallestState = append(c.smallestState[:0], state...)
	for i := range f.symmetries {
		if c.comparePermuted(f, &f.symmetries[i], state, c.smallestState) < 0 {
			c.smallestState, c.candidateState = c.candidateState, c.smallestState
		}
	}
	copy(state, c.smallestState)
}

// comparePermuted applies renaming m to state and compares the result with best. If the result is
// smaller, it returns a negative number and leaves the result in c.candidateState.
func (c *canonicalizer) comparePermuted(f *Fold, m *symmetryMap, state, best []uint64) int {
	order := 0
	// Compare the local states first. They decide most comparisons, so the renamed state rarely has
	// to be built.
	for j, i := range m.sourceActor {
		a := m.localStates[i][f.localStates[i].get(state)]
		b := int32(f.localStates[j].get(best))
		order = int(a) - int(b)
		if order != 0 {
			break
		}
	}
	if order > 0 {
		return order
	}
	c.candidateState = append(c.candidateState[:0], state...)
	f.permuteState(m, c.candidateState, state)
	if order == 0 {
		order = slices.Compare(f.messageSet(c.candidateState), f.messageSet(best))
	}
	if order == 0 {
		order = int(f.historyID.get(c.candidateState)) - int(f.historyID.get(best))
	}
	return order
}
