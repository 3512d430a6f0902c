package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Limits of one run and of one file.
const (
	MaxEvents     = 1_000_000  // events of a run
	MaxFileEvents = 20_000_000 // in all runs of a file
	virtualEnd    = 60 * Second
)

// Run is one run of a scenario: a world, the script that drives it, and the checks that judge it.
// It goes on in slices (Advance), so that a page stays alive and can stop it.
type Run struct {
	Scenario *Scenario
	Protocol *protocols.Protocol
	World    *sim.World
	Log      *trace.Log
	Judge    *check.Judge
	OpenAt   int // the last event when `open here` was reached; -1: never

	file          string
	place         sim.Place
	options       protocols.Options
	use           Protocol        // the protocol line that it runs on
	rows          []protocols.Row // of the table of state
	commands      []issued        // in the order in which they were issued
	body          []Statement     // the statements of this run, a control's own at the end
	common        int             // so many of them stand above the first case
	ownFrom       int             // where a control's own begin
	outcomes      []*Outcome
	deadlines     []*Outcome // those outcomes that have a deadline
	skipped       []Skip
	warnings      Errors         // steps that were done, and may have been meant otherwise
	partlyDone    map[*Step]bool // steps that may be skipped, and of which something was done
	err           *Error
	ended         bool
	quiet         bool // nothing was left to happen at the end
	lenient       bool // a step that cannot be done is skipped: see maySkip
	otherProtocol bool // it runs on another protocol than its own, so expectations are not judged
	rested        bool // a `rest` had its turn
	notQuiet      bool // it was ended at its time limit, and was not quiet
	finals        *Finals
	script        script
	rules         []*rule       // what steps say of messages yet to come
	sendCrashes   []*rule       // crashes that wait for a message
	writeCrashes  []*writeCrash // crashes that wait for a record
	checked       int           // records of the trace that the checks have read
	limit         int           // how many events it may have
	scriptDone    bool          // all steps are done: only searches go on
	searches      []*Search
	searchBounds  Bounds // of each search
	cost          int    // what it has cost beside its events: see cost.go
	bytes         int    // of the commands whose size is said
	glances       int    // how often it has looked at everything that waits
	reached       Micros // the latest time given to AdvanceTo

	own          map[*Step]bool       // steps of a control's own; looked up only
	missed       []Outcome            // steps whose turn never came
	sampled      []*watch             // conditions to look at after each event
	taken        map[string]bool      // names of values that are in use; looked up only
	byValue      map[sim.Value]int    // index of the command; looked up only
	byWord       map[string]sim.Value // the first command with that word; looked up only
	numbers      []int64              // commands issued, by client
	states       []sim.History        // what each node has executed
	cells        []sim.Cell           // of one node; memory for one question
	suspectsNote sim.Value            // the name of the note by which a node suspects another
	leader       sim.Node             // the node that the word `leader` means in the current step
	early        bool                 // an expectation is judged before its deadline
}

// Skip is a step that could not be done, and was skipped: it was written for another protocol, or
// for a run that went another way.
type Skip struct {
	Line   int
	Text   string
	Reason string
	Part   bool // the rest of what the step says was done: to other messages or nodes
	step   *Step
}

// Setup is how to open a run. The zero value, but for Control, opens the scenario itself.
type Setup struct {
	File     string    // name, for errors
	Protocol *Protocol // in place of the scenario's own; nil: its own
	Control  int       // the control to run, from 1; 0: the scenario itself
	Rows     bool      // record changes in the tables of state
	Finals   *Finals   // of earlier cases, for `same-state … with case`; may be nil
	Search   Bounds    // of each search; the zero value: those of a run
	// Spare is a run that is over and that nobody needs: its memory, trace included, becomes the
	// new run's, so that many runs, one after the other, take no more than one; may be nil.
	Spare *Run
}

// Begin makes a run of s ready: its nodes have started, and no step was done. The error is an
// *Error that says why the scenario cannot run: the protocol is unknown, or its options or the
// roles do not fit it.
func Begin(s *Scenario, setup Setup) (*Run, error) {
	r := &Run{Log: &trace.Log{}, World: &sim.World{}, Judge: &check.Judge{}}
	if setup.Spare != nil {
		r = setup.Spare
	}
	r.reset(s, &setup)
	r.suspectsNote = r.Log.Names.Of(trace.Suspects)
	r.body = s.Body
	common, own := s.Common, len(s.Body)
	use := s.Header.Protocol
	if setup.Control > 0 {
		c := &s.Controls[setup.Control-1]
		use, r.lenient = c.Protocol, true
		// A control repeats the steps. What the text expects of its own protocol is not asked of
		// another.
		shared := stepsOf(s.Body)
		common, own = len(stepsOf(s.Body[:s.Common])), len(shared)
		r.body = slices.Concat(shared, c.Body)
		for _, x := range c.Body {
			if step, ok := x.(*Step); ok {
				r.own[step] = true
			}
		}
	}
	if setup.Protocol != nil {
		use, r.lenient, r.otherProtocol = *setup.Protocol, true, true
	}
	r.use = use
	if err := r.buildWorld(&use, setup.Rows); err != nil {
		return nil, err
	}
	r.searchBounds = setup.Search
	r.common, r.ownFrom = common, own
	r.prepare(common, own)
	if err := r.searchesOf(); err != nil {
		return nil, err
	}
	r.World.Start()
	r.runChecks()
	return r, nil
}

// reset makes r an empty run of s, and reuses its memory.
func (r *Run) reset(s *Scenario, setup *Setup) {
	*r = Run{Scenario: s, Log: r.Log, World: r.World, Judge: r.Judge, OpenAt: -1,
		file: setup.File, finals: setup.Finals, limit: MaxEvents, commands: r.commands[:0],
		own: r.own, taken: r.taken, byValue: r.byValue, byWord: r.byWord}
	r.Log.Reset()
	if r.own == nil {
		r.own, r.taken = map[*Step]bool{}, map[string]bool{}
		r.byValue, r.byWord = map[sim.Value]int{}, map[string]sim.Value{}
		return
	}
	clear(r.own)
	clear(r.taken)
	clear(r.byValue)
	clear(r.byWord)
}

// stepsOf returns the steps and the searches of a body.
func stepsOf(body []Statement) []Statement {
	var steps []Statement
	for _, s := range body {
		switch s.(type) {
		case *Step, *Explore:
			steps = append(steps, s)
		}
	}
	return steps
}

// fault returns an error with a place in the scenario.
func (r *Run) fault(at Pos, problem, wanted string) *Error {
	return &Error{File: r.file, Pos: at, Problem: problem, Wanted: wanted}
}

// Err returns why the run stopped before its end, nil if it did not: an *Error.
func (r *Run) Err() error {
	if r.err == nil {
		return nil
	}
	return r.err
}

// Ended reports whether the run is over.
func (r *Run) Ended() bool { return r.ended || r.err != nil }

// Advance lets up to n things happen and reports whether the run is over. A run goes the same way
// whatever the slices that it is advanced by.
func (r *Run) Advance(n int) (over bool) {
	for i := range n {
		if r.Ended() {
			return true
		}
		if r.scriptDone {
			// A search is advanced by the whole slice at once, so never at the end of one that
			// began with events: that call would take twice its time.
			return i == 0 && r.explore(n)
		}
		if r.full() {
			r.err = r.fault(Pos{Line: 1, Col: 1}, "the run has more than 1,000,000 events",
				"an earlier `until`, or fewer messages")
			return true
		}
		if r.overBudget() {
			return true
		}
		r.chargeWaiting()
		if r.cutNow() {
			continue
		}
		if r.manual() {
			r.stepByHand()
		} else {
			r.stepTimed()
		}
	}
	return r.Ended()
}

// full reports whether the run has as many events as it may have. What happens at a node counts as
// well as records do: some of it leaves no record.
func (r *Run) full() bool { return len(r.Log.Records) > r.limit || r.World.Events > r.limit }

// Finish advances the run to its end.
func (r *Run) Finish() error {
	for !r.Advance(1 << 16) {
	}
	return r.Err()
}

// runChecks shows the checks what has happened since they looked last. A violation becomes an event
// of the trace, which the checks see in turn.
func (r *Run) runChecks() {
	for ; r.checked < len(r.Log.Records); r.checked++ {
		if rec := &r.Log.Records[r.checked]; r.Protocol.Acts.Executed(rec) {
			r.executed(rec)
		} else if rec.Kind == trace.Reply {
			r.continueSeries(rec.Value)
		}
		r.Judge.Event(r.checked)
	}
	if found := r.Judge.Violations(); len(found) > 0 {
		for i := range found {
			r.violated(&found[i])
		}
		r.runChecks()
	}
}

// executed keeps what a node has executed by now.
func (r *Run) executed(rec *trace.Record) {
	state := &r.states[rec.Node]
	// A node without a state machine executes what it learns. The same value twice in a row counts
	// once: after a restart the node may learn it again.
	if rec.Kind == trace.Execute {
		*state = rec.State
	} else if last, _ := r.Log.Histories.Last(*state); *state == 0 || last != rec.Value {
		*state = r.Log.Histories.Then(*state, rec.Value)
	}
}

// violated records the violation of a check in the trace.
func (r *Run) violated(v *check.Violation) {
	rec := trace.New(trace.Violation, trace.NoNode)
	rec.Note = r.Log.Names.Of(v.Name)
	rec.Value = r.Log.Names.Of(v.Detail)
	if v.Event >= 0 {
		rec.Node, rec.Cause = r.Log.Records[v.Event].Node, uint32(v.Event+1)
	}
	r.World.Record(rec)
}

// end ends the steps of the run. Its expectations are judged now, or after its searches.
func (r *Run) end() {
	r.quiet = r.World.Quiet()
	r.World.Line = 0
	if r.notQuiet && !r.quiet {
		rec := trace.New(trace.Note, trace.NoNode)
		rec.Note = r.Log.Names.Of(trace.NotQuiet)
		r.World.Record(rec)
	}
	r.Judge.End(int64(r.World.Now), r.quiet)
	r.runChecks()
	r.script.missRemaining(r)
	r.scriptDone = true
	if len(r.searches) == 0 || r.err != nil {
		r.conclude()
	}
}

// conclude judges what is expected of the end.
func (r *Run) conclude() {
	r.ended = true
	if r.err == nil {
		r.judgeEnd()
	}
}
