package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A goal is one question for z3, together with the only answer that passes. Any other output fails,
// including "unknown", a timeout or an error.
type goal struct {
	claim  string
	script string
	want   string // "unsat" for a proof, and "sat" for an example
}

// goals returns everything that must be shown about a model. The proof is by induction: the
// invariants hold at the start, and each action preserves them.
func goals(m *model) (all []goal) {
	start := newScript(m, unbounded)
	start.assume(m.assumptions)
	start.initialize()
	for _, c := range m.invariants {
		all = append(all, goal{c.name + " holds at the start", negate(start, c.formula), "unsat"})
	}
	for _, a := range m.actions {
		// An impossible action would preserve anything.
		all = append(all, goal{a.name + " is possible", step(m, a, small).String(), "sat"})
		for i, c := range m.invariants {
			if c.formula.uses(a.assigns) {
				all = append(all, preservation(m, a, i))
			}
		}
	}
	for _, a := range m.lemmas {
		all = append(all, goal{a.name + " is possible", step(m, a, small).String(), "sat"},
			goal{a.name + " holds", negate(step(m, a, unbounded), a.conclusion), "unsat"})
	}
	return all
}

// preservation returns the goal that an action preserves the i-th invariant. z3 gets only the
// invariants that it needs, which keeps it quick and predictable.
func preservation(m *model, a *action, i int) goal {
	c, s := m.invariants[i], newScript(m, unbounded)
	s.assume(m.assumptions)
	s.assume(append(claimsNamed(m.invariants, c.using...), c))
	s.perform(a)
	// Only the earlier invariants may be assumed after the step, or the proof would be circular.
	s.assume(slices.DeleteFunc(claimsNamed(m.invariants[:i], c.using...), func(used claim) bool {
		return !used.formula.uses(a.assigns)
	}))
	return goal{a.name + " preserves " + c.name, negate(s, c.formula), "unsat"}
}

func (a *action) assigns(f *symbol) bool {
	return slices.ContainsFunc(a.assignments, func(x assignment) bool {
		return x.target.symbol == f
	})
}

// step describes one step of an action from any state that satisfies the invariants. A lemma gets
// only its own requirements.
func step(m *model, a *action, size scale) *script {
	s := newScript(m, size)
	if a.conclusion == nil {
		s.assume(m.assumptions)
		s.assume(m.invariants)
	}
	s.perform(a)
	return s
}

// negate returns a script that is satisfiable if the formula can be false at the end of s.
func negate(s *script, formula *expr) string {
	return s.String() + apply("assert", apply("not", s.formula(formula))) + "\n"
}

// check asks the solver, which is the path of z3.
func (g goal) check(solver string, limit time.Duration) error {
	cmd := exec.Command(solver, "-in", fmt.Sprintf("-T:%.0f", limit.Seconds()))
	cmd.Stdin = strings.NewReader(g.script + "(check-sat)\n")
	out, err := cmd.CombinedOutput()
	if answer := strings.TrimSpace(string(out)); err != nil || answer != g.want {
		return errors.Join(err, fmt.Errorf("cannot show that %s: z3 answered %q instead of %q",
			g.claim, answer, g.want))
	}
	return nil
}
