package explore

// The phases of a Search. Each call to Tasks starts the next phase.
const (
	phaseNotStarted   = iota
	phaseExpandStates // expand one batch and merge another
	phaseInsertStates // finish expanding one batch, insert another, store the sleep sets of a third
	phaseFindStuckStates
	phaseDone
)

// A stateBatch is a group of blocks from one level of the search. It passes through four stages:
//
//  1. Expand: the workers generate the successors (candidates) of its states.
//  2. Mend: the model itself expands the states for which Reader.Peek failed.
//  3. Insert: the candidates are looked up in the shards, and new ones are stored.
//  4. Merge: the new states are numbered.
//
// With several workers, three batches are in flight, so that the sequential stages do not leave
// workers idle. A single worker handles one batch at a time.
type stateBatch struct {
	blocks     []frontierBlock
	usedBlocks int
}

// stateBatchPipeline holds the three batches of states that are being processed. Each field is
// named after the stage that its batch enters next. Any of the batches may be empty.
type stateBatchPipeline struct {
	toExpand, toInsert, toMerge *stateBatch
	needsWiderStates            bool // the states must be widened before the next batch
}

func newStateBatchPipeline(blocks int) stateBatchPipeline {
	of := func() *stateBatch { return &stateBatch{blocks: make([]frontierBlock, blocks)} }
	return stateBatchPipeline{toExpand: of(), toInsert: of(), toMerge: of()}
}

// drained reports whether every expanded batch has been merged.
func (b *stateBatchPipeline) drained() bool {
	return b.toInsert.usedBlocks+b.toMerge.usedBlocks == 0
}

// Tasks starts the next phase of the search and returns the number of tasks in it, or 0 if the
// search is finished. The caller must run each task exactly once with Do before it calls Tasks
// again. Different workers may run tasks concurrently.
func (s *Search) Tasks() (tasks int) {
	for tasks == 0 && s.phase != phaseDone {
		tasks = s.advanceSearchPhase()
	}
	return tasks
}

// advanceSearchPhase ends the current phase and starts the next.
func (s *Search) advanceSearchPhase() (tasks int) {
	switch s.phase {
	case phaseNotStarted:
		// Even the initial states may need more bits than the state encoding has. If so, widen the
		// encoding and generate them again.
		for s.addInitialStates(); s.growStateEncodingIfNeeded(); {
			s.addInitialStates()
		}
		return s.startStateInsertion()
	case phaseExpandStates:
		if s.shouldStop() {
			return s.finishExploration()
		}
		return s.startStateInsertion()
	case phaseInsertStates:
		s.finishStateInsertion()
		return s.startStateExpansion()
	}
	return s.scheduleStuckStateScan()
}

// Do runs one task of the current phase. The worker index must be less than the count that Share
// returned. The longest tasks have the lowest numbers.
func (s *Search) Do(worker, task int) {
	switch s.phase {
	case phaseExpandStates:
		s.runStateExpansionTask(&s.workers[worker], task)
	case phaseInsertStates:
		s.runStateInsertionTask(task)
	case phaseFindStuckStates:
		s.runStuckStateTask()
	}
}

// runStateExpansionTask runs one task of the phase that generates successors. The first task
// numbers the new states of an earlier batch. The next tasks compute the sleep sets of those
// states, that is, the steps that they can skip. Each remaining task generates the successors of
// one block of states.
func (s *Search) runStateExpansionTask(w *searchWorker, task int) {
	handing := s.sleepSetTaskCount()
	if s.toMerge.usedBlocks > 0 {
		task--
	}
	switch {
	case task < 0:
		s.mergeBatch(w)
	case task < handing:
		w.inheritSleepSets(s, task)
	default:
		w.expandBlock(s, &s.toExpand.blocks[task-handing])
	}
}

// runStateInsertionTask runs one task of the phase that stores new states. The first task generates
// the successors that the workers could not compute from cached data. The second stores the sleep
// sets (the steps that each new state can skip). Each remaining task inserts successors into one
// shard.
func (s *Search) runStateInsertionTask(task int) {
	if s.toExpand.usedBlocks == 0 {
		task++
	}
	if s.toMerge.usedBlocks == 0 && task > 0 {
		task++
	}
	switch task {
	case 0:
		s.expandDeferredStates()
	case 1:
		for i := range s.toMerge.usedBlocks {
			s.sleepSets.store(&s.toMerge.blocks[i])
		}
	default:
		s.insertIntoShard(task - 2)
	}
}

// sleepSetTaskCount returns the number of blocks whose new states need a sleep set (the steps that
// a state can skip). It returns 0 if sleep sets are disabled.
func (s *Search) sleepSetTaskCount() int {
	if s.sleepSets.wordsPerSet == 0 {
		return 0
	}
	return s.toMerge.usedBlocks
}

// addInitialStates makes a batch of the model's initial states.
func (s *Search) addInitialStates() {
	s.toInsert.usedBlocks = 1
	s.serialWorker.addInitialStates(s.model, &s.toInsert.blocks[0])
	s.toInsert.blocks[0].groupSuccessorsByShard(len(s.shards))
}

// startStateExpansion starts the phase that generates the successors of one batch of states and
// numbers the new states of an earlier batch. It returns the number of tasks in the phase, and ends
// the search if no states are left.
func (s *Search) startStateExpansion() (tasks int) {
	s.phase = phaseExpandStates
	s.selectNextStateBatch()
	if s.toExpand.usedBlocks == 0 && s.drained() {
		return s.finishExploration()
	}
	if s.toMerge.usedBlocks == 0 {
		return s.toExpand.usedBlocks
	}
	candidates := 0
	for i := range s.toMerge.usedBlocks {
		candidates += len(s.toMerge.blocks[i].successorHashes)
	}
	// Reserve space for all successors, although most are duplicates. s.stateLocations must not be
	// reallocated while mergeBatch writes it and other workers read it.
	s.growStateToShardIndex(candidates)
	return 1 + s.sleepSetTaskCount() + s.toExpand.usedBlocks
}

// selectNextStateBatch selects the states of the next batch, all from the current level of the
// breadth-first search.
func (s *Search) selectNextStateBatch() {
	alone := s.drained()
	// Wait for the unfinished batches in three cases:
	//
	//   - There is only one worker.
	//   - The state encoding must be widened, which would invalidate those batches.
	//   - The current level is used up, and the states of the next are not all known yet.
	if !alone &&
		(len(s.workers) == 1 || s.needsWiderStates || s.firstUnscheduledState == s.levelEnd) {
		return
	}

	if s.needsWiderStates {
		s.needsWiderStates = !s.growStateEncodingIfNeeded()
	}
	if s.firstUnscheduledState == s.levelEnd && s.result.Distinct > s.levelEnd {
		s.result.Depth++
		s.levelStart, s.levelEnd = s.levelEnd, s.result.Distinct
		s.sleepSets.advanceBFSLevel()
	}

	b := s.toExpand
	for ; s.firstUnscheduledState < s.levelEnd && b.usedBlocks < len(b.blocks); b.usedBlocks++ {
		from := s.firstUnscheduledState
		to := min(s.firstUnscheduledState+statesPerBlock, s.levelEnd)
		b.blocks[b.usedBlocks].reset(from, to,
			s.sleepSets.setsForStateRange(from-s.levelStart, to-s.levelStart))
		s.firstUnscheduledState = to
	}
}

// shouldStop reports whether the search has found all violations that it looks for, or has reached
// the state or memory limit.
func (s *Search) shouldStop() bool {
	// Reaching the depth limit does not stop the search at once, because Result promises that the
	// successors of every state within that limit have been generated.
	return s.wantedViolations == 0 || (s.result.Bounded != "" && s.result.Bounded != BoundedDepth)
}

// startStateInsertion starts the phase that stores new states, and returns the number of its tasks.
func (s *Search) startStateInsertion() (tasks int) {
	s.phase = phaseInsertStates
	if s.toInsert.usedBlocks > 0 {
		tasks = len(s.shards)
	}
	if s.toExpand.usedBlocks > 0 {
		tasks++
	}
	if s.toMerge.usedBlocks > 0 {
		tasks++
	}
	return tasks
}

// expandDeferredStates generates the successors of the states that the workers had to skip because
// the model had not cached their transitions yet.
func (s *Search) expandDeferredStates() {
	for i := range s.toExpand.usedBlocks {
		b := &s.toExpand.blocks[i]
		if b.hasDeferredStates {
			s.serialWorker.expandDeferredStates(b)
			b.groupSuccessorsByShard(len(s.shards))
		}
	}
}

// finishStateInsertion ends the phase that stores new states, and advances each batch to its next
// stage. If a successor did not fit in the state encoding, it discards its batch, which is
// generated again after the encoding has been widened.
func (s *Search) finishStateInsertion() {
	s.toMerge.usedBlocks = 0
	s.toMerge, s.toInsert, s.toExpand = s.toInsert, s.toExpand, s.toMerge
	grower, ok := s.model.(Grower)
	// A state that did not fit was truncated, so it could be mistaken for a different state.
	if ok && s.toInsert.usedBlocks > 0 && grower.Narrow() {
		s.firstUnscheduledState = s.toInsert.blocks[0].firstState
		s.toInsert.usedBlocks = 0
		s.needsWiderStates = true
	}
}
