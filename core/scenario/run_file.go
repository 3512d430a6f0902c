package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// Choice selects which parts of a file to run, and how. The zero value runs the whole file as it is
// written.
type Choice struct {
	Case     string    // the name of the case to run; empty means all cases
	Protocol *Protocol // if not nil, replaces the file's protocol, and expectations are ignored
	Search   Bounds    // the limits for each search; the zero value selects the defaults

	// First, if not nil, is called with the first run once it has ended. It must not retain the
	// run, whose memory is reused.
	First func(*Run)
	// Advance, if not nil, is called by RunFile with each new run, so that the caller can advance
	// it in small increments and do other work in between. RunFile finishes the run if Advance
	// returns early.
	Advance func(*Run)
}

// RunFile executes all runs that f describes, including the repetitions with other protocols that
// its `control` blocks request. Unmet expectations are reported in the verdict. An error means
// invalid input, and is an *Error or Errors.
func RunFile(f *File, c Choice) (*Verdict, error) {
	v := &Verdict{File: f.Name, Passed: true, Warnings: slices.Clip(f.Warnings)}
	only := -1
	if c.Case != "" {
		only = f.CaseIndex(c.Case)
		if only < 0 {
			return nil, unknownCaseError(f, c.Case)
		}
	}
	all := &fileRunner{file: f, options: c, verdict: v}
	if only >= 0 && f.Compares(only) {
		if err := all.runCaseBlocksBefore(only); err != nil {
			return nil, err
		}
	}
	for i := range f.CaseCount() {
		if only >= 0 && i != only {
			continue
		}
		if err := all.runCase(i); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// runCaseBlocksBefore executes the first run of each `case` block before the one with index c. The
// expectations in block c may refer to the final states of those runs.
func (fr *fileRunner) runCaseBlocksBefore(c int) error {
	for i := range c {
		s, err := fr.file.Expand(i, 0)
		if err != nil {
			return err
		}
		r, err := fr.runToEnd(s, Setup{
			File:     fr.file.Name,
			Protocol: fr.options.Protocol,
			Finals:   &fr.finalStates,
		})
		if err != nil {
			return err
		}
		fr.finalStates.Keep(r)
	}
	return nil
}

func caseNames(f *File) []string {
	names := make([]string, f.CaseCount())
	for i := range names {
		names[i] = f.CaseName(i)
	}
	return names
}

// fileRunner holds the state of one call to RunFile.
type fileRunner struct {
	file              *File
	options           Choice
	verdict           *Verdict
	finalStates       Finals
	recycledRun       *Run // the previous run, whose memory the next one reuses
	totalEvents       int
	totalEvalCost     int64 // see cost.go
	totalSearchStates int   // the total over all searches
	firstRunDone      bool  // the first run of the file is over
}

// caseBlockResults accumulates the results of all runs of one `case` block, such as its runs with
// different seeds.
type caseBlockResults struct {
	verdict            *CaseVerdict
	passingRunsByClaim []int // for each expectation, the number of runs that met it
	vacuousRunsByClaim []int // for each expectation, the number of runs with nothing to check
	metricSamples      []metricSamples
	expectsViolation   bool      // some expectation claims that a check is violated
	neverRunSteps      []Outcome // the steps that never ran in some run, without duplicates
}

func (fr *fileRunner) runCase(c int) error {
	fam := &caseBlockResults{verdict: &CaseVerdict{
		Name:   fr.file.CaseName(c),
		Runs:   fr.file.RunsOf(c),
		Passed: true,
	}}
	for run := range fam.verdict.Runs {
		s, err := fr.file.Expand(c, run)
		if err != nil {
			return err
		}
		fam.verdict.Title = s.CaseTitle
		if err := fr.runScenario(fam, s); err != nil {
			return err
		}
	}
	fam.finishVerdict()
	fr.verdict.Cases = append(fr.verdict.Cases, *fam.verdict)
	fr.verdict.Passed = fr.verdict.Passed && fam.verdict.Passed
	return nil
}

// runScenario executes one run, and repeats it with the protocol of each `control` block.
func (fr *fileRunner) runScenario(fam *caseBlockResults, s *Scenario) error {
	r, err := fr.runToEnd(s, Setup{
		File:     fr.file.Name,
		Protocol: fr.options.Protocol,
		Told:     !fr.firstRunDone && fr.options.First != nil,
		Finals:   &fr.finalStates,
		Search:   fr.options.Search,
	})
	if err != nil {
		return err
	}
	if !fr.firstRunDone && fr.options.First != nil {
		fr.options.First(r)
	}

	v := fr.verdictOf(r, !fr.firstRunDone)
	// The expectations were written for another protocol, so only the checks decide the verdict.
	if fr.options.Protocol != nil {
		v.Expectations = nil
		v.Passed = !v.Unclaimed
		r.claimOutcomes = nil
		r.neverRunSteps = nil
	}

	if s.Run == 0 && fr.options.Protocol == nil {
		fr.verdict.Warnings = append(fr.verdict.Warnings, r.warnings...)
	}
	if s.Run == 0 && fr.file.CaseCount() > 1 {
		fr.finalStates.Keep(r)
	}

	fam.addRun(r, &v)
	first := !fr.firstRunDone
	if first {
		fr.firstRunDone = true
		fr.verdict.Title = s.Header.Title
		fr.verdict.First = v
	}

	if fr.options.Protocol != nil {
		if s.Run == 0 {
			fam.verdict.Skipped = v.Skipped
		}
		return nil
	}
	return fr.runControlBlocks(fam, s, first)
}

func (fr *fileRunner) runControlBlocks(fam *caseBlockResults, s *Scenario, first bool) error {
	for i := range s.Controls {
		v, err := fr.runControlBlock(s, i)
		if err != nil {
			return err
		}
		fam.verdict.Passed = fam.verdict.Passed && v.Passed
		if s.Run == 0 {
			fam.verdict.Controls = append(fam.verdict.Controls, v)
		} else if !v.Passed && fam.verdict.Controls[i].Passed {
			fam.verdict.Controls[i] = v
		}
		if first {
			fr.verdict.Controls = append(fr.verdict.Controls, v)
		}
	}
	return nil
}

// runControlBlock runs the steps of s with the protocol of its i-th `control` block.
func (fr *fileRunner) runControlBlock(s *Scenario, i int) (RunVerdict, error) {
	r, err := fr.runToEnd(s, Setup{
		File:    fr.file.Name,
		Control: i + 1,
		Finals:  &fr.finalStates,
		Search:  fr.options.Search,
	})
	if err != nil {
		return RunVerdict{}, err
	}
	return fr.verdictOf(r, s.Run == 0), nil
}

// verdictOf returns the verdict of a run. The hashes and the state table are expensive, so they are
// computed only if shown is set or the run failed.
func (fr *fileRunner) verdictOf(r *Run, shown bool) RunVerdict {
	v := r.briefVerdict()
	if shown || !v.Passed {
		v.addHashesAndFinalState(r)
	}
	return v
}

// runToEnd runs a scenario, and counts what it cost against the limits of the file.
func (fr *fileRunner) runToEnd(s *Scenario, setup Setup) (*Run, error) {
	setup.Spare = fr.recycledRun
	fr.recycledRun = nil
	r, err := Begin(s, setup)
	if err != nil {
		return nil, err
	}

	if fr.options.Advance != nil {
		fr.options.Advance(r)
	}
	if err := r.Finish(); err != nil {
		return nil, err
	}

	// a run with searches cannot be reused, because their findings refer to it
	if len(r.searches) == 0 {
		fr.recycledRun = r
	}

	fr.totalEvents += len(r.Log.Records)
	if fr.totalEvents > MaxFileEvents {
		return nil, r.errorAt(Pos{Line: 1, Col: 1}, "the file has more than 20,000,000 events",
			"fewer runs, or shorter ones")
	}

	for _, s := range r.searches {
		s.release()
		fr.totalSearchStates += s.Result.Distinct
		if s.confirmation != nil {
			fr.totalSearchStates += s.confirmation.Result.Distinct
		}
		if fr.totalSearchStates > maxSearchStatesPerFile && fr.options.Search.Drive == nil {
			return nil, r.errorAt(s.Explore.Pos, "the searches of the file have more than "+
				formatThousands(maxSearchStatesPerFile)+" states",
				"smaller bounds, or fewer searches")
		}
	}

	fr.totalEvalCost += int64(r.evalCost)
	if fr.totalEvalCost > maxFileEvalCost {
		return nil, r.errorAt(Pos{Line: 1, Col: 1},
			"these runs have too many pending steps to check after every event",
			"fewer pending steps, or fewer runs")
	}

	return r, nil
}

// addRun adds the results of one run.
func (br *caseBlockResults) addRun(r *Run, v *RunVerdict) {
	if br.verdict.Searches == nil {
		br.verdict.Searches = v.Searches
	}
	if br.passingRunsByClaim == nil {
		br.passingRunsByClaim = make([]int, len(r.claimOutcomes))
		br.vacuousRunsByClaim = make([]int, len(r.claimOutcomes))
		for _, o := range r.claimOutcomes {
			br.verdict.Expectations = append(br.verdict.Expectations, *o)
		}
	}

	for i, o := range r.claimOutcomes {
		keep := &br.verdict.Expectations[i]
		if o.Met {
			br.passingRunsByClaim[i]++
		} else if keep.Met {
			*keep = *o
		}
		if o.Moot {
			br.vacuousRunsByClaim[i]++
		}
		br.expectsViolation = br.expectsViolation || expectsViolation(o.Expect)
	}

	for _, c := range v.Checks {
		if c.Status == check.Breaks {
			br.addViolation(c, v.Seed)
		}
	}
	for _, s := range r.searches {
		if len(s.Breaks) > 0 && len(s.expectationOutcomes()) == 0 {
			found := check.Result{Name: s.Breaks[0].Check, Status: check.Breaks, Detail: s.Text()}
			br.addViolation(found, v.Seed)
		}
		if unanswered, ok := s.unansweredOutcome(); ok {
			br.addUnexecutedStep(unanswered, v.Seed)
		}
	}

	for _, o := range r.neverRunSteps {
		br.addUnexecutedStep(o, v.Seed)
	}
	br.sampleMetrics(r)
}

// addUnexecutedStep records a step that never ran, unless an earlier run already missed the same
// step.
func (br *caseBlockResults) addUnexecutedStep(o Outcome, seed uint64) {
	for i := range br.neverRunSteps {
		if br.neverRunSteps[i].Expect.Pos == o.Expect.Pos {
			return
		}
	}
	if br.verdict.Runs > 1 {
		o.Detail += " (seed " + strconv.FormatUint(seed, 10) + ")"
	}
	br.neverRunSteps = append(br.neverRunSteps, o)
}

// addViolation records a violated check, unless an earlier run already violated it.
func (br *caseBlockResults) addViolation(c check.Result, seed uint64) {
	for _, old := range br.verdict.Checks {
		if old.Name == c.Name {
			return
		}
	}
	if br.verdict.Runs > 1 {
		c.Detail += " (seed " + strconv.FormatUint(seed, 10) + ")"
	}
	br.verdict.Checks = append(br.verdict.Checks, c)
}

func (br *caseBlockResults) sampleMetrics(r *Run) {
	i := 0
	for _, s := range r.Scenario.Body {
		m, ok := s.(*syntax.Measure)
		if !ok {
			continue
		}
		if i == len(br.metricSamples) {
			br.metricSamples = append(br.metricSamples,
				metricSamples{label: m.Raw, isDuration: isDurationMetric(&m.Figure)})
		}
		if n, known, err := r.metricValue(&messageCounter{}, &m.Figure); known && err == nil {
			br.metricSamples[i].values = append(br.metricSamples[i].values, n)
		}
		i++
	}
}

// finishVerdict computes the combined verdict after the last run has been added.
func (br *caseBlockResults) finishVerdict() {
	v := br.verdict
	for i := range v.Expectations {
		o := &v.Expectations[i]
		o.Met = holdsInEnoughRuns(&o.Expect.Runs, br.passingRunsByClaim[i],
			br.vacuousRunsByClaim[i], v.Runs)
		if v.Runs > 1 {
			o.Detail = br.summarizeExpectation(i, o)
		}
		v.Passed = v.Passed && o.Met
	}
	v.Expectations = append(v.Expectations, br.neverRunSteps...)
	v.Passed = v.Passed && len(br.neverRunSteps) == 0
	// If the scenario expects a violation, violated checks do not fail it. Only its expectations
	// count.
	if br.expectsViolation {
		v.Checks = nil
	}
	v.Passed = v.Passed && len(v.Checks) == 0
	for i := range br.metricSamples {
		v.Measures = append(v.Measures, br.metricSamples[i].summarize())
	}
}

// summarizeExpectation says how many runs met expectation i. If the expectation fails, it adds the
// detail from one run.
func (br *caseBlockResults) summarizeExpectation(i int, o *Outcome) string {
	text := "met in " + strconv.Itoa(br.passingRunsByClaim[i]) + " of " +
		strconv.Itoa(br.verdict.Runs) + " runs"
	if !o.Met && o.Detail != "" {
		text += "; " + o.Detail
	}
	return text
}

// holdsInEnoughRuns reports whether an expectation held in as many runs as x requires, such as `in
// at least 990 runs`. runs is the total number of runs, met is the number in which it held, and
// vacuous is the number in which there was nothing to check.
func holdsInEnoughRuns(x *syntax.Runs, met, vacuous, runs int) bool {
	switch x.Kind {
	case syntax.ExactRuns:
		return met == x.N
	case syntax.AtLeastRuns:
		return met >= x.N
	case syntax.SomeRun:
		return met > 0
	case syntax.NoRun:
		return met == 0
	}
	// Runs with nothing to check are acceptable, as long as at least one run met the claim.
	return met > 0 && met+vacuous >= runs
}

// First executes the first run of the file, or of the `case` block that c names, and returns the
// finished run.
func First(f *File, c Choice) (*Run, error) {
	index := 0
	if c.Case != "" {
		index = f.CaseIndex(c.Case)
		if index < 0 {
			return nil, unknownCaseError(f, c.Case)
		}
	}

	finals := &Finals{}
	for i := range index + 1 {
		if i < index && !f.Compares(index) {
			continue
		}

		s, err := f.Expand(i, 0)
		if err != nil {
			return nil, err
		}
		r, err := Begin(s, Setup{File: f.Name, Protocol: c.Protocol, Finals: finals, Drawn: true})
		if err != nil {
			return nil, err
		}

		if err := r.Finish(); err != nil || i == index {
			return r, err
		}
		finals.Keep(r)
	}

	return nil, unknownCaseError(f, c.Case)
}

func unknownCaseError(f *File, name string) error {
	names := caseNames(f)
	wanted := "no case name, because the scenario has no cases"
	if len(f.Cases) > 0 {
		wanted = syntax.QuoteAll(names)
	}
	return &Error{
		File: f.Name,
		Pos:  Pos{Line: 1, Col: 1},
		Problem: "unknown case `" + name +
			"`",
		Wanted:  wanted,
		Suggest: syntax.Nearest(name, names),
	}
}
