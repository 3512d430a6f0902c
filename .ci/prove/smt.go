package main

import (
	"fmt"
	"strings"
)

// A smtScript builds SMT-LIB text. Each assignment defines a new version of its variable, and
// formulas refer to the newest versions.
type smtScript struct {
	strings.Builder
	model          *model
	symbolVersions map[*symbol]int
}

// A smtDomainSize says how many elements each sort of the model has.
type smtDomainSize int

const (
	unboundedSorts smtDomainSize = iota
	// fourElementSorts helps z3 to find an example, but would make a proof worthless.
	fourElementSorts
)

// newSMTScript declares the sorts and symbols of a model.
func newSMTScript(m *model, size smtDomainSize) *smtScript {
	s := &smtScript{model: m, symbolVersions: map[*symbol]int{}}
	s.printf("(define-sort Time () Real)")
	for _, t := range m.sorts {
		s.declareSort(t, size)
	}
	for _, f := range m.symbols {
		if f.definition != nil {
			s.defineSymbol(f, f.params, s.encodeExpr(f.definition))
			continue
		}
		sorts := mapSlice(f.params, func(v variable) string { return v.sort })
		s.printf("(declare-fun %s (%s) %s)", s.versionedName(f), strings.Join(sorts, " "),
			f.resultSort)
	}
	return s
}

func (s *smtScript) printf(format string, args ...any) { fmt.Fprintf(s, format+"\n", args...) }

// These templates declare a sort T, its element T.none and its order T.le. An ordered sort is any
// subset of the natural numbers that includes 0.
const (
	unorderedSortTemplate = `(declare-sort T 0) (declare-const T.none T)
`
	orderedSortTemplate = unorderedSortTemplate +
		`(declare-fun T.rank (T) Int) (declare-fun T.at (Int) T)
(assert (forall ((x T)) (! (and (= (T.at (T.rank x)) x) (<= 0 (T.rank x))) :pattern ((T.rank x)))))
(assert (= (T.rank T.none) 0))
(define-fun T.le ((x T) (y T)) Bool (<= (T.rank x) (T.rank y)))
`
	finiteSortTemplate = `(define-sort T () (_ BitVec 2)) (define-fun T.none () T #b00)
(define-fun T.le ((x T) (y T)) Bool (bvule x y))
`
)

func (s *smtScript) declareSort(t smtSort, size smtDomainSize) {
	template := unorderedSortTemplate
	if size == fourElementSorts {
		template = finiteSortTemplate
	} else if t.ordered {
		template = orderedSortTemplate
	}
	s.WriteString(strings.ReplaceAll(template, "T", t.name))
}

func (s *smtScript) assume(claims []namedFormula) {
	for _, c := range claims {
		s.printf("(assert %s)", s.encodeExpr(c.formula))
	}
}

func (s *smtScript) versionedName(f *symbol) string {
	return fmt.Sprintf("%s.%d", f.name, s.symbolVersions[f])
}

// defineSymbol adds a new version of f.
func (s *smtScript) defineSymbol(f *symbol, params []variable, body string) {
	s.symbolVersions[f]++
	s.printf("(define-fun %s %s %s %s)", s.versionedName(f), smtBindings(params), f.resultSort,
		body)
}

// updateVariable adds a new version of the variable f, and of each definition that depends on it.
func (s *smtScript) updateVariable(f *symbol, params []variable, body string) {
	s.defineSymbol(f, params, body)
	for _, d := range s.model.symbols {
		if d.definition != nil &&
			d.definition.usesSymbol(func(used *symbol) bool { return used == f }) {
			s.defineSymbol(d, d.params, s.encodeExpr(d.definition))
		}
	}
}

// setInitialState gives every variable its initial value.
func (s *smtScript) setInitialState() {
	for _, f := range s.model.symbols {
		if f.isMutable() && f.resultSort == boolSort {
			s.updateVariable(f, f.params, "false")
		} else if f.isMutable() {
			s.updateVariable(f, f.params, f.resultSort+".none")
		}
	}
}

// encodeAction takes one step of an action, with any parameters that meet its requirements.
func (s *smtScript) encodeAction(a *modelAction) {
	for _, v := range a.params {
		s.printf("(declare-const %s %s)", v.name, v.sort)
	}
	s.assume(a.requirements)
	for _, x := range a.assignments {
		s.encodeAssignment(x)
	}
}

func (s *smtScript) encodeAssignment(a assignment) {
	var params []variable
	conditions := []string{"true"}
	for i, arg := range a.target.args {
		// A bound variable becomes a parameter, so the assignment covers all its values.
		param := variable{arg.varName, arg.sort}
		if variableIndex(a.boundVars, arg.varName) < 0 {
			param.name = fmt.Sprint("arg.", i)
			conditions = append(conditions, smtCall("=", param.name, s.encodeExpr(arg)))
		}
		params = append(params, param)
	}
	if a.condition != nil {
		conditions = append(conditions, s.encodeExpr(a.condition))
	}
	f := a.target.symbol
	old := smtCall(s.versionedName(f),
		mapSlice(params, func(v variable) string { return v.name })...)
	s.updateVariable(f, params,
		smtCall("ite", smtCall("and", conditions...), s.encodeExpr(a.value), old))
}

func (s *smtScript) encodeExpr(e *expr) string {
	args := mapSlice(e.args, s.encodeExpr)
	switch e.op {
	case "variable":
		return e.varName
	case "call":
		return smtCall(s.versionedName(e.symbol), args...)
	case "none":
		return e.sort + ".none"
	case "forall", "exists":
		return smtCall(e.op, smtBindings(e.boundVars), args[0])
	case "implies":
		return smtCall("=>", args...)
	case "==":
		return smtCall("=", args...)
	case "!=":
		return smtCall("not", smtCall("=", args...))
	case "<=":
		return smtLessOrEqual(e.args[0].sort, args[0], args[1])
	case "<":
		return smtCall("not", smtLessOrEqual(e.args[0].sort, args[1], args[0]))
	}
	return smtCall(e.op, args...)
}

func smtLessOrEqual(sort, x, y string) string {
	if sort == timeSort {
		return smtCall("<=", x, y)
	}
	return smtCall(sort+".le", x, y)
}

func smtCall(function string, args ...string) string {
	if len(args) == 0 {
		return function
	}
	return "(" + function + " " + strings.Join(args, " ") + ")"
}

func smtBindings(all []variable) string {
	pairs := mapSlice(all, func(v variable) string { return smtCall(v.name, v.sort) })
	return "(" + strings.Join(pairs, " ") + ")"
}

func mapSlice[T any](all []T, f func(T) string) (texts []string) {
	for _, x := range all {
		texts = append(texts, f(x))
	}
	return texts
}
