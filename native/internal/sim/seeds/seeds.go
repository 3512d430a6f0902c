// Package seeds runs a simulation on consecutive seeds, on several cores. It decides which seeds
// run and when to stop. The caller collects the results.
package seeds

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"time"
)

// A Range is a range of seeds to run, with the limits that can end it early. A zero limit means no
// limit.
type Range struct {
	First     uint64        // the first seed
	Count     uint64        // limit on the number of seeds
	For       time.Duration // start no more runs after this time
	Events    int64         // start no more runs after this many events in total
	Workers   int           // number of parallel runs; 0 means one per core
	KeepGoing bool          // continue after a run has failed

	mu          sync.Mutex
	startedRuns uint64
	runTotals   Totals
}

// An Outcome is the part of a run's result that counts toward the limits and the totals.
type Outcome struct {
	Events  int64
	Virtual time.Duration
	Failed  bool
}

// Totals sums the outcomes of the runs that have ended.
type Totals struct {
	Runs, Failed, Events int64
	Virtual              time.Duration
}

// Run runs seeds until it reaches a limit or ctx is done. Each worker calls newWorker once, and
// then calls the returned function for each of its seeds. Seeds start in order, and every run that
// starts also ends, so the lowest failing seed does not depend on the number of workers.
func (r *Range) Run(ctx context.Context, newWorker func() func(seed uint64) Outcome) {
	if r.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.For)
		defer cancel()
	}
	var workers sync.WaitGroup
	for range cmp.Or(max(r.Workers, 0), runtime.GOMAXPROCS(0)) {
		run := newWorker()
		workers.Go(func() {
			for ctx.Err() == nil {
				seed, ok := r.nextSeed()
				if !ok {
					return
				}
				r.addRunToTotals(run(seed))
			}
		})
	}
	workers.Wait()
}

// Totals returns the totals so far. It may be called concurrently with Run.
func (r *Range) Totals() Totals {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runTotals
}

func (r *Range) nextSeed() (seed uint64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if (r.Count != 0 && r.startedRuns == r.Count) ||
		(r.Events != 0 && r.runTotals.Events >= r.Events) ||
		(!r.KeepGoing && r.runTotals.Failed > 0) {
		return 0, false
	}
	r.startedRuns++
	return r.First + r.startedRuns - 1, true
}

func (r *Range) addRunToTotals(o Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.runTotals.Runs++
	r.runTotals.Events += o.Events
	r.runTotals.Virtual += o.Virtual
	if o.Failed {
		r.runTotals.Failed++
	}
}
