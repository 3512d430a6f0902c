package syntax

import (
	"slices"
	"strings"
)

// unknownWord is a word that no text knows. Where it fits, any word does.
const unknownWord = "n0b0dy"

// Offer is a word that may stand where somebody types.
type Offer struct {
	Word  string
	Means string // in a line; may be empty
	// Example says that the word is one of many that would do: a time, a number, a value.
	Example bool
}

// Complete returns the words that fit where somebody types: at the end of begun, whose last word
// they begin with. rest is the text behind it. Where any word fits, as in a title or for a new
// name, it returns none.
func Complete(begun, rest string, v *Vocabulary) []string {
	var words []string
	for _, o := range Offers(begun, rest, v) {
		if !o.Example {
			words = append(words, o.Word)
		}
	}
	return words
}

// Offers returns what Complete does and examples of what else fits, best first, each with what it
// says. The parser decides about each word, so no second grammar can differ from it.
func Offers(begun, rest string, v *Vocabulary) []Offer {
	offers, _ := offersAt(begun, rest, v)
	return offers
}

// offersAt also reports whether the line may end before the word that is typed.
func offersAt(begun, rest string, v *Vocabulary) (offers []Offer, ends bool) {
	above, line := cutLast(begun, "\n")
	before, typed := cutLast(line, " \t")
	c := &completer{before: before, typed: typed, start: runeLen(before) + 1,
		words: strings.Fields(before)}
	prose := len(c.words) > 0 && fold([]string{"title", "about"}, c.words[0]) != ""
	if prose || len(begun)+len(rest) > MaxTextBytes {
		return nil, true
	}
	c.read(above, rest, v)
	c.open = c.takes(unknownWord)
	c.nodes()
	c.names()
	c.protocols()
	c.language()
	c.examples()
	slices.SortStableFunc(c.found, func(a, b ranked) int { return a.rank - b.rank })
	for _, o := range c.found {
		offers = append(offers, o.Offer)
	}
	return offers, len(c.words) == 0 || c.takes("") != unfit && !c.unended
}

// cutLast cuts s behind the last character of the set.
func cutLast(s, set string) (before, after string) {
	at := strings.LastIndexAny(s, set) + 1
	return s[:at], s[at:]
}

// completer tries words at the end of a line.
type completer struct {
	before, typed string   // the line up to the word, and what there is of the word
	words         []string // of before
	start         int      // column of the word
	line          int
	begun         bool     // a statement is above
	around        reader   // the lines above, and the header lines below
	run           expander // the first run of the case, up to the line
	own           *ProtocolWords
	search        bool     // an `explore` line is above
	values        []string // of the statements above
	open          taken    // how the parser takes an unknown word
	wrong         bool     // the word that was tried last does not fit
	unended       bool     // the line does not end well with it
	sort          useSort  // what that word names
	found         []ranked
}

// ranked is an offer; the best has the lowest rank.
type ranked struct {
	Offer
	rank int
}

// read reads what the line can refer to.
func (c *completer) read(above, rest string, v *Vocabulary) {
	r := &c.around
	r.file = &File{}
	for line := range strings.Lines(above) {
		c.line++
		r.line(c.line, strings.TrimRight(line, "\r\n"))
	}
	part, control := r.part(), Control{}
	body := len(part.Body)
	if r.control != nil {
		control = *r.control
	}
	c.line++
	_, rest, _ = strings.Cut(rest, "\n")
	c.begun = r.seen
	n, cases, inCase := c.line, 0, len(r.file.Cases) > 0
	for line := range strings.Lines(rest) {
		n++
		first, _, _ := strings.Cut(strings.TrimSpace(strings.ToLower(line)), " ")
		if first == "case" && (inCase || cases > 0) {
			break
		}
		if first == "case" { // the common lines begin its run too
			cases++
		}
		bound := first == "each" && (len(c.words) == 0 || !strings.EqualFold(c.words[0], "each"))
		if bound || slices.Contains(headerWords, first) {
			r.line(n, strings.TrimRight(line, "\r\n"))
		}
	}
	r.finish()
	r.families()
	c.run = expander{file: r.file, words: v, at: max(len(r.file.Cases)-1, 0), add: c.note}
	if c.run.at < len(r.file.families) && len(r.file.families[c.run.at]) > 0 {
		c.run.values.values = r.file.families[c.run.at][0]
	}
	parts := r.file.parts(c.run.at)
	c.run.makeHeader(parts)
	c.run.manual, c.run.broken = c.run.header.ByHand, false
	c.own = v.find(c.run.header.Protocol.Name)
	if len(parts) > 1 {
		c.collect(parts[0].Body)
	}
	c.collect(part.Body[:body])
	if len(control.Line.Words) > 1 {
		c.own = v.find(control.Line.Words[1].Text)
		c.collect(control.Body)
	}
}

// collect parses the lines above, and keeps the values that they name.
func (c *completer) collect(lines []Line) {
	for _, s := range c.run.body(lines, c.own, &c.search) {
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

// note hears of each error.
func (c *completer) note(e *Error) {
	c.unended = c.unended || e.Pos.Line == c.line
	c.wrong = c.wrong || e.Pos.Line == c.line && e.Pos.Col <= c.start
}

// taken is how the parser takes a word.
type taken uint8

const (
	unfit  taken = iota
	free         // as any word, or as one of a form, like a time
	valued       // as a value
	spoken       // as a word of the language
	named        // as the name of something that the text or the protocol has
)

// takes returns how the parser takes a word as the next one of the line.
func (c *completer) takes(word string) taken {
	words, _, commented, err := split(normalize(c.before+word, false))
	if err != nil || commented || len(words) == 0 {
		return unfit
	}
	l := Line{Pos: Pos{c.line, words[0].Col}, Words: words}
	l.kind = c.around.kindOf(&l)
	if l.kind == lineCase && len(words) == 1 {
		return spoken
	} else if l.kind == lineCase {
		return free
	}
	run, search := c.run, c.search // the line changes these copies
	c.wrong, c.unended = false, false
	p := run.parser(&l)
	if p == nil {
		return unfit
	}
	switch l.kind {
	case lineHeader:
		if c.begun && strings.EqualFold(words[0].Text, "synod") {
			return unfit // it is the first statement of a text
		}
		h := defaults()
		p.headerLine(&h)
		run.validateNamed(&h.Protocol)
	case lineControl:
		p.need("control")
		protocol := p.protocol()
		run.validateNamed(&protocol)
	case lineEach:
		p.each(run.values.values, maxFamily)
	default:
		if len(c.words) == 0 && run.header.Protocol.Name == "" {
			return unfit
		}
		s := p.statement(&l)
		// `at` alone may become `at event 5`, which needs no clock.
		if step, ok := s.(*Step); !ok || step.When.Kind != At || len(words) > 1 {
			run.validateStatement(s, &search)
		}
	}
	if p.err != nil {
		c.note(p.err)
	}
	for _, u := range p.uses {
		run.validateUse(u, c.own)
		if u.pos.Col == c.start {
			c.sort = u.sort
		}
	}
	switch {
	case c.wrong:
		return unfit
	case p.spoken == len(p.words):
		return spoken
	case len(p.uses) > 0 && p.uses[len(p.uses)-1].pos.Col == c.start:
		return named
	case p.valued == len(p.words) && l.kind != lineEach:
		return valued
	}
	return free
}

// validateNamed judges the protocol of a line, once it has a name.
func (e *expander) validateNamed(p *Protocol) {
	if p.Name != "" {
		e.addAny(ValidateProtocol(e.words, p))
	}
}

// continues reports whether a word continues what is typed, and is not offered yet.
func (c *completer) continues(word string) bool {
	return len(word) >= len(c.typed) && strings.EqualFold(word[:len(c.typed)], c.typed) &&
		!slices.ContainsFunc(c.found, func(o ranked) bool { return o.Word == word })
}

func (c *completer) offer(word, means string, rank int) {
	c.found = append(c.found, ranked{Offer{Word: word, Means: means}, rank})
}

// nodes offers the nodes of the text.
func (c *completer) nodes() {
	h := &c.run.header
	rank := 2
	if len(c.words) > 0 && (h.Has(c.last()) || strings.EqualFold(c.last(), "expect")) {
		rank = 5 // what else can come is said more often
	}
	for _, n := range h.Nodes {
		if !c.continues(n) {
			continue
		}
		// A claim needs a word behind its node: `expect S1` alone looks like an unknown claim.
		if c.takes(n) != named && (c.open != unfit || c.takes(n+" "+unknownWord) == unfit) {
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

// names offers what else the text and its protocol give a name.
func (c *completer) names() {
	var names []string
	for i := range c.run.at {
		names = append(names, c.around.file.Cases[i].Name)
	}
	if own := c.own; own != nil {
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
		if !c.continues(w) || c.takes(w) != named {
			continue
		}
		means, rank := [...]string{useKind: "a message", useTimer: "a timer", useCase: "a case",
			useRow:  "a state variable",
			useDisk: "a record on disk", useRecord: "a record on disk"}[c.sort], 2
		if c.sort == useKind {
			same := func(kind string) bool { return SameKind(kind, w) }
			i := slices.IndexFunc(c.own.Kinds, same)
			if i >= 0 && c.own.Kinds[i] != w {
				means, rank = "the same message as "+c.own.Kinds[i], 6
			}
		}
		c.offer(w, means, rank<<10)
	}
	for _, v := range c.run.values.values {
		w := "$" + v.Name
		// An empty set expands to nothing, which would fit anywhere. It belongs where a node does.
		probe := w
		if nodes := c.run.header.Nodes; len(v.Words) == 0 && len(nodes) > 0 {
			probe = nodes[0]
		}
		if c.continues(w) && c.open == unfit && c.takes(probe) != unfit {
			c.offer(w, "here "+strings.Join(v.Words, " "), 5<<10)
		}
	}
}

// protocols offers the protocols or, behind the name of one, its options.
func (c *completer) protocols() {
	if len(c.words) == 0 || fold([]string{"protocol", "control"}, c.words[0]) == "" {
		return
	}
	for i := range c.run.words.Protocols {
		p := &c.run.words.Protocols[i]
		if len(c.words) == 1 && c.continues(p.Name) {
			rank := 3
			if slices.Contains(following("protocol"), p.Name) {
				rank = 2
			}
			c.offer(p.Name, p.Title, rank<<10)
		} else if len(c.words) > 1 && c.words[1] == p.Name {
			c.options(p)
		}
	}
}

// options offers the options of a protocol with each value. A list goes on behind its last comma.
func (c *completer) options(p *ProtocolWords) {
	example := strings.NewReplacer("TIME", "10ms", "RANGE", "5ms..20ms", "N", "2")
	for _, o := range p.Options {
		begun, _ := cutLast(c.typed, ",")
		if begun == "" {
			begun = o.Name + "="
		}
		for _, value := range o.Values {
			if w := begun + example.Replace(value); c.continues(w) && c.takes(w) != unfit {
				c.offer(w, o.Doc, 2<<10)
			}
		}
	}
}

// often are the words that begin most steps.
var often = []string{"at", "when", "crash", "restart", "partition", "heal", "lose", "run", "expect"}

// language offers the words of the language. The reference has them all.
func (c *completer) language() {
	ready := c.own != nil && len(c.run.header.Nodes) > 0
	for _, w := range tokens() {
		if !c.continues(w) || c.takes(w) != spoken {
			continue
		}
		rank := 3
		switch header := slices.Contains(headerWords, w); {
		case len(c.words) > 0:
		case c.own == nil && w == "protocol":
			rank = 0
		case !ready && slices.Contains(roleWords, w):
			rank = 1
		case ready && slices.Contains(often, w):
			rank = 2
		case ready == header: // a text begins with its header, and goes on with steps
			rank = 6
		}
		if len(c.words) > 0 && c.idles(c.last(), w) {
			rank = 6
		}
		x, n := nearest(c.words, w)
		if i := slices.Index(often, w); i >= 0 {
			n = i
		}
		c.offer(w, x.means, rank<<10+n)
	}
}

// idles reports whether a node does not do what the verb says: clients send, and servers do the
// rest.
func (c *completer) idles(node, verb string) bool {
	client := false
	for _, r := range c.run.header.Roles {
		client = client || r.Name == "clients" && slices.Contains(r.Nodes, node)
	}
	return slices.Contains(nodeVerbs, verb) && client != strings.HasSuffix(verb, "sends")
}

// last returns the word before the one that is typed.
func (c *completer) last() string { return c.words[len(c.words)-1] }

// examples offers words where many others would do: the values of the text, else what the
// reference has there.
func (c *completer) examples() {
	if len(c.words) == 0 {
		return
	}
	examples, rank := following(c.last()), 4
	if c.open == valued {
		rank = 2
		if len(c.values) > 0 {
			examples = c.values
		}
		if strings.EqualFold(c.last(), "sends") {
			machine := max(slices.Index(machineNames, c.run.header.Machine.Name), 0)
			examples = append(strings.Fields(machineCommands[machine]), c.values...)
		}
	}
	x, _ := nearest(c.words, "")
	if c.open == valued {
		x.means = ""
	}
	for _, w := range examples {
		if how := c.takes(w); c.continues(w) && (how == free || how == valued) {
			c.found = append(c.found, ranked{Offer{w, x.means, true}, rank << 10})
			if c.open != valued {
				return // one time is as good as another
			}
		}
	}
}
