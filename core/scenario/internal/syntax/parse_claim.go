package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// parseExpect parses an `expect` line.
func (p *lineParser) parseExpect() *Expect {
	x := &Expect{}
	if p.take("at") {
		x.HasAt, x.At = true, p.time()
	}
	p.require("expect")
	for p.err == nil {
		if p.take("in") {
			x.Runs = p.parseRuns()
		} else if p.take("by") {
			x.HasBy, x.By = true, p.time()
		} else {
			break
		}
	}
	if p.err == nil {
		x.Claim = p.claim()
	}
	p.requireEnd("the end of the line")
	return x
}

// parseRuns parses `2 runs`, `at least 990 runs`, `some run` or `no run`.
func (p *lineParser) parseRuns() Runs {
	var r Runs
	switch {
	case p.take("some"):
		r.Kind = SomeRun
	case p.take("no"):
		r.Kind = NoRun
	case p.take("at"):
		p.require("least")
		r = Runs{AtLeastRuns, p.smallInt("a number of runs")}
	default:
		r = Runs{ExactRuns,
			p.smallInt("a number of runs,  `at least N runs`, `some run` or `no run`")}
	}
	if p.oneOf([]string{"runs", "run"}) == "" {
		p.unexpected("`runs`", []string{"runs"})
	}
	return r
}

// claim parses the assertion of an `expect` line.
func (p *lineParser) claim() Claim {
	not := p.take("not")
	switch {
	case p.atReachKeyword():
		return p.parseReachable(not)
	// This case must precede the next one, which would parse `S1.n = 1 before quiet` as a
	// comparison with three values.
	case p.contains("before"):
		return p.conditions(not)
	case strings.Contains(p.word(), ".") && !isListWord(p.word()):
		return p.rows(not)
	// This case must precede the checks, so that `not agree` produces a helpful error instead of
	// being parsed as `agree`.
	case not:
		return p.conditions(true)
	case p.take("breaks"):
		return p.parseCheck(true)
	case findFold(checkWords, p.word()) != "" && !p.isNode(p.word()):
		return p.parseCheck(false)
	case p.take("nothing"):
		p.require("chosen")
		return &Holds{Condition: Condition{Pos: p.lastPos(), Kind: NothingChosen}}
	case p.take("leader"):
		if p.take("nobody") {
			return &LeadersAre{}
		}
		return &LeadersAre{Nodes: p.nonEmptyNodes()}
	case findFold(metricWords, p.word()) != "":
		return p.parseMetricClaim()
	case p.nextIs("chosen") || p.nextIs("quiet"):
		return &Holds{Condition: p.condition()}
	}
	return p.parseOtherClaim()
}

// parseOtherClaim parses the remaining kinds of claims: comparisons of final states, results of a
// search, and claims about one node.
func (p *lineParser) parseOtherClaim() Claim {
	switch p.oneOf([]string{"same-state", "different-state", "same-chosen", "safe", "violation"}) {
	case "same-state":
		return p.sameState(false)
	case "different-state":
		return p.sameState(true)
	case "same-chosen":
		p.require("with")
		return &SameChosen{Case: p.caseName()}
	case "safe":
		safe := &Safe{}
		for findFold(checkWords, p.word()) != "" {
			safe.Checks = append(safe.Checks, p.requireOneOf(checkWords))
		}
		return safe
	case "violation":
		return &Violation{Check: p.requireOneOf(checkWords)}
	}
	if what := p.oneOf(searchCounts); what != "" {
		return &Count{What: what, N: p.count("a number")}
	}
	if which := p.oneOf([]string{"every", "some"}); which != "" {
		return p.parseEndClaim(which == "every")
	}
	if isName(p.word()) && !isReserved(p.word()) && p.peek(1) != "" {
		return p.nodeClaim()
	}
	p.unexpected("a property, a condition, a state variable, a metric or another expectation",
		slices.Concat(checkWords, claimWords, metricWords, searchCounts, reachWords))
	return nil
}

// contains reports whether the keyword occurs anywhere in the rest of the line.
func (p *lineParser) contains(word string) bool {
	for _, w := range p.words[min(p.i, len(p.words)):] {
		if strings.EqualFold(w.text, word) {
			return true
		}
	}
	return false
}

// conditions parses `CONDITION`, or `CONDITION before CONDITION`.
func (p *lineParser) conditions(not bool) Claim {
	if not && (p.nextIs("breaks") || findFold(checkWords, p.word()) != "" && p.peek(1) == "") {
		p.fail("`not` applies to conditions, not to properties",
			"`breaks PROPERTY`, or `in no run …`")
		return nil
	}
	first := p.claimedCondition()
	if !p.take("before") {
		return &Holds{Not: not, Condition: first}
	}
	return &Before{Not: not, First: first, Second: p.claimedCondition()}
}

// claimedCondition parses the condition of an `expect` line. Unlike other conditions, it may be
// `nothing chosen` or contain `has`, as in `S1 has executed m1`.
func (p *lineParser) claimedCondition() Condition {
	if p.nextIs("nothing") {
		p.take("nothing")
		p.require("chosen")
		return Condition{Pos: p.lastPos(), Kind: NothingChosen}
	}
	if !strings.EqualFold(p.peek(1), "has") {
		return p.condition()
	}
	c := Condition{Pos: p.pos(), Node: p.node()}
	p.parseHas(&c)
	return c
}

// parseHas parses `has executed m1` or `has heard m1`.
func (p *lineParser) parseHas(c *Condition) {
	p.require("has")
	if !p.nextIs("executed") && !p.nextIs("heard") {
		p.unexpected("`executed` or `heard`", []string{"executed", "heard"})
		return
	}
	p.parseNodeCondition(c)
}

// nodeClaim parses a claim about one node.
func (p *lineParser) nodeClaim() Claim {
	claims := slices.Concat(nodeClaims, stateWords)
	switch verb := findFold(claims, p.peek(1)); verb {
	case "executed":
		c := &ExecutedIs{Node: p.node()}
		p.take("executed")
		c.Commands = p.history()
		return c
	case "heard":
		return p.parseHeard()
	case "":
		begins := slices.Concat(checkWords, claimWords, metricWords, searchCounts, reachWords)
		known := p.isNode(p.word()) || Nearest(p.peek(1), claims) != ""
		if !known && Nearest(p.word(), begins) != "" {
			p.unexpected("an expectation", begins)
			return nil
		}
		p.i++
		p.unexpected("what the node did: "+QuoteAll(claims), claims)
		return nil
	}
	return &Holds{Condition: p.claimedCondition()}
}

// history parses `nothing`, or a list of at least one command.
func (p *lineParser) history() []string {
	if p.take("nothing") {
		return nil
	}
	if p.done() && !p.hasEmptyVariable() {
		p.unexpected("commands in order, or `nothing`", nil)
	}
	return p.values()
}

// parseHeard parses `C2 heard m2, m1 m2`. Each reply lists the commands executed so far, and commas
// separate the replies.
func (p *lineParser) parseHeard() Claim {
	c := &HeardIs{Node: p.node()}
	p.take("heard")
	if p.take("nothing") {
		return c
	}
	var state []string
	for p.err == nil {
		word, ends := p.parseReplyCommand()
		words, ok := expandList(word)
		p.listWords += len(words)
		if !ok || word == "" || p.listWords > maxListWords {
			p.failAt(p.lastPos(), "invalid state",
				"commands, with commas between states, at most "+strconv.Itoa(maxListWords)+
					" words")
		}
		state = append(state, words...)
		if ends || p.done() {
			c.States = append(c.States, state)
			state = nil
		}
		if p.done() && !ends {
			break
		}
	}
	return c
}

// parseReplyCommand parses one command in a `heard` claim. ends reports whether a comma follows it,
// which ends the list of commands for one reply.
func (p *lineParser) parseReplyCommand() (word string, ends bool) {
	const wanted = "the commands of a state, or `nothing`"
	if word, ends = strings.CutSuffix(p.word(), ","); ends {
		p.i++
		return stripSpaces(word), true
	}
	return p.value(wanted), false
}

// rows parses `S1.n_h = 11` or `*.n_a = 11 11 _`.
func (p *lineParser) rows(not bool) Claim {
	every := strings.HasPrefix(p.word(), "*")
	node, row := p.row(true)
	c := &RowsAre{Not: not, Every: every, Node: node, Row: row, Op: p.op()}
	c.Values = append(c.Values, p.value("a value"))
	for p.err == nil && !p.done() {
		c.Values = append(c.Values, p.value("a value"))
	}
	return c
}

// parseCheck parses the name of a check, an optional number, and an optional `for NODES`.
func (p *lineParser) parseCheck(breaks bool) Claim {
	c := &CheckIs{Check: p.requireOneOf(checkWords), Breaks: breaks}
	if _, isCount := parseCount(p.word()); isCount && slices.Contains(countedChecks, c.Check) {
		c.HasN, c.N = true, p.smallInt("a number")
	}
	if p.take("for") {
		c.For = p.nonEmptyNodes()
	}
	return c
}

func (p *lineParser) sameState(different bool) Claim {
	c := &SameState{Different: different, Nodes: p.nonEmptyNodes()}
	if p.take("with") {
		c.Case = p.caseName()
	} else if p.err == nil && len(c.Nodes) < 2 && !p.hasEmptyVariable() {
		p.unexpected("another node, or `with case NAME`", []string{"with"})
	}
	return c
}

// caseName parses `case NAME`.
func (p *lineParser) caseName() string {
	p.require("case")
	w := p.next("the name of a case")
	if p.err == nil {
		p.addUse(useCase, w)
	}
	return w
}

func (p *lineParser) parseEndClaim(every bool) Claim {
	p.require("end")
	c := &Ends{Every: every, Not: p.take("not")}
	c.Condition = p.claimedCondition()
	return c
}

// parseMetricClaim parses a comparison of a metric with a number or a time.
func (p *lineParser) parseMetricClaim() Claim {
	c := &FigureIs{Figure: p.parseMetric(), Op: p.op()}
	if c.Figure.Name == "latency" {
		c.N = int64(p.time())
	} else {
		c.N = int64(p.count("a number"))
	}
	return c
}

// parseMetric parses the name of a metric, and the message or command that it applies to.
func (p *lineParser) parseMetric() Figure {
	f := Figure{Name: p.requireOneOf(metricWords)}
	switch {
	case f.Name == "latency":
		f.Command = p.value("the command whose latency to measure")
	case slices.Contains(messageMetrics, f.Name) && !p.done() && !isOperator(p.word()):
		f.HasMessage, f.Message = true, p.selector()
	}
	return f
}

// parseMeasure parses a `measure` line.
func (p *lineParser) parseMeasure() *Measure {
	p.require("measure")
	m := &Measure{Figure: p.parseMetric()}
	p.requireEnd("the end of the line")
	return m
}
