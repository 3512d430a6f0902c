package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
)

// claimed reports whether the search at place i of the body is made. In a control it is made only
// if something is claimed of it: the search of the text's own protocol was meant for that one.
func (r *Run) claimed(i int) bool {
	if len(r.own) == 0 && !r.lenient {
		return true
	}
	return len(r.claimsOf(i)) > 0
}

// claimsOf returns what is claimed of the search at a place of the body: all claims about searches
// up to the next one.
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

// goals are the checks that a search judges.
type goals struct {
	checks []string
	named  bool // by claims; else they are all that the protocol must keep
}

// goals returns what the search at a place of the body judges. If claims name checks, it judges
// these; else all safety checks of the protocol. It judges none if only its size or its ends are
// claimed: then the search need not tell states apart that differ for checks alone.
func (r *Run) goals(at int) (g goals, err *Error) {
	claims, all := r.claimsOf(at), false
	for _, x := range claims {
		switch c := x.Claim.(type) {
		case *Violation:
			err = r.name(&g, x, c.Check)
		case *Safe:
			err = r.name(&g, x, c.Checks...)
			all = true
		case *Count:
			all = all || c.What == "shortest"
		}
		if err != nil {
			return g, err
		}
	}
	if !g.named && (len(claims) == 0 || all) {
		g.checks = slices.DeleteFunc(slices.Clone(r.Protocol.Checks), func(name string) bool {
			return !check.Safety(name)
		})
	}
	return g, nil
}

// name adds the checks that a claim names.
func (r *Run) name(g *goals, x *Expect, checks ...string) *Error {
	for _, name := range checks {
		if !check.Safety(name) {
			return r.fault(x.Pos, "a search cannot check `"+name+"`", "a safety property")
		}
		if !slices.Contains(g.checks, name) {
			g.checks, g.named = append(g.checks, name), true
		}
	}
	return nil
}
