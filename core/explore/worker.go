package explore

import "slices"

// A searchWorker generates the successors of blocks of states. It holds the scratch state of one
// goroutine.
type searchWorker struct {
	wordsPerState   int
	emitSuccessors  func(state []uint64, emit func(Action, []uint64)) bool
	violationsOf    func(state []uint64) uint32
	isDecided       func(state []uint64) bool // nil if the model does not implement Decided
	canonicalize    func(state []uint64)
	sleepSetModel   Sleeper // nil if sleep sets are disabled
	sleepSetWords   int
	onSuccessor     func(Action, []uint64) // the method value w.addSuccessor, allocated once
	currentBlock    *frontierBlock
	parentState     []uint64 // the state whose successors are being generated
	expansion       stateExpansion
	insertResultBuf []uint32      // for gatherShardInsertResults: the results of one block
	shardCursors    []int         // for gatherShardInsertResults: position in each shard's results
	scratchBlock    frontierBlock // for expandDeferredStates; its padding also separates workers
}

// init initializes a worker with its view of the model.
func (w *searchWorker) init(words int, view Reader, decided func(state []uint64) bool) {
	w.wordsPerState = words
	w.isDecided = decided
	w.emitSuccessors = view.Peek
	w.violationsOf = view.Judge
	// Symmetry reduction cannot be combined with skipping steps (sleep sets). Skipped steps are
	// identified by message IDs, and renaming the nodes changes those IDs.
	if symmetric, ok := view.(Symmetric); ok {
		w.canonicalize = symmetric.Canonical
	} else if sleeper, ok := view.(Sleeper); ok && sleeper.Steps() > 0 {
		w.sleepSetModel, w.sleepSetWords = sleeper, sleeper.Steps()
	}
	w.onSuccessor = w.addSuccessor
}

// addSuccessor handles one transition that the model emits. It adds the resulting state to the
// block's successors, unless the transition changes nothing.
func (w *searchWorker) addSuccessor(a Action, next []uint64) {
	w.expansion.transitionCount++
	// Models usually emit the state's own slice if nothing changes, which avoids the comparison.
	if w.parentState != nil && (&w.parentState[0] == &next[0] || sameState(w.parentState, next)) {
		return
	}
	w.expansion.changesState = true

	b := w.currentBlock
	from := len(b.successors)
	b.successors = slices.Grow(b.successors, w.wordsPerState)[:from+w.wordsPerState]
	kept := b.successors[from:]
	copyState(kept, next[:w.wordsPerState])
	if w.canonicalize != nil {
		w.canonicalize(kept)
	}
	b.successorHashes = append(b.successorHashes, hashState(kept))

	// Check the state now, although it may be a duplicate, because this phase runs in parallel and
	// the insertion then does not need the model.
	if violation := w.violationsOf(kept); violation != 0 {
		b.violations = append(b.violations, violatingState{len(b.successorHashes) - 1, violation})
	}

	if w.isDecided != nil {
		b.successorDecided = append(b.successorDecided, w.isDecided(kept))
	}
	if w.sleepSetModel != nil {
		b.actions = append(b.actions, a)
	}
}

// addInitialStates puts a model's initial states into a block, as the children of a virtual parent.
func (w *searchWorker) addInitialStates(m Model, b *frontierBlock) {
	b.reset(-1, 0, nil)
	w.currentBlock = b
	w.parentState = nil
	w.expansion = stateExpansion{}
	m.Start(func(state []uint64) { w.addSuccessor(0, state) })
	w.finishExpansion()
}

// expandBlock generates the successors of a block's states. It skips any state whose transitions
// the model has not cached yet; searchWorker.expandDeferredStates handles those later.
func (w *searchWorker) expandBlock(s *Search, b *frontierBlock) {
	w.currentBlock = b
	words := (b.endState - b.firstState) * w.wordsPerState
	b.parentStates = slices.Grow(b.parentStates[:0], words)[:words]
	for i := range b.endState - b.firstState {
		copyState(b.parentState(i, w.wordsPerState), s.State(b.firstState+i))
	}
	b.hasDeferredStates = false
	for i := range b.endState - b.firstState {
		kept := len(b.successorHashes)
		w.parentState = b.parentState(i, w.wordsPerState)
		w.expansion = stateExpansion{}
		if !w.expandState(i) {
			// Discard the partial result. searchWorker.expandDeferredStates will redo this state
			// from scratch.
			b.truncate(kept, w.wordsPerState)
			w.expansion = stateExpansion{deferredByCacheMiss: true}
			b.hasDeferredStates = true
		}
		w.finishExpansion()
	}
	b.groupSuccessorsByShard(len(s.shards))
}

// expandDeferredStates generates the successors of the states that searchWorker.expandBlock had to
// skip, and inserts them into the block in the original order. The worker must use the model itself
// rather than a read-only Reader.
func (w *searchWorker) expandDeferredStates(b *frontierBlock) {
	old := &w.scratchBlock
	*old, *b = *b, *old
	// b keeps its own states. Only their successors are rebuilt.
	b.parentStates, old.parentStates = old.parentStates, b.parentStates
	b.reset(old.firstState, old.endState, old.sleepSets)
	w.currentBlock = b
	from := 0
	for i, p := range old.expansions {
		w.expansion = p
		if p.deferredByCacheMiss {
			w.parentState = b.parentState(i, w.wordsPerState)
			w.expansion = stateExpansion{}
			w.expandState(i)
		}
		b.appendSuccessorsFrom(old, from, int(p.successorsEnd), w.wordsPerState)
		w.finishExpansion()
		from = int(p.successorsEnd)
	}
}

// expandState generates the transitions of the block's i-th state. It skips those in the state's
// sleep set, which lead only to states that are found anyway.
func (w *searchWorker) expandState(i int) (known bool) {
	if w.sleepSetModel == nil {
		return w.emitSuccessors(w.parentState, w.onSuccessor)
	}
	asleep := w.currentBlock.sleepSetOf(i, w.sleepSetWords)
	passed, known := w.sleepSetModel.PeekAwake(w.parentState, asleep, w.onSuccessor)
	w.expansion.transitionCount += int32(passed.Count)
	w.expansion.changesState = w.expansion.changesState || passed.Changes
	return known
}

func (w *searchWorker) finishExpansion() {
	w.expansion.successorsEnd = int32(len(w.currentBlock.successorHashes))
	w.currentBlock.expansions = append(w.currentBlock.expansions, w.expansion)
}

// gatherShardInsertResults returns the result of insertSuccessor for each successor state of a
// block, in order. It collects the results from the shards. n is the block's index in the batch
// being merged.
func (w *searchWorker) gatherShardInsertResults(s *Search, n int) []uint32 {
	b := &s.toMerge.blocks[n]
	mask := uint64(len(s.shards) - 1)
	if mask == 0 {
		shard := &s.shards[0]
		return shard.insertResults[shard.resultOffsetByBlock[n]:][:len(b.successorHashes)]
	}
	w.shardCursors = w.shardCursors[:0]
	for i := range s.shards {
		w.shardCursors = append(w.shardCursors, s.shards[i].resultOffsetByBlock[n])
	}
	w.insertResultBuf = w.insertResultBuf[:0]
	for _, h := range b.successorHashes {
		at := &w.shardCursors[h&mask]
		w.insertResultBuf = append(w.insertResultBuf, s.shards[h&mask].insertResults[*at])
		*at++
	}
	return w.insertResultBuf
}

// defaultModelReader adapts a Model to Reader. Its Peek calls Next, and so always succeeds.
type defaultModelReader struct{ Model }

func (m defaultModelReader) Peek(state []uint64, emit func(Action, []uint64)) bool {
	m.Next(state, emit)
	return true
}

// defaultSymmetricModelReader is like defaultModelReader, for a Symmetric model.
type defaultSymmetricModelReader struct {
	defaultModelReader
	Symmetric
}

// Whole returns a Reader that calls m directly. A model that computes nothing lazily can implement
// Fork by calling Whole on a copy of itself that has its own scratch space.
func Whole(m Model) Reader {
	if symmetric, ok := m.(Symmetric); ok {
		return defaultSymmetricModelReader{defaultModelReader{m}, symmetric}
	}
	if itself, ok := m.(Reader); ok {
		return itself
	}
	return defaultModelReader{m}
}
