// Package search is a supporting package that runs an exhaustive search of package core/explore on
// several cores.
//
// To search the runs of a protocol, use [github.com/synodlab/synod/core/scenario].
//
// Package explore defines the search and its order, and splits each phase into tasks. This package
// only distributes those tasks among goroutines. The states, their numbers, the counts and the
// shortest path are therefore the same as on a single thread, for any number of workers.
package search

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/explore"
)

// progressInterval is the interval between progress reports.
const progressInterval = 100 * time.Millisecond

// Run runs s, which must not have started, to completion. It uses the given number of workers if
// the model implements explore.Forker, and one worker otherwise. If progress is not nil, Run calls
// it about ten times a second and once at the end, always from the calling goroutine. If ctx is
// canceled first, Run returns its error within milliseconds, and s holds the results so far.
func Run(
	ctx context.Context, s *explore.Search, workers int, progress func(explore.Result),
) error {
	s.Keep(stateAllocator{})
	others := s.Share(workers) - 1
	p := workerPool{
		search:     s,
		phaseStart: make(chan struct{}, others),
		phaseDone:  make(chan struct{}, others),
	}

	// Spin only if each worker has its own processor, or spinning would slow down the busy workers.
	if others < runtime.GOMAXPROCS(0) {
		p.spinLimit = maxSpinsBeforeBlocking
	}
	for other := range others {
		go p.runWorker(other + 1)
	}
	defer close(p.phaseStart)

	reported := time.Now()
	for ctx.Err() == nil {
		tasks := s.Tasks()
		if progress != nil && (tasks == 0 || time.Since(reported) >= progressInterval) {
			reported = time.Now()
			progress(s.Result())
		}
		if tasks == 0 {
			return nil
		}
		p.runPhase(tasks)
	}
	return ctx.Err()
}

// A workerPool is the group of goroutines that run a search. The goroutine that called Run is
// worker 0.
type workerPool struct {
	search     *explore.Search
	phaseStart chan struct{} // each token starts one worker on the current phase; closed at the end
	phaseDone  chan struct{} // a worker sends a token when no tasks are left
	spinLimit  int           // how many times a worker polls for a token before it blocks
	taskCount  int64         // number of tasks in the current phase
	nextTask   atomic.Int64  // the next unclaimed task
}

// runPhase runs all tasks of one phase. It uses no more workers than tasks, so a phase with a
// single task wakes no other goroutine.
func (p *workerPool) runPhase(tasks int) {
	p.taskCount = int64(tasks)
	p.nextTask.Store(0)
	others := min(cap(p.phaseStart), tasks-1)
	for range others {
		p.phaseStart <- struct{}{}
	}
	p.runRemainingTasks(0)
	for range others {
		p.spinThenReceive(p.phaseDone)
	}
}

// runWorker is the main loop of every worker except worker 0.
func (p *workerPool) runWorker(worker int) {
	for p.spinThenReceive(p.phaseStart) {
		p.runRemainingTasks(worker)
		p.phaseDone <- struct{}{}
	}
}

// maxSpinsBeforeBlocking is how many times a worker polls for work before it blocks. Polling that
// often takes a few times as long as waking a goroutine, and the next phase of the search usually
// starts before the polling ends.
const maxSpinsBeforeBlocking = 50_000

// spinThenReceive waits for a token, and reports false if the channel is closed.
func (p *workerPool) spinThenReceive(tokens chan struct{}) (ok bool) {
	for range p.spinLimit {
		select {
		case _, ok = <-tokens:
			return ok
		default:
		}
	}
	_, ok = <-tokens
	return ok
}

// runRemainingTasks runs tasks until none are left.
func (p *workerPool) runRemainingTasks(worker int) {
	for {
		task := p.nextTask.Add(1) - 1
		if task >= p.taskCount {
			return
		}
		p.search.Do(worker, int(task))
	}
}
