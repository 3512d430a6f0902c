package syntax

import "strings"

// atReachabilityKeyword reports whether the next word is the keyword `reachable` or `unreachable`,
// and not a node with that name.
func (p *lineParser) atReachabilityKeyword() bool {
	return findIgnoringCase(reachabilityKeywords, p.peekWord()) != "" &&
		!p.isDeclaredNodeName(p.peekWord())
}

// parseReachable parses `reachable CONDITION and CONDITION…` or its negation, `unreachable …`.
// Below `explore votes`, the claim has no conditions.
func (p *lineParser) parseReachable(not bool) Claim {
	c := &Reachable{Not: not != (p.requireOneOf(reachabilityKeywords) == "unreachable")}
	if p.atEnd() {
		return c
	}
	for {
		c.Parts = append(c.Parts, p.parseReachableCondition())
		if !p.consume("and") {
			break
		}
	}
	if p.err == nil && !p.atEnd() {
		p.failUnexpected("`and`, or the end of the line", []string{"and"})
	}
	return c
}

// parseReachableCondition parses `[not] CONDITION`.
func (p *lineParser) parseReachableCondition() Asked {
	from := p.cursor
	x := Asked{Not: p.consume("not")}
	x.Condition = p.parseClaimCondition()
	if p.err != nil {
		return x
	}
	var words []string
	for i, w := range p.words[from:p.cursor] {
		// Insert `has`, because `expect S1 executed m1` would claim that S1 executed nothing else.
		if c := &x.Condition; i == 1 && !x.Not && (c.Kind == Executed || c.Kind == Heard) &&
			!strings.EqualFold(w.text, "has") {
			words = append(words, "has")
		}
		words = append(words, w.text)
	}
	x.Text = strings.Join(words, " ")
	return x
}
