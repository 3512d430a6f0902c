package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// parseExpect parses an `expect` line.
func (p *lineParser) parseExpect() *Expect {
	x := &Expect{}
	if p.consume("at") {
		x.HasAt = true
		x.At = p.parseTime()
	}
	p.requireKeyword("expect")
	for p.err == nil {
		if p.consume("in") {
			x.Runs = p.parseHowManyRuns()
		} else if p.consume("by") {
			x.HasBy = true
			x.By = p.parseTime()
		} else {
			break
		}
	}
	if p.err == nil {
		x.Claim = p.parseClaim()
	}
	p.requireEnd("the end of the line")
	return x
}

// parseHowManyRuns parses `2 runs`, `at least 990 runs`, `some run` or `no run`.
func (p *lineParser) parseHowManyRuns() Runs {
	var r Runs
	switch {
	case p.consume("some"):
		r.Kind = SomeRun
	case p.consume("no"):
		r.Kind = NoRun
	case p.consume("at"):
		p.requireKeyword("least")
		r = Runs{AtLeastRuns, p.parseSmallInt("a number of runs")}
	default:
		r = Runs{
			ExactRuns,
			p.parseSmallInt("a number of runs, `at least N runs`, `some run` or `no run`"),
		}
	}
	if p.consumeOneOf([]string{"runs", "run"}) == "" {
		p.failUnexpected("`runs`", []string{"runs"})
	}
	return r
}

// parseClaim parses the assertion of an `expect` line.
func (p *lineParser) parseClaim() Claim {
	not := p.consume("not")
	switch {
	case p.atReachabilityKeyword():
		return p.parseReachable(not)
	// This case must precede the next one, which would parse `S1.n = 1 before quiet` as a
	// comparison with three values.
	case p.hasKeywordAhead("before"):
		return p.parseConditionClaim(not)
	case strings.Contains(p.peekWord(), ".") && !isNameOrRange(p.peekWord()):
		return p.parseStateVarClaim(not)
	// This case must precede the checks, so that `not agree` produces a helpful error instead of
	// being parsed as `agree`.
	case not:
		return p.parseConditionClaim(true)
	case p.consume("breaks"):
		return p.parsePropertyClaim(true)
	case findIgnoringCase(propertyNames, p.peekWord()) != "" && !p.isDeclaredNodeName(p.peekWord()):
		return p.parsePropertyClaim(false)
	case p.consume("nothing"):
		p.requireKeyword("chosen")
		return &Holds{Condition: Condition{Pos: p.lastPos(), Kind: NothingChosen}}
	case p.consume("leader"):
		if p.consume("nobody") {
			return &LeadersAre{}
		}
		return &LeadersAre{Nodes: p.requireNodes()}
	case findIgnoringCase(metricNames, p.peekWord()) != "":
		return p.parseMetricClaim()
	case p.nextIs("chosen") || p.nextIs("quiet"):
		return &Holds{Condition: p.parseCondition()}
	}

	return p.parseRemainingClaimKinds()
}

// parseRemainingClaimKinds parses the remaining kinds of claims: comparisons of final states,
// results of a search, and claims about one node.
func (p *lineParser) parseRemainingClaimKinds() Claim {
	switch p.consumeOneOf([]string{
		"same-state", "different-state", "same-chosen",
		"safe", "violation",
	}) {
	case "same-state":
		return p.parseSameStateClaim(false)
	case "different-state":
		return p.parseSameStateClaim(true)
	case "same-chosen":
		p.requireKeyword("with")
		return &SameChosen{Case: p.parseCaseName()}
	case "safe":
		safe := &Safe{}
		for findIgnoringCase(propertyNames, p.peekWord()) != "" {
			safe.Checks = append(safe.Checks, p.requireOneOf(propertyNames))
		}
		return safe
	case "violation":
		return &Violation{Check: p.requireOneOf(propertyNames)}
	}

	if what := p.consumeOneOf(searchStatisticNames); what != "" {
		return &Count{What: what, N: p.parseUint("a number")}
	}
	if which := p.consumeOneOf([]string{"every", "some"}); which != "" {
		return p.parseEndStateClaim(which == "every")
	}
	if isValidName(p.peekWord()) && !isReserved(p.peekWord()) && p.peekAhead(1) != "" {
		return p.parseClaimAboutNode()
	}

	p.failUnexpected("a property, a condition, a state variable, a metric or another expectation",
		slices.Concat(propertyNames, claimKeywords, metricNames, searchStatisticNames,
			reachabilityKeywords))
	return nil
}

// hasKeywordAhead reports whether the keyword occurs anywhere in the rest of the line.
func (p *lineParser) hasKeywordAhead(word string) bool {
	for _, w := range p.words[min(p.cursor, len(p.words)):] {
		if strings.EqualFold(w.text, word) {
			return true
		}
	}
	return false
}

// parseConditionClaim parses `CONDITION`, or `CONDITION before CONDITION`.
func (p *lineParser) parseConditionClaim(not bool) Claim {
	if not && (p.nextIs("breaks") ||
		(findIgnoringCase(propertyNames, p.peekWord()) != "" && p.peekAhead(1) == "")) {
		p.fail("`not` applies to conditions, not to properties",
			"`breaks PROPERTY`, or `in no run …`")
		return nil
	}
	first := p.parseClaimCondition()
	if !p.consume("before") {
		return &Holds{Not: not, Condition: first}
	}
	return &Before{Not: not, First: first, Second: p.parseClaimCondition()}
}

// parseClaimCondition parses the condition of an `expect` line. Unlike other conditions, it may
// be `nothing chosen` or contain `has`, as in `S1 has executed m1`.
func (p *lineParser) parseClaimCondition() Condition {
	if p.nextIs("nothing") {
		p.consume("nothing")
		p.requireKeyword("chosen")
		return Condition{Pos: p.lastPos(), Kind: NothingChosen}
	}
	if !strings.EqualFold(p.peekAhead(1), "has") {
		return p.parseCondition()
	}
	c := Condition{Pos: p.pos(), Node: p.parseNode()}
	p.parseHasCondition(&c)
	return c
}

// parseHasCondition parses `has executed m1` or `has heard m1`.
func (p *lineParser) parseHasCondition(c *Condition) {
	p.requireKeyword("has")
	if !p.nextIs("executed") && !p.nextIs("heard") {
		p.failUnexpected("`executed` or `heard`", []string{"executed", "heard"})
		return
	}
	p.parseNodeCondition(c)
}

// parseClaimAboutNode parses a claim about one node.
func (p *lineParser) parseClaimAboutNode() Claim {
	claims := slices.Concat(nodeClaimVerbs, nodeStateKeywords)
	switch verb := findIgnoringCase(claims, p.peekAhead(1)); verb {
	case "executed":
		c := &ExecutedIs{Node: p.parseNode()}
		p.consume("executed")
		c.Commands = p.parseCommandHistory()
		return c
	case "heard":
		return p.parseRepliesClaim()
	case "":
		begins := slices.Concat(propertyNames, claimKeywords, metricNames, searchStatisticNames,
			reachabilityKeywords)
		known := p.isDeclaredNodeName(p.peekWord()) || Nearest(p.peekAhead(1), claims) != ""
		if !known && Nearest(p.peekWord(), begins) != "" {
			p.failUnexpected("an expectation", begins)
			return nil
		}
		p.cursor++
		p.failUnexpected("what the node did: "+QuoteAll(claims), claims)
		return nil
	}
	return &Holds{Condition: p.parseClaimCondition()}
}

// parseCommandHistory parses `nothing`, or a list of at least one command.
func (p *lineParser) parseCommandHistory() []string {
	if p.consume("nothing") {
		return nil
	}
	if p.atEnd() && !p.hasEmptyExpansion() {
		p.failUnexpected("commands in order, or `nothing`", nil)
	}
	return p.parseValues()
}

// parseRepliesClaim parses `C2 heard m2, m1 m2`. Each reply lists the commands executed so far, and
// commas separate the replies.
func (p *lineParser) parseRepliesClaim() Claim {
	c := &HeardIs{Node: p.parseNode()}
	p.consume("heard")
	if p.consume("nothing") {
		return c
	}

	var state []string
	for p.err == nil {
		word, ends := p.parseCommandListedInReply()
		words, ok := expandRange(word)
		p.listItemCount += len(words)
		if !ok || word == "" || p.listItemCount > maxListItems {
			p.failAt(p.lastPos(), "invalid state",
				"commands, with commas between states, at most "+strconv.Itoa(maxListItems)+
					" words")
		}

		state = append(state, words...)
		if ends || p.atEnd() {
			c.States = append(c.States, state)
			state = nil
		}
		if p.atEnd() && !ends {
			break
		}
	}

	return c
}

// parseCommandListedInReply parses one command in a `heard` claim. ends reports whether a comma
// follows it, which ends the list of commands for one reply.
func (p *lineParser) parseCommandListedInReply() (word string, ends bool) {
	const wanted = "the commands of a state, or `nothing`"
	word, ends = strings.CutSuffix(p.peekWord(), ",")
	if ends {
		p.cursor++
		return stripSpaces(word), true
	}
	return p.parseValue(wanted), false
}

// parseStateVarClaim parses `S1.n_h = 11` or `*.n_a = 11 11 _`.
func (p *lineParser) parseStateVarClaim(not bool) Claim {
	every := strings.HasPrefix(p.peekWord(), "*")
	node, row := p.parseStateVar(true)
	c := &RowsAre{Not: not, Every: every, Node: node, Row: row, Op: p.parseOperator()}
	c.Values = append(c.Values, p.parseValue("a value"))
	for p.err == nil && !p.atEnd() {
		c.Values = append(c.Values, p.parseValue("a value"))
	}
	return c
}

// parsePropertyClaim parses the name of a check, an optional number, and an optional `for NODES`.
func (p *lineParser) parsePropertyClaim(breaks bool) Claim {
	c := &CheckIs{Check: p.requireOneOf(propertyNames), Breaks: breaks}
	_, isCount := parseCount(p.peekWord())
	if isCount && slices.Contains(propertiesWithNumericArg, c.Check) {
		c.HasN = true
		c.N = p.parseSmallInt("a number")
	}
	if p.consume("for") {
		c.For = p.requireNodes()
	}
	return c
}

func (p *lineParser) parseSameStateClaim(different bool) Claim {
	c := &SameState{Different: different, Nodes: p.requireNodes()}
	if p.consume("with") {
		c.Case = p.parseCaseName()
	} else if p.err == nil && len(c.Nodes) < 2 && !p.hasEmptyExpansion() {
		p.failUnexpected("another node, or `with case NAME`", []string{"with"})
	}
	return c
}

// parseCaseName parses `case NAME`.
func (p *lineParser) parseCaseName() string {
	p.requireKeyword("case")
	w := p.next("the name of a case")
	if p.err == nil {
		p.addNameRef(refToCase, w)
	}
	return w
}

func (p *lineParser) parseEndStateClaim(every bool) Claim {
	p.requireKeyword("end")
	c := &Ends{Every: every, Not: p.consume("not")}
	c.Condition = p.parseClaimCondition()
	return c
}

// parseMetricClaim parses a comparison of a metric with a number or a time.
func (p *lineParser) parseMetricClaim() Claim {
	c := &FigureIs{Figure: p.parseMetric(), Op: p.parseOperator()}
	if c.Figure.Name == "latency" {
		c.N = int64(p.parseTime())
	} else {
		c.N = int64(p.parseUint("a number"))
	}
	return c
}

// parseMetric parses the name of a metric, and the message or command that it applies to.
func (p *lineParser) parseMetric() Figure {
	f := Figure{Name: p.requireOneOf(metricNames)}
	switch {
	case f.Name == "latency":
		f.Command = p.parseValue("the command whose latency to measure")
	case slices.Contains(messageMetricNames, f.Name) && !p.atEnd() && !isOperator(p.peekWord()):
		f.HasMessage = true
		f.Message = p.parseMessageSelector()
	}
	return f
}

// parseMeasureStatement parses a `measure` line.
func (p *lineParser) parseMeasureStatement() *Measure {
	p.requireKeyword("measure")
	m := &Measure{Figure: p.parseMetric()}
	p.requireEnd("the end of the line")
	return m
}
