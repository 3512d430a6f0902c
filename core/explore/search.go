package explore

import (
	"math/bits"
)

// A Search is a breadth-first search of a Model. Create one with New, and drive it with Run or, for
// several workers, with Tasks and Do.
type Search struct {
	model  Model
	limits Limits
	phase  int

	findAllViolations bool // continue until every sought violation has been found

	allocator    Memory
	workers      []searchWorker
	serialWorker searchWorker // generates the successors that parallel workers cannot compute
	shards       []stateShard
	stateBatchPipeline
	stateLocations        [][]uint32 // with several shards: each state's shard and index in it
	sleepSets             sleepSets
	firstUnscheduledState int // states numbered below this have been scheduled for expansion
	levelEnd              int // the current level ends before this state number
	levelStart            int // the current level starts at this state number
	stuckFinder           stuckStateFinder

	_                  cacheLinePadding // the fields below change while other workers expand states
	result             Result
	wantedViolations   uint32 // violations that have not been found yet
	findings           []Finding
	parentTree         stateParentTree
	expandedStateCount int // number of states whose successors have been stored and numbered
	_                  cacheLinePadding
}

// New returns a search of m that has not started yet.
func New(m Model, limits Limits) *Search {
	s := &Search{model: m, limits: limits, allocator: heapAllocator{}, wantedViolations: ^uint32(0)}
	s.result.At = -1
	s.result.StuckAt = -1
	s.Share(1)
	return s
}

// Share prepares the search for the given number of concurrent workers, and must be called before
// the search starts. It returns the number of workers to use, which is 1 if the model is not a
// Forker. The results and their order do not depend on the number of workers.
func (s *Search) Share(workers int) int {
	if _, ok := s.model.(Forker); !ok || workers < 1 {
		workers = 1
	}
	s.workers = make([]searchWorker, workers)
	s.shards, s.stateBatchPipeline = make([]stateShard, 1), newStateBatchPipeline(1)
	if workers > 1 {
		// Use at least two shards per worker, so that a worker that finishes a small shard can take
		// another instead of waiting.
		s.shards = make([]stateShard, 2<<bits.Len(uint(workers-1)))
		s.stateBatchPipeline = newStateBatchPipeline(64 * workers)
	}
	s.initWorkers()
	return workers
}

// initWorkers initializes the workers and the shards for the model's current state width.
func (s *Search) initWorkers() {
	words := s.model.Words()
	s.serialWorker.init(words, Whole(s.model), s.valueDecidedPredicate())
	for i := range s.workers {
		// A single worker can use the model directly, so it never has to skip a state whose
		// transitions are not cached.
		if len(s.workers) == 1 {
			s.workers[i].init(words, Whole(s.model), s.valueDecidedPredicate())
		} else {
			s.workers[i].init(words, s.model.(Forker).Fork(), s.valueDecidedPredicate())
		}
	}
	for i := range s.shards {
		s.shards[i] = stateShard{}
		s.shards[i].init(words, s.allocator)
	}
	s.stateLocations = nil
	s.sleepSets.resize(&s.serialWorker, s.levelEnd-s.levelStart, s.result.Distinct-s.levelEnd)
}

// valueDecidedPredicate returns the model's Decided method, or nil if it has none.
func (s *Search) valueDecidedPredicate() func(state []uint64) bool {
	if goal, ok := s.model.(Decided); ok {
		return goal.Decided
	}
	return nil
}

// growStateEncodingIfNeeded widens the model's state encoding if it is too narrow, and converts all
// stored states. It reports whether it did so, in which case the successors of the last batch must
// be generated again.
func (s *Search) growStateEncodingIfNeeded() bool {
	grower, ok := s.model.(Grower)
	if !ok {
		return false
	}
	move := grower.Grow()
	if move == nil {
		return false
	}

	if canonical := s.serialWorker.canonicalize; canonical != nil {
		bare := move
		move = func(out, state []uint64) {
			bare(out, state)
			canonical(out)
		}
	}

	state := make([]uint64, s.model.Words())
	// Convert in place if the number of words is unchanged and there is only one shard. With
	// several shards, a state's new hash may move it to another shard.
	if len(state) == s.shards[0].wordsPerState && len(s.shards) == 1 {
		s.shards[0].reencodeStates(state, move)
		return true
	}

	old := *s
	s.shards = make([]stateShard, len(old.shards))
	s.initWorkers()
	s.result.Distinct = 0
	s.growStateToShardIndex(old.result.Distinct)

	decided := s.valueDecidedPredicate()
	for i := range old.result.Distinct {
		clear(state)
		move(state, old.State(i))
		h := hashState(state)
		number := int(h & uint64(len(s.shards)-1))
		shard := &s.shards[number]
		shard.reserveCapacity(1)
		at, _ := shard.find(h, state, shard.homeSlot(h))
		place := shard.add(h, state, at)
		if decided != nil {
			shard.recordWhetherDecided(place, decided(state))
		}
		s.assignStateNumber(number, place)
	}
	return true
}

// Seek makes the search look only for the given violations, which are bits of the code that Judge
// returns, and stop once it has found them all. The search continues past a violating state as it
// would past any other, so each violation is found at its minimum depth. Without Seek, a search
// stops at the first state with any violation. Seek must be called before the search starts.
func (s *Search) Seek(violations uint32) {
	s.wantedViolations = violations
	s.findAllViolations = true
}

// Findings returns the violations found so far, in order of depth. There is at most one unless Seek
// was called. The caller must not modify the slice.
func (s *Search) Findings() []Finding { return s.findings }

// Keep makes the search allocate its states and tables from m. It must be called before the search
// starts.
func (s *Search) Keep(m Memory) {
	s.allocator = m
	s.initWorkers()
}

// Run continues the search on the calling goroutine until it has processed about budget more
// states. It reports whether the search is finished.
func (s *Search) Run(budget int) (done bool) {
	for until := s.expansionCount() + budget; s.expansionCount() < until; {
		tasks := s.Tasks()
		if tasks == 0 {
			return true
		}
		for i := range tasks {
			s.Do(0, i)
		}
	}
	return s.phase == phaseDone
}

// expansionCount returns how many times the search has generated the successors of a state. That
// includes the final phase, which finds the states that cannot reach a decision.
func (s *Search) expansionCount() int { return s.expandedStateCount + s.stuckFinder.expansionCount }

// growStateToShardIndex grows s.stateLocations to hold the given number of additional states. A
// search with one shard does not need s.stateLocations, because that shard stores the states in
// order.
func (s *Search) growStateToShardIndex(states int) {
	for len(s.shards) > 1 && len(s.stateLocations)<<statePageBits < s.result.Distinct+states {
		s.stateLocations = append(s.stateLocations, make([]uint32, statesPerPage))
	}
}

// assignStateNumber assigns the next state number to a stored state. Its arguments are the index of
// the shard and the state's index within that shard.
func (s *Search) assignStateNumber(number, place int) {
	if len(s.shards) > 1 {
		page := s.stateLocations[s.result.Distinct>>statePageBits]
		page[s.result.Distinct&statePageMask] = uint32(place*len(s.shards) + number)
	}
	s.result.Distinct++
}

// State returns state number i. States are numbered from 0 in the order in which they were found.
// The slice refers to the search's storage and must not be modified.
func (s *Search) State(i int) []uint64 {
	if len(s.shards) == 1 {
		return s.shards[0].stateAt(i)
	}
	at := int(s.stateLocations[i>>statePageBits][i&statePageMask])
	return s.shards[at&(len(s.shards)-1)].stateAt(at / len(s.shards))
}

// Each calls visit for every state found so far, in order. The state must not be modified or
// retained.
func (s *Search) Each(visit func(i int, state []uint64)) {
	for i := range s.result.Distinct {
		visit(i, s.State(i))
	}
}

// Result returns the result of the search so far.
func (s *Search) Result() Result {
	r := s.result
	r.Frontier = r.Distinct - s.expandedStateCount
	if r.Distinct > s.levelEnd {
		r.Depth++ // count the level that is still being filled
	}
	return r
}

// Bytes returns the memory that the search uses for its states, hash tables, sleep sets and parent
// tree. It does not include the model's own memory.
func (s *Search) Bytes() int {
	bytes := 4*len(s.stateLocations)*statesPerPage + 8*cap(s.parentTree.bitVector) +
		s.sleepSets.memoryBytes()
	for i := range s.shards {
		bytes += s.shards[i].memoryBytes()
	}
	return bytes
}

// modelMemoryBytes returns the memory that the model uses, or 0 if the model is not a Keeper.
func (s *Search) modelMemoryBytes() int {
	if m, ok := s.model.(Keeper); ok {
		return m.Kept()
	}
	return 0
}
