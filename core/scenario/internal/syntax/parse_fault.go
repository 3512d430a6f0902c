package syntax

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// atUnreservedKeyword reports whether the next word is the given unreserved keyword, and not the
// name of a node.
func (p *lineParser) atUnreservedKeyword(word string) bool {
	return p.nextIs(word) && !p.isNode(p.word())
}

// faultVerb parses a step that begins with one of faultWords. It returns nil if the next word is
// not such a keyword.
func (p *lineParser) faultVerb() Action {
	switch {
	case p.nextIs("disk"):
		p.take("disk")
		return p.parseDiskFault()
	case p.atUnreservedKeyword("clock"):
		p.take("clock")
		return p.clock()
	case p.atUnreservedKeyword("topology"):
		p.take("topology")
		return p.topology()
	case p.atUnreservedKeyword("calm"):
		p.take("calm")
		return &Calm{}
	case p.atUnreservedKeyword("rest"):
		p.take("rest")
		return &Rest{}
	case p.atUnreservedKeyword("transfer"):
		p.take("transfer")
		a := &Transfer{Nodes: p.nonEmptyNodes()}
		p.require("to")
		a.To = p.node()
		return a
	}
	return nil
}

// nodesBefore parses a list of nodes that ends at one of words. Those keywords are not reserved, so
// an ordinary list would treat them as node names.
func (p *lineParser) nodesBefore(words []string) []string {
	p.listStops = words
	nodes := p.nonEmptyNodes()
	p.listStops = nil
	return nodes
}

// listEnds reports whether a list of nodes ends at the next word, because that word is one of the
// keywords in p.listStops. A likely misspelling of such a keyword ends the list with an error.
func (p *lineParser) listEnds() bool {
	w := p.word()
	if len(p.listStops) == 0 || p.isNode(w) {
		return false
	}
	if findFold(p.listStops, w) != "" {
		return true
	}
	near := Nearest(w, p.listStops)
	if near == "" || p.header == nil || Nearest(w, p.header.Nodes) != "" {
		return false
	}
	p.fail("`"+w+"` is not valid here", "a node, or "+QuoteAll(p.listStops))
	p.err.Suggest = near
	return true
}

// parseDiskFault parses the words after `disk`.
func (p *lineParser) parseDiskFault() Action {
	a := &Wear{Nodes: p.nodesBefore(diskFaultWords)}
	switch p.requireOneOf(diskFaultWords) {
	case "sync":
		if p.take("never") {
			a.Does = DiskStalls
			break
		}
		if _, ok := parseTime(p.word()); !ok {
			p.failTime("a time like `50ms`, or `never`")
		}
		a.Sync = p.time()
	case "lies":
		a.Does = DiskLies
	case "behaves":
		a.Does = DiskBehaves
	case "backup":
		a.Does = DiskBackup
	case "corrupts":
		a.Does, a.Records = DiskCorrupts, p.records()
	}
	return a
}

// clock parses the words after `clock`.
func (p *lineParser) clock() Action {
	a := &Clock{Nodes: p.nodesBefore(clockWords)}
	if p.requireOneOf(clockWords) == "rate" {
		a.Rate = p.rate()
		return a
	}
	back := p.take("back")
	if a.By = p.time(); p.err == nil && a.By == 0 {
		p.failAt(p.lastPos(), "the clock must jump by a positive duration",
			"a duration like `50ms`")
	}
	if back {
		a.By = -a.By
	}
	return a
}

// rate parses a clock rate such as `110%`.
func (p *lineParser) rate() int {
	digits, found := strings.CutSuffix(p.word(), "%")
	n, ok := parseCount(digits)
	if !found || !ok || n < sim.MinRate || n > sim.MaxRate {
		p.unexpected("a rate like `110%`, 1% to 1000%", nil)
		return 0
	}
	p.i++
	return int(n)
}

// topology parses the words after `topology`.
func (p *lineParser) topology() Action {
	a := &Topology{Shape: p.requireOneOf(Shapes)}
	start := p.i
	a.Nodes = p.nodes()
	a.HasNodes = p.i > start || p.hasEmptyVariable()
	for i, n := range a.Nodes {
		if slices.Contains(a.Nodes[:i], n) {
			p.failAt(p.lastPos(), "`"+n+"` is named twice", "each node once")
		}
	}
	return a
}

// records parses a selection of disk records: `all`, `2 records`, or a list such as `promised
// accepted #2` that extends to the end of the line.
func (p *lineParser) records() Records {
	var r Records
	switch {
	case p.take("all"):
		r.All = true
	case isDigits(p.word()):
		r.Count = p.parseRecordCount()
	default:
		for p.err == nil && !p.done() {
			r.Picks = append(r.Picks, p.parsePick())
		}
		if len(r.Picks) == 0 && !p.hasEmptyVariable() {
			p.unexpected("records: `all`, `2 records`, a durable field or `#1`", nil)
		}
	}
	return r
}

// parseRecordCount parses `2 records`.
func (p *lineParser) parseRecordCount() int {
	n := p.smallInt("a number of records")
	if p.err == nil && n == 0 {
		p.failAt(p.lastPos(), "`0 records` selects nothing", "a positive number")
	}
	if p.oneOf([]string{"records", "record"}) == "" {
		p.unexpected("`records`", []string{"records"})
	}
	return n
}

// parsePick parses `accepted`, `accepted #2` or `#2`.
func (p *lineParser) parsePick() Pick {
	var k Pick
	if isName(p.word()) {
		k.Kind = p.next("")
		p.addUse(useRecord, k.Kind)
	}
	w := p.word()
	if strings.HasPrefix(w, "#") {
		n, ok := parseCount(w[1:])
		if !ok || n == 0 || n >= 1<<31 {
			p.unexpected("`#1` for the first such record, or a later one", nil)
			return k
		}
		k.N = int(n)
		p.i++
	} else if k.Kind == "" {
		p.unexpected("a durable field, like `promised`, or `#1`", nil)
	}
	return k
}

// parseCrashRecord parses the disk record that triggers a crash, after the word `writing`. It is
// given either as a count, such as `2 records`, or by kind and position, such as `accepted #2`.
func (p *lineParser) parseCrashRecord() Pick {
	if isDigits(p.word()) {
		return Pick{N: p.parseRecordCount()}
	}
	return p.parsePick()
}
