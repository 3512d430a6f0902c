package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A proofGoal is one question for z3, together with the only answer that passes. Any other output
// fails, including "unknown", a timeout or an error.
type proofGoal struct {
	description    string
	smtText        string
	expectedAnswer string // "unsat" for a proof, and "sat" for an example
}

// proofGoals returns everything that must be shown about a model. The proof is by induction: the
// invariants hold at the start, and each action preserves them.
func proofGoals(m *model) (all []proofGoal) {
	start := newSMTScript(m, unboundedSorts)
	start.assume(m.assumptions)
	start.setInitialState()
	for _, c := range m.invariants {
		all = append(all, proofGoal{c.name + " holds at the start",
			assertNegation(start, c.formula), "unsat"})
	}
	for _, a := range m.actions {
		// An impossible action would preserve anything.
		all = append(all, proofGoal{a.name + " is possible",
			inductionStepScript(m, a, fourElementSorts).String(), "sat"})
		for i, c := range m.invariants {
			if c.formula.usesSymbol(a.assignsSymbol) {
				all = append(all, preservationGoal(m, a, i))
			}
		}
	}
	for _, a := range m.lemmas {
		all = append(all, proofGoal{a.name + " is possible",
			inductionStepScript(m, a, fourElementSorts).String(), "sat"},
			proofGoal{a.name + " holds",
				assertNegation(inductionStepScript(m, a, unboundedSorts), a.lemmaConclusion),
				"unsat"})
	}
	return all
}

// preservationGoal returns the goal that an action preserves the i-th invariant. z3 gets only the
// invariants that it needs, which keeps it quick and predictable.
func preservationGoal(m *model, a *modelAction, i int) proofGoal {
	c, s := m.invariants[i], newSMTScript(m, unboundedSorts)
	s.assume(m.assumptions)
	s.assume(append(formulasNamed(m.invariants, c.assumedInvariants...), c))
	s.encodeAction(a)
	// Only the earlier invariants may be assumed after the step, or the proof would be circular.
	s.assume(slices.DeleteFunc(formulasNamed(m.invariants[:i], c.assumedInvariants...),
		func(used namedFormula) bool {
			return !used.formula.usesSymbol(a.assignsSymbol)
		}))
	return proofGoal{a.name + " preserves " + c.name, assertNegation(s, c.formula), "unsat"}
}

func (a *modelAction) assignsSymbol(f *symbol) bool {
	return slices.ContainsFunc(a.assignments, func(x assignment) bool {
		return x.target.symbol == f
	})
}

// inductionStepScript describes one step of an action from any state that satisfies the invariants.
// A lemma gets only its own requirements.
func inductionStepScript(m *model, a *modelAction, size smtDomainSize) *smtScript {
	s := newSMTScript(m, size)
	if a.lemmaConclusion == nil {
		s.assume(m.assumptions)
		s.assume(m.invariants)
	}
	s.encodeAction(a)
	return s
}

// assertNegation returns a script that is satisfiable if the formula can be false at the end of s.
func assertNegation(s *smtScript, formula *expr) string {
	return s.String() + smtCall("assert", smtCall("not", s.encodeExpr(formula))) + "\n"
}

// check asks the solver, which is the path of z3.
func (g proofGoal) check(solver string, limit time.Duration) error {
	cmd := exec.Command(solver, "-in", fmt.Sprintf("-T:%.0f", limit.Seconds()))
	cmd.Stdin = strings.NewReader(g.smtText + "(check-sat)\n")
	out, err := cmd.CombinedOutput()
	if answer := strings.TrimSpace(string(out)); err != nil || answer != g.expectedAnswer {
		return errors.Join(err, fmt.Errorf("cannot show that %s: z3 answered %q instead of %q",
			g.description, answer, g.expectedAnswer))
	}
	return nil
}
