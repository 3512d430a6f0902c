package fuzz

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/internal/sim/seeds"
)

// Config specifies which seeds to run. A campaign, which is one fuzzing session, ends when it
// reaches Count, For or Events, or when its context is done.
type Config struct {
	First     uint64        // the first seed
	Count     uint64        // number of seeds; 0 means no limit
	For       time.Duration // time limit; 0 means no limit
	Events    int64         // stop after this many events; 0 means no limit
	Shape     Shape
	Workers   int  // number of goroutines; 0 means one per core
	KeepGoing bool // continue after the first failure
	Whole     bool // run each seed to its end, and compute its trace hash
}

// Totals counts the work that a campaign has done so far.
type Totals struct {
	Runs, Failed, Events int64
	Virtual              scenario.Micros
}

// Report is the result of a campaign. If the campaign ran all its seeds, the report does not depend
// on the number of workers, except for Elapsed.
type Report struct {
	Totals
	First, Last uint64 // the range of seeds that ran
	Faults      Faults
	Matrix      Matrix
	Measured    int64  // runs that had a command to decide after the last fault
	Soon        int64  // those among them that decided in time; see Report.Slow
	Fingerprint uint64 // combined fingerprint of all traces
	Found       []Found
	Elapsed     time.Duration
	TraceHash   uint64 // trace hash of the last run, if Config.Whole is set
}

// Found is a seed that fails.
type Found struct {
	Seed    uint64
	Failure *Failure
}

// Campaign runs a range of seeds in parallel.
type Campaign struct {
	config       Config
	seeds        seeds.Range
	searchStates stateSpace // shared by the workers
}

// NewCampaign returns a campaign that is ready to run.
func NewCampaign(c Config) *Campaign {
	return &Campaign{
		config: c,
		seeds: seeds.Range{
			First:     c.First,
			Count:     c.Count,
			For:       c.For,
			Events:    c.Events,
			Workers:   c.Workers,
			KeepGoing: c.KeepGoing,
		},
	}
}

// Totals returns the campaign's progress. It may be called concurrently with Run.
func (c *Campaign) Totals() Totals {
	t := c.seeds.Totals()
	return Totals{
		Runs:    t.Runs,
		Failed:  t.Failed,
		Events:  t.Events,
		Virtual: scenario.Micros(t.Virtual.Microseconds()),
	}
}

// Run runs the campaign until it reaches a limit or ctx is done. Without KeepGoing it stops at a
// failure, but first finishes all lower seeds, so it reports the lowest failing seed.
func (c *Campaign) Run(ctx context.Context) *Report {
	start := time.Now()
	var parts []*Report
	c.seeds.Run(ctx, func() func(uint64) seeds.Outcome {
		part := new(Report)
		parts = append(parts, part)
		return c.newWorker(part)
	})
	r := &Report{Totals: c.Totals(), First: c.config.First, Elapsed: time.Since(start)}
	for _, part := range parts {
		r.merge(part)
	}
	slices.SortFunc(r.Found, func(a, b Found) int { return cmp.Compare(a.Seed, b.Seed) })
	if !c.config.KeepGoing && len(r.Found) > 0 {
		r.Found = r.Found[:1]
	}
	return r
}

// minRecoverySamples is the fewest runs for which Report.Slow computes the share of slow
// recoveries. With fewer measured runs, the share would not be meaningful.
const minRecoverySamples = 100

// Slow reports whether too many runs recovered slowly. Nine out of ten runs must decide a command
// within 3 election timeouts + R of their last fault, where R is the delay of the simulated disks
// and network (see the package comment). A run that takes more than 10 timeouts + 3 R is a failure
// on its own.
func (r *Report) Slow() bool { return r.Measured >= minRecoverySamples && r.Soon*10 < r.Measured*9 }

func (r *Report) merge(part *Report) {
	r.Last = max(r.Last, part.Last)
	r.Faults.Add(&part.Faults)
	r.Matrix.Add(&part.Matrix)
	r.Measured += part.Measured
	r.Soon += part.Soon
	r.Fingerprint += part.Fingerprint
	r.Found = append(r.Found, part.Found...)
	r.TraceHash ^= part.TraceHash
}

// newWorker returns a function that runs one seed and adds its result to r.
func (c *Campaign) newWorker(r *Report) func(seed uint64) seeds.Outcome {
	runner := NewRunner()
	runner.Matrix = &r.Matrix
	runner.searchStates = &c.searchStates

	return func(seed uint64) seeds.Outcome {
		o := runner.runSeed(seed, c.config.Shape, c.config.Whole)

		r.Last = max(r.Last, seed)
		r.Faults.Add(&o.Faults)
		r.Fingerprint += splitMix64(o.Fingerprint ^ splitMix64(seed))
		r.TraceHash = o.TraceHash
		if o.Measured {
			r.Measured++
		}
		if o.Soon {
			r.Soon++
		}
		if o.Failure != nil {
			r.Found = append(r.Found, Found{Seed: seed, Failure: o.Failure})
		}

		return seeds.Outcome{
			Events:  int64(o.Events),
			Failed:  o.Failure != nil,
			Virtual: time.Duration(o.Virtual) * time.Microsecond,
		}
	}
}
