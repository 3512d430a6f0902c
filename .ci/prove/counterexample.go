package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file explains why a proof has failed. It asks z3 the same question again with four elements
// in each sort, so that the whole state can be listed, and prints the answer in the model's names.

// A proofObligation is a claim that must hold at the end of a script.
type proofObligation struct {
	script func(smtDomainSize) *smtScript
	action *modelAction // nil for the initial state
	claim  *expr
}

func (o *proofObligation) goal(description string) proofGoal {
	return proofGoal{
		description:    description,
		expectedAnswer: "unsat",
		obligation:     o,
		smtText:        assertNegation(o.script(unboundedSorts), o.claim),
	}
}

// A shownTerm is a term whose value a counterexample may show.
type shownTerm struct {
	section, name, sort string
	smtText             string
	shownUnless         string // an SMT term; the value is left out if it equals this one
}

// counterexample returns a state and a step that violate the claim, as indented lines.
func (o *proofObligation) counterexample(solver string, limit time.Duration) string {
	s := o.script(fourElementSorts)
	var terms []shownTerm
	if o.action != nil {
		for _, v := range o.action.params {
			terms = append(terms, shownTerm{
				"parameters of " + o.action.name,
				v.name,
				v.sort,
				v.name,
				"",
			})
		}
	}
	terms = slices.Concat(terms, o.assertViolation(s), o.stateTerms(s))

	s.printf("(check-sat)")
	for _, t := range terms {
		hidden := "false"
		if t.shownUnless != "" {
			hidden = smtCall("=", t.smtText, t.shownUnless)
		}
		s.printf("(eval %s :completion true) (eval %s :completion true)", hidden, t.smtText)
	}

	out, _ := runSolver(solver, s.String(), limit)
	lines := strings.Split(out, "\n")
	if lines[0] != "sat" || len(lines) != 1+2*len(terms) {
		return "  z3 found no counterexample with four elements in each sort"
	}

	text := "  counterexample (element 0 is none, and unlisted values are false or none):"
	section := ""
	for i, t := range terms {
		if lines[1+2*i] == "true" {
			continue
		}
		if t.section != section {
			text = text + "\n  " + t.section + ":"
			section = t.section
		}
		text += fmt.Sprintf("\n    %s = %s", t.name, elementName(t.sort, lines[2+2*i]))
	}
	return text
}

// assertViolation asserts that the claim is false. If it begins with forall, assertViolation
// returns constants for which it is false.
func (o *proofObligation) assertViolation(s *smtScript) (witnesses []shownTerm) {
	claim := s.encodeExpr(o.claim)
	if o.claim.op == "forall" {
		claim = s.encodeExpr(o.claim.args[0])
		for _, v := range o.claim.boundVars {
			name := "witness." + v.name // the action may have a parameter of the same name
			s.printf("(declare-const %s %s)", name, v.sort)
			claim = fmt.Sprintf("(let ((%s %s)) %s)", v.name, name, claim)
			witnesses = append(witnesses,
				shownTerm{"the claim is false for", v.name, v.sort, name, ""})
		}
	}
	s.printf("(assert (not %s))", claim)
	return witnesses
}

// stateTerms returns the values of all symbols that the claim or the action mentions, before the
// step, and then the values that the step changes.
func (o *proofObligation) stateTerms(s *smtScript) []shownTerm {
	var before, after []shownTerm
	for _, f := range s.model.symbols {
		if f.definition != nil || !o.mentions(f) || (o.action == nil && f.isMutable()) {
			continue
		}

		unset := map[string]string{boolSort: "false", timeSort: "0.0"}[f.resultSort]
		if unset == "" {
			unset = f.resultSort + ".none"
		}

		for _, args := range everyArgumentList(f.params) {
			name := f.name
			old := smtCall(f.name+".0", args...)
			if len(args) > 0 {
				names := make([]string, len(args))
				for i := range args {
					names[i] = elementName(f.params[i].sort, args[i])
				}
				name += "(" + strings.Join(names, ", ") + ")"
			}

			before = append(before, shownTerm{"before the step", name, f.resultSort, old, unset})
			after = append(after, shownTerm{
				"changed by the step",
				name,
				f.resultSort,
				smtCall(s.versionedName(f), args...),
				old,
			})
		}
	}

	return append(before, after...)
}

func (o *proofObligation) mentions(f *symbol) bool {
	formulas := []*expr{o.claim}
	if o.action != nil {
		for _, r := range o.action.requirements {
			formulas = append(formulas, r.formula)
		}
		for _, a := range o.action.assignments {
			formulas = append(formulas, a.target, a.value)
		}
	}
	return slices.ContainsFunc(formulas, func(e *expr) bool {
		return e.usesSymbol(func(used *symbol) bool { return used == f })
	})
}

// finiteElements are the elements of a sort of size fourElementSorts, in ascending order.
var finiteElements = []string{"#b00", "#b01", "#b10", "#b11"}

// everyArgumentList returns all lists of elements that fit the parameters.
func everyArgumentList(params []variable) (all [][]string) {
	if len(params) == 0 {
		return [][]string{nil}
	}
	elements := map[string][]string{boolSort: {"false", "true"}, timeSort: {"0.0"}}[params[0].sort]
	if elements == nil {
		elements = finiteElements
	}
	for _, first := range elements {
		for _, rest := range everyArgumentList(params[1:]) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

// elementName returns a name such as Ballot2 for a value that z3 has printed.
func elementName(sort, value string) string {
	if i := slices.Index(finiteElements, value); i >= 0 {
		return fmt.Sprint(sort, i)
	}
	return value // a truth value or a time
}
