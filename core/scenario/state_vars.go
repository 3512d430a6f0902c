package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// stateVarIndex returns the index of the state variable with this name in any notation, or -1 if
// there is none.
func (r *Run) stateVarIndex(name string) int {
	// Prefer an exact match, because C and c are different variables in the ETH notation.
	for i := range r.stateVars {
		if r.stateVars[i].Name == name {
			return i
		}
	}
	for i := range r.stateVars {
		if slices.Contains(r.stateVars[i].Words[:], name) {
			return i
		}
	}
	for i := range r.stateVars {
		if r.stateVars[i].Words.Is(name) {
			return i
		}
	}
	return -1
}

// unknownStateVarError returns the error for a state variable that the protocol does not have.
func (r *Run) unknownStateVarError(at Pos, name string) *Error {
	names := make([]string, len(r.stateVars))
	for i := range names {
		names[i] = r.stateVars[i].Name
	}
	return r.errorAt(at, "`"+r.Protocol.Name+"` has no state variable `"+name+"`",
		syntax.QuoteAll(names))
}

// readStateVar returns the current value of a state variable at node n.
func (r *Run) readStateVar(n sim.Node, row int) sim.Cell {
	if len(r.stateVarBuf) != len(r.stateVars) {
		r.stateVarBuf = make([]sim.Cell, len(r.stateVars))
	}
	r.World.Rows(n, r.stateVarBuf)
	r.evalCost += costPerNodeStateRead
	return r.stateVarBuf[row]
}

// compareStateVar compares a state variable at node n with text. name is the variable's name as the
// scenario writes it, which selects the notation for an empty value.
func (r *Run) compareStateVar(n sim.Node, row int, name string, op syntax.Op, text string) bool {
	return r.compareStateValue(r.readStateVar(n, row), row, name, op, text)
}

// compareStateValue compares c, a value of a state variable, with text.
func (r *Run) compareStateValue(c sim.Cell, row int, name string, op syntax.Op, text string) bool {
	if c == trace.Absent {
		return false
	}
	if op == syntax.Equal || op == syntax.NotEqual {
		return r.stateValueEquals(c, row, name, text) == (op == syntax.Equal)
	}
	x, ok := r.stateValueAsInt(c, row, name)
	y, err := strconv.ParseInt(text, 10, 64)
	return ok && err == nil && evalComparison(x, op, y)
}

// evalComparison reports whether `x op y`.
func evalComparison(x int64, op syntax.Op, y int64) bool {
	switch op {
	case syntax.Equal:
		return x == y
	case syntax.NotEqual:
		return x != y
	case syntax.Less:
		return x < y
	case syntax.LessOrEqual:
		return x <= y
	case syntax.Greater:
		return x > y
	}
	return x >= y
}

// stateValueEquals reports whether the value c equals text. A text of several words may be enclosed
// in quotes or braces.
func (r *Run) stateValueEquals(c sim.Cell, row int, name, text string) bool {
	if r.stateValueEqualsUnquoted(c, row, name, text) {
		return true
	}
	last := len(text) - 1
	return last > 1 && ((text[0] == '"' && text[last] == '"') ||
		(text[0] == '{' && text[last] == '}')) &&
		r.stateValueEqualsUnquoted(c, row, name, text[1:last])
}

func (r *Run) stateValueEqualsUnquoted(c sim.Cell, row int, name, text string) bool {
	if text == "_" {
		return true
	}
	if c == trace.Empty {
		if text == r.emptyStateVarSymbol(row, name) || isNilLiteral(text) || text == "nothing" {
			return true
		}
		// A word such as null means no value, unless the run has a value of that name.
		_, isValue := r.Log.Names.Find(text)
		return !isValue && syntax.IsNoValue(text)
	}
	if v, ok := c.Value(); ok {
		return r.isNameOfValue(text, v) ||
			(canonicalBool(text) != "" && canonicalBool(text) == r.Log.Names.Text(v))
	}
	if h, ok := c.History(); ok {
		return r.historyMatchesText(text, h)
	}
	x, _ := c.Number()
	return strconv.FormatInt(x, 10) == text
}

// canonicalBool returns "T" or "F" if text is a spelling of true or false, and "" otherwise.
func canonicalBool(text string) string {
	switch text {
	case "T", "true", "yes", "1":
		return "T"
	case "F", "false", "no", "0":
		return "F"
	}
	return ""
}

// emptyStateVarSymbol returns the symbol for an empty value of a state variable. The symbol depends
// on the notation, which is inferred from the name that the scenario uses for the variable.
func (r *Run) emptyStateVarSymbol(row int, name string) string {
	w := r.stateVars[row]
	for i, word := range w.Words {
		if word == name {
			return w.None.In(i)
		}
	}
	return w.None.In(0)
}

func (r *Run) stateValueAsInt(c sim.Cell, row int, name string) (int64, bool) {
	if x, ok := c.Number(); ok {
		return x, true
	}
	x, err := strconv.ParseInt(r.emptyStateVarSymbol(row, name), 10, 64)
	return x, c == trace.Empty && err == nil
}

// describeStateVar describes the value of a state variable at node n, as in "S1.n_h is 11".
func (r *Run) describeStateVar(n sim.Node, row int, name string) string {
	return r.cluster.Nodes[n] + "." + name + " is " +
		r.formatStateValue(r.readStateVar(n, row), row, name)
}

// formatStateValue formats c, the value of a state variable. name is the variable's name as the
// scenario writes it, which selects the notation.
func (r *Run) formatStateValue(c sim.Cell, row int, name string) string {
	switch c {
	case trace.Empty:
		return r.emptyStateVarSymbol(row, name)
	case trace.Absent:
		return "undefined"
	}
	return r.Log.CellText(c)
}
