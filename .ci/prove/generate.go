package main

import (
	"fmt"
	"go/format"
	"strings"
)

// A goGenerator translates the state, the definitions and the actions of a model to Go. It leaves
// out ghost variables. Package conform supplies the sorts and the given symbols.
type goGenerator struct{ strings.Builder }

func (g *goGenerator) printf(format string, args ...any) { fmt.Fprintf(g, format+"\n", args...) }

func generateGo(m *model) ([]byte, error) {
	var g goGenerator
	g.printf("// Code generated from %s by `make model`. DO NOT EDIT.\n", modelFile)
	g.printf("package conform\n\nvar actionNames = [...]string{")
	for _, a := range m.actions {
		g.printf("%q,", a.name)
	}
	g.printf("}\n\ntype state struct {")
	for _, f := range m.symbols {
		if f.kind == "state" {
			g.printf("%s %s", f.name, goStateType(f))
		}
	}
	g.printf("}")
	for _, f := range m.symbols {
		if f.definition != nil {
			g.printf("\nfunc (m *model) %s(%s) bool {\nreturn %s\n}", f.name, goParams(f.params),
				goExpr(f.definition))
		}
	}
	for i, a := range m.actions {
		g.writeActionMethod(i, a)
	}
	return format.Source([]byte(g.String()))
}

// writeActionMethod writes a method that performs a, or returns the first requirement that does not
// hold.
func (g *goGenerator) writeActionMethod(index int, a *modelAction) {
	g.printf("\nfunc (m *model) %s(%s) error {", a.name, goParams(a.params))
	args := mapSlice(a.params, func(v variable) string { return v.name })
	for _, c := range a.requirements {
		g.printf("if !%s {\nreturn &rejection{%q, %q,\n%q,\n[]any{%s}}\n}", goExpr(c.formula),
			a.name, strings.Join(args, " "), c.name, strings.Join(args, ", "))
	}
	for _, x := range a.assignments {
		if x.target.symbol.kind == "state" {
			g.printf("%s", goAssignment(x))
		}
	}
	g.printf("m.steps[%d]++\nreturn nil\n}", index)
}

func goAssignment(a assignment) string {
	name, value := a.target.symbol.name, goExpr(a.value)
	text := fmt.Sprintf("m.%s = %s", name, value)
	if args := mapSlice(a.target.args, goExpr); len(args) > 0 {
		text = fmt.Sprintf("m.%s.set(%s, %s)", name, strings.Join(args, ", "), value)
	}
	if a.condition != nil {
		text = fmt.Sprintf("if %s {\n%s\n}", goExpr(a.condition), text)
	}
	for _, v := range a.boundVars {
		text = fmt.Sprintf("for _, %s := range m.every%s {\n%s\n}", v.name, v.sort, text)
	}
	return text
}

// goType returns the Go type of a sort. For example, Ballot becomes ballot.
func goType(sort string) string { return strings.ToLower(sort) }

func goStateType(f *symbol) string {
	if len(f.params) == 0 {
		return goType(f.resultSort)
	}
	keys := mapSlice(f.params, func(v variable) string { return goType(v.sort) })
	return fmt.Sprintf("table%d[%s, %s]", len(keys), strings.Join(keys, ", "), goType(f.resultSort))
}

func goParams(all []variable) string {
	params := mapSlice(all, func(v variable) string { return v.name + " " + goType(v.sort) })
	return strings.Join(params, ", ")
}

func goExpr(e *expr) string {
	args := mapSlice(e.args, goExpr)
	switch e.op {
	case "variable":
		return e.varName
	case "none", "0":
		return "0"
	case "true", "false":
		return e.op
	case "call":
		return goCall(e.symbol, args)
	case "forall", "exists":
		text := args[0]
		for _, v := range e.boundVars {
			text = fmt.Sprintf("%s(m.every%s, func(%s %s) bool {\nreturn %s\n})", e.op, v.sort,
				v.name, goType(v.sort), text)
		}
		return text
	case "not":
		return "!" + args[0]
	case "implies":
		return "(!" + args[0] + " ||\n" + args[1] + ")"
	case "or":
		return "(" + args[0] + " ||\n" + args[1] + ")"
	case "and":
		return "(" + args[0] + " &&\n" + args[1] + ")"
	}
	return "(" + args[0] + " " + e.op + " " + args[1] + ")"
}

func goCall(f *symbol, args []string) string {
	switch {
	case len(args) == 0 && f.definition == nil:
		return "m." + f.name
	case f.isMutable():
		return "m." + f.name + ".get(" + strings.Join(args, ", ") + ")"
	}
	return "m." + f.name + "(" + strings.Join(args, ", ") + ")"
}
