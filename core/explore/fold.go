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
	acceptors, values int

	renamings     []renaming // all renamings except the identity
	verifiedCount int        // the value of countResults when verifySymmetry last ran
	scratch       canonicalizer
}

// Uneven is the reason that Full returns if symmetry reduction stopped the search, because the
// acceptors or the values turned out not to be interchangeable.
const Uneven = "its acceptors or its values are not alike"

// maxRenamings limits the number of renamings to that of five acceptors and two values. Every
// computed effect is compared under every renaming, so more renamings cost more than they save.
const maxRenamings = 240

// Alike returns how many acceptors and values of s symmetry reduction can permute, where 1 means
// none. Pure(s) must be true. Values cannot be permuted if Bounds.Attempts is set or if there are
// several learners, because each value is then tied to one proposer or learner.
func Alike(s *Scene) (acceptors, values int) {
	acceptors, values = len(s.Place.With(sim.Acceptor)), len(s.Values)
	if s.Attempts > 0 || len(s.Place.With(sim.Learner)) > 1 {
		values = 1
	}
	if factorial(acceptors) > maxRenamings {
		acceptors = 1
	}
	if factorial(acceptors)*factorial(values) > maxRenamings {
		values = 1
	}
	return acceptors, values
}

func factorial(n int) int {
	all := 1
	for i := 2; i <= n && all <= maxRenamings; i++ {
		all *= i
	}
	return all
}

// NewFold adds symmetry reduction to m, which must not have been searched yet. The flags select
// whether acceptors, values or both are permuted, within the limits that Alike reports.
func NewFold(m *Soup, acceptors, values bool) *Fold {
	f := &Fold{Soup: m}
	f.acceptors, f.values = Alike(m.scene)
	if !acceptors {
		f.acceptors = 1
	}
	if !values {
		f.values = 1
	}
	for i, p := range permutations(f.acceptors) {
		for j, q := range permutations(f.values) {
			if i+j > 0 {
				f.renamings = append(f.renamings, f.renaming(p, q))
			}
		}
	}
	f.observeResults()
	for i := range f.renamings {
		for j := range m.rounds {
			r := &m.rounds[j]
			f.require(f.sameMessages(&f.renamings[i], r.prepares, r.prepares))
			if r.restart >= 0 {
				f.require(f.sameMessages(&f.renamings[i], []int32{r.restartMark},
					[]int32{r.restartMark}))
			}
		}
	}
	f.verifySymmetry()
	return f
}

// observeResults makes the model record each result that it computes, so that Fold.verifySymmetry
// can check that the result is symmetric.
func (f *Fold) observeResults() {
	f.observing = true
	for _, a := range f.actors {
		a.observing = true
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

// require stops the search if ok is false, which means that a symmetry check has failed.
func (f *Fold) require(ok bool) {
	if !ok && f.limitReached == "" {
		f.limitReached = Uneven
	}
}

// Next implements Model. It also works out how each renaming of acceptors and values maps any newly
// found local states, messages and trace records.
func (f *Fold) Next(state []uint64, emit func(Action, []uint64)) {
	f.view.soupNext(f.Soup, state, func(a Action, next []uint64) {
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
	f.emitInitial(func(state []uint64) {
		there := f.Sent(make([]uint64, len(state)), state)
		for i := range f.renamings {
			f.require(f.sameMessages(&f.renamings[i], there, there))
		}
		f.verifySymmetry()
		// A state that does not fit in the encoding is truncated and cannot be checked. Start is
		// called again after Grow.
		f.require(f.Narrow() || f.Orbit(state) == 1)
		emit(state)
	})
}

// Grow implements Grower.
func (f *Fold) Grow() (move func(out, state []uint64)) {
	if move = f.Soup.Grow(); move != nil {
		f.verifiedCount = 0
		f.verifySymmetry()
	}
	return move
}

// Canonical implements Symmetric.
func (f *Fold) Canonical(state []uint64) { f.scratch.canonicalize(f, state) }

// Names describes what f permutes, for example "3 acceptors and 2 values". It returns "" if f
// permutes nothing.
func (f *Fold) Names() string {
	var parts []string
	for _, x := range []struct {
		n    int
		what string
	}{{f.acceptors, " acceptors"}, {f.values, " values"}} {
		if x.n > 1 {
			parts = append(parts, strconv.Itoa(x.n)+x.what)
		}
	}
	return strings.Join(parts, " and ")
}

// Orbit returns how many states the given state represents: itself, and all that differ from it
// only by a renaming of acceptors or values.
func (f *Fold) Orbit(state []uint64) int {
	if f.limitReached != "" {
		return 0
	}
	same := 1
	for i := range f.renamings {
		if f.scratch.compare(f, &f.renamings[i], state, state) == 0 {
			same++
		}
	}
	return (len(f.renamings) + 1) / same
}

// Fork implements Forker.
func (f *Fold) Fork() Reader {
	own := canonicalizer{paddedWords(f.Words()), paddedWords(f.Words())}
	return &foldReader{soupReader: f.Soup.Fork().(*soupReader), fold: f, scratch: own}
}

type foldReader struct {
	*soupReader
	fold    *Fold
	scratch canonicalizer
}

// Canonical implements Symmetric.
func (r *foldReader) Canonical(state []uint64) { r.scratch.canonicalize(r.fold, state) }

// canonicalizer is scratch space for renamed copies of a state.
type canonicalizer struct{ best, trial []uint64 }

// canonicalize replaces state with the smallest state that results from renaming its acceptors and
// values. States are compared by the IDs of their local states, messages and history, so the result
// does not depend on the bit layout.
func (x *canonicalizer) canonicalize(f *Fold, state []uint64) {
	if f.limitReached != "" {
		return // the search has stopped, and the renamings may be incomplete
	}
	x.best = append(x.best[:0], state...)
	for i := range f.renamings {
		if x.compare(f, &f.renamings[i], state, x.best) < 0 {
			x.best, x.trial = x.trial, x.best
		}
	}
	copy(state, x.best)
}

// compare applies renaming m to state and compares the result with best. If the result is smaller,
// compare returns a negative number and leaves the result in x.trial.
func (x *canonicalizer) compare(f *Fold, m *renaming, state, best []uint64) int {
	order := 0
	// Compare the local states first. They decide most comparisons, so the renamed state rarely has
	// to be built.
	for j, i := range m.from {
		a, b := m.locals[i][f.locals[i].get(state)], int32(f.locals[j].get(best))
		if order = int(a) - int(b); order != 0 {
			break
		}
	}
	if order > 0 {
		return order
	}
	x.trial = append(x.trial[:0], state...)
	f.renameState(m, x.trial, state)
	if order == 0 {
		order = slices.Compare(f.messages(x.trial), f.messages(best))
	}
	if order == 0 {
		order = int(f.history.get(x.trial)) - int(f.history.get(best))
	}
	return order
}
