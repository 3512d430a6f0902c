package main

import "cmp"

// These are the precedence levels of the binary operators, from the loosest to the tightest. A
// quantifier extends as far to the right as possible.
const (
	precedenceImplies = iota + 1
	precedenceOr
	precedenceAnd
	precedenceCompare
	precedenceSum
	precedenceProduct
)

var operatorPrecedence = map[string]int{
	"implies": precedenceImplies, "or": precedenceOr, "and": precedenceAnd, "==": precedenceCompare,
	"!=": precedenceCompare, "<": precedenceCompare, "<=": precedenceCompare,
	"+": precedenceSum, "-": precedenceSum, "*": precedenceProduct,
}

// parseExprOfSort reads an expression of the given sort.
func (p *parser) parseExprOfSort(want string) *expr {
	return p.checkSort(want, p.parseBinaryExpr(precedenceImplies))
}

// checkSort checks that e has the given sort. The literal none gets its sort here.
func (p *parser) checkSort(want string, e *expr) *expr {
	if e.sort == "" && want != boolSort && want != timeSort {
		e.sort = want
	}
	if e.sort != want || want == "" {
		p.fail("expected a %s, but found %s", cmp.Or(want, "value"), cmp.Or(e.sort, "none"))
	}
	return e
}

// parseBinaryExpr reads an expression whose operators have at least the given precedence.
func (p *parser) parseBinaryExpr(least int) *expr {
	left := p.parseOperand()
	for operatorPrecedence[p.peek()] >= least {
		op := p.nextToken()
		level := operatorPrecedence[op]
		tighter := level + 1
		if level == precedenceImplies {
			tighter = level // implications group to the right
		}
		right := p.parseBinaryExpr(tighter)

		operands := boolSort
		result := boolSort
		if level == precedenceCompare {
			operands = cmp.Or(left.sort, right.sort)
		} else if level > precedenceCompare {
			operands = timeSort
			result = timeSort
		}

		left = &expr{
			op:   op,
			sort: result,
			args: []*expr{p.checkSort(operands, left), p.checkSort(operands, right)},
		}
		if op[0] == '<' && !p.isOrderedSort(operands) {
			p.fail("the sort %s is not ordered", operands)
		}
	}

	return left
}

func (p *parser) parseOperand() *expr {
	switch word := p.nextToken(); word {
	case "(":
		e := p.parseBinaryExpr(precedenceImplies)
		p.expect(")")
		return e
	case "true", "false":
		return &expr{op: word, sort: boolSort}
	case "0":
		return &expr{op: word, sort: timeSort}
	case "none":
		return &expr{op: word}
	case "not":
		return &expr{
			op:   word,
			sort: boolSort,
			args: []*expr{p.checkSort(boolSort, p.parseOperand())},
		}
	case "forall", "exists":
		bound := p.parseVariables(":")
		body := p.parseExprOfSort(boolSort)
		p.scope = p.scope[:len(p.scope)-len(bound)]
		return &expr{op: word, sort: boolSort, boundVars: bound, args: []*expr{body}}
	default:
		if i := variableIndex(p.scope, word); i >= 0 {
			return &expr{op: "variable", varName: word, sort: p.scope[i].sort}
		}
		return p.parseCall(word)
	}
}

func (p *parser) parseCall(name string) *expr {
	s := p.findSymbol(name)
	if s == nil {
		p.fail("%q is not declared", name)
	}
	e := &expr{op: "call", symbol: s, sort: s.resultSort}
	separator := "("
	for _, param := range s.params {
		p.expect(separator)
		e.args = append(e.args, p.parseExprOfSort(param.sort))
		separator = ","
	}
	if len(s.params) > 0 {
		p.expect(")")
	}
	return e
}
