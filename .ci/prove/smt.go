package main

import (
	"fmt"
	"strings"
)

// A script builds SMT-LIB text. Each assignment defines a new version of its variable, and formulas
// refer to the newest versions.
type script struct {
	strings.Builder
	model    *model
	versions map[*symbol]int
}

// A scale says how many elements each sort of the model has.
type scale int

const (
	unbounded scale = iota
	small           // four, which helps z3 to find an example but would make a proof worthless
)

// newScript declares the sorts and symbols of a model.
func newScript(m *model, size scale) *script {
	s := &script{model: m, versions: map[*symbol]int{}}
	s.printf("(define-sort Time () Real)")
	for _, t := range m.sorts {
		s.declareSort(t, size)
	}
	for _, f := range m.symbols {
		if f.body != nil {
			s.define(f, f.params, s.formula(f.body))
			continue
		}
		sorts := mapSlice(f.params, func(v variable) string { return v.sort })
		s.printf("(declare-fun %s (%s) %s)", s.name(f), strings.Join(sorts, " "), f.result)
	}
	return s
}

func (s *script) printf(format string, args ...any) { fmt.Fprintf(s, format+"\n", args...) }

// These templates declare a sort T, its element T.none and its order T.le. An ordered sort is any
// subset of the natural numbers that includes 0.
const (
	anySort = `(declare-sort T 0) (declare-const T.none T)
`
	orderedSort = anySort + `(declare-fun T.rank (T) Int) (declare-fun T.at (Int) T)
(assert (forall ((x T)) (! (and (= (T.at (T.rank x)) x) (<= 0 (T.rank x))) :pattern ((T.rank x)))))
(assert (= (T.rank T.none) 0))
(define-fun T.le ((x T) (y T)) Bool (<= (T.rank x) (T.rank y)))
`
	smallSort = `(define-sort T () (_ BitVec 2)) (define-fun T.none () T #b00)
(define-fun T.le ((x T) (y T)) Bool (bvule x y))
`
)

func (s *script) declareSort(t sort, size scale) {
	template := anySort
	if size == small {
		template = smallSort
	} else if t.ordered {
		template = orderedSort
	}
	s.WriteString(strings.ReplaceAll(template, "T", t.name))
}

func (s *script) assume(claims []claim) {
	for _, c := range claims {
		s.printf("(assert %s)", s.formula(c.formula))
	}
}

func (s *script) name(f *symbol) string { return fmt.Sprintf("%s.%d", f.name, s.versions[f]) }

// define adds a new version of f.
func (s *script) define(f *symbol, params []variable, body string) {
	s.versions[f]++
	s.printf("(define-fun %s %s %s %s)", s.name(f), bindings(params), f.result, body)
}

// set adds a new version of the variable f, and of each definition that depends on it.
func (s *script) set(f *symbol, params []variable, body string) {
	s.define(f, params, body)
	for _, d := range s.model.symbols {
		if d.body != nil && d.body.uses(func(used *symbol) bool { return used == f }) {
			s.define(d, d.params, s.formula(d.body))
		}
	}
}

// initialize gives every variable its initial value.
func (s *script) initialize() {
	for _, f := range s.model.symbols {
		if f.mutable() && f.result == boolSort {
			s.set(f, f.params, "false")
		} else if f.mutable() {
			s.set(f, f.params, f.result+".none")
		}
	}
}

// perform takes one step of an action, with any parameters that meet its requirements.
func (s *script) perform(a *action) {
	for _, v := range a.params {
		s.printf("(declare-const %s %s)", v.name, v.sort)
	}
	s.assume(a.requirements)
	for _, x := range a.assignments {
		s.assign(x)
	}
}

func (s *script) assign(a assignment) {
	var params []variable
	conditions := []string{"true"}
	for i, arg := range a.target.args {
		// A bound variable becomes a parameter, so the assignment covers all its values.
		param := variable{arg.name, arg.sort}
		if indexOf(a.bound, arg.name) < 0 {
			param.name = fmt.Sprint("arg.", i)
			conditions = append(conditions, apply("=", param.name, s.formula(arg)))
		}
		params = append(params, param)
	}
	if a.condition != nil {
		conditions = append(conditions, s.formula(a.condition))
	}
	f := a.target.symbol
	old := apply(s.name(f), mapSlice(params, func(v variable) string { return v.name })...)
	s.set(f, params, apply("ite", apply("and", conditions...), s.formula(a.value), old))
}

func (s *script) formula(e *expr) string {
	args := mapSlice(e.args, s.formula)
	switch e.op {
	case "variable":
		return e.name
	case "call":
		return apply(s.name(e.symbol), args...)
	case "none":
		return e.sort + ".none"
	case "forall", "exists":
		return apply(e.op, bindings(e.bound), args[0])
	case "implies":
		return apply("=>", args...)
	case "==":
		return apply("=", args...)
	case "!=":
		return apply("not", apply("=", args...))
	case "<=":
		return atMost(e.args[0].sort, args[0], args[1])
	case "<":
		return apply("not", atMost(e.args[0].sort, args[1], args[0]))
	}
	return apply(e.op, args...)
}

func atMost(sort, x, y string) string {
	if sort == timeSort {
		return apply("<=", x, y)
	}
	return apply(sort+".le", x, y)
}

func apply(function string, args ...string) string {
	if len(args) == 0 {
		return function
	}
	return "(" + function + " " + strings.Join(args, " ") + ")"
}

func bindings(all []variable) string {
	pairs := mapSlice(all, func(v variable) string { return apply(v.name, v.sort) })
	return "(" + strings.Join(pairs, " ") + ")"
}

func mapSlice[T any](all []T, f func(T) string) (texts []string) {
	for _, x := range all {
		texts = append(texts, f(x))
	}
	return texts
}
