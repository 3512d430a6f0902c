package scenario

import (
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// This file turns an `explore` line into a search, and validates its bounds.

// prepareSearches prepares the searches of a run.
func (r *Run) prepareSearches() error {
	for i, s := range r.statements {
		x, ok := s.(*syntax.Explore)
		if !ok || !r.shouldRunExploreStatement(i) {
			continue
		}
		searches, err := r.newExhaustiveSearches(x, i)
		// Skip a search that is invalid because it was written for a protocol with other fields or
		// roles.
		if why, ok := err.(*Error); ok && r.protocolOverridden {
			r.skippedSteps = append(r.skippedSteps,
				Skip{Line: x.Pos.Line, Text: x.Text, Reason: why.Problem})
			continue
		}
		if err != nil {
			return err
		}
		r.searches = append(r.searches, searches...)
	}
	return nil
}

// newSearch prepares the search of an `explore` line. If it is for states, it looks for those that
// the expectations in states describe.
func (r *Run) newSearch(
	x *syntax.Explore, at int, purpose searchPurpose, states []*Expect,
) (*Search, error) {
	s := &Search{Explore: x, run: r, purpose: purpose}
	s.mistake = r.Protocol.Mistake(&r.cluster, r.protocolOptions)
	log := &trace.Log{}
	whole := purpose == forVotes || purpose == forFullStates
	s.replaySetupSteps = r.newReplayFunc(at, MaxEvents, log)
	if _, err := s.replaySetupSteps(nil); err != nil {
		return nil, err
	}

	goals, err := r.propertiesToSearch(at)
	if err != nil {
		return nil, err
	}
	switch purpose {
	case forVotes, forFullStates:
		goals = searchProperties{}
	case forPlainSafe:
		goals = searchProperties{names: r.safetyProperties()}
	}
	s.Named = goals.namedExplicitly

	config := r.checkerConfig(r.protocolOptions)
	config.Log = log
	config.Checks = goals.names
	s.modelConfig = &explore.Scene{
		Begin: s.initialSimulation,
		Place: &r.cluster,
		Judge: config,
		Goals: goals.names,
		Wide:  !goals.namedExplicitly,
	}
	if d := r.Protocol.Decree; d != nil {
		s.modelConfig.Kinds = &explore.Kinds{
			Prepare:  d[0],
			Promise:  d[1],
			Accept:   d[2],
			Accepted: d[3],
			Chosen:   d[4],
		}
	}

	if err := s.applyBounds(log); err != nil {
		return nil, err
	}
	s.addExposingFaults()
	s.modelConfig.Whole = whole || s.proposerStateNotInMessages()
	if whole {
		return s, s.setReachabilityGoals(states)
	}
	return s, nil
}

// maxFaultBound is the maximum value of a bound such as `crashes` or `timeouts`.
const maxFaultBound = 63

// applyBounds validates the bounds of the `explore` line and copies them into s.modelConfig.
func (s *Search) applyBounds(log *trace.Log) *Error {
	x := s.Explore
	b := &s.modelConfig.Bounds
	for _, n := range []struct {
		of   *int
		from int
	}{
		{&b.Attempts, x.Attempts}, {&b.Crashes, x.Crashes}, {&b.Restarts, x.Restarts},
		{&b.Losses, x.Losses}, {&b.Duplicates, x.Duplicates}, {&b.Timeouts, x.Timeouts},
		{&b.Suspicions, x.Suspicions}, {&b.Elections, x.Elections},
	} {
		if n.from > maxFaultBound {
			return s.run.errorAt(x.Pos, "a bound of the search is too high", "at most 63")
		}
		*n.of = max(n.from, 0)
	}

	if b.Elections > 0 && !s.run.hasLogReplicas() {
		return s.run.errorAt(x.Pos,
			"the bound `elections` does not apply to `"+s.run.Protocol.Name+"`",
			"the protocol `multi-paxos` or `textbook-log`, or a bound such as `suspicions 1`")
	}

	b.Stay = x.Restarts == 0
	// The votes alone can answer a question about any range of numbers.
	if s.hasTooManyNumbers() && x.Votes == nil {
		return s.run.errorAt(x.Pos, "the search has too many numbers", "at most 63")
	}
	if x.Numbers != nil && !s.hasTooManyNumbers() {
		for n := x.Numbers.Lo; n <= x.Numbers.Hi; n++ {
			b.Numbers = append(b.Numbers, int64(n))
		}
	}

	if (b.Attempts > 0 || b.Numbers != nil) && len(x.Values) == 0 {
		return s.run.errorAt(x.Pos, "the search has no values to propose",
			"a list of values, like `values red blue`")
	}
	if (b.Attempts > 0 || b.Numbers != nil) && len(s.run.cluster.With(sim.Proposer)) == 0 {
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
		field := s.run.durableFieldIndex(name)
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

// hasTooManyNumbers reports whether the range of numbers is too wide for a search of states.
func (s *Search) hasTooManyNumbers() bool {
	numbers := s.Explore.Numbers
	return numbers != nil && numbers.Hi-numbers.Lo >= maxFaultBound
}

// hasLogReplicas reports whether the protocol is one of the two implementations of Multi-Paxos. Only
// their servers read a clock, and only they take part in the elections of a search.
func (r *Run) hasLogReplicas() bool {
	return r.Protocol.Name == "multi-paxos" || r.Protocol.Name == "textbook-log"
}

// whyNoProposal returns the reason why no proposer can start a round, or "" if one can. A search
// without any round would be trivially safe.
func (s *Search) whyNoProposal(value sim.Value) (refusal string) {
	sub, err := s.replaySetupSteps(nil)
	if err != nil {
		return ""
	}
	for _, n := range s.run.cluster.With(sim.Proposer) {
		if !sub.World.Up(n) || sub.World.Paused(n) {
			continue
		}
		in := sim.Input{Kind: sim.Propose, N: sim.NoNumber, Value: value}
		refusal = sub.World.Do(n, in)
		if refusal == "" {
			return ""
		}
		refusal = s.run.cluster.Nodes[n] + ": " + refusal
	}
	return refusal
}
