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
	text         string
	tokens       [][]int // the start and end of each remaining token
	prevTokenEnd int     // the end of the previous token
	scope        []variable
}

var (
	tokenPattern      = regexp.MustCompile(`[A-Za-z]\w*|[:=!<]=|\S`)
	identifierPattern = regexp.MustCompile(`^[A-Za-z]\w*$`)
	commentPattern    = regexp.MustCompile(`#.*`)
)

// A syntaxError is the panic with which the parser gives up.
type syntaxError struct{ error }

func parseModel(text string) (m *model, err error) {
	defer func() {
		switch failure := recover().(type) {
		case nil:
		case syntaxError:
			err = failure.error
		default:
			panic(failure)
		}
	}()
	p := &parser{text: commentPattern.ReplaceAllString(text, "")}
	p.tokens = tokenPattern.FindAllStringIndex(p.text, -1)
	for len(p.tokens) > 0 {
		p.parseDeclaration()
	}
	for _, c := range p.invariants {
		if len(formulasNamed(p.invariants, c.assumedInvariants...)) != len(c.assumedInvariants) {
			return nil, fmt.Errorf("%s uses an invariant that is not declared", c.name)
		}
	}
	return &p.model, nil
}

func (p *parser) lineNumber() int { return 1 + strings.Count(p.text[:p.prevTokenEnd], "\n") }

func (p *parser) fail(format string, args ...any) {
	panic(syntaxError{fmt.Errorf("line %d: %s", p.lineNumber(), fmt.Sprintf(format, args...))})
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
	p.prevTokenEnd = p.tokens[0][1]
	p.tokens = p.tokens[1:]
	return word
}

// acceptToken takes the next token if it is the given word, and reports whether it did.
func (p *parser) acceptToken(word string) bool { return p.peek() == word && p.nextToken() == word }

func (p *parser) expect(word string) {
	if found := p.nextToken(); found != word {
		p.fail("expected %q, but found %q", word, found)
	}
}

// parseUndeclaredName reads a name that is not in use, so that no name can hide another.
func (p *parser) parseUndeclaredName() string {
	name := p.nextToken()
	if !identifierPattern.MatchString(name) {
		p.fail("expected a name, but found %q", name)
	}
	if p.isSort(name) || p.findSymbol(name) != nil || variableIndex(p.scope, name) >= 0 {
		p.fail("%s is already declared", name)
	}
	return name
}

func variableIndex(all []variable, name string) int {
	return slices.IndexFunc(all, func(v variable) bool { return v.name == name })
}

func (p *parser) findSymbol(name string) *symbol {
	if i := slices.IndexFunc(p.symbols, func(s *symbol) bool { return s.name == name }); i >= 0 {
		return p.symbols[i]
	}
	return nil
}

func (p *parser) isSort(name string) bool {
	return p.isOrderedSort(name) || slices.Contains(p.sorts, smtSort{name, false})
}

func (p *parser) isOrderedSort(name string) bool {
	return name == timeSort || slices.Contains(p.sorts, smtSort{name, true})
}

func (p *parser) parseDeclaration() {
	p.scope = nil
	switch keyword := p.nextToken(); keyword {
	case "ordered":
		p.expect("sort")
		p.sorts = append(p.sorts, smtSort{p.parseUndeclaredName(), true})
	case "sort":
		p.sorts = append(p.sorts, smtSort{p.parseUndeclaredName(), false})
	case "given", "state", "ghost", "define":
		s := &symbol{
			kind:       keyword,
			name:       p.parseUndeclaredName(),
			params:     p.parseParameters(),
			resultSort: boolSort,
		}

		if keyword == "define" {
			p.expect("=")
			s.definition = p.parseExprOfSort(boolSort)
		} else if p.isSort(p.peek()) {
			s.resultSort = p.nextToken()
		}
		p.symbols = append(p.symbols, s)
	case "assume":
		p.assumptions = append(p.assumptions, p.parseAssumption())
	case "invariant", "theorem":
		p.invariants = append(p.invariants, p.parseNamedFormula())
	case "action":
		a := p.parseActionHeader()
		for !p.acceptToken("}") {
			a.assignments = append(a.assignments, p.parseAssignment())
		}
		p.actions = append(p.actions, a)
	case "lemma":
		a := p.parseActionHeader()
		p.expect("show")
		a.lemmaConclusion = p.parseExprOfSort(boolSort)
		p.expect("}")
		p.lemmas = append(p.lemmas, a)
	default:
		p.fail("expected a declaration, but found %q", keyword)
	}
}

func (p *parser) parseNamedFormula() namedFormula {
	name := p.parseUndeclaredName()
	p.expect(":")
	c := namedFormula{name: name, formula: p.parseExprOfSort(boolSort)}
	for more := p.acceptToken("using"); more; more = p.acceptToken(",") {
		c.assumedInvariants = append(c.assumedInvariants, p.nextToken())
	}
	return c
}

func (p *parser) parseAssumption() namedFormula {
	c := p.parseNamedFormula()
	// An assumption about the state would be an invariant that nothing proves.
	if c.formula.usesSymbol((*symbol).isMutable) {
		p.fail("an assumption can use only given symbols")
	}
	return c
}

func (p *parser) parseParameters() (all []variable) {
	if p.acceptToken("(") {
		all = p.parseVariables(")")
	}
	return all
}

// parseVariables reads a list such as "a, b Ballot, s Slot" and the token that closes it. It adds
// the variables to the scope.
func (p *parser) parseVariables(closing string) []variable {
	first := len(p.scope)
	for untyped := first; ; p.expect(",") {
		p.scope = append(p.scope, variable{name: p.parseUndeclaredName()})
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
		if p.acceptToken(closing) {
			return slices.Clone(p.scope[first:])
		}
	}
}

// parseActionHeader reads an action or a lemma up to the end of its requirements.
func (p *parser) parseActionHeader() *modelAction {
	a := &modelAction{name: p.parseUndeclaredName(), params: p.parseParameters()}
	p.expect("{")
	for p.acceptToken("require") {
		start := p.prevTokenEnd
		formula := p.parseExprOfSort(boolSort)
		if formula.usesSymbol((*symbol).isGhost) {
			p.fail("a requirement cannot read a ghost variable")
		}
		text := strings.Join(strings.Fields(p.text[start:p.prevTokenEnd]), " ")
		a.requirements = append(a.requirements, namedFormula{name: text, formula: formula})
	}
	return a
}

func (p *parser) parseAssignment() (a assignment) {
	if p.acceptToken("for") {
		a.boundVars = p.parseVariables(":")
	}
	if p.acceptToken("if") {
		a.condition = p.parseExprOfSort(boolSort)
		p.expect(":")
	}
	a.target = p.parseOperand()
	if a.target.symbol == nil || !a.target.symbol.isMutable() {
		p.fail("only a state or ghost variable can be assigned")
	}
	p.expect(":=")
	a.value = p.parseExprOfSort(a.target.sort)
	p.scope = p.scope[:len(p.scope)-len(a.boundVars)]
	p.checkAssignment(a)
	return a
}

// checkAssignment refuses an assignment that would mean one thing to z3 and another in Go.
func (p *parser) checkAssignment(a assignment) {
	target := a.target.symbol
	inputs := &expr{args: append([]*expr{a.value}, a.target.args...)}
	if a.condition != nil {
		inputs.args = append(inputs.args, a.condition)
	}
	if !target.isGhost() && inputs.usesSymbol((*symbol).isGhost) {
		p.fail("a state variable cannot depend on a ghost variable")
	}
	for _, v := range a.boundVars {
		isOther := func(arg *expr) bool { return arg.varName != v.name }
		if len(slices.DeleteFunc(slices.Clone(a.target.args), isOther)) != 1 {
			p.fail("%s must be exactly one of the arguments of %s", v.name, target.name)
		}
		if inputs.usesSymbol(func(s *symbol) bool { return s == target }) {
			p.fail("a loop cannot read the variable that it assigns")
		}
	}
}
