package scenario

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Bounds are how large a search may grow. What lies beyond is not looked at, and then the search is
// not complete. 0 means the limit of a run.
type Bounds struct {
	States int
	Bytes  int
	Actors bool // proposers are searched as they are, also where Lamport's graph could be
	// Fold makes a search in Lamport's graph one in which a state stands for all that differ in
	// names alone; nil: each state is counted.
	Fold func(m *explore.Soup) Folded
	// Drive carries a search to its end, and reports whether it got there; nil: it goes on as the
	// run does.
	Drive func(s *Search, graph *explore.Search) (done bool)
}

// Folded is a search graph in which one state stands for several that differ in names alone.
type Folded interface {
	explore.Real
	// Names says what may be renamed; empty: nothing.
	Names() string
	// Orbit returns of how many states one state stands for.
	Orbit(state []uint64) int
}

// What a search of a run may take. The same everywhere, so that its numbers are.
const (
	maxStates      = 8_000_000
	maxSearchBytes = 700 << 20
	maxFileStates  = 40_000_000 // of all searches of a file
)

// stopped is the reason of a search that a person ended.
const stopped = "stopped"

// Search is one exhaustive search of a run: an `explore` line, and what it found.
type Search struct {
	Explore *Explore
	Result  explore.Result
	Actors  bool      // each process is searched as it is, not a proposer as its messages
	Alike   string    // what may be renamed: states are counted up to that; empty: nothing
	Differs string    // why nothing may be, though it was asked for
	Full    string    // why it ended early, if not by a bound of Result
	Breaks  []Break   // the violations that it found, in order of depth
	Reached []Reached // the states that it was asked for and found, in order of depth
	Over    bool
	Named   bool // it looks for each check that a claim names, and for no other

	run             *Run
	replay          func(old *sim.World) (*Run, error) // a run that has done the steps above
	scene           *explore.Scene
	real            explore.Real
	graph           *explore.Search
	explored        bool         // all states were found; what follows from them is judged
	sought          []*Reachable // states that a claim asks for
	needsActors     bool         // it answers claims that only a search with Actors can
	retriedAsActors bool         // it began again, with each process as it is
	unconfirmed     bool         // no run shows a violation that it found
	ends            ends
	reported        int    // how many findings of the graph are in Breaks
	unjudged        string // what was being judged when a person ended it
}

// searchesOf prepares the searches of a run.
func (r *Run) searchesOf() error {
	for i, s := range r.body {
		x, ok := s.(*Explore)
		if !ok || !r.claimed(i) {
			continue
		}
		searches, err := r.searchesAt(x, i)
		// The search was written for another protocol, which may have other fields and roles.
		if why, ok := err.(*Error); ok && r.otherProtocol {
			r.skipped = append(r.skipped, Skip{Line: x.Pos.Line, Text: x.Text, Reason: why.Problem})
			continue
		}
		if err != nil {
			return err
		}
		r.searches = append(r.searches, searches...)
	}
	return nil
}

// searchOf prepares the search of an `explore` line.
func (r *Run) searchOf(x *Explore, at int, whole bool) (*Search, error) {
	s, log := &Search{Explore: x, run: r, needsActors: whole}, &trace.Log{}
	s.replay = r.replayer(at, MaxEvents, log)
	if _, err := s.replay(nil); err != nil {
		return nil, err
	}
	goals, err := r.goals(at)
	if err != nil {
		return nil, err
	}
	if whole {
		goals.checks, goals.named = nil, false
	}
	s.Named = goals.named
	judging := r.judging(r.options)
	judging.Log, judging.Checks = log, goals.checks
	s.scene = &explore.Scene{Begin: s.begin, Place: &r.place, Judge: judging,
		Goals: goals.checks, Wide: !goals.named}
	if d := r.Protocol.Decree; d != nil {
		s.scene.Kinds = &explore.Kinds{Prepare: d[0], Promise: d[1], Accept: d[2], Accepted: d[3],
			Chosen: d[4]}
	}
	if err := s.bound(log); err != nil {
		return nil, err
	}
	s.scene.Whole = whole || s.beyondMessages()
	if whole {
		return s, s.seek(r.claimsOf(at))
	}
	return s, nil
}

// maxTimes bounds each count of a search.
const maxTimes = 63

// bound takes over the bounds of the `explore` line.
func (s *Search) bound(log *trace.Log) *Error {
	x, b := s.Explore, &s.scene.Bounds
	for _, n := range []struct {
		of   *int
		from int
	}{{&b.Attempts, x.Attempts}, {&b.Crashes, x.Crashes}, {&b.Restarts, x.Restarts},
		{&b.Losses, x.Losses}, {&b.Duplicates, x.Duplicates}, {&b.Timeouts, x.Timeouts},
		{&b.Suspicions, x.Suspicions}} {
		if n.from > maxTimes {
			return s.run.fault(x.Pos, "a bound of the search is too high", "at most 63")
		}
		*n.of = max(n.from, 0)
	}
	b.Stay = x.Restarts == 0
	if x.Numbers != nil {
		if x.Numbers.Hi-x.Numbers.Lo >= maxTimes {
			return s.run.fault(x.Pos, "the search has too many numbers", "at most 63")
		}
		for n := x.Numbers.Lo; n <= x.Numbers.Hi; n++ {
			b.Numbers = append(b.Numbers, int64(n))
		}
	}
	if (b.Attempts > 0 || b.Numbers != nil) && len(x.Values) == 0 {
		return s.run.fault(x.Pos, "the search has no values to propose",
			"a list of values, like `values red blue`")
	}
	if (b.Attempts > 0 || b.Numbers != nil) && len(s.run.place.With(sim.Proposer)) == 0 {
		return s.run.fault(x.Pos, "the search needs a proposer",
			"a line like `proposers P1 P2`")
	}
	for _, v := range x.Values {
		b.Values = append(b.Values, log.Names.Of(v))
	}
	if b.Attempts > 0 || b.Numbers != nil {
		if refusal := s.whyNoProposal(b.Values[0]); refusal != "" {
			what := "the search cannot make any proposal: " + refusal
			return s.run.fault(x.Pos, what, "")
		}
	}
	for _, name := range x.Losing {
		field := s.run.field(name)
		if field < 0 {
			return s.run.fault(x.Pos, "`"+s.run.Protocol.Name+"` does not store `"+name+"` on disk",
				syntax.QuoteAll(s.run.Protocol.Fields))
		}
		b.Losing = append(b.Losing, uint8(field))
	}
	b.Once = x.Once
	return nil
}

// whyNoProposal returns why no proposer can start a round; "" if one can. A search without any
// round would find everything safe.
func (s *Search) whyNoProposal(value sim.Value) (refusal string) {
	sub, err := s.replay(nil)
	if err != nil {
		return ""
	}
	for _, n := range s.run.place.With(sim.Proposer) {
		if !sub.World.Up(n) || sub.World.Paused(n) {
			continue
		}
		in := sim.Input{Kind: sim.Propose, N: sim.NoNumber, Value: value}
		if refusal = sub.World.Do(n, in); refusal == "" {
			return ""
		}
		refusal = s.run.place.Nodes[n] + ": " + refusal
	}
	return refusal
}

// begin returns the world in which the search begins, in the memory of an old one.
func (s *Search) begin(old *sim.World) *sim.World {
	sub, err := s.replay(old)
	if err != nil {
		panic("scenario: the steps above a search cannot be done again: " + err.Error())
	}
	return sub.World
}

// replayer returns a function that makes a run which has done the steps above a place of the body.
// All its runs share a log: a call ends the records of the one before.
func (r *Run) replayer(at, until int, log *trace.Log) func(*sim.World) (*Run, error) {
	steps, common, own := []Statement{}, 0, 0
	for i, s := range r.body[:at] {
		if x := stepOf(s); x != nil {
			steps = append(steps, x)
			if i < r.common {
				common++
			}
			if i < r.ownFrom {
				own++
			}
		}
	}
	return func(world *sim.World) (*Run, error) {
		if world == nil {
			world = &sim.World{}
		}
		sub := &Run{Scenario: r.Scenario, Protocol: r.Protocol, Log: log, World: world,
			Judge: &check.Judge{}, OpenAt: -1, file: r.file,
			limit: MaxEvents, lenient: r.lenient, own: r.own, taken: map[string]bool{},
			byValue: map[sim.Value]int{}, byWord: map[string]sim.Value{}, body: steps,
			common: common, ownFrom: own, options: r.options}
		log.Records, log.Changes = log.Records[:0], log.Changes[:0]
		sub.place.Forgets = r.place.Forgets // its body lacks the search, which may lose records too
		sub.suspectsNote = log.Names.Of(trace.Suspects)
		return sub, sub.replaySteps(until)
	}
}

// stepOf returns the step that a statement is to those below it; nil: none.
func stepOf(s Statement) *Step {
	switch x := s.(type) {
	case *Step:
		return x
	case *Expect:
		// `at 2s expect agree` is followed by the steps below it, whoever judges it.
		if x.HasAt {
			at, _, _ := strings.Cut(x.Text, " expect ")
			return &Step{Origin: Origin{Pos: x.Pos, Text: at + " open here"},
				When: When{Kind: At, Time: x.At}, Action: &Open{}}
		}
	}
	return nil
}

// replaySteps does the steps of a run up to an event, and brings its world to rest: no timer, no
// chance, no rule.
func (r *Run) replaySteps(until int) error {
	if err := r.placeNodes(&r.Scenario.Header, Pos{Line: 1, Col: 1}); err != nil {
		return err
	}
	if err := r.openWorld(false); err != nil {
		return err
	}
	r.Judge = check.New(r.judging(r.options))
	r.prepare(r.common, r.ownFrom)
	r.World.Start()
	r.runChecks()
	for len(r.Log.Records) <= until && (until < MaxEvents || !r.stepped()) && !r.Advance(1) {
	}
	if r.err != nil {
		return r.err
	}
	w := r.World
	w.Rest()
	w.Hooks = sim.Hooks{}
	// What a search loses or copies is in its bounds, not left to chance.
	for a := range r.place.Nodes {
		for b := range r.place.Nodes {
			w.SetLoss(sim.Node(a), sim.Node(b), 0)
			w.SetCopies(sim.Node(a), sim.Node(b), 0)
		}
	}
	return nil
}

// stepped reports whether all steps are done.
func (r *Run) stepped() bool {
	return r.script.handover == nil &&
		!slices.ContainsFunc(r.script.chains, func(c *chain) bool { return !c.over() })
}

// statesInEvent is how many states a search looks at in the time that one event of a run takes.
const statesInEvent = 32

// explore goes on with the searches, for as long as so many events take, and reports whether the
// run is over.
func (r *Run) explore(events int) (over bool) {
	for _, s := range r.searches {
		if !s.Over {
			s.advance(events * statesInEvent)
			return false
		}
	}
	r.conclude()
	return true
}

// Searching reports whether all that is left of the run is its searches.
func (r *Run) Searching() bool { return r.scriptDone && !r.Ended() }

// StopSearches ends the searches that still go on. What they found is kept, and the run is judged
// by it when it goes on.
func (r *Run) StopSearches() {
	for _, s := range r.searches {
		if !s.Over {
			s.stop()
		}
	}
}

// stop ends the search.
func (s *Search) stop() {
	// A search that had found all states, and only judged what follows from them, is complete.
	if s.unjudged, _, _ = s.Judging(); s.unjudged == "" {
		s.Full = stopped
	}
	s.Over = true
}

// Searches returns the searches of the run, with what is known of them by now.
func (r *Run) Searches() []*Search { return r.searches }

// advance goes on by so many states.
func (s *Search) advance(states int) {
	if s.explored {
		s.judgeEnds(states)
		s.Over = s.ends.over
		return
	}
	if s.real == nil {
		s.openGraph()
	}
	if s.graph == nil {
		s.graph = explore.New(s.real, s.limits())
		if goals := s.real.Goals(); len(s.sought) > 0 && s.claimsEnds() {
			s.graph.Seek(goals | 1<<explore.MaxConditions) // its ends are known if it is complete
		} else if s.Named || len(s.sought) > 0 {
			s.graph.Seek(goals)
		}
	}
	var done bool
	if drive := s.run.searchBounds.Drive; drive == nil {
		done = s.graph.Run(states)
	} else if done = drive(s, s.graph); !done {
		s.Full, s.Over = stopped, true
	}
	s.Result = s.graph.Result()
	s.addBreaks()
	switch {
	case s.Over:
	// Before the search counts as finished: its answer may be one of the smaller graph alone.
	case done && s.inconclusive():
		s.retryAsActors()
	case s.real.Full() != "":
		s.Full, s.Over = s.real.Full(), true
	case done:
		s.finish()
	}
}

// openGraph chooses the graph that is searched: see actors.go.
func (s *Search) openGraph() {
	s.Actors = s.run.searchBounds.Actors || s.retriedAsActors || !explore.Pure(s.scene)
	if s.Actors {
		s.real = explore.NewActors(s.scene)
	} else {
		s.real = explore.NewSoup(s.scene)
	}
	if s.run.searchBounds.Fold != nil {
		s.fold(s.run.searchBounds.Fold)
	}
}

// fold lets one state stand for all that differ in names alone, or keeps why that is not possible.
func (s *Search) fold(fold func(*explore.Soup) Folded) {
	soup, pure := s.real.(*explore.Soup)
	switch {
	case !pure:
		s.Differs = "nodes are not treated as interchangeable"
	case s.claimsEnds():
		s.Differs = "an expectation about end states names specific nodes or values"
	default:
		folded := fold(soup)
		if s.Alike = folded.Names(); s.Alike == "" {
			s.Differs = "no nodes or values are interchangeable"
		}
		s.real = folded
	}
}

// unfolded returns how many states and transitions there are if each state is counted. So `expect
// states 3921` holds with symmetry and without.
func (s *Search) unfolded() (states, generated int) {
	folded, ok := s.real.(Folded)
	if !ok {
		return s.Result.Distinct, s.Result.Generated
	}
	generated++
	s.graph.Each(func(_ int, state []uint64) {
		n := folded.Orbit(state)
		states += n
		folded.Next(state, func(explore.Action, []uint64) { generated += n })
	})
	return states, generated
}

func (s *Search) limits() explore.Limits {
	l := explore.Limits{States: s.run.searchBounds.States, Bytes: s.run.searchBounds.Bytes}
	if l.States == 0 {
		l.States = maxStates
	}
	if l.Bytes == 0 {
		l.Bytes = maxSearchBytes
	}
	if d := s.Explore.Depth; d != Unbounded {
		l.Depth = max(d, 1)
	}
	return l
}

// finish begins to judge the ends, once all states were found.
func (s *Search) finish() {
	s.explored = true
	s.openEnds()
	s.Over = s.ends.over
}

// Judging says what is judged once all states were found, and how far that is; "" while the search
// still looks for states, and when it is over.
func (s *Search) Judging() (what string, asked, all int) {
	e := &s.ends
	switch {
	case s.graph == nil || s.Over:
	case s.explored && e.looked < s.Result.Distinct:
		return "which states are end states", e.looked, s.Result.Distinct
	case s.explored:
		return "the expectations about end states", e.judged, len(e.states)
	default:
		if left, settling := s.graph.Settling(); settling {
			return "whether a decision can still be reached", s.Result.Distinct - left,
				s.Result.Distinct
		}
	}
	return "", 0, 0
}

// Complete reports whether everything within the bounds of the line was looked at.
func (s *Search) Complete() bool { return s.Over && s.covers() }

// covers is Complete for a search that has found its states, and may still judge them.
func (s *Search) covers() bool {
	return s.Full == "" && !s.found() &&
		(s.Result.Bounded == "" || s.Result.Bounded == explore.BoundedDepth)
}

// found reports whether the search ended early because it had found all that it looked for.
func (s *Search) found() bool {
	if len(s.sought) > 0 {
		return len(s.Reached) == len(s.sought) && !s.claimsEnds()
	}
	return len(s.Breaks) > 0 && (!s.Named || len(s.Breaks) == len(s.scene.Goals))
}
