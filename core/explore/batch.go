package explore

// The phases of a Search. Each call to Tasks starts the next phase.
const (
	phaseStart  = iota
	phaseExpand // expand one batch and merge another
	phaseInsert // finish expanding one batch, insert another, store the sleep sets of a third
	phaseFindStuck
	phaseDone
)

// A batch is a group of blocks from one level of the search. It passes through four stages:
//
//  1. Expand: the workers generate the successors (candidates) of its states.
//  2. Mend: the model itself expands the states for which Reader.Peek failed.
//  3. Insert: the candidates are looked up in the shards, and new ones are stored.
//  4. Merge: the new states are numbered.
//
// With several workers, three batches are in flight, so that the sequential stages do not leave
// workers idle. A single worker handles one batch at a time.
type batch struct {
	blocks []block
	used   int
}

// batches holds the three batches of states that are being processed. Each field is named after the
// stage that its batch enters next. Any of the batches may be empty.
type batches struct {
	expand, insert, merge *batch
	needsWidening         bool // the states must be widened before the next batch
}

func newBatches(blocks int) batches {
	of := func() *batch { return &batch{blocks: make([]block, blocks)} }
	return batches{expand: of(), insert: of(), merge: of()}
}

// drained reports whether every expanded batch has been merged.
func (b *batches) drained() bool { return b.insert.used+b.merge.used == 0 }

// Tasks starts the next phase of the search and returns the number of tasks in it, or 0 if the
// search is finished. The caller must run each task exactly once with Do before it calls Tasks
// again. Different workers may run tasks concurrently.
func (s *Search) Tasks() (tasks int) {
	for tasks == 0 && s.phase != phaseDone {
		tasks = s.nextPhase()
	}
	return tasks
}

// nextPhase ends the current phase and starts the next.
func (s *Search) nextPhase() (tasks int) {
	switch s.phase {
	case phaseStart:
		// Even the initial states may need more bits than the state encoding has. If so, widen the
		// encoding and generate them again.
		for s.addInitialStates(); s.widenIfNeeded(); {
			s.addInitialStates()
		}
		return s.startInsert()
	case phaseExpand:
		if s.shouldStop() {
			return s.end()
		}
		return s.startInsert()
	case phaseInsert:
		s.finishInsert()
		return s.startExpand()
	}
	return s.nextStuckPass()
}

// Do runs one task of the current phase. The worker index must be less than the count that Share
// returned. The longest tasks have the lowest numbers.
func (s *Search) Do(worker, task int) {
	switch s.phase {
	case phaseExpand:
		s.runExpandTask(&s.workers[worker], task)
	case phaseInsert:
		s.runInsertTask(task)
	case phaseFindStuck:
		s.runStuckTask()
	}
}

// runExpandTask runs one task of the phase that generates successors. The first task numbers the
// new states of an earlier batch. The next tasks compute the sleep sets of those states, that is,
// the steps that they can skip. Each remaining task generates the successors of one block of
// states.
func (s *Search) runExpandTask(w *worker, task int) {
	handing := s.sleepSetTasks()
	if s.merge.used > 0 {
		task--
	}
	switch {
	case task < 0:
		s.mergeAll(w)
	case task < handing:
		w.inheritSleepSets(s, task)
	default:
		w.expand(s, &s.expand.blocks[task-handing])
	}
}

// runInsertTask runs one task of the phase that stores new states. The first task generates the
// successors that the workers could not compute from cached data. The second stores the sleep sets
// (the steps that each new state can skip). Each remaining task inserts successors into one shard.
func (s *Search) runInsertTask(task int) {
	if s.expand.used == 0 {
		task++
	}
	if s.merge.used == 0 && task > 0 {
		task++
	}
	switch task {
	case 0:
		s.expandSkipped()
	case 1:
		for i := range s.merge.used {
			s.sleep.store(&s.merge.blocks[i])
		}
	default:
		s.insertInto(task - 2)
	}
}

// sleepSetTasks returns the number of blocks whose new states need a sleep set (the steps that a
// state can skip). It returns 0 if sleep sets are disabled.
func (s *Search) sleepSetTasks() int {
	if s.sleep.words == 0 {
		return 0
	}
	return s.merge.used
}

// addInitialStates makes a batch of the model's initial states.
func (s *Search) addInitialStates() {
	s.insert.used = 1
	s.serialWorker.start(s.model, &s.insert.blocks[0])
	s.insert.blocks[0].groupByShard(len(s.shards))
}

// startExpand starts the phase that generates the successors of one batch of states and numbers the
// new states of an earlier batch. It returns the number of tasks in the phase, and ends the search
// if no states are left.
func (s *Search) startExpand() (tasks int) {
	s.phase = phaseExpand
	if s.planBatch(); s.expand.used == 0 && s.drained() {
		return s.end()
	}
	if s.merge.used == 0 {
		return s.expand.used
	}
	candidates := 0
	for i := range s.merge.used {
		candidates += len(s.merge.blocks[i].hashes)
	}
	// Reserve space for all successors, although most are duplicates. s.locations must not be
	// reallocated while mergeAll writes it and other workers read it.
	s.reserve(candidates)
	return 1 + s.sleepSetTasks() + s.expand.used
}

// planBatch selects the states of the next batch, all from the current level of the breadth-first
// search.
func (s *Search) planBatch() {
	alone := s.drained()
	// Wait for the unfinished batches in three cases:
	//
	//   - There is only one worker.
	//   - The state encoding must be widened, which would invalidate those batches.
	//   - The current level is used up, and the states of the next are not all known yet.
	if !alone && (len(s.workers) == 1 || s.needsWidening || s.planned == s.levelEnd) {
		return
	}
	if s.needsWidening {
		s.needsWidening = !s.widenIfNeeded()
	}
	if s.planned == s.levelEnd && s.result.Distinct > s.levelEnd {
		s.result.Depth++
		s.levelStart, s.levelEnd = s.levelEnd, s.result.Distinct
		s.sleep.nextLevel()
	}
	b := s.expand
	for ; s.planned < s.levelEnd && b.used < len(b.blocks); b.used++ {
		from, to := s.planned, min(s.planned+blockStates, s.levelEnd)
		b.blocks[b.used].reset(from, to, s.sleep.slice(from-s.levelStart, to-s.levelStart))
		s.planned = to
	}
}

// shouldStop reports whether the search has found all violations that it looks for, or has reached
// the state or memory limit.
func (s *Search) shouldStop() bool {
	// Reaching the depth limit does not stop the search at once, because Result promises that the
	// successors of every state within that limit have been generated.
	return s.sought == 0 || s.result.Bounded != "" && s.result.Bounded != BoundedDepth
}

// startInsert starts the phase that stores new states, and returns the number of its tasks.
func (s *Search) startInsert() (tasks int) {
	s.phase = phaseInsert
	if s.insert.used > 0 {
		tasks = len(s.shards)
	}
	if s.expand.used > 0 {
		tasks++
	}
	if s.merge.used > 0 {
		tasks++
	}
	return tasks
}

// expandSkipped generates the successors of the states that the workers had to skip because the
// model had not cached their transitions yet.
func (s *Search) expandSkipped() {
	for i := range s.expand.used {
		b := &s.expand.blocks[i]
		if b.hasSkipped {
			s.serialWorker.expandSkipped(b)
			b.groupByShard(len(s.shards))
		}
	}
}

// finishInsert ends the phase that stores new states, and advances each batch to its next stage. If
// a successor did not fit in the state encoding, kept discards its batch, which is generated again
// after the encoding has been widened.
func (s *Search) finishInsert() {
	s.merge.used = 0
	s.merge, s.insert, s.expand = s.insert, s.expand, s.merge
	grower, ok := s.model.(Grower)
	// A state that did not fit was truncated, so it could be mistaken for a different state.
	if ok && s.insert.used > 0 && grower.Narrow() {
		s.planned, s.insert.used, s.needsWidening = s.insert.blocks[0].from, 0, true
	}
}
