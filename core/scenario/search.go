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

// Bounds limits the resources of a search, and configures how it runs. A search that reaches a
// limit stops and is incomplete. A limit of 0 selects the default.
type Bounds struct {
	States int
	Bytes  int
	Actors bool // track the full state of proposers, even if their messages would suffice
	// Fold, if not nil, applies symmetry reduction to the model, so that states that differ only in
	// the names of nodes or values are explored once. It is not used if the search tracks the full
	// state of proposers.
	Fold func(m *explore.Soup) Folded
	// Drive, if not nil, runs a search to its end, and reports whether it finished or was
	// interrupted. If it is nil, Run.Advance advances the search incrementally.
	Drive func(s *Search, graph *explore.Search) (done bool)
}

// Folded is a search graph with symmetry reduction: one state represents all states that differ
// from it only by renaming.
type Folded interface {
	explore.Real
	// Names describes the nodes and values that are interchangeable. It is empty if there are none.
	Names() string
	// Orbit returns the number of states that the given state represents.
	Orbit(state []uint64) int
}

// The default limits of a search. They are the same on every platform, so that results are too.
const (
	maxStates      = 8_000_000
	maxSearchBytes = 700 << 20
	maxFileStates  = 40_000_000 // for all searches of a file
)

// stoppedByUser is the value of Search.Full for a search that the user stopped.
const stoppedByUser = "stopped"

// Search is an exhaustive search that an `explore` line requests, and its results.
type Search struct {
	Explore *Explore
	Result  explore.Result
	// Actors is true if the search tracks the full state of every node. Otherwise it represents
	// each proposer only by the messages that it has sent.
	Actors  bool
	Alike   string    // the nodes and values treated as interchangeable; may be empty
	Differs string    // why symmetry reduction was requested but not applied
	Full    string    // why the search ended early, other than by a limit reported in Result
	Breaks  []Break   // the violations that it found, in order of depth
	Reached []Reached // the states that it found for `reachable` claims, in order of depth
	Over    bool
	Named   bool // it verifies only the checks that its claims name

	run *Run
	// replays the steps before the `explore` line
	replay          func(old *sim.World) (*Run, error)
	scene           *explore.Scene
	real            explore.Real
	graph           *explore.Search
	explored        bool         // all states have been found; end states are being checked
	reachClaims     []*Reachable // the `reachable` and `unreachable` claims
	needsActors     bool         // it evaluates claims that need every node's full state
	retriedAsActors bool         // it was restarted with Actors set
	unconfirmed     bool         // it found a violation that a real run did not reproduce
	ends            endAnalysis
	handledFindings int    // the number of the graph's findings that addFindings has handled
	skippedAnalysis string // the result of Judging when the user stopped the search
}

// searchesOf prepares the searches of a run.
func (r *Run) searchesOf() error {
	for i, s := range r.body {
		x, ok := s.(*Explore)
		if !ok || !r.shouldSearch(i) {
			continue
		}
		searches, err := r.searchesAt(x, i)
		// Skip a search that is invalid because it was written for a protocol with other fields or
		// roles.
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
		goals.checks, goals.explicit = nil, false
	}
	s.Named = goals.explicit
	config := r.checkConfig(r.options)
	config.Log, config.Checks = log, goals.checks
	s.scene = &explore.Scene{Begin: s.startWorld, Place: &r.place, Judge: config,
		Goals: goals.checks, Wide: !goals.explicit}
	if d := r.Protocol.Decree; d != nil {
		s.scene.Kinds = &explore.Kinds{Prepare: d[0], Promise: d[1], Accept: d[2], Accepted: d[3],
			Chosen: d[4]}
	}
	if err := s.applyBounds(log); err != nil {
		return nil, err
	}
	s.scene.Whole = whole || s.hasHiddenState()
	if whole {
		return s, s.setReachTargets(r.claimsOf(at))
	}
	return s, nil
}

// maxFaultBound is the maximum value of a bound such as `crashes` or `timeouts`.
const maxFaultBound = 63

// applyBounds validates the bounds of the `explore` line and copies them into s.scene.
func (s *Search) applyBounds(log *trace.Log) *Error {
	x, b := s.Explore, &s.scene.Bounds
	for _, n := range []struct {
		of   *int
		from int
	}{{&b.Attempts, x.Attempts}, {&b.Crashes, x.Crashes}, {&b.Restarts, x.Restarts},
		{&b.Losses, x.Losses}, {&b.Duplicates, x.Duplicates}, {&b.Timeouts, x.Timeouts},
		{&b.Suspicions, x.Suspicions}} {
		if n.from > maxFaultBound {
			return s.run.errorAt(x.Pos, "a bound of the search is too high", "at most 63")
		}
		*n.of = max(n.from, 0)
	}
	b.Stay = x.Restarts == 0
	if x.Numbers != nil {
		if x.Numbers.Hi-x.Numbers.Lo >= maxFaultBound {
			return s.run.errorAt(x.Pos, "the search has too many numbers", "at most 63")
		}
		for n := x.Numbers.Lo; n <= x.Numbers.Hi; n++ {
			b.Numbers = append(b.Numbers, int64(n))
		}
	}
	if (b.Attempts > 0 || b.Numbers != nil) && len(x.Values) == 0 {
		return s.run.errorAt(x.Pos, "the search has no values to propose",
			"a list of values, like `values red blue`")
	}
	if (b.Attempts > 0 || b.Numbers != nil) && len(s.run.place.With(sim.Proposer)) == 0 {
		return s.run.errorAt(x.Pos, "the search needs a proposer",
			"a line like `proposers P1 P2`")
	}
	for _, v := range x.Values {
		b.Values = append(b.Values, log.Names.Of(v))
	}
	if b.Attempts > 0 || b.Numbers != nil {
		if refusal := s.whyNoProposal(b.Values[0]); refusal != "" {
			what := "the search cannot make any proposal: " + refusal
			return s.run.errorAt(x.Pos, what, "")
		}
	}
	for _, name := range x.Losing {
		field := s.run.fieldIndex(name)
		if field < 0 {
			return s.run.errorAt(x.Pos,
				"`"+s.run.Protocol.Name+"` does not store `"+name+"` on disk",
				syntax.QuoteAll(s.run.Protocol.Fields))
		}
		b.Losing = append(b.Losing, uint8(field))
	}
	b.Once = x.Once
	return nil
}

// whyNoProposal returns the reason why no proposer can start a round, or "" if one can. A search
// without any round would be trivially safe.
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

// startWorld returns the simulated cluster in the state from which the search starts. It reuses the
// memory of old, which may be nil.
func (s *Search) startWorld(old *sim.World) *sim.World {
	sub, err := s.replay(old)
	if err != nil {
		panic("scenario: cannot replay the steps above a search: " + err.Error())
	}
	return sub.World
}

// replayer returns a function that creates a new run and replays the steps in r.body[:at], stopping
// after the event with index until. All those runs share log, so each call discards the records of
// the previous one.
func (r *Run) replayer(at, until int, log *trace.Log) func(*sim.World) (*Run, error) {
	steps, common, own := []Statement{}, 0, 0
	for i, s := range r.body[:at] {
		if x := replayStepOf(s); x != nil {
			steps = append(steps, x)
			if i < r.commonCount {
				common++
			}
			if i < r.controlStart {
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
			eventLimit: MaxEvents, lenient: r.lenient, controlSteps: r.controlSteps,
			usedNames:      map[string]bool{},
			commandByValue: map[sim.Value]int{}, commandByText: map[string]sim.Value{}, body: steps,
			commonCount: common, controlStart: own, options: r.options}
		log.Records, log.Changes = log.Records[:0], log.Changes[:0]
		// Forgets says whether a disk may lose durable records. Copy it, because it also depends on
		// the `explore` line, which is not replayed.
		sub.place.Forgets = r.place.Forgets
		sub.suspectsNote = log.Names.Of(trace.Suspects)
		return sub, sub.replaySteps(until)
	}
}

// replayStepOf returns the step that replaces statement s in a replay, or nil if s has no effect on
// the run.
func replayStepOf(s Statement) *Step {
	switch x := s.(type) {
	case *Step:
		return x
	case *Expect:
		// `at 2s expect agree` delays the steps below it until 2s, so replace it by a harmless step
		// with the same timing.
		if x.HasAt {
			at, _, _ := strings.Cut(x.Text, " expect ")
			return &Step{Origin: Origin{Pos: x.Pos, Text: at + " open here"},
				When: When{Kind: At, Time: x.At}, Action: &Open{}}
		}
	}
	return nil
}

// replaySteps executes the run's steps up to event until. It then suspends the timers, and disables
// the rules and random faults.
func (r *Run) replaySteps(until int) error {
	if err := r.placeNodes(&r.Scenario.Header, Pos{Line: 1, Col: 1}); err != nil {
		return err
	}
	if err := r.openWorld(false); err != nil {
		return err
	}
	r.Judge = check.New(r.checkConfig(r.options))
	r.buildChains(r.commonCount, r.controlStart)
	r.World.Start()
	r.runChecks()
	for len(r.Log.Records) <= until && (until < MaxEvents || !r.allStepsDone()) && !r.Advance(1) {
	}
	if r.err != nil {
		return r.err
	}
	w := r.World
	w.Rest()
	w.Hooks = sim.Hooks{}
	// In a search, the bounds control loss and duplication, so turn off the random kind.
	for a := range r.place.Nodes {
		for b := range r.place.Nodes {
			w.SetLoss(sim.Node(a), sim.Node(b), 0)
			w.SetCopies(sim.Node(a), sim.Node(b), 0)
		}
	}
	return nil
}

// allStepsDone reports whether all steps are done.
func (r *Run) allStepsDone() bool {
	return r.script.wait == nil &&
		!slices.ContainsFunc(r.script.chains, func(c *chain) bool { return !c.finished() })
}

// statesPerEvent is the cost of simulating one event. It is expressed as the number of states that
// a search could visit in the same time.
const statesPerEvent = 32

// explore advances the first unfinished search by about as much work as the given number of events.
// It reports whether the run is over.
func (r *Run) explore(events int) (over bool) {
	for _, s := range r.searches {
		if !s.Over {
			s.advance(events * statesPerEvent)
			return false
		}
	}
	r.conclude()
	return true
}

// Searching reports whether the run's steps are done and only its searches remain.
func (r *Run) Searching() bool { return r.scriptDone && !r.Ended() }

// StopSearches stops the unfinished searches and keeps their findings so far. The next call to
// Advance evaluates the expectations against those findings.
func (r *Run) StopSearches() {
	for _, s := range r.searches {
		if !s.Over {
			s.stop()
		}
	}
}

// stop ends the search.
func (s *Search) stop() {
	// A search that has found all states counts as complete, even if it was still analyzing them.
	if s.skippedAnalysis, _, _ = s.Judging(); s.skippedAnalysis == "" {
		s.Full = stoppedByUser
	}
	s.Over = true
}

// Searches returns the searches of the run, which may still be in progress.
func (r *Run) Searches() []*Search { return r.searches }

// advance continues the search for the given number of states.
func (s *Search) advance(states int) {
	if s.explored {
		s.checkEndStates(states)
		s.Over = s.ends.done
		return
	}
	if s.real == nil {
		s.openGraph()
	}
	if s.graph == nil {
		s.graph = explore.New(s.real, s.limits())
		if goals := s.real.Goals(); len(s.reachClaims) > 0 && s.hasEndClaims() {
			// Add a goal that can never be reached, so that the search visits all states.
			s.graph.Seek(goals | 1<<explore.MaxConditions)
		} else if s.Named || len(s.reachClaims) > 0 {
			s.graph.Seek(goals)
		}
	}
	var done bool
	if drive := s.run.searchBounds.Drive; drive == nil {
		done = s.graph.Run(states)
	} else if done = drive(s, s.graph); !done {
		s.Full, s.Over = stoppedByUser, true
	}
	s.Result = s.graph.Result()
	s.addFindings()
	switch {
	case s.Over:
	// Start over if the result may be an artifact of modeling proposers only by their messages.
	case done && s.inconclusive():
		s.retryAsActors()
	case s.real.Full() != "":
		s.Full, s.Over = s.real.Full(), true
	case done:
		s.finish()
	}
}

// openGraph creates the model to search. It represents each proposer either by its messages or by
// its full state; see actors.go.
func (s *Search) openGraph() {
	s.Actors = s.run.searchBounds.Actors || s.retriedAsActors || !explore.Pure(s.scene)
	if s.Actors {
		s.real = explore.NewActors(s.scene)
	} else {
		s.real = explore.NewSoup(s.scene)
	}
	if s.run.searchBounds.Fold != nil {
		s.reduceSymmetry(s.run.searchBounds.Fold)
	}
}

// reduceSymmetry makes the search visit only one of all states that differ just by a renaming of
// nodes or values. If that is not possible, it records the reason in s.Differs.
func (s *Search) reduceSymmetry(fold func(*explore.Soup) Folded) {
	soup, pure := s.real.(*explore.Soup)
	switch {
	case !pure:
		s.Differs = "nodes are not treated as interchangeable"
	case s.hasEndClaims():
		s.Differs = "an expectation about end states names specific nodes or values"
	default:
		folded := fold(soup)
		if s.Alike = folded.Names(); s.Alike == "" {
			s.Differs = "no nodes or values are interchangeable"
		}
		s.real = folded
	}
}

// unreducedCounts returns the numbers of states and transitions that the search would have had
// without merging states that differ only by a renaming. `expect states 3921` thus has the same
// result with and without that optimization.
func (s *Search) unreducedCounts() (states, generated int) {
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

// finish is called once all states have been found. It starts to check the expectations about end
// states, in which nothing more can happen.
func (s *Search) finish() {
	s.explored = true
	s.prepareEndClaims()
	s.Over = s.ends.done
}

// Judging reports the progress of the analysis that follows once all states have been found. what
// describes the current phase, all is the number of items in that phase, and asked is the number
// that are done. what is "" before the analysis begins and after the search is over.
func (s *Search) Judging() (what string, asked, all int) {
	e := &s.ends
	switch {
	case s.graph == nil || s.Over:
	case s.explored && e.scannedStates < s.Result.Distinct:
		return "which states are end states", e.scannedStates, s.Result.Distinct
	case s.explored:
		return "the expectations about end states", e.checkedStates, len(e.states)
	default:
		if left, settling := s.graph.Settling(); settling {
			return "whether a decision can still be reached", s.Result.Distinct - left,
				s.Result.Distinct
		}
	}
	return "", 0, 0
}

// Complete reports whether the search has finished and visited every state within the bounds of its
// `explore` line.
func (s *Search) Complete() bool { return s.Over && s.exploredAll() }

// exploredAll is like Complete, but does not require the analysis of the end states to have
// finished.
func (s *Search) exploredAll() bool {
	return s.Full == "" && !s.foundAllTargets() &&
		(s.Result.Bounded == "" || s.Result.Bounded == explore.BoundedDepth)
}

// foundAllTargets reports whether the search ended early because it had found everything that it
// was looking for.
func (s *Search) foundAllTargets() bool {
	if len(s.reachClaims) > 0 {
		return len(s.Reached) == len(s.reachClaims) && !s.hasEndClaims()
	}
	return len(s.Breaks) > 0 && (!s.Named || len(s.Breaks) == len(s.scene.Goals))
}
