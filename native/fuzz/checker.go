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

func (w *simulationChecker) resetForRun(run *scenario.Run, p *Plan, m *Matrix) {
	w.run, w.plan, w.checkedRecordCount = run, p, 0
	w.responseChecker.resetForRun()
	w.traceObserver.resetForRun(run.Log, m)
	w.recoveryTimer.resetForRun(run, p)
}

// checkNewRecords checks the trace records added since the last call, and returns the first
// failure.
func (w *simulationChecker) checkNewRecords() *Failure {
	log := w.run.Log
	for ; w.checkedRecordCount < len(log.Records); w.checkedRecordCount++ {
		r := &log.Records[w.checkedRecordCount]
		w.traceObserver.observe(r)
		w.recoveryTimer.observe(r)
		switch r.Kind {
		case trace.Violation:
			// These two checks follow a node, not its disks, so they object when a replaced disk
			// returns. The model and the invariants check the same rules for each disk.
			if name := log.Names.Text(r.Note); w.hasRevivedDisk &&
				(name == "promise" || name == "learn") {
				continue
			}
			f := w.newFailure(log.Names.Text(r.Note), log.Names.Text(r.Value))
			f.Claim = "breaks " + f.Name
			w.checkedRecordCount++
			return f
		case trace.Execute, trace.Reply:
			if wrong := w.responseChecker.describeMismatch(log, r); wrong != "" {
				f := w.newFailure(Answers, wrong)
				w.checkedRecordCount++
				return f
			}
		}
	}
	if err := w.modelMonitor.Err(); err != nil {
		return w.newFailure(formalModelFailure, err.Error())
	}
	if w.recoveryTimer.missedDeadline(w.hasWaitingClient()) {
		f := w.newFailure(Unanswered, w.recoveryTimer.describeMissedDeadline())
		f.Claim = w.stallAssertionText()
		return f
	}
	return nil
}

// stallAssertionText returns a scenario expectation "no-progress N" that holds for this run, or
// "". It first tries the missed deadline as the duration, and halves it until the expectation
// holds. A shorter duration may be needed because the scenario language also counts it as progress
// when a server learns an earlier decision.
func (w *simulationChecker) stallAssertionText() string {
	limit := w.recoveryTimer.timeLimit(maxRecoveryTimeouts, maxHardwareDelayFactor)
	for ticks := int(limit / 10_000); ticks > 0; ticks /= 2 {
		if w.run.Judge.NoProgress(ticks, 0).Status == check.Holds {
			return "no-progress " + strconv.Itoa(ticks)
		}
	}
	return ""
}

// hasWaitingClient reports whether a client is waiting for an answer. Only then is a decision
// required.
func (w *simulationChecker) hasWaitingClient() bool {
	return slices.ContainsFunc(w.commands,
		func(c commandState) bool { return c.issued && !c.answered })
}

// newFailure returns a Failure at the current event and time.
func (w *simulationChecker) newFailure(name, detail string) *Failure {
	now := Millis((w.run.World.Now + 999) / 1000)
	return &Failure{Name: name, Detail: detail, Event: w.checkedRecordCount, At: now}
}

// checkFinished checks a finished run. err is the error that stopped the run, if any.
func (w *simulationChecker) checkFinished(err error) *Failure {
	switch {
	case err != nil && len(w.run.Log.Records) > scenario.MaxEvents:
		return w.newFailure(Runaway, err.Error())
	case err != nil:
		return w.newFailure(Script, err.Error())
	case w.plan.Recovers:
		return w.checkRecovery()
	}
	return nil
}

// isQuiescent reports whether the recovery deadline has passed and the cluster is quiet, so that
// the rest of the run would only let time pass.
func (w *simulationChecker) isQuiescent() bool {
	return w.pastRecoveryDeadline && w.run.World.Quiet()
}

// checkRecovery checks a cluster after its faults have ended. Every command must be answered, and
// all running servers must have executed the same commands and have the same state.
func (w *simulationChecker) checkRecovery() *Failure {
	if f, busy := w.checkStarvation(); f != nil || busy {
		return f
	}
	if r := w.run.Judge.Result("all-execute"); r.Status == check.Breaks {
		f := w.newFailure(r.Name, r.Detail)
		f.Claim = "breaks " + r.Name
		return f
	}
	if f := w.checkDivergence(); f != nil {
		return f
	}
	if !w.run.World.Quiet() {
		f := w.newFailure(Restless, "all commands are answered, but the cluster never goes quiet")
		f.Claim = "not quiet"
		return f
	}
	return nil
}

// checkStarvation returns a failure if a client has an unanswered command and has received no
// answer at all for longer than the plan's Patience. A client that is still getting answers slowly
// is not a failure. In that case busy is true, and the cluster's final state cannot be checked.
func (w *simulationChecker) checkStarvation() (f *Failure, busy bool) {
	for v := range w.commands {
		x := &w.commands[v]
		if !x.issued || x.answered {
			continue
		}
		busy = true
		silence := int64(w.run.World.Now) - max(x.issuedAt, w.lastReplyTime[x.client])
		if silence < int64(w.plan.Patience)*1000 {
			continue
		}
		log := w.run.Log
		name := log.Nodes[x.client]
		f := w.newFailure(Unanswered, log.Names.Text(trace.Value(v))+" of "+name+
			", issued at "+scenario.Micros(x.issuedAt).String()+", is never answered")
		f.Claim = fmt.Sprintf("no-progress %d for %s", max(1, silence/10_000), name)
		return f, true
	}
	return nil, busy
}

// checkDivergence compares the state machines of the servers that are up.
func (w *simulationChecker) checkDivergence() *Failure {
	var first, other []byte
	var has bool
	who := trace.NoNode
	for n, name := range w.run.Log.Nodes {
		if name[0] != 'S' || !w.run.World.Up(sim.Node(n)) {
			continue
		}
		other, has = w.run.World.AppendMachine(other[:0], sim.Node(n))
		if !has {
			continue
		}
		if who == trace.NoNode {
			first, who = append(first, other...), trace.Node(n)
		} else if !bytes.Equal(first, other) {
			f := w.newFailure(Diverged, w.run.Log.Nodes[who]+" and "+name+" hold different states")
			f.Claim = "different-state " + w.run.Log.Nodes[who] + " " + name
			return f
		}
	}
	return nil
}
