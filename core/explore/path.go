package explore

// Walk follows a shortest path from an initial state to state i. It calls visit with action 0 and
// the initial state, and then with each action and the state that it leads to.
//
// With a Symmetric model, the search stores renamed states, but Walk visits the states of a real
// path. The last visited state may then differ from state i by a renaming.
func (s *Search) Walk(i int, visit func(a Action, state []uint64)) {
	var chain []int
	for ; i >= 0; i = s.parentTree.parent(i) {
		chain = append(chain, i)
	}
	w := pathFinder{search: s, state: make([]uint64, s.model.Words())}
	w.canonicalBuf = make([]uint64, len(w.state))
	w.matchingSuccessor = make([]uint64, len(w.state))
	for n := len(chain) - 1; n >= 0; n-- {
		w.targetState = s.State(chain[n])
		w.found = false
		// The tree stores no actions, so run the model again to find the one that leads to the
		// goal.
		if n == len(chain)-1 {
			s.model.Start(func(state []uint64) { w.visitSuccessor(0, state) })
		} else {
			s.model.Next(w.state, w.visitSuccessor)
		}
		copy(w.state, w.matchingSuccessor)
		visit(w.action, w.state)
	}
}

// Path returns the actions of a shortest path to state i. See Walk.
func (s *Search) Path(i int) []Action {
	var path []Action
	s.Walk(i, func(a Action, _ []uint64) { path = append(path, a) })
	return path[1:]
}

// A pathFinder finds the transition of a state that leads to the next state on a path.
type pathFinder struct {
	search            *Search
	targetState       []uint64
	state             []uint64 // the current state
	matchingSuccessor []uint64 // the successor that matches goal
	canonicalBuf      []uint64
	action            Action
	found             bool
}

func (f *pathFinder) visitSuccessor(a Action, next []uint64) {
	// Several transitions may lead to the goal. Use the first.
	if f.found {
		return
	}
	copy(f.canonicalBuf, next)
	if rename := f.search.serialWorker.canonicalize; rename != nil {
		rename(f.canonicalBuf)
	}
	if sameState(f.targetState, f.canonicalBuf) {
		f.found = true
		f.action = a
		copy(f.matchingSuccessor, next)
	}
}
