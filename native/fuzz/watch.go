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
)

// judge judges one run as it goes on, beside the checks that are part of every run.
type judge struct {
	run      *scenario.Run
	plan     *Plan
	judged   int // records
	answers  answers
	recovery recoveryTime
	observations
}

func (w *judge) begin(run *scenario.Run, p *Plan, m *Matrix) {
	w.run, w.plan, w.judged = run, p, 0
	w.answers.begin()
	w.observations.begin(run.Log, m)
	w.recovery.begin(run, p)
}

// observe takes in what has happened since the last call, and returns the first failure in it.
func (w *judge) observe() *Failure {
	log := w.run.Log
	for ; w.judged < len(log.Records); w.judged++ {
		r := &log.Records[w.judged]
		w.observations.observe(r)
		w.recovery.observe(r)
		switch r.Kind {
		case trace.Violation:
			f := w.failure(log.Names.Text(r.Note), log.Names.Text(r.Value))
			f.Claim = "breaks " + f.Name
			w.judged++
			return f
		case trace.Execute, trace.Reply:
			if wrong := w.answers.wrong(log, r); wrong != "" {
				f := w.failure(Answers, wrong)
				w.judged++
				return f
			}
		}
	}
	if w.recovery.late(w.unanswered()) {
		f := w.failure(Unanswered, w.recovery.complaint())
		f.Claim = w.noProgressClaim()
		return f
	}
	return nil
}

// noProgressClaim returns the longest claim of the language that holds here and says that nothing
// was decided, or "". The claim's time may be shorter than that of the failure: a server that
// learns an earlier decision counts as progress.
func (w *judge) noProgressClaim() string {
	for ticks := int(w.recovery.within(mostTimeouts, mostDelays) / 10_000); ticks > 0; ticks /= 2 {
		if w.run.Judge.NoProgress(ticks, 0).Status == check.Holds {
			return "no-progress " + strconv.Itoa(ticks)
		}
	}
	return ""
}

// unanswered reports whether a client waits for an answer: only then must something be decided.
func (w *judge) unanswered() bool {
	return slices.ContainsFunc(w.commands,
		func(c commandState) bool { return c.asked && !c.answered })
}

// failure returns a failure that is found now.
func (w *judge) failure(name, detail string) *Failure {
	now := Millis((w.run.World.Now + 999) / 1000)
	return &Failure{Name: name, Detail: detail, Event: w.judged, At: now}
}

// end judges a run that is over: err is why it could not go on.
func (w *judge) end(err error) *Failure {
	switch {
	case err != nil && len(w.run.Log.Records) > scenario.MaxEvents:
		return w.failure(Runaway, err.Error())
	case err != nil:
		return w.failure(Script, err.Error())
	case w.plan.Recovers:
		return w.judgeRecovery()
	}
	return nil
}

// atRest reports whether the run is over but for the time that it would let pass.
func (w *judge) atRest() bool { return w.rested && w.run.World.Quiet() }

// judgeRecovery judges a cluster whose faults are over: all servers that are up must have executed
// the same and hold the same state, and every command must be answered.
func (w *judge) judgeRecovery() *Failure {
	if f, busy := w.unansweredForLong(); f != nil || busy {
		return f
	}
	if r := w.run.Judge.Result("all-execute"); r.Status == check.Breaks {
		f := w.failure(r.Name, r.Detail)
		f.Claim = "breaks " + r.Name
		return f
	}
	if f := w.diverged(); f != nil {
		return f
	}
	if !w.run.World.Quiet() {
		f := w.failure(Restless, "everything is answered, and it does not come to rest")
		f.Claim = "not quiet"
		return f
	}
	return nil
}

// unansweredForLong looks for a command without an answer, of a client that got no answer at all
// for as long as a recovery may take. A client that still gets answers, slowly, is no failure; but
// then the cluster is busy, and its final state cannot be judged.
func (w *judge) unansweredForLong() (f *Failure, busy bool) {
	for v := range w.commands {
		x := &w.commands[v]
		if !x.asked || x.answered {
			continue
		}
		busy = true
		silence := int64(w.run.World.Now) - max(x.at, w.lastReply[x.by])
		if silence < int64(w.plan.Patience)*1000 {
			continue
		}
		log := w.run.Log
		name := log.Nodes[x.by]
		f := w.failure(Unanswered, log.Names.Text(trace.Value(v))+" of "+name+
			", issued at "+scenario.Micros(x.at).String()+", is never answered")
		f.Claim = fmt.Sprintf("no-progress %d for %s", max(1, silence/10_000), name)
		return f, true
	}
	return nil, busy
}

// diverged compares the state machines of the servers that are up.
func (w *judge) diverged() *Failure {
	var first, other []byte
	var has bool
	who := trace.NoNode
	for n, name := range w.run.Log.Nodes {
		if name[0] != 'S' || !w.run.World.Up(sim.Node(n)) {
			continue
		}
		if other, has = w.run.World.AppendMachine(other[:0], sim.Node(n)); !has {
			continue
		}
		if who == trace.NoNode {
			first, who = append(first, other...), trace.Node(n)
		} else if !bytes.Equal(first, other) {
			f := w.failure(Diverged, w.run.Log.Nodes[who]+" and "+name+" hold different states")
			f.Claim = "different-state " + w.run.Log.Nodes[who] + " " + name
			return f
		}
	}
	return nil
}
