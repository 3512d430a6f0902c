package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
)

// shouldSearch reports whether the search at r.body[i] should run. If the scenario is run with
// another protocol than its own, a search runs only if an expectation refers to it.
func (r *Run) shouldSearch(i int) bool {
	if len(r.controlSteps) == 0 && !r.lenient {
		return true
	}
	return len(r.claimsOf(i)) > 0
}

// claimsOf returns the expectations about the search at r.body[expiresAt]. They are found between
// that `explore` line and the next one.
func (r *Run) claimsOf(at int) (claims []*Expect) {
	for _, s := range r.body[at+1:] {
		switch x := s.(type) {
		case *Explore:
			return claims
		case *Expect:
			if Searches(x.Claim) {
				claims = append(claims, x)
			}
		}
	}
	return claims
}

// goals are the checks that a search verifies.
type goals struct {
	checks []string
	// whether expectations name the checks; if not, all safety checks of the protocol are used
	explicit bool
}

// goals returns the properties that the search at r.body[expiresAt] must verify. These are the
// properties that its expectations name, or by default all safety properties of the protocol. If
// the expectations concern only the number or contents of states, there are none. The search is
// then smaller, because its states need no bookkeeping for the checks.
func (r *Run) goals(at int) (g goals, err *Error) {
	claims, all := r.claimsOf(at), false
	for _, x := range claims {
		switch c := x.Claim.(type) {
		case *Violation:
			err = r.addGoals(&g, x, c.Check)
		case *Safe:
			err = r.addGoals(&g, x, c.Checks...)
			all = true
		case *Count:
			all = all || c.What == "shortest"
		}
		if err != nil {
			return g, err
		}
	}
	if !g.explicit && (len(claims) == 0 || all) {
		g.checks = slices.DeleteFunc(slices.Clone(r.Protocol.Checks), func(name string) bool {
			return !check.Safety(name)
		})
	}
	return g, nil
}

// addGoals adds the properties that expectation x names to g.
func (r *Run) addGoals(g *goals, x *Expect, checks ...string) *Error {
	for _, name := range checks {
		if !check.Safety(name) {
			return r.errorAt(x.Pos, "a search cannot check `"+name+"`", "a safety property")
		}
		if !slices.Contains(g.checks, name) {
			g.checks, g.explicit = append(g.checks, name), true
		}
	}
	return nil
}
