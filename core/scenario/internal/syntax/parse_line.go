package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// nameUse is a name that can only be validated against the header or the protocol, such as a node,
// a message type, a timer, a state variable or a durable field. See validate.go.
type nameUse struct {
	category nameCategory
	text     string
	pos      Pos
}

type nameCategory uint8

const (
	useNode nameCategory = iota
	useKind
	useField
	useTimer
	useRow
	useDisk
	useRecord
	useCase
)

// lineParser parses one line word by word, after its variables have been substituted. It stops at
// the first error.
type lineParser struct {
	line        *Line // the line as written
	canonical   bool  // whether to rewrite the keywords of line in canonical case
	words       []concreteWord
	i           int
	header      *Header // identifies the node names; may be nil
	uses        []nameUse
	warn        func(*Error)
	listWords   int      // the number of words that the line's lists expand to
	listStops   []string // unreserved keywords that also end a list of nodes
	currentStep *Step    // the step whose action is being parsed; `leader` is valid only there
	err         *Error

	// afterKeyword and afterValue are the values of i after the last keyword and after the last
	// value. Completion uses them to classify a candidate word.
	afterKeyword, afterValue int
}

// concreteWord is a word after variable substitution. sourceIndex is the index of the original word
// in the line.
type concreteWord struct {
	text        string
	col         int
	sourceIndex int
}

func (p *lineParser) done() bool { return p.i >= len(p.words) }

// word returns the next word without consuming it, or "" at the end of the line.
func (p *lineParser) word() string {
	if p.done() {
		return ""
	}
	return p.words[p.i].text
}

// peek returns the n-th word after the next one, or "" past the end of the line.
func (p *lineParser) peek(n int) string {
	if p.i+n >= len(p.words) {
		return ""
	}
	return p.words[p.i+n].text
}

// pos returns the position of the next word, or of the end of the line.
func (p *lineParser) pos() Pos {
	if !p.done() {
		return Pos{p.line.Pos.Line, p.words[p.i].col}
	}
	last := p.line.Words[len(p.line.Words)-1]
	return Pos{p.line.Pos.Line, last.Col + len([]rune(last.Text))}
}

// next consumes and returns the next word. At the end of the line it fails, and the error says that
// wanted was expected.
func (p *lineParser) next(wanted string) string {
	if p.done() {
		p.fail("the line is incomplete", wanted)
		return ""
	}
	p.i++
	return p.words[p.i-1].text
}

// nextIs reports whether the next word is the given keyword, ignoring case.
func (p *lineParser) nextIs(word string) bool { return strings.EqualFold(p.word(), word) }

// take consumes the next word if it is the given keyword, and reports whether it did.
func (p *lineParser) take(word string) bool { return p.oneOf([]string{word}) != "" }

// oneOf consumes the next word if it is in list, and returns it in the list's spelling. Otherwise
// it returns "".
func (p *lineParser) oneOf(list []string) string {
	if p.done() {
		return ""
	}
	word := findFold(list, p.word())
	if word == "" {
		return ""
	}
	p.words[p.i].text = word
	from := p.words[p.i].sourceIndex
	if p.canonical && strings.EqualFold(p.line.Words[from].Text, word) {
		p.line.Words[from].Text = word
	}
	p.i++
	p.afterKeyword = p.i
	return word
}

// require consumes the given keyword, and fails if the next word is anything else.
func (p *lineParser) require(word string) {
	if !p.take(word) {
		p.unexpected("`"+word+"`", []string{word})
	}
}

// requireOneOf consumes and returns one of the keywords in list, and fails if the next word is
// anything else.
func (p *lineParser) requireOneOf(list []string) string {
	word := p.oneOf(list)
	if word == "" {
		p.unexpected(QuoteAll(list), list)
	}
	return word
}

// requireEnd fails if the line has unparsed words left.
func (p *lineParser) requireEnd(wanted string) {
	if p.err == nil && !p.done() {
		p.unexpected(wanted, nil)
	}
}

// unexpected reports an error at the next word, and suggests the most similar word in list.
func (p *lineParser) unexpected(wanted string, list []string) {
	switch {
	case p.err != nil:
	case p.done():
		p.fail("the line is incomplete", wanted)
	default:
		near := Nearest(p.word(), list)
		if strings.EqualFold(near, p.word()) { // spelled correctly, but in the wrong place
			near = ""
		}
		if near == "" {
			near = rangeOf(p.word())
		}
		node := strings.TrimRight(p.word(), ".,;:") // catch trailing punctuation, as in `crash S1.`
		if near == "" && node != p.word() && p.isNode(node) {
			near = node
		}
		p.fail("`"+p.word()+"` is not valid here", wanted)
		p.err.Suggest = near
	}
}

// fail records an error at the next word, unless there already is one, and skips the rest of the
// line.
func (p *lineParser) fail(problem, wanted string) { p.failAt(p.pos(), problem, wanted) }

func (p *lineParser) failAt(pos Pos, problem, wanted string) {
	if p.err == nil {
		p.err = &Error{Pos: pos, Problem: problem, Wanted: wanted}
	}
	p.i = len(p.words)
}

// lastPos returns the position of the last consumed word.
func (p *lineParser) lastPos() Pos {
	if p.i == 0 {
		return p.pos()
	}
	return Pos{p.line.Pos.Line, p.words[p.i-1].col}
}

// addUse records a name at the position of the last consumed word, so that it can be validated
// later.
func (p *lineParser) addUse(sort nameCategory, text string) {
	p.uses = append(p.uses, nameUse{sort, text, p.lastPos()})
}

// time parses a time.
func (p *lineParser) time() Micros {
	t, ok := parseTime(p.word())
	if !ok {
		p.failTime("a time like `40ms`")
		return 0
	}
	p.i++
	return t
}

// span parses a time or a range of times.
func (p *lineParser) span() Span {
	s, ok := parseSpan(p.word())
	if !ok {
		p.failTime("a time like `10ms`, or a range like `5ms..20ms`")
		return Span{}
	}
	p.i++
	return s
}

// failTime reports that the next word is not a valid time. For a bare number, it suggests adding a
// unit.
func (p *lineParser) failTime(wanted string) {
	w, fresh := p.word(), p.err == nil
	p.unexpected(wanted, nil)
	if fresh && isDigits(w) {
		p.err.Suggest = w + "ms"
	}
}

// percent parses a percentage.
func (p *lineParser) percent() int {
	n, ok := parsePercent(p.word())
	if !ok {
		p.unexpected("a percentage like `2%`, from 0% to 100%", nil)
		return 0
	}
	p.i++
	return n
}

// count parses a whole number.
func (p *lineParser) count(what string) uint64 {
	n, ok := parseCount(p.word())
	if !ok {
		p.unexpected(what, nil)
		return 0
	}
	p.i++
	return n
}

// smallInt parses a whole number below 2^31.
func (p *lineParser) smallInt(what string) int {
	pos := p.pos()
	n := p.count(what)
	if n >= 1<<31 {
		p.failAt(pos, "the number is too large", "at most 2147483647")
		return 0
	}
	return int(n)
}

// nodes parses a possibly empty list of node names and ranges.
func (p *lineParser) nodes() []string {
	var nodes []string
	if p.currentStep != nil && p.take(Leader) {
		p.currentStep.NamesLeader = true
		return []string{Leader}
	}
	for p.err == nil && isListWord(p.word()) && !isReserved(p.word()) && !p.bandwidthAhead() &&
		!p.listEnds() {
		pos := p.pos()
		words, ok := expandList(p.word())
		p.i++
		if len(nodes)+len(words) > MaxNodes || !ok {
			p.failAt(pos, "the list names too many nodes", "at most "+strconv.Itoa(MaxNodes))
			return nil
		}
		for _, w := range words {
			p.addUse(useNode, w)
		}
		p.listWords += len(words)
		nodes = append(nodes, words...)
	}
	return nodes
}

// nonEmptyNodes is like nodes, but fails on an empty list unless a variable in the line expanded to
// nothing.
func (p *lineParser) nonEmptyNodes() []string {
	start := p.i
	nodes := p.nodes()
	if p.i == start && !p.hasEmptyVariable() {
		p.unexpected("the name of a node", nil)
	}
	return nodes
}

// hasEmptyVariable reports whether a variable in the line expanded to no words in this run, as
// `$down` does for the empty set.
func (p *lineParser) hasEmptyVariable() bool {
	seen := 0
	for i, w := range p.words {
		if i == 0 || w.sourceIndex != p.words[i-1].sourceIndex {
			seen++
		}
	}
	return seen < len(p.line.Words)
}

// node parses the name of one node.
func (p *lineParser) node() string {
	w := p.word()
	if !isName(w) || isReserved(w) {
		p.unexpected("the name of a node", nil)
		return ""
	}
	p.i++
	p.addUse(useNode, w)
	return w
}

// value parses a value, which is any word except an arrow, a bar, a comparison operator, or a word
// that ends in a comma.
func (p *lineParser) value(wanted string) string {
	if w := p.word(); w == "" || isOperator(w) || strings.HasSuffix(w, ",") {
		p.unexpected(wanted, nil)
		return ""
	}
	p.afterValue = p.i + 1
	return stripSpaces(p.next(wanted))
}

// values parses values up to the end of the line or the first keyword in until. It expands ranges.
func (p *lineParser) values(until ...string) []string {
	var values []string
	for p.err == nil && !p.done() && findFold(until, p.word()) == "" {
		pos := p.pos()
		words, ok := expandList(p.value("a value"))
		if len(values)+len(words) > maxListWords || !ok {
			p.failAt(pos, "the list is too long", "at most "+strconv.Itoa(maxListWords)+" words")
			return nil
		}
		p.listWords += len(words)
		values = append(values, words...)
	}
	return values
}

// op parses a comparison.
func (p *lineParser) op() Op {
	i := slices.Index(opTexts[:], p.word())
	if i < 0 {
		p.unexpected("`=` or another comparison, and a value", nil)
		return Equal
	}
	p.i++
	p.afterKeyword = p.i
	return Op(i)
}

// isOperator reports whether w is an arrow, a bar or a comparison.
func isOperator(w string) bool {
	return w == "->" || w == "<->" || w == "|" || slices.Contains(opTexts[:], w)
}

// QuoteAll formats the first 24 words of list as alternatives for an error message.
func QuoteAll(list []string) string {
	const most = 24
	var b strings.Builder
	for i, w := range list[:min(len(list), most)] {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteByte('`')
		b.WriteString(w)
		b.WriteByte('`')
	}
	if len(list) > most {
		b.WriteString(" …")
	}
	if len(list) > 1 {
		return "one of " + b.String()
	}
	return b.String()
}
