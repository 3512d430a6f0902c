package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// If a quick search has taken a shortcut that is not known to be sound (see shortcuts.go), a full
// search follows. It looks for whatever the quick search has not found. The Search keeps the quick
// search's counts and end states, but takes its findings and its completeness from both.

// needsConfirmation reports whether a quick search that has ended must be followed by a full one.
func (s *Search) needsConfirmation() bool {
	if s.modelConfig.FreeBallots {
		return false
	}
	// The search ended at a violation that no real run has, so it has shown nothing.
	if s.spuriousFindings > 0 {
		return true
	}

	hasOpenQuestion := len(s.unviolatedProperties())+len(s.unreachedClaims()) > 0
	return s.exploredAll() && hasOpenQuestion && s.takenShortcuts()&^s.soundShortcuts() != 0
}

// unviolatedProperties returns the properties for which the search has found no violation.
func (s *Search) unviolatedProperties() []string {
	return slices.DeleteFunc(slices.Clone(s.modelConfig.Goals), func(name string) bool {
		return s.findViolation(name) != nil
	})
}

// unreachedClaims returns the `reachable` and `unreachable` claims that no state has satisfied.
func (s *Search) unreachedClaims() []*syntax.Reachable {
	return slices.DeleteFunc(slices.Clone(s.reachabilityClaims), func(claim *syntax.Reachable) bool {
		return slices.ContainsFunc(s.Reached, func(r Reached) bool { return r.Claim == claim })
	})
}

// beginConfirmation starts the full search.
func (s *Search) beginConfirmation() {
	s.quickCounts = s.finalCounts()
	if s.spuriousFindings > 0 {
		s.Breaks = nil
		s.Reached = nil
		s.spuriousFindings = 0
	}

	scene := *s.modelConfig
	scene.FreeBallots = true
	scene.SharedBallots = s.sharesBallots()
	scene.Whole = scene.Whole || s.soundShortcuts()&skipsVotes == 0
	scene.Goals = s.unviolatedProperties()
	scene.Judge.Checks = scene.Goals

	claims := s.unreachedClaims()
	scene.Conditions = nil
	for _, claim := range claims {
		condition := s.modelConfig.Conditions[slices.Index(s.reachabilityClaims, claim)]
		scene.Conditions = append(scene.Conditions, condition)
	}

	s.confirmation = &Search{
		Explore:            s.Explore,
		Named:              s.Named,
		slowedDisks:        s.slowedDisks,
		run:                s.run,
		replaySetupSteps:   s.replaySetupSteps,
		modelConfig:        &scene,
		reachabilityClaims: claims,
	}
	s.Over = false

	// Release the quick search's memory, because each search may use all that the limit allows.
	s.model = nil
	s.stateGraph = nil
}

// advanceConfirmation continues the full search for the given number of states.
func (s *Search) advanceConfirmation(states int) {
	full := s.confirmation
	knownBreaks := len(full.Breaks)
	knownStates := len(full.Reached)
	full.advance(states)

	s.Breaks = append(s.Breaks, full.Breaks[knownBreaks:]...)
	s.Reached = append(s.Reached, full.Reached[knownStates:]...)
	s.copyConfirmationStatus()
}

// copyConfirmationStatus makes s report whether and why the full search has ended.
func (s *Search) copyConfirmationStatus() {
	s.Over = s.confirmation.Over
	s.Full = s.confirmation.Full
	s.Result.Bounded = s.confirmation.Result.Bounded
}

// lastSearch returns the full search if it has begun, and otherwise s.
func (s *Search) lastSearch() *Search {
	if s.confirmation != nil {
		return s.confirmation
	}
	return s
}

// graphCounts holds the size of a quick search's graph, as if it had no symmetry reduction.
type graphCounts struct{ states, generated, depth int }

// finalCounts returns the size of the quick search's graph, or nil if that search is incomplete.
func (s *Search) finalCounts() *graphCounts {
	if s.confirmation != nil {
		return s.quickCounts
	}
	if !s.Complete() {
		return nil
	}
	states, generated := s.unreducedStateCounts()
	return &graphCounts{states: states, generated: generated, depth: s.Result.Depth}
}
