package scenario

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// Verdict is the result of running a file. It holds the details of the first run, the results of
// repeating that run with other protocols (`control` blocks), and a summary of each `case` block.
type Verdict struct {
	Title    string
	File     string
	First    RunVerdict
	Controls []RunVerdict
	Cases    []CaseVerdict
	Passed   bool
	Link     string // left empty by RunFile; the caller may fill it in

	// Warnings holds the parser's warnings, followed by those from the first run of each `case`
	// block.
	Warnings Errors
}

// RunVerdict is the result of one run.
type RunVerdict struct {
	Title        string
	Protocol     string
	Seed         uint64
	Events       int
	Virtual      Micros
	TraceHash    uint64
	StateHash    uint64
	Checks       []check.Result
	Expectations []Outcome
	Skipped      []Skip
	Searches     []*Search
	Quiet        bool
	NotQuiet     bool // the cluster never became idle, so the run hit the time limit
	Unclaimed    bool // a check is violated, and no expectation says so
	Passed       bool
	Table        Table // the final state of the nodes, as Run.Table(false) returns it
}

// CaseVerdict is the combined result of all runs of one `case` block.
type CaseVerdict struct {
	Name         string
	Title        string
	Runs         int
	Passed       bool
	Expectations []Outcome
	Checks       []check.Result // violations that no expectation claims
	Measures     []Measured
	Searches     []*Search    // those of the first run
	Controls     []RunVerdict // for each `control` block: its first failing run, or its first run
	Skipped      []Skip       // steps skipped in the first run, if the protocol was replaced
}

// Measured is the distribution of a metric over the runs of a scenario. Min, Median, P99 and Max
// are all values that occurred in some run: at least half of the runs are at or below Median, and
// at least 99% at or below P99.
type Measured struct {
	Text                  string
	Min, Median, P99, Max int64
	Runs                  int  // the number of runs in which the metric had a value
	Times                 bool // the values are durations in microseconds
}

// Verdict returns the result of the run, which must have ended.
func (r *Run) Verdict() RunVerdict {
	v := r.briefVerdict()
	v.addHashesAndFinalState(r)
	return v
}

// briefVerdict is like Verdict, but omits the hashes and the table, which take as long to compute
// as the run itself.
func (r *Run) briefVerdict() RunVerdict {
	v := RunVerdict{
		Title:    r.Scenario.Header.Title,
		Protocol: r.Protocol.Name,
		Seed:     r.cluster.Seed,
		Events:   len(r.Log.Records),
		Virtual:  Micros(r.World.Now),
		Checks:   r.Judge.Results(nil),
		Skipped:  r.reportSkippedSteps(),
		Searches: r.searches,
		Quiet:    r.endedIdle,
		NotQuiet: r.busyAtTimeLimit,
		Passed:   r.Ended(),
	}
	v.decidePassed(r)
	return v
}

// addHashesAndFinalState fills in the hashes and the state table.
func (v *RunVerdict) addHashesAndFinalState(r *Run) {
	v.TraceHash, v.StateHash, v.Table = r.Log.Hash(), r.World.StateHash(), r.Table(false)
}

// decidePassed decides whether the run passed.
func (v *RunVerdict) decidePassed(r *Run) {
	claimed := false
	for _, o := range r.claimOutcomes {
		v.Expectations = append(v.Expectations, *o)
		claimed = claimed || expectsViolation(o.Expect)
		// An expectation such as `in some run` concerns all runs together, so it cannot fail a
		// single run.
		v.Passed = v.Passed && (o.Met || o.Expect.Runs.Kind != syntax.AllRuns)
	}
	v.Expectations = append(v.Expectations, r.neverRunSteps...)
	v.Passed = v.Passed && len(r.neverRunSteps) == 0
	for _, s := range r.searches {
		v.Passed = v.Passed && (len(s.Breaks) == 0 || len(s.expectationOutcomes()) > 0)
		if unanswered, ok := s.unansweredOutcome(); ok {
			v.Expectations = append(v.Expectations, unanswered)
			v.Passed = false
		}
	}
	// A violation fails the run unless the scenario expects a violation.
	broken := slices.ContainsFunc(v.Checks,
		func(c check.Result) bool { return c.Status == check.Breaks })
	v.Unclaimed = broken && !claimed
	v.Passed = v.Passed && !v.Unclaimed
}

// Warnings returns warnings about steps that ran, but may not do what the author intended.
func (r *Run) Warnings() Errors { return r.warnings }

// Hash returns the hash of the trace.
func (r *Run) Hash() uint64 { return r.Log.Hash() }

// IsOf reports whether digits, the hash prefix from a link, matches the trace of this run.
func (r *Run) IsOf(digits string) bool {
	return digits != "" && strings.HasPrefix(formatHash(r.Log.Hash()), digits)
}

// metricSamples collects the values of one metric over the runs of a `case` block.
type metricSamples struct {
	label      string
	isDuration bool
	values     []int64
}

func (s *metricSamples) summarize() Measured {
	m := Measured{Text: s.label, Runs: len(s.values), Times: s.isDuration}
	if len(s.values) == 0 {
		return m
	}
	slices.Sort(s.values)
	last := len(s.values) - 1
	m.Min, m.Max = s.values[0], s.values[last]
	// At most one run in a hundred lies above P99, so with fewer than 100 runs it is the maximum.
	m.Median = s.values[last/2]
	m.P99 = s.values[last-(last+1)/100]
	return m
}

// expectsViolation reports whether x expects a property to be violated. `in no run breaks …` does
// not count, because it expects the opposite.
func expectsViolation(x *Expect) bool {
	c, ok := x.Claim.(*syntax.CheckIs)
	return ok && c.Breaks && x.Runs.Kind != syntax.NoRun
}
