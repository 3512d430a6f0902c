package syntax

import (
	"slices"
	"strings"
)

// dummyCompletionWord is a name that no text is expected to define. If the parser accepts it at
// some position, it accepts any word there.
const dummyCompletionWord = "n0b0dy"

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
	offers, _ := completionsAt(begun, rest, v)
	return offers
}

// completionsAt implements Offers. It also reports whether the line would be complete without the
// word being typed.
func completionsAt(begun, rest string, v *Vocabulary) (offers []Offer, ends bool) {
	above, line := cutLast(begun, "\n")
	before, typed := cutLast(line, " \t")
	c := &completer{
		linePrefix:     before,
		typedPrefix:    typed,
		wordColumn:     runeLen(before) + 1,
		precedingWords: strings.Fields(before),
	}
	prose := len(c.precedingWords) > 0 &&
		findIgnoringCase([]string{"title", "about"}, c.precedingWords[0]) != ""
	if prose || isVerbatimLine(line) || len(begun)+len(rest) > MaxTextBytes {
		return nil, true
	}

	c.parseSurroundingText(above, rest, v)
	c.unknownWordClass = c.classifyWord(dummyCompletionWord)
	c.suggestNodes()
	c.suggestDefinedNames()
	c.suggestProtocols()
	c.suggestKeywords()
	c.suggestExamples()

	slices.SortStableFunc(c.suggestions, func(a, b rankedSuggestion) int { return a.rank - b.rank })
	for _, o := range c.suggestions {
		offers = append(offers, o.Offer)
	}
	return offers, len(c.precedingWords) == 0 ||
		(c.classifyWord("") != wordClassInvalid && !c.lineIncomplete)
}

// cutLast splits s after the last occurrence of any character in set.
func cutLast(s, set string) (before, after string) {
	at := strings.LastIndexAny(s, set) + 1
	return s[:at], s[at:]
}

// completer finds completions by trying candidate words at the end of a line.
type completer struct {
	linePrefix, typedPrefix string   // the line before the current word, and the word so far
	precedingWords          []string // the words of linePrefix
	wordColumn              int      // the column of the current word
	lineNumber              int
	sawEarlierStatement     bool            // whether an earlier line holds a statement
	contextParser           fileParser      // the lines above, and the header lines below
	builder                 scenarioBuilder // has parsed the first run up to the current line
	protocolVocabulary      *ProtocolWords
	lastExploreLine         *Explore     // the last `explore` line above, or nil
	mentionedValues         []string     // the values that the statements above mention
	unknownWordClass        wordClass    // how the parser treats an unknown word at the cursor
	candidateRejected       bool         // the last candidate is invalid at the cursor
	lineIncomplete          bool         // the line is invalid if it ends with the last candidate
	candidateCategory       nameCategory // the kind of name that the last candidate is
	suggestions             []rankedSuggestion
}

// rankedSuggestion is an offer with its sort key. Lower ranks are better.
type rankedSuggestion struct {
	Offer
	rank int
}

// parseSurroundingText parses the surrounding text to collect the names that the current line can
// refer to.
func (c *completer) parseSurroundingText(above, rest string, v *Vocabulary) {
	r := &c.contextParser
	r.file = &File{}
	for line := range strings.Lines(above) {
		c.lineNumber++
		r.readLine(c.lineNumber, strings.TrimRight(line, "\r\n"))
	}

	part := r.currentBlock()
	control := Control{}
	body := len(part.Body)
	if r.openControlBlock != nil {
		control = *r.openControlBlock
	}

	c.lineNumber++
	_, rest, _ = strings.Cut(rest, "\n")
	c.sawEarlierStatement = r.sawStatement
	n := c.lineNumber
	cases := 0
	inCase := len(r.file.Cases) > 0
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

		bound := first == "each" &&
			(len(c.precedingWords) == 0 || !strings.EqualFold(c.precedingWords[0], "each"))
		if bound || slices.Contains(headerKeywords, first) {
			r.readLine(n, strings.TrimRight(line, "\r\n"))
		}
	}
	r.finish()
	r.expandLoops()

	c.builder = scenarioBuilder{
		file:       r.file,
		vocabulary: v,
		caseIndex:  max(len(r.file.Cases)-1, 0),
		addError:   c.onError,
	}
	if c.builder.caseIndex < len(r.file.runBindingsByCase) &&
		len(r.file.runBindingsByCase[c.builder.caseIndex]) > 0 {
		c.builder.substituter.bindings = r.file.runBindingsByCase[c.builder.caseIndex][0]
	}

	parts := r.file.sharedAndCaseBlocks(c.builder.caseIndex)
	c.builder.buildHeader(parts)
	c.builder.manuallyScheduled = c.builder.header.ByHand
	c.builder.headerInvalid = false
	c.protocolVocabulary = v.findProtocol(c.builder.header.Protocol.Name)

	if len(parts) > 1 {
		c.collectMentionedValues(parts[0].Body)
	}
	c.collectMentionedValues(part.Body[:body])
	if len(control.Line.Words) > 1 {
		c.protocolVocabulary = v.findProtocol(control.Line.Words[1].Text)
		c.collectMentionedValues(control.Body)
	}
}

// collectMentionedValues parses lines and remembers the commands and values that they mention.
func (c *completer) collectMentionedValues(lines []Line) {
	for _, s := range c.builder.parseBody(lines, c.protocolVocabulary, &c.lastExploreLine) {
		switch s := s.(type) {
		case *Explore:
			c.mentionedValues = append(c.mentionedValues, s.Values...)
		case *Step:
			switch a := s.Action.(type) {
			case *Send:
				for i := range a.Commands {
					c.mentionedValues = append(c.mentionedValues, a.Commands[i].Text)
				}
			case *Propose:
				c.mentionedValues = append(c.mentionedValues, a.Value)
			}
		}
	}
}

// onError receives each parse error, and records whether it concerns the current line and word.
func (c *completer) onError(e *Error) {
	c.lineIncomplete = c.lineIncomplete || e.Pos.Line == c.lineNumber
	c.candidateRejected = c.candidateRejected ||
		(e.Pos.Line == c.lineNumber && e.Pos.Col <= c.wordColumn)
}

// wordClass classifies how the parser treats a candidate word.
type wordClass uint8

const (
	wordClassInvalid  wordClass = iota
	wordClassFreeText           // as free text, or as a literal such as a time
	wordClassValue              // as a value
	wordClassKeyword            // as a keyword
	wordClassName               // as a name that the text or the protocol defines
)

// classifyWord returns how the parser treats word as the next word of the line.
func (c *completer) classifyWord(word string) wordClass {
	words, _, commented, err := splitLine(normalizeTypography(c.linePrefix+word, false))
	if err != nil || commented || len(words) == 0 {
		return wordClassInvalid
	}

	l := Line{Pos: Pos{c.lineNumber, words[0].Col}, Words: words}
	l.kind = c.contextParser.classifyLine(&l)
	if l.kind == lineKindCase && len(words) == 1 {
		return wordClassKeyword
	} else if l.kind == lineKindCase {
		return wordClassFreeText
	}

	// Make copies, because parsing the line modifies them.
	run := c.builder
	search := c.lastExploreLine
	c.candidateRejected = false
	c.lineIncomplete = false
	p := run.newLineParser(&l)
	if p == nil {
		return wordClassInvalid
	}

	switch l.kind {
	case lineKindHeader:
		if c.sawEarlierStatement && strings.EqualFold(words[0].Text, "synod") {
			return wordClassInvalid // `synod` must be the first line of a text
		}
		h := defaultHeader()
		p.parseHeaderLine(&h)
		run.validateProtocolIfNamed(&h.Protocol)
	case lineKindControl:
		p.requireKeyword("control")
		protocol := p.parseProtocol()
		run.validateProtocolIfNamed(&protocol)
	case lineKindLoop:
		p.parseLoop(run.substituter.bindings, maxLoopValueWords)
	default:
		if len(c.precedingWords) == 0 && run.header.Protocol.Name == "" {
			return wordClassInvalid
		}
		s := p.parseStatement(&l)
		// Skip validation if the line is just `at`. `at 5ms` is invalid in a manually scheduled
		// run, but the user may be typing `at event 5`, which is valid.
		if step, ok := s.(*Step); !ok || step.When.Kind != At || len(words) > 1 {
			run.validateStatement(s, &search)
		}
	}

	if p.err != nil {
		c.onError(p.err)
	}
	for _, u := range p.nameRefs {
		run.validateNameRef(u, c.protocolVocabulary)
		if u.pos.Col == c.wordColumn {
			c.candidateCategory = u.category
		}
	}

	switch {
	case c.candidateRejected:
		return wordClassInvalid
	case p.lastKeywordEnd == len(p.words):
		return wordClassKeyword
	case len(p.nameRefs) > 0 && p.nameRefs[len(p.nameRefs)-1].pos.Col == c.wordColumn:
		return wordClassName
	case p.lastValueEnd == len(p.words) && l.kind != lineKindLoop:
		return wordClassValue
	}
	return wordClassFreeText
}

// validateProtocolIfNamed validates the protocol of a line, unless its name is still missing.
func (b *scenarioBuilder) validateProtocolIfNamed(p *Protocol) {
	if p.Name != "" {
		b.addErrorIfAny(ValidateProtocol(b.vocabulary, p))
	}
}

// shouldSuggest reports whether word starts with the typed prefix and has not been offered yet.
func (c *completer) shouldSuggest(word string) bool {
	return len(word) >= len(c.typedPrefix) &&
		strings.EqualFold(word[:len(c.typedPrefix)], c.typedPrefix) &&
		!slices.ContainsFunc(c.suggestions, func(o rankedSuggestion) bool { return o.Word == word })
}

func (c *completer) suggest(word, means string, rank int) {
	c.suggestions = append(c.suggestions, rankedSuggestion{Offer{Word: word, Means: means}, rank})
}

// suggestNodes offers the nodes that the header declares.
func (c *completer) suggestNodes() {
	h := &c.builder.header
	rank := 2
	if len(c.precedingWords) > 0 &&
		(h.Has(c.previousWord()) || strings.EqualFold(c.previousWord(), "expect")) {
		rank = 5 // a keyword is more likely here
	}

	for _, n := range h.Nodes {
		if !c.shouldSuggest(n) {
			continue
		}
		// Also try the node with another word after it, because `expect S1` alone is not parsed as
		// a claim about a node.
		if c.classifyWord(n) != wordClassName &&
			(c.unknownWordClass != wordClassInvalid ||
				c.classifyWord(n+" "+dummyCompletionWord) == wordClassInvalid) {
			continue
		}

		var roles []string
		for _, r := range h.Roles {
			if slices.Contains(r.Nodes, n) {
				roles = append(roles, r.Name)
			}
		}
		c.suggest(n, "one of the "+strings.Join(roles, " and "), rank<<10)
	}
}

// suggestDefinedNames offers the other defined names: cases, message types, timers, disk records,
// state variables and `each` variables.
func (c *completer) suggestDefinedNames() {
	var names []string
	for i := range c.builder.caseIndex {
		names = append(names, c.contextParser.file.Cases[i].Name)
	}
	if own := c.protocolVocabulary; own != nil {
		names = slices.Concat(names, own.Kinds, own.Timers, own.Disk, logRecordKinds)
		if node, _, isRow := strings.Cut(c.typedPrefix, "."); isRow {
			rows := []string{"x", "holder", "dice"}
			for _, o := range c.builder.header.Machine.Start {
				rows = append(rows, o.Key)
			}
			for _, row := range append(rows, own.Rows...) {
				names = append(names, node+"."+row)
			}
		}
	}

	for _, w := range names {
		if !c.shouldSuggest(w) || c.classifyWord(w) != wordClassName {
			continue
		}
		means := [...]string{
			refToMessageKind:  "a message",
			refToTimer:        "a timer",
			refToCase:         "a case",
			refToStateVar:     "a state variable",
			refToDurableField: "a record on disk",
			refToDiskRecord:   "a record on disk",
		}[c.candidateCategory]

		rank := 2
		if c.candidateCategory == refToMessageKind {
			same := func(kind string) bool { return SameKind(kind, w) }
			i := slices.IndexFunc(c.protocolVocabulary.Kinds, same)
			if i >= 0 && c.protocolVocabulary.Kinds[i] != w {
				means = "the same message as " + c.protocolVocabulary.Kinds[i]
				rank = 6
			}
		}
		c.suggest(w, means, rank<<10)
	}

	for _, v := range c.builder.substituter.bindings {
		w := "$" + v.Name
		// A variable that holds an empty set expands to no words, so the parser would accept it
		// anywhere. Test a node name in its place, so that it is offered only where a node is
		// valid.
		probe := w
		if nodes := c.builder.header.Nodes; len(v.Words) == 0 && len(nodes) > 0 {
			probe = nodes[0]
		}
		if c.shouldSuggest(w) && c.unknownWordClass == wordClassInvalid &&
			c.classifyWord(probe) != wordClassInvalid {
			c.suggest(w, "in the first run: "+strings.Join(v.Words, " "), 5<<10)
		}
	}
}

// suggestProtocols offers protocol names or, after a protocol name, the options of that protocol.
func (c *completer) suggestProtocols() {
	if len(c.precedingWords) == 0 ||
		findIgnoringCase([]string{"protocol", "control"}, c.precedingWords[0]) == "" {
		return
	}
	for i := range c.builder.vocabulary.Protocols {
		p := &c.builder.vocabulary.Protocols[i]
		if len(c.precedingWords) == 1 && c.shouldSuggest(p.Name) {
			rank := 3
			if slices.Contains(nextWordsInExamples("protocol"), p.Name) {
				rank = 2
			}
			c.suggest(p.Name, p.Title, rank<<10)
		} else if len(c.precedingWords) > 1 && c.precedingWords[1] == p.Name {
			c.suggestOptions(p)
		}
	}
}

// suggestOptions offers each option of a protocol with each of its values. In a comma-separated
// list, it completes the item after the last comma.
func (c *completer) suggestOptions(p *ProtocolWords) {
	example := strings.NewReplacer("TIME", "10ms", "RANGE", "5ms..20ms", "N", "2")
	for _, o := range p.Options {
		begun, _ := cutLast(c.typedPrefix, ",")
		if begun == "" {
			begun = o.Name + "="
		}
		for _, value := range o.Values {
			w := begun + example.Replace(value)
			if c.shouldSuggest(w) && c.classifyWord(w) != wordClassInvalid {
				c.suggest(w, o.Doc, 2<<10)
			}
		}
	}
}

// commonKeywords lists the keywords that most often begin a line of the body.
var commonKeywords = []string{
	"at", "when", "crash", "restart", "partition", "heal", "lose", "run",
	"expect",
}

// suggestKeywords offers the keywords, which it takes from the reference.
func (c *completer) suggestKeywords() {
	ready := c.protocolVocabulary != nil && len(c.builder.header.Nodes) > 0
	for _, w := range allKeywords() {
		if !c.shouldSuggest(w) || c.classifyWord(w) != wordClassKeyword {
			continue
		}

		rank := 3
		switch header := slices.Contains(headerKeywords, w); {
		case len(c.precedingWords) > 0:
		case c.protocolVocabulary == nil && w == "protocol":
			rank = 0
		case !ready && slices.Contains(roleKeywords, w):
			rank = 1
		case ready && slices.Contains(commonKeywords, w):
			rank = 2
		// prefer header lines until the header is complete, and steps after that
		case ready == header:
			rank = 6
		}
		if len(c.precedingWords) > 0 && c.verbMismatchesNodeRole(c.previousWord(), w) {
			rank = 6
		}

		x, n := bestExampleForWord(c.precedingWords, w)
		if i := slices.Index(commonKeywords, w); i >= 0 {
			n = i
		}
		c.suggest(w, x.explanation, rank<<10+n)
	}
}

// verbMismatchesNodeRole reports whether verb is an unlikely action for node. Clients only send and
// resend, and other nodes do neither.
func (c *completer) verbMismatchesNodeRole(node, verb string) bool {
	client := false
	for _, r := range c.builder.header.Roles {
		client = client || (r.Name == "clients" && slices.Contains(r.Nodes, node))
	}
	return slices.Contains(nodeActionVerbs, verb) && client != strings.HasSuffix(verb, "sends")
}

// previousWord returns the word before the one being typed.
func (c *completer) previousWord() string { return c.precedingWords[len(c.precedingWords)-1] }

// suggestExamples offers sample words at positions where many words are valid. It prefers values
// that the text already uses, and falls back on those in the reference.
func (c *completer) suggestExamples() {
	if len(c.precedingWords) == 0 {
		return
	}

	examples := nextWordsInExamples(c.previousWord())
	rank := 4
	if c.unknownWordClass == wordClassValue {
		rank = 2
		if len(c.mentionedValues) > 0 {
			examples = c.mentionedValues
		}
		if strings.EqualFold(c.previousWord(), "sends") {
			machine := max(slices.Index(stateMachineNames, c.builder.header.Machine.Name), 0)
			samples := strings.Fields(sampleCommandsByMachine[machine])
			examples = append(samples, c.mentionedValues...)
		}
	}

	x, _ := bestExampleForWord(c.precedingWords, "")
	if c.unknownWordClass == wordClassValue {
		x.explanation = ""
	}

	for _, w := range examples {
		how := c.classifyWord(w)
		if c.shouldSuggest(w) && (how == wordClassFreeText || how == wordClassValue) {
			c.suggestions = append(c.suggestions,
				rankedSuggestion{Offer{w, x.explanation, true}, rank << 10})
			if c.unknownWordClass != wordClassValue {
				return // one sample of a time or a number is enough
			}
		}
	}
}
