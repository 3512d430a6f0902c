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
	expectedAnswer string           // "unsat" for a proof, and "sat" for an example
	obligation     *proofObligation // for a proof, the claim to which a counterexample is shown
}

// proofGoals returns everything that must be shown about a model. The proof is by induction: the
// invariants hold at the start, and each action preserves them.
func proofGoals(m *model) (all []proofGoal) {
	start := func(size smtDomainSize) *smtScript {
		s := newSMTScript(m, size)
		s.assume(m.assumptions)
		s.setInitialState()
		return s
	}

	for _, c := range m.invariants {
		o := &proofObligation{script: start, claim: c.formula}
		all = append(all, o.goal(c.name+" holds at the start"))
	}

	for _, a := range m.actions {
		// An impossible action would preserve anything.
		all = append(all, proofGoal{
			a.name + " is possible",
			inductionStepScript(m, a, fourElementSorts).String(),
			"sat",
			nil,
		})

		for i, c := range m.invariants {
			if c.formula.usesSymbol(a.assignsSymbol) {
				o := &proofObligation{
					action: a,
					claim:  c.formula,
					script: func(size smtDomainSize) *smtScript {
						return preservationScript(m, a, i, size)
					},
				}
				all = append(all, o.goal(a.name+" preserves "+c.name))
			}
		}
	}

	for _, a := range m.lemmas {
		o := &proofObligation{
			action: a,
			claim:  a.lemmaConclusion,
			script: func(size smtDomainSize) *smtScript { return inductionStepScript(m, a, size) },
		}
		all = append(all, proofGoal{
			a.name + " is possible",
			o.script(fourElementSorts).String(),
			"sat",
			nil,
		}, o.goal(a.name+" holds"))
	}

	return all
}

// preservationScript describes a step of an action that must preserve the i-th invariant. z3 gets
// only the invariants that it needs, which keeps it quick and predictable.
func preservationScript(m *model, a *modelAction, i int, size smtDomainSize) *smtScript {
	c, s := m.invariants[i], newSMTScript(m, size)
	s.assume(m.assumptions)
	s.assume(append(formulasNamed(m.invariants, c.assumedInvariants...), c))
	s.encodeAction(a)
	// Only the earlier invariants may be assumed after the step, or the proof would be circular.
	s.assume(slices.DeleteFunc(formulasNamed(m.invariants[:i], c.assumedInvariants...),
		func(used namedFormula) bool {
			return !used.formula.usesSymbol(a.assignsSymbol)
		}))
	return s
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
	answer, err := runSolver(solver, g.smtText+"(check-sat)\n", limit)
	if err == nil && answer == g.expectedAnswer {
		return nil
	}
	err = errors.Join(err, fmt.Errorf("cannot show that %s: z3 answered %q instead of %q",
		g.description, answer, g.expectedAnswer))
	// z3 often gives up on a false claim about unbounded sorts, so any answer deserves a search.
	if g.obligation != nil {
		err = fmt.Errorf("%w\n%s", err, g.obligation.counterexample(solver, limit))
	}
	return err
}

func runSolver(solver, script string, limit time.Duration) (string, error) {
	cmd := exec.Command(solver, "-in", fmt.Sprintf("-T:%.0f", limit.Seconds()))
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}
