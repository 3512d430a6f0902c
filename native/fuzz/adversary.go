package fuzz

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// MaxAdversaryNodes is the largest number of servers in a run that the adversary schedules. It
// includes the spares, which are not members at first.
const MaxAdversaryNodes = 7

// adversaryElectionTimeout is the election timeout in adversary runs. Each scenario line takes a
// millisecond, so the timeout is long enough that timers rarely expire unless the adversary moves a
// clock.
const adversaryElectionTimeout Millis = 1000

// These are the length of a read lease, and the clock drift that a simulated server allows for.
const (
	adversaryLease      Millis = 800
	adversaryClockDrift        = adversaryLease / 8
)

// An adversary schedules a run step by step. It acts only through lines of the scenario language,
// so the lines that it has chosen form a scenario that reproduces the run.
type adversary struct {
	runner            *Runner
	plan              *Plan
	simulation        *scenario.Run
	failure           *Failure
	scenarioTextBytes int // total size of the lines so far
	adversaryStrategy
}

// runAdversary lets the adversary schedule one run for a seed. It returns the steps that the
// adversary chose, as a plan, and the outcome.
func (r *Runner) runAdversary(seed uint64, shape Shape, whole bool) (*Plan, *Outcome) {
	p, s := randomClusterAndStrategy(seed, shape)
	moves := func(a *adversary) {
		a.adversaryStrategy = s
		a.replayPlan()
		a.runTactics()
		p.ending = a.pickEnding()
	}
	if shape.Progress {
		return r.runEveryEnding(p, whole, moves)
	}
	return p, r.runManualSchedule(p, whole, moves)
}

// runManualSchedule starts a manually scheduled run, and calls moves to execute its steps. It then
// checks that the cluster recovers.
func (r *Runner) runManualSchedule(p *Plan, whole bool, moves func(*adversary)) *Outcome {
	return r.runMoves(p, whole, func(a *adversary) {
		moves(a)
		a.checkProgress()
	})
}

// runMoves is like runManualSchedule, but ends the run after the moves.
func (r *Runner) runMoves(p *Plan, whole bool, moves func(*adversary)) (o *Outcome) {
	o = &Outcome{}
	p.recoveryScenarioLines = nil
	run, err := r.beginManualRun(p)
	if err != nil {
		o.Failure = &Failure{Name: Script, Detail: err.Error(), Event: -1}
		return o
	}
	r.checker.resetForRun(run, p, r.Matrix)
	a := &adversary{runner: r, plan: p, simulation: run}
	defer func() {
		o.Failure = a.failure
		if p := recover(); p != nil {
			o.Failure = r.checker.newFailure(Panic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
		r.finishRun(run, o, false)
		if whole {
			o.TraceHash = traceHash(p)
		}
	}()
	moves(a)
	return o
}

// beginManualRun starts a run with the header of p. It caches the parsed header without its seed,
// because a check of progress starts many short runs that differ in nothing else.
func (r *Runner) beginManualRun(p *Plan) (*scenario.Run, error) {
	var header planWriter
	unseeded := *p
	unseeded.Seed = 1
	header.writeHeader(&unseeded)
	// These lines are never executed. They are added to the header so that the simulator is set up
	// for large commands, wiped disks and joins, which later steps may use.
	header.writeLine("C1 sends get(k)", commandSizeClause(p.maxCommandBytes()),
		"\nwipe S1\njoin S1")
	text := header.buf.String()
	if r.parsedHeaderCache[text] == nil {
		s, err := parseScenario(text, r.scenarioVocabulary)
		if err != nil {
			return nil, err
		}
		if len(r.parsedHeaderCache) >= 1<<9 {
			clear(r.parsedHeaderCache)
		}
		r.parsedHeaderCache[text] = s
	}
	seeded := *r.parsedHeaderCache[text]
	seeded.Header.Seed = p.Seed
	return r.beginScenario(&seeded)
}

// traceHash returns the hash that `synod run` prints for the plan.
func traceHash(p *Plan) uint64 {
	if file, err := scenario.Parse("plan", p.Text(), scenario.Known()); err == nil {
		if v, err := runScenarioFile(file); err == nil {
			return v.First.TraceHash
		}
	}
	return 0
}

// replayPlan executes the steps that the adversary recorded in the plan.
func (a *adversary) replayPlan() {
	for _, s := range a.plan.Steps {
		a.executeScenarioLine(s.Text)
	}
}

// takeStep executes a scenario line and adds it to the plan. It does nothing once the plan is full.
func (a *adversary) takeStep(words ...string) {
	// An empty word is an empty set of servers, so the step has nobody to act on.
	if slices.Contains(words, "") {
		return
	}
	if a.failure == nil && a.scenarioTextBytes < maxPlanBytes {
		line := strings.Join(words, " ")
		a.plan.Steps = append(a.plan.Steps, Step{Text: line, Try: true})
		a.scenarioTextBytes += len("try \n") + len(line)
		a.executeScenarioLine(line)
	}
}

// executeScenarioLine runs a scenario line, or skips it if it is impossible, and checks the new
// events for failures.
func (a *adversary) executeScenarioLine(line string) {
	if a.failure != nil {
		return
	}
	step, err := a.runner.parseStep(line)
	if err == nil {
		err = a.simulation.Do(step)
	}
	a.failure = a.runner.checker.checkNewRecords()
	if err != nil {
		a.failure = a.runner.checker.newFailure(Script, err.Error())
	}
}

// parseStep returns the step for "try " followed by line. It caches the result, because the
// adversary uses the same few thousand lines in all its runs.
func (r *Runner) parseStep(line string) (*scenario.Step, error) {
	if step := r.parsedStepCache[line]; step != nil {
		return step, nil
	}
	header := "protocol " + Shipping + "\nservers S1..S" + strconv.Itoa(MaxAdversaryNodes)
	s, err := parseScenario(header+"\nclients C1\ntry "+line, nil)
	if err != nil {
		return nil, err
	}
	if len(r.parsedStepCache) >= 1<<16 {
		clear(r.parsedStepCache)
	}
	r.parsedStepCache[line] = s.Body[0].(*scenario.Step)
	return r.parsedStepCache[line], nil
}

// observedNodeState returns the state of server n, counted from 0, as observed in the trace.
func (a *adversary) observedNodeState(n int) *nodeState {
	return &a.runner.checker.nodes[trace.Node(n)]
}

func (a *adversary) allServers() nodeSet { return 1<<a.plan.serverCount() - 1 }

func (a *adversary) initialMembers() nodeSet { return 1<<a.plan.Servers - 1 }

func (a *adversary) witnesses() nodeSet {
	if a.plan.protocolOption("witness") == "" {
		return 0
	}
	return 1 << 2
}

// shrinkAdversaryPlan minimizes a failing plan that the adversary produced.
func (s *shrinker) shrinkAdversaryPlan() *Shrunk {
	for s.shrinkOnce(func() {
		s.dropStepKinds()
		s.dropSteps()
		s.dropNodes()
		s.simplifyHeader()
		s.dropCommands()
		s.shrinkNodeLists()
	}) {
	}
	s.smallestPlan.dropUnneededTryPrefixes()
	return s.result()
}

// shrinkNodeLists tries to remove individual nodes from the node lists in steps.
func (s *shrinker) shrinkNodeLists() {
	for i := range s.smallestPlan.Steps {
		for _, name := range nodeNameRegexp.FindAllString(s.smallestPlan.Steps[i].Text, -1) {
			// Leave clock jumps alone, because leases are safe only if all clocks jump together.
			if x := s.smallestPlan.Steps[i]; x.survivesNodeRemoval(name) &&
				x.kind() != "clock jumps" {
				s.tryChange(func(p *Plan) { p.Steps[i].Text = removeNodeFromLine(x.Text, name) })
			}
		}
	}
}

// dropUnneededTryPrefixes removes the prefix `try`, which skips an impossible step, from each
// step. It keeps the prefix where the scenario would otherwise fail to run.
func (p *Plan) dropUnneededTryPrefixes() {
	runs := func() bool {
		file, err := scenario.Parse("plan", p.Text(), scenario.Known())
		if err == nil {
			_, err = runScenarioFile(file)
		}
		return err == nil
	}
	const few = 200 // a longer plan is hard to read anyway
	for i := 0; i < len(p.Steps) && len(p.Steps) <= few; i++ {
		p.Steps[i].Try = false
		p.Steps[i].Try = !runs()
	}
}
