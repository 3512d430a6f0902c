package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
)

// shouldRunExploreStatement reports whether the search at r.statements[i] should run. If the
// scenario is run with another protocol than its own, a search runs only if an expectation refers
// to it.
func (r *Run) shouldRunExploreStatement(i int) bool {
	if len(r.controlBlockSteps) == 0 && !r.skipImpossibleSteps {
		return true
	}
	return len(r.expectationsOfSearch(i)) > 0
}

// expectationsOfSearch returns the expectations about the search at r.statements[at]. They are
// found between that `explore` line and the next one.
func (r *Run) expectationsOfSearch(at int) (claims []*Expect) {
	for _, s := range r.statements[at+1:] {
		switch x := s.(type) {
		case *syntax.Explore:
			return claims
		case *Expect:
			if Searches(x.Claim) {
				claims = append(claims, x)
			}
		}
	}
	return claims
}

// searchProperties are the checks that a search verifies.
type searchProperties struct {
	names []string
	// whether expectations name the checks; if not, all safety checks of the protocol are used
	namedExplicitly bool
}

// propertiesToSearch returns the properties that the search at r.statements[at] must verify. These
// are the properties that its expectations name, or by default all safety properties of the
// protocol. If the expectations concern only the number or contents of states, there are none. The
// search is then smaller, because its states need no bookkeeping for the checks.
func (r *Run) propertiesToSearch(at int) (g searchProperties, err *Error) {
	claims := r.expectationsOfSearch(at)
	all := false
	for _, x := range claims {
		switch c := x.Claim.(type) {
		case *syntax.Violation:
			err = r.addSearchProperties(&g, x, c.Check)
		case *syntax.Safe:
			err = r.addSearchProperties(&g, x, c.Checks...)
			all = true
		case *syntax.Count:
			all = all || c.What == "shortest"
		}
		if err != nil {
			return g, err
		}
	}
	if !g.namedExplicitly && (len(claims) == 0 || all) {
		g.names = r.safetyProperties()
	}
	return g, nil
}

// safetyProperties returns all safety properties of the protocol.
func (r *Run) safetyProperties() []string {
	return slices.DeleteFunc(slices.Clone(r.Protocol.Checks), func(name string) bool {
		return !check.Safety(name)
	})
}

// isPlainSafe reports whether c is `expect safe` without any names, which is about every property.
func isPlainSafe(c syntax.Claim) bool {
	safe, ok := c.(*syntax.Safe)
	return ok && len(safe.Checks) == 0
}

// omitsProperties reports whether s leaves any safety property of the protocol unchecked.
func (s *Search) omitsProperties() bool {
	return slices.ContainsFunc(s.run.safetyProperties(), func(name string) bool {
		return !slices.Contains(s.modelConfig.Goals, name)
	})
}

// addSearchProperties adds the properties that expectation x names to g.
func (r *Run) addSearchProperties(g *searchProperties, x *Expect, checks ...string) *Error {
	for _, name := range checks {
		if !check.Safety(name) {
			return r.errorAt(x.Pos, "a search cannot check `"+name+"`", "a safety property")
		}
		if !slices.Contains(g.names, name) {
			g.names = append(g.names, name)
			g.namedExplicitly = true
		}
	}
	return nil
}
