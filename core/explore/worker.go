package explore

import "slices"

// A worker generates the successors of blocks of states. It holds the scratch state of one
// goroutine.
type worker struct {
	words        int
	next         func(state []uint64, emit func(Action, []uint64)) bool
	violations   func(state []uint64) uint32
	decided      func(state []uint64) bool // nil if the model does not implement Decided
	canonical    func(state []uint64)
	sleeper      Sleeper // nil if sleep sets are disabled
	steps        int
	emit         func(Action, []uint64) // the method value w.addSuccessor, allocated once
	block        *block
	state        []uint64 // the state whose successors are being generated
	current      parent
	results      []uint32 // scratch for insertResults: the insertion results of one block
	shardCursors []int    // scratch for insertResults: the position in each shard's results
	spare        block    // scratch for expandSkipped; its padding also separates adjacent workers
}

// init initializes a worker with its view of the model.
func (w *worker) init(words int, view Reader, decided func(state []uint64) bool) {
	w.words, w.next, w.violations, w.decided = words, view.Peek, view.Judge, decided
	// Symmetry reduction cannot be combined with skipping steps (sleep sets). Skipped steps are
	// identified by message IDs, and renaming the nodes changes those IDs.
	if symmetric, ok := view.(Symmetric); ok {
		w.canonical = symmetric.Canonical
	} else if sleeper, ok := view.(Sleeper); ok && sleeper.Steps() > 0 {
		w.sleeper, w.steps = sleeper, sleeper.Steps()
	}
	w.emit = w.addSuccessor
}

// addSuccessor handles one transition that the model emits. It adds the resulting state to the
// block's successors, unless the transition changes nothing.
func (w *worker) addSuccessor(a Action, next []uint64) {
	w.current.emitted++
	// Models usually emit the state's own slice if nothing changes, which avoids the comparison.
	if w.state != nil && (&w.state[0] == &next[0] || sameState(w.state, next)) {
		return
	}
	w.current.changes = true
	b := w.block
	from := len(b.states)
	b.states = slices.Grow(b.states, w.words)[:from+w.words]
	kept := b.states[from:]
	copyState(kept, next[:w.words])
	if w.canonical != nil {
		w.canonical(kept)
	}
	b.hashes = append(b.hashes, hash(kept))
	// Check the state now, although it may be a duplicate, because this phase runs in parallel and
	// the insertion then does not need the model.
	if violation := w.violations(kept); violation != 0 {
		b.violations = append(b.violations, violatingState{len(b.hashes) - 1, violation})
	}
	if w.decided != nil {
		b.decided = append(b.decided, w.decided(kept))
	}
	if w.sleeper != nil {
		b.actions = append(b.actions, a)
	}
}

// start puts a model's initial states into a block, as the children of a virtual parent.
func (w *worker) start(m Model, b *block) {
	b.reset(-1, 0, nil)
	w.block, w.state, w.current = b, nil, parent{}
	m.Start(func(state []uint64) { w.addSuccessor(0, state) })
	w.finishParent()
}

// expand generates the successors of a block's states. It skips any state whose transitions the
// model has not cached yet; worker.expandSkipped handles those later.
func (w *worker) expand(s *Search, b *block) {
	w.block = b
	b.sources = slices.Grow(b.sources[:0], (b.to-b.from)*w.words)[:(b.to-b.from)*w.words]
	for i := range b.to - b.from {
		copyState(b.state(i, w.words), s.State(b.from+i))
	}
	b.hasSkipped = false
	for i := range b.to - b.from {
		kept := len(b.hashes)
		if w.state, w.current = b.state(i, w.words), (parent{}); !w.expandState(i) {
			// Discard the partial result. worker.expandSkipped will redo this state from scratch.
			b.truncate(kept, w.words)
			w.current, b.hasSkipped = parent{skipped: true}, true
		}
		w.finishParent()
	}
	b.groupByShard(len(s.shards))
}

// expandSkipped generates the successors of the states that worker.expand had to skip, and inserts
// them into the block in the original order. The worker must use the model itself rather than a
// read-only Reader.
func (w *worker) expandSkipped(b *block) {
	old := &w.spare
	*old, *b = *b, *old
	// b keeps its own states. Only their successors are rebuilt.
	b.sources, old.sources = old.sources, b.sources
	b.reset(old.from, old.to, old.sleepSets)
	w.block = b
	from := 0
	for i, p := range old.parents {
		if w.current = p; p.skipped {
			w.state, w.current = b.state(i, w.words), parent{}
			w.expandState(i)
		}
		b.appendFrom(old, from, int(p.end), w.words)
		w.finishParent()
		from = int(p.end)
	}
}

// expandState generates the transitions of the block's i-th state. It skips those in the state's
// sleep set, which lead only to states that are found anyway.
func (w *worker) expandState(i int) (known bool) {
	if w.sleeper == nil {
		return w.next(w.state, w.emit)
	}
	passed, known := w.sleeper.PeekAwake(w.state, w.block.sleepSetOf(i, w.steps), w.emit)
	w.current.emitted += int32(passed.Count)
	w.current.changes = w.current.changes || passed.Changes
	return known
}

func (w *worker) finishParent() {
	w.current.end = int32(len(w.block.hashes))
	w.block.parents = append(w.block.parents, w.current)
}

// insertResults returns the result of insertOne for each successor state of a block, in order. It
// collects the results from the shards. n is the block's index in the batch being merged.
func (w *worker) insertResults(s *Search, n int) []uint32 {
	b, mask := &s.merge.blocks[n], uint64(len(s.shards)-1)
	if mask == 0 {
		return s.shards[0].results[s.shards[0].blockStarts[n]:][:len(b.hashes)]
	}
	w.shardCursors = w.shardCursors[:0]
	for i := range s.shards {
		w.shardCursors = append(w.shardCursors, s.shards[i].blockStarts[n])
	}
	w.results = w.results[:0]
	for _, h := range b.hashes {
		at := &w.shardCursors[h&mask]
		w.results = append(w.results, s.shards[h&mask].results[*at])
		*at++
	}
	return w.results
}

// modelReader adapts a Model to Reader. Its Peek calls Next, and so always succeeds.
type modelReader struct{ Model }

func (m modelReader) Peek(state []uint64, emit func(Action, []uint64)) bool {
	m.Next(state, emit)
	return true
}

// symmetricReader is like modelReader, for a Symmetric model.
type symmetricReader struct {
	modelReader
	Symmetric
}

// Whole returns a Reader that calls m directly. A model that computes nothing lazily can implement
// Fork by calling Whole on a copy of itself that has its own scratch space.
func Whole(m Model) Reader {
	if symmetric, ok := m.(Symmetric); ok {
		return symmetricReader{modelReader{m}, symmetric}
	}
	if itself, ok := m.(Reader); ok {
		return itself
	}
	return modelReader{m}
}
