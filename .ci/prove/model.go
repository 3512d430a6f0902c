package main

import "slices"

// A model is a parsed and type-checked model file.
type model struct {
	sorts       []sort
	symbols     []*symbol // in the order of their declarations
	assumptions []claim
	invariants  []claim // including the theorems
	actions     []*action
	lemmas      []*action
}

// These sorts are built in. The proof treats a time as a real number.
const (
	boolSort = "Bool"
	timeSort = "Time"
)

type sort struct {
	name    string
	ordered bool
}

type variable struct{ name, sort string }

// A symbol is a function of zero or more parameters.
type symbol struct {
	kind   string // given, state, ghost or define
	name   string
	params []variable
	result string
	body   *expr // only for a definition
}

func (s *symbol) ghost() bool   { return s.kind == "ghost" }
func (s *symbol) mutable() bool { return s.kind == "state" || s.kind == "ghost" }

// A claim is a formula with a name. The name of a requirement is its source text.
type claim struct {
	name    string
	formula *expr
	using   []string // the other invariants that the proof of an invariant may use
}

// An action is a step of the model, or a lemma. A lemma has a conclusion instead of assignments.
type action struct {
	name         string
	params       []variable
	requirements []claim
	assignments  []assignment // each one sees the effects of those before it
	conclusion   *expr
}

// An assignment sets target to value if the condition holds, for all values of the bound variables.
type assignment struct {
	bound         []variable
	condition     *expr // nil if there is none
	target, value *expr
}

// An expr is a node of a formula.
type expr struct {
	op     string // an operator, a quantifier, a literal, "variable" or "call"
	sort   string // empty for the literal none until its context gives it a sort
	name   string // of a variable
	symbol *symbol
	bound  []variable // of a quantifier
	args   []*expr
}

// uses reports whether e mentions a matching symbol, directly or through a definition.
func (e *expr) uses(matches func(*symbol) bool) bool {
	if s := e.symbol; s != nil && (matches(s) || s.body != nil && s.body.uses(matches)) {
		return true
	}
	return slices.ContainsFunc(e.args, func(arg *expr) bool { return arg.uses(matches) })
}

// claimsNamed returns the claims that have one of the given names.
func claimsNamed(all []claim, names ...string) []claim {
	return slices.DeleteFunc(slices.Clone(all), func(c claim) bool {
		return !slices.Contains(names, c.name)
	})
}
