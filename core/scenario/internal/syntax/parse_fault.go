package syntax

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// atContextualKeyword reports whether the next word is the given unreserved keyword, and not the
// name of a node.
func (p *lineParser) atContextualKeyword(word string) bool {
	return p.nextIs(word) && !p.isDeclaredNodeName(p.peekWord())
}

// parseFaultAction parses a step that begins with one of faultKeywords. It returns nil if the next
// word is not such a keyword.
func (p *lineParser) parseFaultAction() Action {
	switch {
	case p.nextIs("disk"):
		p.consume("disk")
		return p.parseDiskFault()
	case p.atContextualKeyword("clock"):
		p.consume("clock")
		return p.parseClockFault()
	case p.atContextualKeyword("topology"):
		p.consume("topology")
		return p.parseTopology()
	case p.atContextualKeyword("calm"):
		p.consume("calm")
		return &Calm{}
	case p.atContextualKeyword("rest"):
		p.consume("rest")
		return &Rest{}
	case p.atContextualKeyword("transfer"):
		p.consume("transfer")
		a := &Transfer{Nodes: p.requireNodes()}
		p.requireKeyword("to")
		a.To = p.parseNode()
		return a
	}
	return nil
}

// parseNodesUntil parses a list of nodes that ends at one of words. Those keywords are not
// reserved, so an ordinary list would treat them as node names.
func (p *lineParser) parseNodesUntil(words []string) []string {
	p.listTerminators = words
	nodes := p.requireNodes()
	p.listTerminators = nil
	return nodes
}

// atNodeListEnd reports whether a list of nodes ends at the next word, because that word is one of
// the keywords in p.listTerminators. A likely misspelling of such a keyword ends the list with an
// error.
func (p *lineParser) atNodeListEnd() bool {
	w := p.peekWord()
	if len(p.listTerminators) == 0 || p.isDeclaredNodeName(w) {
		return false
	}
	if findIgnoringCase(p.listTerminators, w) != "" {
		return true
	}
	near := Nearest(w, p.listTerminators)
	if near == "" || p.header == nil || Nearest(w, p.header.Nodes) != "" {
		return false
	}
	p.fail("`"+w+"` is not valid here", "a node, or "+QuoteAll(p.listTerminators))
	p.err.Suggest = near
	return true
}

// parseDiskFault parses the words after `disk`.
func (p *lineParser) parseDiskFault() Action {
	a := &Wear{Nodes: p.parseNodesUntil(diskFaultKeywords)}
	switch p.requireOneOf(diskFaultKeywords) {
	case "sync":
		if p.consume("never") {
			a.Does = DiskStalls
			break
		}
		if _, ok := parseTime(p.peekWord()); !ok {
			p.failInvalidTime("a time like `50ms`, or `never`")
		}
		a.Sync = p.parseTime()
	case "lies":
		a.Does = DiskLies
	case "behaves":
		a.Does = DiskBehaves
	case "backup":
		a.Does = DiskBackup
	case "corrupts":
		a.Does = DiskCorrupts
		a.Records = p.parseDiskRecords()
	}
	return a
}

// parseClockFault parses the words after `clock`.
func (p *lineParser) parseClockFault() Action {
	a := &Clock{Nodes: p.parseNodesUntil(clockFaultKeywords)}
	if p.requireOneOf(clockFaultKeywords) == "rate" {
		a.Rate = p.parseClockRate()
		return a
	}
	back := p.consume("back")
	a.By = p.parseTime()
	if p.err == nil && a.By == 0 {
		p.failAt(p.lastPos(), "the clock must jump by a positive duration",
			"a duration like `50ms`")
	}
	if back {
		a.By = -a.By
	}
	return a
}

// parseClockRate parses a clock rate such as `110%`.
func (p *lineParser) parseClockRate() int {
	digits, found := strings.CutSuffix(p.peekWord(), "%")
	n, ok := parseCount(digits)
	if !found || !ok || n < sim.MinRate || n > sim.MaxRate {
		p.failUnexpected("a rate like `110%`, 1% to 1000%", nil)
		return 0
	}
	p.cursor++
	return int(n)
}

// parseTopology parses the words after `topology`.
func (p *lineParser) parseTopology() Action {
	a := &Topology{Shape: p.requireOneOf(Shapes)}
	start := p.cursor
	a.Nodes = p.parseNodes()
	a.HasNodes = p.cursor > start || p.hasEmptyExpansion()
	for i, n := range a.Nodes {
		if slices.Contains(a.Nodes[:i], n) {
			p.failAt(p.lastPos(), "`"+n+"` is named twice", "each node once")
		}
	}
	return a
}

// parseDiskRecords parses a selection of disk records: `all`, `2 records`, or a list such as
// `promised accepted #2` that extends to the end of the line.
func (p *lineParser) parseDiskRecords() Records {
	var r Records
	switch {
	case p.consume("all"):
		r.All = true
	case isDigits(p.peekWord()):
		r.Count = p.parseRecordCount()
	default:
		for p.err == nil && !p.atEnd() {
			r.Picks = append(r.Picks, p.parseRecordSelector())
		}
		if len(r.Picks) == 0 && !p.hasEmptyExpansion() {
			p.failUnexpected("records: `all`, `2 records`, a durable field or `#1`", nil)
		}
	}
	return r
}

// parseRecordCount parses `2 records`.
func (p *lineParser) parseRecordCount() int {
	n := p.parseSmallInt("a number of records")
	if p.err == nil && n == 0 {
		p.failAt(p.lastPos(), "`0 records` selects nothing", "a positive number")
	}
	if p.consumeOneOf([]string{"records", "record"}) == "" {
		p.failUnexpected("`records`", []string{"records"})
	}
	return n
}

// parseRecordSelector parses `accepted`, `accepted #2` or `#2`.
func (p *lineParser) parseRecordSelector() Pick {
	var k Pick
	if isValidName(p.peekWord()) {
		k.Kind = p.next("")
		p.addNameRef(refToDiskRecord, k.Kind)
	}
	w := p.peekWord()
	if strings.HasPrefix(w, "#") {
		n, ok := parseCount(w[1:])
		if !ok || n == 0 || n >= 1<<31 {
			p.failUnexpected("`#1` for the first such record, or a later one", nil)
			return k
		}
		k.N = int(n)
		p.cursor++
	} else if k.Kind == "" {
		p.failUnexpected("a durable field, like `promised`, or `#1`", nil)
	}
	return k
}

// parseCrashOnWriteTrigger parses the disk record that triggers a crash, after the word `writing`.
// It is given either as a count, such as `2 records`, or by kind and position, such as `accepted
// #2`.
func (p *lineParser) parseCrashOnWriteTrigger() Pick {
	if isDigits(p.peekWord()) {
		return Pick{N: p.parseRecordCount()}
	}
	return p.parseRecordSelector()
}
