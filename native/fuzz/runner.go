package fuzz

import (
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/sim/conform"
)

// Runner runs plans one at a time, each until its first failure. It is not safe for concurrent use.
type Runner struct {
	Matrix             *Matrix // collects message outcomes; may be nil
	scenarioVocabulary *scenario.Vocabulary
	previousRun        *scenario.Run // the previous run, whose memory the next run reuses
	checker            simulationChecker
	parsedStepCache    map[string]*scenario.Step     // the adversary's moves, by their text
	parsedHeaderCache  map[string]*scenario.Scenario // see beginManualRun
	searchStates       *stateSpace
}

// Outcome is the result of one run.
type Outcome struct {
	Failure      *Failure // nil if nothing went wrong
	Events       int      // number of trace records
	Virtual      scenario.Micros
	Fingerprint  uint64               // a fast hash for comparing runs; not the trace hash
	TraceHash    uint64               // as `synod run` prints it; set only for a whole run
	Faults       Faults               // the faults that happened
	Measured     bool                 // there was a command to decide after the last fault
	Soon         bool                 // it was decided in time; see Report.Slow
	randomFaults []randomMessageFault // messages that were randomly lost or duplicated
}

// NewRunner returns a new Runner.
func NewRunner() *Runner {
	return &Runner{
		scenarioVocabulary: scenario.Known(),
		searchStates:       new(stateSpace),
		parsedStepCache:    map[string]*scenario.Step{},
		parsedHeaderCache:  map[string]*scenario.Scenario{},
	}
}

// simStepsPerTraceCheck is how many steps are simulated between two checks of the trace.
const simStepsPerTraceCheck = 1 << 10

// Run runs a plan until it fails or nothing is left to check, which may be before the plan's end.
// If whole is set, Run always continues to the end and computes the trace hash, as `synod run`
// does.
func (r *Runner) Run(p *Plan, whole bool) (o *Outcome) {
	if p.ByHand {
		return r.runManualSchedule(p, whole, (*adversary).replayPlan)
	}

	o = &Outcome{}
	run, err := r.beginRun(p.Text())
	if err != nil {
		o.Failure = &Failure{Name: Script, Detail: err.Error(), Event: -1}
		return o
	}

	r.checker.resetForRun(run, p, r.Matrix)
	defer func() {
		if p := recover(); p != nil {
			o.Failure = r.checker.newFailure(Panic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
		r.finishRun(run, o, whole)
	}()

	for over := false; !over; {
		over = run.Advance(r.checker.recoveryTimer.simStepsUntilTraceCheck())
		if f := r.checker.checkNewRecords(); o.Failure == nil {
			o.Failure = f
		}
		over = over || (!whole && (o.Failure != nil || r.checker.isQuiescent()))
	}

	if o.Failure == nil {
		o.Failure = r.checker.checkFinished(run.Err())
	}
	return o
}

// runSeed runs the plan of a seed.
func (r *Runner) runSeed(seed uint64, shape Shape, whole bool) *Outcome {
	if shape.Adversary || shape.Progress {
		_, o := r.runManualSeed(seed, shape, whole)
		return o
	}
	return r.Run(Draw(seed, shape), whole)
}

// runManualSeed runs a seed whose plan is known only once it has run.
func (r *Runner) runManualSeed(seed uint64, shape Shape, whole bool) (*Plan, *Outcome) {
	if shape.Adversary {
		return r.runAdversary(seed, shape, whole)
	}
	return r.runSearchState(seed, whole)
}

func (r *Runner) beginRun(text string) (*scenario.Run, error) {
	s, err := parseScenario(text, r.scenarioVocabulary)
	if err != nil {
		return nil, err
	}
	return r.beginScenario(s)
}

func (r *Runner) beginScenario(s *scenario.Scenario) (*scenario.Run, error) {
	spare := r.previousRun
	r.previousRun = nil
	r.checker.modelMonitor = new(conform.Monitor)
	return scenario.Begin(s,
		scenario.Setup{File: "plan", Spare: spare, Observer: r.checker.modelMonitor})
}

func parseScenario(text string, known *scenario.Vocabulary) (*scenario.Scenario, error) {
	file, err := scenario.Parse("plan", text, known)
	if err != nil {
		return nil, err
	}
	return file.Expand(0, 0)
}

func (r *Runner) finishRun(run *scenario.Run, o *Outcome, hash bool) {
	o.Events = len(run.Log.Records)
	o.Virtual = scenario.Micros(run.World.Now)
	o.Fingerprint = traceFingerprint(run.Log)
	o.Measured = r.checker.recoveryTimer.phase == recoveryComplete ||
		r.checker.recoveryTimer.missedDeadline(r.checker.hasWaitingClient())
	o.Soon = r.checker.recoveryTimer.metP90Deadline()
	o.Faults = r.checker.faultCounts
	o.randomFaults = slices.Clone(r.checker.randomFaults)
	if hash {
		o.TraceHash = run.Hash()
	}
	if o.Failure == nil || o.Failure.Name != Panic {
		r.previousRun = run
	}
}

// traceFingerprint hashes the trace's records and names directly, without formatting them as text.
func traceFingerprint(log *trace.Log) uint64 {
	h := uint64(len(log.Records))
	for i := range log.Records {
		x := &log.Records[i]
		h = mixIntoHash(h, uint64(x.At), uint64(x.Ballot), uint64(x.VBallot), uint64(x.Slot))
		h = mixIntoHash(h, uint64(x.Message)<<32|uint64(x.Value),
			uint64(x.VValue)<<32|uint64(x.State),
			uint64(x.Note)<<32|uint64(x.Line), uint64(x.Cause)<<32|uint64(x.Node)<<24|
				uint64(x.From)<<16|uint64(x.To)<<8|uint64(x.Kind), uint64(x.Type))
	}
	text, ends := log.Names.Table()
	names := trace.NewHash()
	names.Write(text)
	return mixIntoHash(h, uint64(names), uint64(len(ends)))
}

func mixIntoHash(h uint64, words ...uint64) uint64 {
	for _, x := range words {
		h = (h ^ x) * 0x9e3779b97f4a7c15
		h ^= h >> 29
	}
	return h
}
