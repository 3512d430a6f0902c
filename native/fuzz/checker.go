package fuzz

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/sim/conform"
)

// simulationChecker checks one run while it executes, in addition to the checks that are part of
// every scenario.
type simulationChecker struct {
	run                *scenario.Run
	plan               *Plan
	checkedRecordCount int // number of trace records checked so far
	modelMonitor       *conform.Monitor
	responseChecker    responseChecker
	recoveryTimer      faultRecoveryMonitor
	traceObserver
}

func (sc *simulationChecker) resetForRun(run *scenario.Run, p *Plan, m *Matrix) {
	sc.run = run
	sc.plan = p
	sc.checkedRecordCount = 0
	sc.responseChecker.resetForRun()
	sc.traceObserver.resetForRun(run.Log, m)
	sc.recoveryTimer.resetForRun(run, p)
}

// checkNewRecords checks the trace records added since the last call, and returns the first
// failure.
func (sc *simulationChecker) checkNewRecords() *Failure {
	log := sc.run.Log
	for ; sc.checkedRecordCount < len(log.Records); sc.checkedRecordCount++ {
		r := &log.Records[sc.checkedRecordCount]
		sc.traceObserver.observe(r)
		sc.recoveryTimer.observe(r)

		switch r.Kind {
		case trace.Violation:
			// These two checks follow a node, not its disks, so they object when a replaced disk
			// returns. The model and the invariants check the same rules for each disk.
			if name := log.Names.Text(r.Note); sc.hasRevivedDisk &&
				(name == "promise" || name == "learn") {
				continue
			}
			f := sc.newFailure(log.Names.Text(r.Note), log.Names.Text(r.Value))
			f.Claim = "breaks " + f.Name
			sc.checkedRecordCount++
			return f
		case trace.Execute, trace.Reply:
			if wrong := sc.responseChecker.describeMismatch(log, r); wrong != "" {
				f := sc.newFailure(Answers, wrong)
				sc.checkedRecordCount++
				return f
			}
		}
	}

	if err := sc.modelMonitor.Err(); err != nil {
		return sc.newFailure(formalModelFailure, err.Error())
	}
	if sc.recoveryTimer.missedDeadline(sc.hasWaitingClient()) {
		f := sc.newFailure(Unanswered, sc.recoveryTimer.describeMissedDeadline())
		f.Claim = sc.stallAssertionText()
		return f
	}

	return nil
}

// stallAssertionText returns a scenario expectation "no-progress N" that holds for this run, or
// "". It first tries the missed deadline as the duration, and halves it until the expectation
// holds. A shorter duration may be needed because the scenario language also counts it as progress
// when a server learns an earlier decision.
func (sc *simulationChecker) stallAssertionText() string {
	limit := sc.recoveryTimer.timeLimit(maxRecoveryTimeouts, maxHardwareDelayFactor)
	for ticks := int(limit / 10_000); ticks > 0; ticks /= 2 {
		if sc.run.Judge.NoProgress(ticks, 0).Status == check.Holds {
			return "no-progress " + strconv.Itoa(ticks)
		}
	}
	return ""
}

// hasWaitingClient reports whether a client is waiting for an answer. Only then is a decision
// required.
func (sc *simulationChecker) hasWaitingClient() bool {
	return slices.ContainsFunc(sc.commands,
		func(c commandState) bool { return c.issued && !c.answered })
}

// newFailure returns a Failure at the current event and time.
func (sc *simulationChecker) newFailure(name, detail string) *Failure {
	now := Millis((sc.run.World.Now + 999) / 1000)
	return &Failure{Name: name, Detail: detail, Event: sc.checkedRecordCount, At: now}
}

// checkFinished checks a finished run. err is the error that stopped the run, if any.
func (sc *simulationChecker) checkFinished(err error) *Failure {
	switch {
	case err != nil && len(sc.run.Log.Records) > scenario.MaxEvents:
		return sc.newFailure(Runaway, err.Error())
	case err != nil:
		return sc.newFailure(Script, err.Error())
	case sc.plan.Recovers:
		return sc.checkRecovery()
	}
	return nil
}

// isQuiescent reports whether the recovery deadline has passed and the cluster is quiet, so that
// the rest of the run would only let time pass.
func (sc *simulationChecker) isQuiescent() bool {
	return sc.pastRecoveryDeadline && sc.run.World.Quiet()
}

// checkRecovery checks a cluster after its faults have ended. Every command must be answered, and
// all running servers must have executed the same commands and have the same state.
func (sc *simulationChecker) checkRecovery() *Failure {
	if f, busy := sc.checkStarvation(); f != nil || busy {
		return f
	}
	if r := sc.run.Judge.Result("all-execute"); r.Status == check.Breaks {
		f := sc.newFailure(r.Name, r.Detail)
		f.Claim = "breaks " + r.Name
		return f
	}
	if f := sc.checkDivergence(); f != nil {
		return f
	}
	if !sc.run.World.Quiet() {
		f := sc.newFailure(Restless, "all commands are answered, but the cluster never goes quiet")
		f.Claim = "not quiet"
		return f
	}
	return nil
}

// checkStarvation returns a failure if a client has an unanswered command and has received no
// answer at all for longer than the plan's Patience. A client that is still getting answers slowly
// is not a failure. In that case busy is true, and the cluster's final state cannot be checked.
func (sc *simulationChecker) checkStarvation() (f *Failure, busy bool) {
	for v := range sc.commands {
		x := &sc.commands[v]
		if !x.issued || x.answered {
			continue
		}
		busy = true
		silence := int64(sc.run.World.Now) - max(x.issuedAt, sc.lastReplyTime[x.client])
		if silence < int64(sc.plan.Patience)*1000 {
			continue
		}
		log := sc.run.Log
		name := log.Nodes[x.client]
		f := sc.newFailure(Unanswered, log.Names.Text(trace.Value(v))+" of "+name+
			", issued at "+scenario.Micros(x.issuedAt).String()+", is never answered")
		f.Claim = fmt.Sprintf("no-progress %d for %s", max(1, silence/10_000), name)
		return f, true
	}
	return nil, busy
}

// checkDivergence compares the state machines of the servers that are up.
func (sc *simulationChecker) checkDivergence() *Failure {
	var first, other []byte
	var has bool
	who := trace.NoNode
	for n, name := range sc.run.Log.Nodes {
		if name[0] != 'S' || !sc.run.World.Up(sim.Node(n)) {
			continue
		}
		other, has = sc.run.World.AppendMachine(other[:0], sim.Node(n))
		if !has {
			continue
		}
		if who == trace.NoNode {
			first = append(first, other...)
			who = trace.Node(n)
		} else if !bytes.Equal(first, other) {
			f := sc.newFailure(Diverged,
				sc.run.Log.Nodes[who]+" and "+name+" hold different states")
			f.Claim = "different-state " + sc.run.Log.Nodes[who] + " " + name
			return f
		}
	}
	return nil
}
