package main

import "cmp"

// These are the precedence levels of the binary operators, from the loosest to the tightest. A
// quantifier extends as far to the right as possible.
const (
	implication = iota + 1
	disjunction
	conjunction
	comparison
	sum
	product
)

var precedence = map[string]int{
	"implies": implication, "or": disjunction, "and": conjunction, "==": comparison,
	"!=": comparison, "<": comparison, "<=": comparison, "+": sum, "-": sum, "*": product,
}

// exprOfSort reads an expression of the given sort.
func (p *parser) exprOfSort(want string) *expr { return p.checkSort(want, p.binary(implication)) }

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

// binary reads an expression whose operators have at least the given precedence.
func (p *parser) binary(least int) *expr {
	left := p.operand()
	for precedence[p.peek()] >= least {
		op := p.nextToken()
		level := precedence[op]
		tighter := level + 1
		if level == implication {
			tighter = level // implications group to the right
		}
		right := p.binary(tighter)
		operands, result := boolSort, boolSort
		if level == comparison {
			operands = cmp.Or(left.sort, right.sort)
		} else if level > comparison {
			operands, result = timeSort, timeSort
		}
		left = &expr{op: op, sort: result,
			args: []*expr{p.checkSort(operands, left), p.checkSort(operands, right)}}
		if op[0] == '<' && !p.isOrdered(operands) {
			p.fail("the sort %s is not ordered", operands)
		}
	}
	return left
}

func (p *parser) operand() *expr {
	switch word := p.nextToken(); word {
	case "(":
		e := p.binary(implication)
		p.expect(")")
		return e
	case "true", "false":
		return &expr{op: word, sort: boolSort}
	case "0":
		return &expr{op: word, sort: timeSort}
	case "none":
		return &expr{op: word}
	case "not":
		return &expr{op: word, sort: boolSort, args: []*expr{p.checkSort(boolSort, p.operand())}}
	case "forall", "exists":
		bound := p.variables(":")
		body := p.exprOfSort(boolSort)
		p.scope = p.scope[:len(p.scope)-len(bound)]
		return &expr{op: word, sort: boolSort, bound: bound, args: []*expr{body}}
	default:
		if i := indexOf(p.scope, word); i >= 0 {
			return &expr{op: "variable", name: word, sort: p.scope[i].sort}
		}
		return p.call(word)
	}
}

func (p *parser) call(name string) *expr {
	s := p.findSymbol(name)
	if s == nil {
		p.fail("%q is not declared", name)
	}
	e, separator := &expr{op: "call", symbol: s, sort: s.result}, "("
	for _, param := range s.params {
		p.expect(separator)
		e.args, separator = append(e.args, p.exprOfSort(param.sort)), ","
	}
	if len(s.params) > 0 {
		p.expect(")")
	}
	return e
}
