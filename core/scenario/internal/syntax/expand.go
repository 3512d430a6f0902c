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
	r := &reader{file: f}
	e := &expander{file: f, addError: r.addError}
	e.values.values = f.families[c][run]
	s := e.scenario(c, run)
	if len(r.errs) > 0 {
		return nil, r.sortedErrors()
	}
	return s, nil
}

// expander builds the Scenario for one run of a file.
type expander struct {
	file          *File
	words         *Vocabulary // if nil, protocol-specific names are not validated
	parsing       bool        // set during Parse, when parsed statements are cached in their lines
	addError      func(*Error)
	warn          func(*Error) // if nil, warnings are dropped
	headerInvalid bool         // a header line is invalid, so node names are not validated
	values        replacer
	linesParsed   int  // the number of lines whose variables were substituted
	listWords     int  // the number of words that lists have expanded to
	overLimit     bool // listWords exceeds its limit, so parsing stops
	header        Header
	lines         []string // the text of the header lines
	manual        bool     // the following steps are scheduled by hand
	caseIndex     int      // the index of the case
}

// scenario builds the given run of the `case` block with index c.
func (e *expander) scenario(c, run int) *Scenario {
	e.caseIndex = c
	s := &Scenario{Run: run, Values: e.values.values}
	if len(e.file.Cases) > 0 {
		s.Case = e.file.Cases[c].Name
		s.CaseTitle = e.title(&e.file.Cases[c])
	}
	parts := e.file.parts(c)
	e.makeHeader(parts)
	s.headerLines, e.manual = e.lines, e.header.ByHand
	own := e.words.find(e.header.Protocol.Name)
	search := false
	for _, part := range parts {
		s.Body = append(s.Body, e.body(part.Body, own, &search)...)
		if part == parts[0] {
			s.Common = len(s.Body)
		}
	}
	for _, part := range parts {
		for i := range part.Controls {
			s.Controls = append(s.Controls, e.parseControl(&part.Controls[i], search))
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

// title returns the title of a `case` block with its variables substituted.
func (e *expander) title(c *Case) string {
	if c.Title == "" {
		return ""
	}
	words, err := e.values.word(c.Title, true)
	if err != nil {
		err.Pos = c.Line.Pos
		e.addError(err)
		return c.Title
	}
	return words[0]
}

// makeHeader parses the setup lines, such as `protocol` and `servers`. A line in a `case` block
// overrides the same kind of line in the shared lines above the first block.
func (e *expander) makeHeader(parts []*Part) {
	e.header = defaultHeader()
	for _, part := range parts {
		// The `about` lines of one block accumulate, but those of a `case` block replace the shared
		// ones.
		before := e.header.About
		e.header.About = nil
		part.eachHeaderLine(e.headerLine)
		if e.header.About == nil {
			e.header.About = before
		}
	}
	e.applyEachSeed()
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
			e.validateNode(nameUse{useNode, n, l.Pos})
		}
	}
	e.validateHeader()
}

// headerLine parses one header line into e.header.
func (e *expander) headerLine(l *Line) {
	p := e.parser(l)
	if p == nil {
		e.headerInvalid = true
		return
	}
	p.headerLine(&e.header)
	e.lines = append(e.lines, textOf(p.words))
	if p.err != nil {
		e.addError(p.err)
		e.headerInvalid = true
	}
}

// applyEachSeed sets the seed to the value of an `each seed` line.
func (e *expander) applyEachSeed() {
	for _, v := range e.values.values {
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
func (e *expander) seedPos() Pos {
	for _, part := range e.file.parts(e.caseIndex) {
		for _, l := range part.Each {
			if slices.ContainsFunc(l.Words, func(w Word) bool { return w.Text == "seed" }) {
				return l.Pos
			}
		}
	}
	return Pos{1, 1}
}

// parser substitutes the variables of l and returns a parser for the result. If substitution fails,
// it reports the error and returns nil.
func (e *expander) parser(l *Line) *lineParser {
	e.linesParsed++
	words, err := e.values.line(l)
	if err != nil {
		e.addError(err)
		return nil
	}
	return &lineParser{line: l, words: words, canonical: e.parsing, header: &e.header, warn: e.warn}
}

// parseControl parses a `control` block, which repeats the scenario's steps with another protocol.
func (e *expander) parseControl(c *Control, search bool) Variant {
	v := Variant{Origin: Origin{Pos: c.Line.Pos}}
	if p := e.parser(&c.Line); p != nil {
		p.require("control")
		v.Protocol = p.protocol()
		v.Origin = p.origin()
		if p.err != nil {
			e.addError(p.err)
		} else {
			e.addIfError(ValidateProtocol(e.words, &v.Protocol))
			e.validateNodeCount(&v.Protocol)
		}
	}
	// search is a copy of the caller's variable, so an `explore` line in this `control` block does
	// not affect the next block.
	v.Body = e.body(c.Body, e.words.find(v.Protocol.Name), &search)
	return v
}

// addIfError adds an error, unless it is nil.
func (e *expander) addIfError(err *Error) {
	if err != nil {
		e.addError(err)
	}
}

// body parses lines into statements, and validates their names against the protocol's words.
// *search says whether an `explore` line came earlier; body sets it when it parses one.
func (e *expander) body(lines []Line, words *ProtocolWords, search *bool) []Statement {
	statements := make([]Statement, 0, len(lines))
	for i := range lines {
		if e.overLimit {
			break
		}
		s, uses := e.statement(&lines[i])
		if s == nil {
			continue
		}
		for _, u := range uses {
			e.validateUse(u, words)
		}
		e.validateStatement(s, search)
		statements = append(statements, s)
	}
	return statements
}

// statement parses one line, and returns the statement and the names that still need validation. It
// returns nil after an error.
func (e *expander) statement(l *Line) (Statement, []nameUse) {
	if l.parsed != nil {
		return l.parsed, e.chargeListWords(l, l.uses, l.listWords)
	}
	p := e.parser(l)
	if p == nil {
		return nil, nil
	}
	s := p.statement(l)
	if p.err != nil {
		e.addError(p.err)
		return nil, nil
	}
	// Cache the result only during Parse. Afterwards, several goroutines may expand the file at
	// once.
	if e.parsing && l.isConcrete() {
		l.parsed, l.uses, l.listWords = s, p.uses, p.listWords
		e.file.listWords += p.listWords
	}
	return s, e.chargeListWords(l, p.uses, p.listWords)
}

// chargeListWords adds cost, the number of words in a line's lists, to the total and reports an
// error if that exceeds the limit. It returns uses unchanged.
func (e *expander) chargeListWords(l *Line, uses []nameUse, cost int) []nameUse {
	e.listWords += cost
	if e.listWords > maxListTotal || e.file.listWords > maxListTotal {
		e.overLimit = true
		e.addError(&Error{Pos: l.Pos, Problem: "the lists are too long",
			Wanted: "at most " + strconv.Itoa(maxListTotal) + " words in the lists of all lines"})
	}
	return uses
}

// statement parses a line of a body.
func (p *lineParser) statement(l *Line) Statement {
	switch l.kind {
	case lineExpect:
		x := p.parseExpect()
		x.Here, x.Origin = l.stepFollows, p.origin()
		return x
	case lineMeasure:
		m := p.parseMeasure()
		m.Origin = p.origin()
		return m
	case lineExplore:
		x := p.parseExplore()
		x.Origin = p.origin()
		return x
	}
	s := p.step()
	s.Origin = p.origin()
	return s
}

// origin returns the position and text of the parsed line.
func (p *lineParser) origin() Origin {
	return Origin{Pos: p.line.Pos, Text: textOf(p.words), Raw: p.line.Text()}
}

// textOf joins words with spaces.
func textOf(words []concreteWord) string {
	var b strings.Builder
	for i, w := range words {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(w.text)
	}
	return b.String()
}
