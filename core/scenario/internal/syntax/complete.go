package syntax

import (
	"slices"
	"strings"
)

// unknownWord is a name that no text is expected to define. If the parser accepts it at some
// position, it accepts any word there.
const unknownWord = "n0b0dy"

// Offer is a completion candidate for the word at the cursor.
type Offer struct {
	Word  string
	Means string // a one-line explanation; may be empty
	// Example is true if Word is only a sample of many valid words, such as a time, a number or a
	// value.
	Example bool
}

// Complete returns the valid completions of the last word of begun. begun is the text before the
// cursor, and rest is the text after it. Where any word is valid, as in a title or a new name,
// Complete returns nothing.
func Complete(begun, rest string, v *Vocabulary) []string {
	var words []string
	for _, o := range Offers(begun, rest, v) {
		if !o.Example {
			words = append(words, o.Word)
		}
	}
	return words
}

// Offers returns the completions of Complete together with sample values, best first, each with an
// explanation. Every candidate is tried on the real parser, so completion needs no grammar of its
// own.
func Offers(begun, rest string, v *Vocabulary) []Offer {
	offers, _ := offersAt(begun, rest, v)
	return offers
}

// offersAt implements Offers. It also reports whether the line would be complete without the word
// being typed.
func offersAt(begun, rest string, v *Vocabulary) (offers []Offer, ends bool) {
	above, line := cutLast(begun, "\n")
	before, typed := cutLast(line, " \t")
	c := &completer{linePrefix: before, typed: typed, start: runeLen(before) + 1,
		words: strings.Fields(before)}
	prose := len(c.words) > 0 && findFold([]string{"title", "about"}, c.words[0]) != ""
	if prose || len(begun)+len(rest) > MaxTextBytes {
		return nil, true
	}
	c.readContext(above, rest, v)
	c.unknownClass = c.classify(unknownWord)
	c.offerNodes()
	c.offerNames()
	c.offerProtocols()
	c.offerKeywords()
	c.offerExamples()
	slices.SortStableFunc(c.offers, func(a, b rankedOffer) int { return a.rank - b.rank })
	for _, o := range c.offers {
		offers = append(offers, o.Offer)
	}
	return offers, len(c.words) == 0 || c.classify("") != classInvalid && !c.incomplete
}

// cutLast splits s after the last occurrence of any character in set.
func cutLast(s, set string) (before, after string) {
	at := strings.LastIndexAny(s, set) + 1
	return s[:at], s[at:]
}

// completer finds completions by trying candidate words at the end of a line.
type completer struct {
	linePrefix, typed string   // the line before the current word, and the typed part of the word
	words             []string // the words of linePrefix
	start             int      // the column of the current word
	line              int
	afterStatement    bool     // whether an earlier line holds a statement
	context           reader   // the lines above, and the header lines below
	run               expander // the state of parsing the first run, up to the current line
	protocolWords     *ProtocolWords
	afterExplore      bool         // whether an `explore` line is above
	values            []string     // the values that the statements above mention
	unknownClass      wordClass    // how the parser treats an unknown word at the cursor
	rejected          bool         // the last candidate is invalid at the cursor
	incomplete        bool         // the line is invalid if it ends with the last candidate
	category          nameCategory // the kind of name that the last candidate is
	offers            []rankedOffer
}

// rankedOffer is an offer with its sort key. Lower ranks are better.
type rankedOffer struct {
	Offer
	rank int
}

// readContext parses the surrounding text to collect the names that the current line can refer to.
func (c *completer) readContext(above, rest string, v *Vocabulary) {
	r := &c.context
	r.file = &File{}
	for line := range strings.Lines(above) {
		c.line++
		r.readLine(c.line, strings.TrimRight(line, "\r\n"))
	}
	part, control := r.currentPart(), Control{}
	body := len(part.Body)
	if r.control != nil {
		control = *r.control
	}
	c.line++
	_, rest, _ = strings.Cut(rest, "\n")
	c.afterStatement = r.sawStatement
	n, cases, inCase := c.line, 0, len(r.file.Cases) > 0
	for line := range strings.Lines(rest) {
		n++
		first, _, _ := strings.Cut(strings.TrimSpace(strings.ToLower(line)), " ")
		if first == "case" && (inCase || cases > 0) {
			break
		}
		// The cursor is in the shared lines above the first `case` line. Read the first `case`
		// block too, because shared lines are only ever parsed together with such a block.
		if first == "case" {
			cases++
		}
		bound := first == "each" && (len(c.words) == 0 || !strings.EqualFold(c.words[0], "each"))
		if bound || slices.Contains(headerWords, first) {
			r.readLine(n, strings.TrimRight(line, "\r\n"))
		}
	}
	r.finish()
	r.expandFamilies()
	c.run = expander{file: r.file, words: v, caseIndex: max(len(r.file.Cases)-1, 0),
		addError: c.onError}
	if c.run.caseIndex < len(r.file.families) && len(r.file.families[c.run.caseIndex]) > 0 {
		c.run.values.values = r.file.families[c.run.caseIndex][0]
	}
	parts := r.file.parts(c.run.caseIndex)
	c.run.makeHeader(parts)
	c.run.manual, c.run.headerInvalid = c.run.header.ByHand, false
	c.protocolWords = v.find(c.run.header.Protocol.Name)
	if len(parts) > 1 {
		c.collectValues(parts[0].Body)
	}
	c.collectValues(part.Body[:body])
	if len(control.Line.Words) > 1 {
		c.protocolWords = v.find(control.Line.Words[1].Text)
		c.collectValues(control.Body)
	}
}

// collectValues parses lines and remembers the commands and values that they mention.
func (c *completer) collectValues(lines []Line) {
	for _, s := range c.run.body(lines, c.protocolWords, &c.afterExplore) {
		switch s := s.(type) {
		case *Explore:
			c.values = append(c.values, s.Values...)
		case *Step:
			switch a := s.Action.(type) {
			case *Send:
				for i := range a.Commands {
					c.values = append(c.values, a.Commands[i].Text)
				}
			case *Propose:
				c.values = append(c.values, a.Value)
			}
		}
	}
}

// onError receives each parse error, and records whether it concerns the current line and word.
func (c *completer) onError(e *Error) {
	c.incomplete = c.incomplete || e.Pos.Line == c.line
	c.rejected = c.rejected || e.Pos.Line == c.line && e.Pos.Col <= c.start
}

// wordClass classifies how the parser treats a candidate word.
type wordClass uint8

const (
	classInvalid  wordClass = iota
	classFreeText           // as free text, or as a literal such as a time
	classValue              // as a value
	classKeyword            // as a keyword
	className               // as a name that the text or the protocol defines
)

// classify returns how the parser treats word as the next word of the line.
func (c *completer) classify(word string) wordClass {
	words, _, commented, err := splitLine(normalize(c.linePrefix+word, false))
	if err != nil || commented || len(words) == 0 {
		return classInvalid
	}
	l := Line{Pos: Pos{c.line, words[0].Col}, Words: words}
	l.kind = c.context.kindOf(&l)
	if l.kind == lineCase && len(words) == 1 {
		return classKeyword
	} else if l.kind == lineCase {
		return classFreeText
	}
	run, search := c.run, c.afterExplore // copies, because parsing the line modifies them
	c.rejected, c.incomplete = false, false
	p := run.parser(&l)
	if p == nil {
		return classInvalid
	}
	switch l.kind {
	case lineHeader:
		if c.afterStatement && strings.EqualFold(words[0].Text, "synod") {
			return classInvalid // `synod` must be the first line of a text
		}
		h := defaultHeader()
		p.headerLine(&h)
		run.validateNamed(&h.Protocol)
	case lineControl:
		p.require("control")
		protocol := p.protocol()
		run.validateNamed(&protocol)
	case lineEach:
		p.parseEach(run.values.values, maxBindingWords)
	default:
		if len(c.words) == 0 && run.header.Protocol.Name == "" {
			return classInvalid
		}
		s := p.statement(&l)
		// Skip validation if the line is just `at`. `at 5ms` is invalid in a manually scheduled
		// run, but the user may be typing `at event 5`, which is valid.
		if step, ok := s.(*Step); !ok || step.When.Kind != At || len(words) > 1 {
			run.validateStatement(s, &search)
		}
	}
	if p.err != nil {
		c.onError(p.err)
	}
	for _, u := range p.uses {
		run.validateUse(u, c.protocolWords)
		if u.pos.Col == c.start {
			c.category = u.category
		}
	}
	switch {
	case c.rejected:
		return classInvalid
	case p.afterKeyword == len(p.words):
		return classKeyword
	case len(p.uses) > 0 && p.uses[len(p.uses)-1].pos.Col == c.start:
		return className
	case p.afterValue == len(p.words) && l.kind != lineEach:
		return classValue
	}
	return classFreeText
}

// validateNamed validates the protocol of a line, unless its name is still missing.
func (e *expander) validateNamed(p *Protocol) {
	if p.Name != "" {
		e.addIfError(ValidateProtocol(e.words, p))
	}
}

// isNewMatch reports whether word starts with the typed prefix and has not been offered yet.
func (c *completer) isNewMatch(word string) bool {
	return len(word) >= len(c.typed) && strings.EqualFold(word[:len(c.typed)], c.typed) &&
		!slices.ContainsFunc(c.offers, func(o rankedOffer) bool { return o.Word == word })
}

func (c *completer) offer(word, means string, rank int) {
	c.offers = append(c.offers, rankedOffer{Offer{Word: word, Means: means}, rank})
}

// offerNodes offers the nodes that the header declares.
func (c *completer) offerNodes() {
	h := &c.run.header
	rank := 2
	if len(c.words) > 0 &&
		(h.Has(c.previousWord()) || strings.EqualFold(c.previousWord(), "expect")) {
		rank = 5 // a keyword is more likely here
	}
	for _, n := range h.Nodes {
		if !c.isNewMatch(n) {
			continue
		}
		// Also try the node with another word after it, because `expect S1` alone is not parsed as
		// a claim about a node.
		if c.classify(n) != className &&
			(c.unknownClass != classInvalid || c.classify(n+" "+unknownWord) == classInvalid) {
			continue
		}
		var roles []string
		for _, r := range h.Roles {
			if slices.Contains(r.Nodes, n) {
				roles = append(roles, r.Name)
			}
		}
		c.offer(n, "one of the "+strings.Join(roles, " and "), rank<<10)
	}
}

// offerNames offers the other defined names: cases, message types, timers, disk records, state
// variables and `each` variables.
func (c *completer) offerNames() {
	var names []string
	for i := range c.run.caseIndex {
		names = append(names, c.context.file.Cases[i].Name)
	}
	if own := c.protocolWords; own != nil {
		names = slices.Concat(names, own.Kinds, own.Timers, own.Disk, recordWords)
		if node, _, isRow := strings.Cut(c.typed, "."); isRow {
			rows := []string{"x", "holder", "dice"}
			for _, o := range c.run.header.Machine.Start {
				rows = append(rows, o.Key)
			}
			for _, row := range append(rows, own.Rows...) {
				names = append(names, node+"."+row)
			}
		}
	}
	for _, w := range names {
		if !c.isNewMatch(w) || c.classify(w) != className {
			continue
		}
		means, rank := [...]string{useKind: "a message", useTimer: "a timer", useCase: "a case",
			useRow:  "a state variable",
			useDisk: "a record on disk", useRecord: "a record on disk"}[c.category], 2
		if c.category == useKind {
			same := func(kind string) bool { return SameKind(kind, w) }
			i := slices.IndexFunc(c.protocolWords.Kinds, same)
			if i >= 0 && c.protocolWords.Kinds[i] != w {
				means, rank = "the same message as "+c.protocolWords.Kinds[i], 6
			}
		}
		c.offer(w, means, rank<<10)
	}
	for _, v := range c.run.values.values {
		w := "$" + v.Name
		// A variable that holds an empty set expands to no words, so the parser would accept it
		// anywhere. Test a node name in its place, so that it is offered only where a node is
		// valid.
		probe := w
		if nodes := c.run.header.Nodes; len(v.Words) == 0 && len(nodes) > 0 {
			probe = nodes[0]
		}
		if c.isNewMatch(w) && c.unknownClass == classInvalid && c.classify(probe) != classInvalid {
			c.offer(w, "in the first run: "+strings.Join(v.Words, " "), 5<<10)
		}
	}
}

// offerProtocols offers protocol names or, after a protocol name, the options of that protocol.
func (c *completer) offerProtocols() {
	if len(c.words) == 0 || findFold([]string{"protocol", "control"}, c.words[0]) == "" {
		return
	}
	for i := range c.run.words.Protocols {
		p := &c.run.words.Protocols[i]
		if len(c.words) == 1 && c.isNewMatch(p.Name) {
			rank := 3
			if slices.Contains(wordsAfter("protocol"), p.Name) {
				rank = 2
			}
			c.offer(p.Name, p.Title, rank<<10)
		} else if len(c.words) > 1 && c.words[1] == p.Name {
			c.offerOptions(p)
		}
	}
}

// offerOptions offers each option of a protocol with each of its values. In a comma-separated list,
// it completes the item after the last comma.
func (c *completer) offerOptions(p *ProtocolWords) {
	example := strings.NewReplacer("TIME", "10ms", "RANGE", "5ms..20ms", "N", "2")
	for _, o := range p.Options {
		begun, _ := cutLast(c.typed, ",")
		if begun == "" {
			begun = o.Name + "="
		}
		for _, value := range o.Values {
			w := begun + example.Replace(value)
			if c.isNewMatch(w) && c.classify(w) != classInvalid {
				c.offer(w, o.Doc, 2<<10)
			}
		}
	}
}

// commonKeywords lists the keywords that most often begin a line of the body.
var commonKeywords = []string{"at", "when", "crash", "restart", "partition", "heal", "lose", "run",
	"expect"}

// offerKeywords offers the keywords, which it takes from the reference.
func (c *completer) offerKeywords() {
	ready := c.protocolWords != nil && len(c.run.header.Nodes) > 0
	for _, w := range allKeywords() {
		if !c.isNewMatch(w) || c.classify(w) != classKeyword {
			continue
		}
		rank := 3
		switch header := slices.Contains(headerWords, w); {
		case len(c.words) > 0:
		case c.protocolWords == nil && w == "protocol":
			rank = 0
		case !ready && slices.Contains(roleWords, w):
			rank = 1
		case ready && slices.Contains(commonKeywords, w):
			rank = 2
		// prefer header lines until the header is complete, and steps after that
		case ready == header:
			rank = 6
		}
		if len(c.words) > 0 && c.isUnlikelyVerb(c.previousWord(), w) {
			rank = 6
		}
		x, n := bestExample(c.words, w)
		if i := slices.Index(commonKeywords, w); i >= 0 {
			n = i
		}
		c.offer(w, x.explanation, rank<<10+n)
	}
}

// isUnlikelyVerb reports whether verb is an unlikely action for node. Clients only send and resend,
// and other nodes do neither.
func (c *completer) isUnlikelyVerb(node, verb string) bool {
	client := false
	for _, r := range c.run.header.Roles {
		client = client || r.Name == "clients" && slices.Contains(r.Nodes, node)
	}
	return slices.Contains(nodeVerbs, verb) && client != strings.HasSuffix(verb, "sends")
}

// previousWord returns the word before the one being typed.
func (c *completer) previousWord() string { return c.words[len(c.words)-1] }

// offerExamples offers sample words at positions where many words are valid. It prefers values that
// the text already uses, and falls back on those in the reference.
func (c *completer) offerExamples() {
	if len(c.words) == 0 {
		return
	}
	examples, rank := wordsAfter(c.previousWord()), 4
	if c.unknownClass == classValue {
		rank = 2
		if len(c.values) > 0 {
			examples = c.values
		}
		if strings.EqualFold(c.previousWord(), "sends") {
			machine := max(slices.Index(machineNames, c.run.header.Machine.Name), 0)
			examples = append(strings.Fields(machineCommands[machine]), c.values...)
		}
	}
	x, _ := bestExample(c.words, "")
	if c.unknownClass == classValue {
		x.explanation = ""
	}
	for _, w := range examples {
		if how := c.classify(w); c.isNewMatch(w) && (how == classFreeText || how == classValue) {
			c.offers = append(c.offers, rankedOffer{Offer{w, x.explanation, true}, rank << 10})
			if c.unknownClass != classValue {
				return // one sample of a time or a number is enough
			}
		}
	}
}
