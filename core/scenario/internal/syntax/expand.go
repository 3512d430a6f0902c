package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// Expand returns one concrete run of the `case` block with index c. run must be between 0 and
// RunsOf(c)-1. Statements without variables are shared between runs, so the caller must not modify
// the Scenario. Expand is safe for concurrent use. The error is of type Errors.
func (f *File) Expand(c, run int) (*Scenario, error) {
	r := &fileParser{file: f}
	e := &scenarioBuilder{file: f, addError: r.addError}
	e.substituter.bindings = f.runBindingsByCase[c][run]
	s := e.build(c, run)
	if len(r.errs) > 0 {
		return nil, r.sortedErrors()
	}
	return s, nil
}

// scenarioBuilder builds the Scenario for one run of a file.
type scenarioBuilder struct {
	file              *File
	vocabulary        *Vocabulary // if nil, protocol-specific names are not validated
	isFirstPass       bool        // set during Parse, which caches statements in their lines
	addError          func(*Error)
	warn              func(*Error) // if nil, warnings are dropped
	headerInvalid     bool         // a header line is invalid, so node names are not validated
	substituter       variableSubstituter
	linesParsed       int  // the number of lines whose variables were substituted
	listItemCount     int  // the number of words that lists have expanded to
	overListLimit     bool // listItemCount exceeds its limit, so parsing stops
	header            Header
	headerLines       []string // the text of the header lines
	manuallyScheduled bool     // the following steps are scheduled by hand
	caseIndex         int      // the index of the case
}

// build builds the given run of the `case` block with index c.
func (e *scenarioBuilder) build(c, run int) *Scenario {
	e.caseIndex = c
	s := &Scenario{Run: run, Values: e.substituter.bindings}
	if len(e.file.Cases) > 0 {
		s.Case = e.file.Cases[c].Name
		s.CaseTitle = e.expandCaseTitle(&e.file.Cases[c])
	}
	parts := e.file.sharedAndCaseBlocks(c)
	e.buildHeader(parts)
	s.headerLines, e.manuallyScheduled = e.headerLines, e.header.ByHand
	own := e.vocabulary.findProtocol(e.header.Protocol.Name)
	search := false
	for _, part := range parts {
		s.Body = append(s.Body, e.parseBody(part.Body, own, &search)...)
		if part == parts[0] {
			s.Common = len(s.Body)
		}
	}
	for _, part := range parts {
		for i := range part.Controls {
			s.Controls = append(s.Controls, e.parseControlBlock(&part.Controls[i], search))
		}
	}
	if e.header.Protocol.Name == "" && len(s.Body) > 0 && !e.headerInvalid {
		e.addError(&Error{Pos: s.Body[0].Source().Pos,
			Problem: "no protocol is declared above this line",
			Wanted:  "a line like `protocol paxos`"})
	}
	s.Header = e.header
	return s
}

// expandCaseTitle returns the title of a `case` block with its variables substituted.
func (e *scenarioBuilder) expandCaseTitle(c *Case) string {
	if c.Title == "" {
		return ""
	}
	words, err := e.substituter.expandWord(c.Title, true)
	if err != nil {
		err.Pos = c.Line.Pos
		e.addError(err)
		return c.Title
	}
	return words[0]
}

// buildHeader parses the setup lines, such as `protocol` and `servers`. A line in a `case` block
// overrides the same kind of line in the shared lines above the first block.
func (e *scenarioBuilder) buildHeader(parts []*Part) {
	e.header = defaultHeader()
	for _, part := range parts {
		// The `about` lines of one block accumulate, but those of a `case` block replace the shared
		// ones.
		before := e.header.About
		e.header.About = nil
		part.eachHeaderLine(e.parseHeaderLine)
		if e.header.About == nil {
			e.header.About = before
		}
	}
	e.setSeedFromLoopVariable()
	for _, role := range e.header.Roles {
		for _, n := range role.Nodes {
			if !e.header.Has(n) {
				e.header.Nodes = append(e.header.Nodes, n)
			}
		}
	}
	for i := range e.header.Links {
		l := &e.header.Links[i]
		for _, n := range slices.Concat(l.From, l.To) {
			e.validateNode(nameRef{refToNode, n, l.Pos})
		}
	}
	e.validateHeader()
}

// parseHeaderLine parses one header line into e.header.
func (e *scenarioBuilder) parseHeaderLine(l *Line) {
	p := e.newLineParser(l)
	if p == nil {
		e.headerInvalid = true
		return
	}
	p.parseHeaderLine(&e.header)
	e.headerLines = append(e.headerLines, joinWords(p.words))
	if p.err != nil {
		e.addError(p.err)
		e.headerInvalid = true
	}
}

// setSeedFromLoopVariable sets the seed to the value of an `each seed` line.
func (e *scenarioBuilder) setSeedFromLoopVariable() {
	for _, v := range e.substituter.bindings {
		if v.Name != "seed" {
			continue
		}
		// A seed has 64 bits, more than other numbers of the language.
		text := strings.Join(v.Words, " ")
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			e.addError(&Error{Pos: e.seedPos(), Problem: "`" + text + "` is not a valid seed",
				Wanted: "a whole number below 2^64"})
		}
		e.header.Seed = seed
	}
}

// seedPos returns the position of the `each seed` line.
func (e *scenarioBuilder) seedPos() Pos {
	for _, part := range e.file.sharedAndCaseBlocks(e.caseIndex) {
		for _, l := range part.Each {
			if slices.ContainsFunc(l.Words, func(w Word) bool { return w.Text == "seed" }) {
				return l.Pos
			}
		}
	}
	return Pos{1, 1}
}

// newLineParser substitutes the variables of l and returns a parser for the result. If substitution
// fails, it reports the error and returns nil.
func (e *scenarioBuilder) newLineParser(l *Line) *lineParser {
	e.linesParsed++
	words, err := e.substituter.expandLine(l)
	if err != nil {
		e.addError(err)
		return nil
	}
	return &lineParser{line: l, words: words, canonicalizeKeywords: e.isFirstPass,
		header: &e.header, warn: e.warn}
}

// parseControlBlock parses a `control` block, which repeats the scenario's steps with another
// protocol.
func (e *scenarioBuilder) parseControlBlock(c *Control, search bool) Variant {
	v := Variant{Origin: Origin{Pos: c.Line.Pos}}
	if p := e.newLineParser(&c.Line); p != nil {
		p.requireKeyword("control")
		v.Protocol = p.parseProtocol()
		v.Origin = p.sourceLocation()
		if p.err != nil {
			e.addError(p.err)
		} else {
			e.addErrorIfAny(ValidateProtocol(e.vocabulary, &v.Protocol))
			e.validateNodeCount(&v.Protocol)
		}
	}
	// search is a copy of the caller's variable, so an `explore` line in this `control` block does
	// not affect the next block.
	v.Body = e.parseBody(c.Body, e.vocabulary.findProtocol(v.Protocol.Name), &search)
	return v
}

// addErrorIfAny adds an error, unless it is nil.
func (e *scenarioBuilder) addErrorIfAny(err *Error) {
	if err != nil {
		e.addError(err)
	}
}

// parseBody parses lines into statements, and validates their names against the protocol's words.
// *search says whether an `explore` line came earlier; parseBody sets it when it parses one.
func (e *scenarioBuilder) parseBody(lines []Line, words *ProtocolWords, search *bool) []Statement {
	statements := make([]Statement, 0, len(lines))
	for i := range lines {
		if e.overListLimit {
			break
		}
		s, uses := e.parseStatement(&lines[i])
		if s == nil {
			continue
		}
		for _, u := range uses {
			e.validateNameRef(u, words)
		}
		e.validateStatement(s, search)
		statements = append(statements, s)
	}
	return statements
}

// parseStatement parses one line, and returns the statement and the names that still need
// validation. It returns nil after an error.
func (e *scenarioBuilder) parseStatement(l *Line) (Statement, []nameRef) {
	if l.cachedStatement != nil {
		return l.cachedStatement, e.countListItems(l, l.nameRefs, l.listItemCount)
	}
	p := e.newLineParser(l)
	if p == nil {
		return nil, nil
	}
	s := p.parseStatement(l)
	if p.err != nil {
		e.addError(p.err)
		return nil, nil
	}
	// Cache the result only during Parse. Afterwards, several goroutines may expand the file at
	// once.
	if e.isFirstPass && l.hasNoVariables() {
		l.cachedStatement, l.nameRefs, l.listItemCount = s, p.nameRefs, p.listItemCount
		e.file.listItemCount += p.listItemCount
	}
	return s, e.countListItems(l, p.nameRefs, p.listItemCount)
}

// countListItems adds cost, the number of words in a line's lists, to the total and reports an
// error if that exceeds the limit. It returns uses unchanged.
func (e *scenarioBuilder) countListItems(l *Line, uses []nameRef, cost int) []nameRef {
	e.listItemCount += cost
	if e.listItemCount > maxTotalListItems || e.file.listItemCount > maxTotalListItems {
		e.overListLimit = true
		e.addError(&Error{Pos: l.Pos, Problem: "the lists are too long",
			Wanted: "at most " + strconv.Itoa(maxTotalListItems) +
				" words in the lists of all lines"})
	}
	return uses
}

// parseStatement parses a line of a body.
func (p *lineParser) parseStatement(l *Line) Statement {
	switch l.kind {
	case lineKindExpect:
		x := p.parseExpect()
		x.Here, x.Origin = l.hasLaterStep, p.sourceLocation()
		return x
	case lineKindMeasure:
		m := p.parseMeasureStatement()
		m.Origin = p.sourceLocation()
		return m
	case lineKindExplore:
		x := p.parseExplore()
		x.Origin = p.sourceLocation()
		return x
	}
	s := p.parseStep()
	s.Origin = p.sourceLocation()
	return s
}

// sourceLocation returns the position and text of the parsed line.
func (p *lineParser) sourceLocation() Origin {
	return Origin{Pos: p.line.Pos, Text: joinWords(p.words), Raw: p.line.Text()}
}

// joinWords joins words with spaces.
func joinWords(words []substitutedWord) string {
	var b strings.Builder
	for i, w := range words {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(w.text)
	}
	return b.String()
}
