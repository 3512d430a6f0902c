package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A parser reads a model, and checks its names and sorts in the same pass. Every name must be
// declared before it is used.
type parser struct {
	model
	text   string
	tokens [][]int // the start and end of each remaining token
	end    int     // the end of the previous token
	scope  []variable
}

var (
	token      = regexp.MustCompile(`[A-Za-z]\w*|[:=!<]=|\S`)
	identifier = regexp.MustCompile(`^[A-Za-z]\w*$`)
	comment    = regexp.MustCompile(`#.*`)
)

// A syntaxError is the panic with which the parser gives up.
type syntaxError struct{ error }

func parse(text string) (m *model, err error) {
	defer func() {
		switch failure := recover().(type) {
		case nil:
		case syntaxError:
			err = failure.error
		default:
			panic(failure)
		}
	}()
	p := &parser{text: comment.ReplaceAllString(text, "")}
	p.tokens = token.FindAllStringIndex(p.text, -1)
	for len(p.tokens) > 0 {
		p.declaration()
	}
	for _, c := range p.invariants {
		if len(claimsNamed(p.invariants, c.using...)) != len(c.using) {
			return nil, fmt.Errorf("%s uses an invariant that is not declared", c.name)
		}
	}
	return &p.model, nil
}

func (p *parser) line() int { return 1 + strings.Count(p.text[:p.end], "\n") }

func (p *parser) fail(format string, args ...any) {
	panic(syntaxError{fmt.Errorf("line %d: %s", p.line(), fmt.Sprintf(format, args...))})
}

func (p *parser) peek() string {
	if len(p.tokens) == 0 {
		return ""
	}
	return p.text[p.tokens[0][0]:p.tokens[0][1]]
}

func (p *parser) nextToken() string {
	word := p.peek()
	if word == "" {
		p.fail("the file ends too early")
	}
	p.end, p.tokens = p.tokens[0][1], p.tokens[1:]
	return word
}

// skip takes the next token if it is the given word, and reports whether it did.
func (p *parser) skip(word string) bool { return p.peek() == word && p.nextToken() == word }

func (p *parser) expect(word string) {
	if found := p.nextToken(); found != word {
		p.fail("expected %q, but found %q", word, found)
	}
}

// newName reads a name that is not in use, so that no name can hide another.
func (p *parser) newName() string {
	name := p.nextToken()
	if !identifier.MatchString(name) {
		p.fail("expected a name, but found %q", name)
	}
	if p.isSort(name) || p.findSymbol(name) != nil || indexOf(p.scope, name) >= 0 {
		p.fail("%s is already declared", name)
	}
	return name
}

func indexOf(all []variable, name string) int {
	return slices.IndexFunc(all, func(v variable) bool { return v.name == name })
}

func (p *parser) findSymbol(name string) *symbol {
	if i := slices.IndexFunc(p.symbols, func(s *symbol) bool { return s.name == name }); i >= 0 {
		return p.symbols[i]
	}
	return nil
}

func (p *parser) isSort(name string) bool {
	return p.isOrdered(name) || slices.Contains(p.sorts, sort{name, false})
}

func (p *parser) isOrdered(name string) bool {
	return name == timeSort || slices.Contains(p.sorts, sort{name, true})
}

func (p *parser) declaration() {
	p.scope = nil
	switch keyword := p.nextToken(); keyword {
	case "ordered":
		p.expect("sort")
		p.sorts = append(p.sorts, sort{p.newName(), true})
	case "sort":
		p.sorts = append(p.sorts, sort{p.newName(), false})
	case "given", "state", "ghost", "define":
		s := &symbol{kind: keyword, name: p.newName(), params: p.parameters(), result: boolSort}
		if keyword == "define" {
			p.expect("=")
			s.body = p.exprOfSort(boolSort)
		} else if p.isSort(p.peek()) {
			s.result = p.nextToken()
		}
		p.symbols = append(p.symbols, s)
	case "assume":
		p.assumptions = append(p.assumptions, p.assumption())
	case "invariant", "theorem":
		p.invariants = append(p.invariants, p.claim())
	case "action":
		a := p.actionHeader()
		for !p.skip("}") {
			a.assignments = append(a.assignments, p.assignment())
		}
		p.actions = append(p.actions, a)
	case "lemma":
		a := p.actionHeader()
		p.expect("show")
		a.conclusion = p.exprOfSort(boolSort)
		p.expect("}")
		p.lemmas = append(p.lemmas, a)
	default:
		p.fail("expected a declaration, but found %q", keyword)
	}
}

func (p *parser) claim() claim {
	name := p.newName()
	p.expect(":")
	c := claim{name: name, formula: p.exprOfSort(boolSort)}
	for more := p.skip("using"); more; more = p.skip(",") {
		c.using = append(c.using, p.nextToken())
	}
	return c
}

func (p *parser) assumption() claim {
	c := p.claim()
	// An assumption about the state would be an invariant that nothing proves.
	if c.formula.uses((*symbol).mutable) {
		p.fail("an assumption can use only given symbols")
	}
	return c
}

func (p *parser) parameters() (all []variable) {
	if p.skip("(") {
		all = p.variables(")")
	}
	return all
}

// variables reads a list such as "a, b Ballot, s Slot" and the token that closes it. It adds the
// variables to the scope.
func (p *parser) variables(closing string) []variable {
	first := len(p.scope)
	for untyped := first; ; p.expect(",") {
		p.scope = append(p.scope, variable{name: p.newName()})
		if p.peek() == "," {
			continue
		}
		name := p.nextToken()
		if !p.isSort(name) {
			p.fail("expected a sort, but found %q", name)
		}
		for ; untyped < len(p.scope); untyped++ {
			p.scope[untyped].sort = name
		}
		if p.skip(closing) {
			return slices.Clone(p.scope[first:])
		}
	}
}

// actionHeader reads an action or a lemma up to the end of its requirements.
func (p *parser) actionHeader() *action {
	a := &action{name: p.newName(), params: p.parameters()}
	p.expect("{")
	for p.skip("require") {
		start := p.end
		formula := p.exprOfSort(boolSort)
		if formula.uses((*symbol).ghost) {
			p.fail("a requirement cannot read a ghost variable")
		}
		text := strings.Join(strings.Fields(p.text[start:p.end]), " ")
		a.requirements = append(a.requirements, claim{name: text, formula: formula})
	}
	return a
}

func (p *parser) assignment() (a assignment) {
	if p.skip("for") {
		a.bound = p.variables(":")
	}
	if p.skip("if") {
		a.condition = p.exprOfSort(boolSort)
		p.expect(":")
	}
	if a.target = p.operand(); a.target.symbol == nil || !a.target.symbol.mutable() {
		p.fail("only a state or ghost variable can be assigned")
	}
	p.expect(":=")
	a.value = p.exprOfSort(a.target.sort)
	p.scope = p.scope[:len(p.scope)-len(a.bound)]
	p.checkAssignment(a)
	return a
}

// checkAssignment refuses an assignment that would mean one thing to z3 and another in Go.
func (p *parser) checkAssignment(a assignment) {
	target, inputs := a.target.symbol, &expr{args: append([]*expr{a.value}, a.target.args...)}
	if a.condition != nil {
		inputs.args = append(inputs.args, a.condition)
	}
	if !target.ghost() && inputs.uses((*symbol).ghost) {
		p.fail("a state variable cannot depend on a ghost variable")
	}
	for _, v := range a.bound {
		isOther := func(arg *expr) bool { return arg.name != v.name }
		if len(slices.DeleteFunc(slices.Clone(a.target.args), isOther)) != 1 {
			p.fail("%s must be exactly one of the arguments of %s", v.name, target.name)
		}
		if inputs.uses(func(s *symbol) bool { return s == target }) {
			p.fail("a loop cannot read the variable that it assigns")
		}
	}
}
