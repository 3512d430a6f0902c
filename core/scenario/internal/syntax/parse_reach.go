package syntax

import "strings"

// atReachKeyword reports whether the next word is the keyword `reachable` or `unreachable`, and not
// a node with that name.
func (p *lineParser) atReachKeyword() bool {
	return findFold(reachWords, p.word()) != "" && !p.isNode(p.word())
}

// parseReachable parses `reachable CONDITION and CONDITION…` or its negation, `unreachable …`.
func (p *lineParser) parseReachable(not bool) Claim {
	c := &Reachable{Not: not != (p.requireOneOf(reachWords) == "unreachable")}
	for {
		c.Parts = append(c.Parts, p.parseReachPart())
		if !p.take("and") {
			break
		}
	}
	if p.err == nil && !p.done() {
		p.unexpected("`and`, or the end of the line", []string{"and"})
	}
	return c
}

// parseReachPart parses `[not] CONDITION`.
func (p *lineParser) parseReachPart() Asked {
	from := p.i
	x := Asked{Not: p.take("not")}
	x.Condition = p.claimedCondition()
	if p.err != nil {
		return x
	}
	var words []string
	for i, w := range p.words[from:p.i] {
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
