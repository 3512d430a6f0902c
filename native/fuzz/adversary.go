package fuzz

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// MaxAdversaryNodes is the largest number of servers in a run that the adversary schedules. It
// includes the spares, which are not members at first.
const MaxAdversaryNodes = 7

// adversaryTimeout is the election timeout in adversary runs. Each scenario line takes a
// millisecond, so the timeout is long enough that timers rarely expire unless the adversary moves a
// clock.
const adversaryTimeout Millis = 1000

// These are the length of a read lease, and the clock drift that a simulated server allows for.
const (
	adversaryLease Millis = 800
	adversaryDrift        = adversaryLease / 8
)

// An adversary schedules a run step by step. It acts only through lines of the scenario language,
// so the lines that it has chosen form a scenario that reproduces the run.
type adversary struct {
	runner  *Runner
	plan    *Plan
	run     *scenario.Run
	failure *Failure
	bytes   int // total size of the lines so far
	strategy
}

// runAdversary lets the adversary schedule one run for a seed. It returns the steps that the
// adversary chose, as a plan, and the outcome.
func (r *Runner) runAdversary(seed uint64, shape Shape, whole bool) (*Plan, *Outcome) {
	p, s := drawCluster(seed, shape)
	return p, r.runManually(p, whole, func(a *adversary) {
		a.strategy = s
		a.replay()
		a.runTactics()
	})
}

// runManually starts a manually scheduled run, and calls moves to execute its steps. It then checks
// that the cluster recovers.
func (r *Runner) runManually(p *Plan, whole bool, moves func(*adversary)) (o *Outcome) {
	o, p.ending = &Outcome{}, nil
	var header planWriter
	header.header(p)
	// These lines are never executed. They are added to the header so that the simulator is set up
	// for large commands, wiped disks and joins, which later steps may use.
	header.line("C1 sends get(k)", sizeClause(p.largestCommand()), "\nwipe S1\njoin S1")
	run, err := r.begin(header.b.String())
	if err != nil {
		o.Failure = &Failure{Name: Script, Detail: err.Error(), Event: -1}
		return o
	}
	r.checker.begin(run, p, r.Matrix)
	a := &adversary{runner: r, plan: p, run: run}
	defer func() {
		o.Failure = a.failure
		if p := recover(); p != nil {
			o.Failure = r.checker.failure(Panic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
		r.finish(run, o, false)
		if whole {
			o.TraceHash = traceHash(p)
		}
	}()
	moves(a)
	a.recoverCluster()
	return o
}

// traceHash returns the hash that `synod run` prints for the plan.
func traceHash(p *Plan) uint64 {
	if file, err := scenario.Parse("plan", p.Text(), scenario.Known()); err == nil {
		if v, err := run(file); err == nil {
			return v.First.TraceHash
		}
	}
	return 0
}

// replay executes the steps that the adversary recorded in the plan.
func (a *adversary) replay() {
	for _, s := range a.plan.Steps {
		a.execute(s.Text)
	}
}

// move executes a scenario line and adds it to the plan. It does nothing once the plan is full.
func (a *adversary) move(words ...string) {
	if a.failure == nil && a.bytes < maxMoveBytes {
		line := strings.Join(words, " ")
		a.plan.Steps = append(a.plan.Steps, Step{Text: line, Try: true})
		a.bytes += len("try \n") + len(line)
		a.execute(line)
	}
}

// execute runs a scenario line, or skips it if it is impossible, and checks the new events for
// failures.
func (a *adversary) execute(line string) {
	if a.failure != nil {
		return
	}
	step, err := a.runner.parse(line)
	if err == nil {
		err = a.run.Do(step)
	}
	if a.failure = a.runner.checker.observe(); err != nil {
		a.failure = a.runner.checker.failure(Script, err.Error())
	}
}

// parse returns the step for "try " followed by line. It caches the result, because the adversary
// uses the same few thousand lines in all its runs.
func (r *Runner) parse(line string) (*scenario.Step, error) {
	if step := r.parsedMoves[line]; step != nil {
		return step, nil
	}
	header := "protocol " + Shipping + "\nservers S1..S" + strconv.Itoa(MaxAdversaryNodes)
	s, err := expand(header+"\nclients C1\ntry "+line, nil)
	if err != nil {
		return nil, err
	}
	if len(r.parsedMoves) >= 1<<16 {
		clear(r.parsedMoves)
	}
	r.parsedMoves[line] = s.Body[0].(*scenario.Step)
	return r.parsedMoves[line], nil
}

// A cluster must answer lastCommand within recoveryTimeouts election timeouts, not counting the
// time in which it answers earlier commands.
const (
	lastCommand      = "put(k,last)"
	recoveryTimeouts = 40
)

// recoverCluster ends all faults except those that the cluster must tolerate, and expects the
// cluster to answer a command. It depends only on the plan, so it also works for a shrunk plan.
func (a *adversary) recoverCluster() {
	p := a.plan
	down, possible := p.permanentlyDown()
	if !possible {
		return
	}
	end := func(line string) {
		if a.failure == nil {
			p.ending = append(p.ending, "try "+line)
			a.execute(line)
		}
	}
	// In half of the runs, drop the messages in flight. They could repair the damage that the
	// adversary has done, and so hide a bug in recovery.
	if p.Seed%2 == 0 {
		for _, kind := range []string{"accept", "chosen", "beat"} {
			end("lose all " + kind)
		}
	}
	for n := range p.serverCount() {
		switch up := a.run.World.Up(sim.Node(n)); {
		case up && down.has(n):
			end("crash " + server(n+1))
		case !up && !down.has(n):
			end("restart " + server(n+1))
		case a.run.World.Paused(sim.Node(n)):
			end("resume " + server(n+1))
		}
	}
	to := " to " + a.allServers().String()
	end("C1 sends " + lastCommand + to)
	v := a.run.Log.Names.Of(lastCommand)
	for waited := 0; waited < recoveryTimeouts; {
		before := a.runner.checker.answeredCount()
		end("run " + (2 * adversaryTimeout).String())
		if a.failure != nil || a.runner.checker.command(v).answered {
			return
		}
		// The command may be queued behind many others, and a tiny window passes them slowly. Time
		// in which the cluster answers those does not count.
		if a.runner.checker.answeredCount() == before {
			waited += 2
		}
		end("C1 resends " + lastCommand + to)
	}
	if a.failure == nil {
		a.failure = a.runner.checker.failure(Unanswered,
			fmt.Sprintf("a quorum is up and connected, "+
				"but does not answer a command within %d election timeouts", recoveryTimeouts))
		a.failure.Claim = "not C1 has heard " + lastCommand
	}
}

// permanentlyDown returns the servers that stay down during the recovery. It reports false if the
// cluster cannot be expected to recover.
func (p *Plan) permanentlyDown() (down nodeSet, possible bool) {
	changes := false
	for _, s := range p.Steps {
		switch verb, name, _ := strings.Cut(s.Text, " "); verb {
		case "members":
			changes = true
		case "wipe":
			n, _ := strconv.Atoi(name[1:])
			down = down.with(n - 1)
		}
	}
	switch {
	case !strings.HasPrefix(p.Protocol, Shipping):
		return 0, false // this protocol does not serve clients
	case changes && p.option("witness") != "" && p.option("keep") != keepAllBytes:
		// A witness that has discarded votes can only help if both other nodes are there, and one
		// of them may have left the cluster.
		return 0, false
	case changes || p.option("witness") != "" && (down != 0 || p.option("keep") != keepAllBytes):
		// Any server may be needed, for a quorum or for the votes that a witness has forgotten.
		return 0, down == 0
	}
	// Leave only a bare quorum up. Take down the most recent leaders first, because they know the
	// most.
	for _, s := range slices.Backward(p.Steps) {
		if name, ok := strings.CutSuffix(s.Text, " leads"); ok && down.len() < p.faultTolerance() {
			n, _ := strconv.Atoi(name[1:])
			down = down.with(n - 1)
		}
	}
	return down, down.len() <= p.faultTolerance()
}

// node returns the state of server n, counted from 0, as observed in the trace.
func (a *adversary) node(n int) *nodeState { return &a.runner.checker.nodes[trace.Node(n)] }

func (a *adversary) allServers() nodeSet { return 1<<a.plan.serverCount() - 1 }

func (a *adversary) initialMembers() nodeSet { return 1<<a.plan.Servers - 1 }

func (a *adversary) witnesses() nodeSet {
	if a.plan.option("witness") == "" {
		return 0
	}
	return 1 << 2
}

// shrinkMoves minimizes a failing plan that the adversary produced.
func (s *shrinker) shrinkMoves() *Shrunk {
	for s.shrinkOnce(func() {
		s.dropStepKinds()
		s.dropSteps()
		s.dropNodes()
		s.simplifyHeader()
		s.dropCommands()
		s.shrinkNodeLists()
	}) {
	}
	s.best.dropNeedlessTries()
	return s.result()
}

// shrinkNodeLists tries to remove individual nodes from the node lists in steps.
func (s *shrinker) shrinkNodeLists() {
	for i := range s.best.Steps {
		for _, name := range nodeNamePattern.FindAllString(s.best.Steps[i].Text, -1) {
			// Leave clock jumps alone, because leases are safe only if all clocks jump together.
			if x := s.best.Steps[i]; x.removeNode(name) && x.kind() != "clock jumps" {
				s.tryChange(func(p *Plan) { p.Steps[i].Text = withoutNode(x.Text, name) })
			}
		}
	}
}

// dropNeedlessTries removes the prefix `try`, which skips an impossible step, from each step. It
// keeps the prefix where the scenario would otherwise fail to run.
func (p *Plan) dropNeedlessTries() {
	runs := func() bool {
		file, err := scenario.Parse("plan", p.Text(), scenario.Known())
		if err == nil {
			_, err = run(file)
		}
		return err == nil
	}
	const few = 200 // a longer plan is hard to read anyway
	for i := 0; i < len(p.Steps) && len(p.Steps) <= few; i++ {
		p.Steps[i].Try = false
		p.Steps[i].Try = !runs()
	}
}
