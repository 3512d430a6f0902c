package main

import "slices"

// A model is a parsed and type-checked model file.
type model struct {
	sorts       []smtSort
	symbols     []*symbol // in the order of their declarations
	assumptions []namedFormula
	invariants  []namedFormula // including the theorems
	actions     []*modelAction
	lemmas      []*modelAction
}

// These sorts are built in. The proof treats a time as a real number.
const (
	boolSort = "Bool"
	timeSort = "Time"
)

type smtSort struct {
	name    string
	ordered bool
}

type variable struct{ name, sort string }

// A symbol is a function of zero or more parameters.
type symbol struct {
	kind       string // given, state, ghost or define
	name       string
	params     []variable
	resultSort string
	definition *expr // only for a definition
}

func (s *symbol) isGhost() bool   { return s.kind == "ghost" }
func (s *symbol) isMutable() bool { return s.kind == "state" || s.kind == "ghost" }

// A namedFormula is a formula with a name. The name of a requirement is its source text.
type namedFormula struct {
	name              string
	formula           *expr
	assumedInvariants []string // the other invariants that the proof of an invariant may use
}

// A modelAction is a step of the model, or a lemma. A lemma has a conclusion instead of
// assignments.
type modelAction struct {
	name            string
	params          []variable
	requirements    []namedFormula
	assignments     []assignment // each one sees the effects of those before it
	lemmaConclusion *expr
}

// An assignment sets target to value if the condition holds, for all values of the bound variables.
type assignment struct {
	boundVars     []variable
	condition     *expr // nil if there is none
	target, value *expr
}

// An expr is a node of a formula.
type expr struct {
	op        string // an operator, a quantifier, a literal, "variable" or "call"
	sort      string // empty for the literal none until its context gives it a sort
	varName   string // of a variable
	symbol    *symbol
	boundVars []variable // of a quantifier
	args      []*expr
}

// usesSymbol reports whether e mentions a matching symbol, directly or through a definition.
func (e *expr) usesSymbol(matches func(*symbol) bool) bool {
	if s := e.symbol; s != nil &&
		(matches(s) || (s.definition != nil && s.definition.usesSymbol(matches))) {
		return true
	}
	return slices.ContainsFunc(e.args, func(arg *expr) bool { return arg.usesSymbol(matches) })
}

// formulasNamed returns the claims that have one of the given names.
func formulasNamed(all []namedFormula, names ...string) []namedFormula {
	return slices.DeleteFunc(slices.Clone(all), func(c namedFormula) bool {
		return !slices.Contains(names, c.name)
	})
}
