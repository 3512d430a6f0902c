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
			g.printf("%s %s", f.name, goTypeOfStateVariable(f))
		}
	}
	g.printf("}")
	for _, f := range m.symbols {
		if f.definition != nil {
			g.printf("\nfunc (m *model) %s(%s) bool {\nreturn %s\n}",
				f.name, formatGoParams(f.params), formatGoExpr(f.definition))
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
	g.printf("\nfunc (m *model) %s(%s) error {", a.name, formatGoParams(a.params))
	args := mapSlice(a.params, func(v variable) string { return v.name })
	for _, c := range a.requirements {
		g.printf("if !%s {\nreturn &rejection{%q, %q,\n%q,\n[]any{%s}}\n}", formatGoExpr(c.formula),
			a.name, strings.Join(args, " "), c.name, strings.Join(args, ", "))
	}
	for _, x := range a.assignments {
		if x.target.symbol.kind == "state" {
			g.printf("%s", formatGoAssignment(x))
		}
	}
	g.printf("m.steps[%d]++\nreturn nil\n}", index)
}

func formatGoAssignment(a assignment) string {
	name, value := a.target.symbol.name, formatGoExpr(a.value)
	text := fmt.Sprintf("m.%s = %s", name, value)
	if args := mapSlice(a.target.args, formatGoExpr); len(args) > 0 {
		text = fmt.Sprintf("m.%s.set(%s, %s)", name, strings.Join(args, ", "), value)
	}
	if a.condition != nil {
		text = fmt.Sprintf("if %s {\n%s\n}", formatGoExpr(a.condition), text)
	}
	for _, v := range a.boundVars {
		text = fmt.Sprintf("for _, %s := range m.every%s {\n%s\n}", v.name, v.sort, text)
	}
	return text
}

// goTypeOfSort returns the Go type of a sort. For example, Ballot becomes ballot.
func goTypeOfSort(sort string) string { return strings.ToLower(sort) }

func goTypeOfStateVariable(f *symbol) string {
	if len(f.params) == 0 {
		return goTypeOfSort(f.resultSort)
	}
	keys := mapSlice(f.params, func(v variable) string { return goTypeOfSort(v.sort) })
	return fmt.Sprintf("table%d[%s, %s]",
		len(keys), strings.Join(keys, ", "), goTypeOfSort(f.resultSort))
}

func formatGoParams(all []variable) string {
	params := mapSlice(all, func(v variable) string { return v.name + " " + goTypeOfSort(v.sort) })
	return strings.Join(params, ", ")
}

func formatGoExpr(e *expr) string {
	args := mapSlice(e.args, formatGoExpr)
	switch e.op {
	case "variable":
		return e.varName
	case "none", "0":
		return "0"
	case "true", "false":
		return e.op
	case "call":
		return formatGoCall(e.symbol, args)
	case "forall", "exists":
		text := args[0]
		for _, v := range e.boundVars {
			text = fmt.Sprintf("%s(m.every%s, func(%s %s) bool {\nreturn %s\n})", e.op, v.sort,
				v.name, goTypeOfSort(v.sort), text)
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

func formatGoCall(f *symbol, args []string) string {
	switch {
	case len(args) == 0 && f.definition == nil:
		return "m." + f.name
	case f.isMutable():
		return "m." + f.name + ".get(" + strings.Join(args, ", ") + ")"
	}
	return "m." + f.name + "(" + strings.Join(args, ", ") + ")"
}
