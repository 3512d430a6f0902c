package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// headerLine parses a header line and stores its setting in h.
func (p *lineParser) headerLine(h *Header) {
	switch word := p.oneOf(headerWords); word {
	case "synod":
		if v := p.smallInt("the version of the language"); p.err == nil && v != 1 {
			p.failAt(p.lastPos(), "unknown language version", "`synod 1`")
		}
	case "title":
		h.Title = p.next("a title")
	case "about":
		h.About = append(h.About, p.next("a text"))
	case "cites":
		p.parseCites(h)
	case "protocol":
		h.Protocol = p.protocol()
	case "seed":
		h.Seed = p.seed()
	case "until":
		h.Until = p.time()
		if p.err == nil && h.Until == 0 {
			p.failAt(p.lastPos(), "the run must have a positive duration", "a duration like `2s`")
		}
	case "timeout":
		h.Timeout = p.span()
	default:
		p.parseOtherSetting(h, word)
	}
	p.requireEnd("the end of the line")
}

// parseOtherSetting parses the header lines that headerLine does not handle itself. word is the
// first word of the line.
func (p *lineParser) parseOtherSetting(h *Header, word string) {
	switch word {
	case "machine":
		h.Machine = Machine{Name: p.requireOneOf(machineNames), Start: p.parseInitialValues()}
	case "words":
		h.Words = p.requireOneOf(displayWords)
	case "network":
		p.network(&h.Network)
	case "link":
		h.Links = append(h.Links, p.link())
	case "disk":
		p.require("sync")
		h.DiskSync = p.time()
	case "detector":
		h.Detector = p.detector()
	case "retry":
		h.Retry = p.parseRetry()
	case "schedule":
		h.ByHand = p.requireOneOf(scheduleWords) == "by-hand"
	default:
		p.role(h, word)
	}
}

func (p *lineParser) parseCites(h *Header) {
	if p.done() {
		p.unexpected("ids, like `M-34`", nil)
	}
	for p.err == nil && !p.done() {
		w := p.next("an id")
		letters, digits, found := strings.Cut(w, "-")
		if !found || !isName(letters) || isDigits(letters) || !isDigits(digits) {
			p.failAt(p.lastPos(), "`"+w+"` is not a valid id", "a form like `M-34`")
		}
		h.Cites = append(h.Cites, w)
	}
}

// protocol parses a protocol name and its options.
func (p *lineParser) protocol() Protocol {
	r := Protocol{Pos: p.pos()}
	if !isLabel(p.word()) {
		p.unexpected("the name of a protocol", nil)
		return r
	}
	r.Name = p.next("")
	r.Options = p.options()
	return r
}

// options parses `key=a,b` up to the end of the line.
func (p *lineParser) options() []Option {
	var options []Option
	for p.err == nil && !p.done() {
		w := p.next("")
		key, list, found := strings.Cut(w, "=")
		values := splitArgs(list)
		if !found || !isName(key) || slices.Contains(values, "") {
			p.failAt(p.lastPos(), "`"+w+"` is not an option", "`key=value`, or `key=a,b`")
			return nil
		}
		if slices.ContainsFunc(options, func(o Option) bool { return o.Key == key }) {
			p.failAt(p.lastPos(), "the option `"+key+"` is set twice", "each option once")
		}
		options = append(options, Option{key, values})
	}
	return options
}

// parseInitialValues parses the initial values of a state machine, such as `x=0`. Each must be an
// integer.
func (p *lineParser) parseInitialValues() []Option {
	first := p.i
	options := p.options()
	for i, o := range options {
		if _, err := strconv.ParseInt(o.Values[0], 10, 32); err != nil || len(o.Values) > 1 {
			p.i = first + i + 1
			p.failAt(p.lastPos(), "the machine cannot start with `"+strings.Join(o.Values, ",")+"`",
				"a whole number, like `"+o.Key+"=0`")
			break
		}
	}
	return options
}

func (p *lineParser) seed() uint64 {
	n, err := strconv.ParseUint(p.word(), 10, 64)
	if err != nil || !isDigits(p.word()) {
		p.unexpected("a whole number below 2^64", nil)
		return 0
	}
	p.i++
	return n
}

// role parses the nodes of a role. A role that is redefined keeps its position in h.Roles.
func (p *lineParser) role(h *Header, name string) {
	r := Role{Name: name}
	for p.err == nil && !p.done() {
		pos, w := p.pos(), p.word()
		words, ok := expandList(w)
		switch {
		case isReserved(w):
			p.fail("`"+w+"` is a reserved word", "another name for the node")
		case !isListWord(w):
			meant := p.guessNodeNames(w)
			p.fail("`"+w+"` is not a valid node name",
				"a letter, then letters, digits, `_ - '`; or digits")
			p.err.Suggest = meant
		case !ok || len(words) > MaxNodes:
			p.failAt(pos, "the line names too many nodes", "at most "+strconv.Itoa(MaxNodes))
		}
		p.warnOfRange(pos, w, "node")
		if p.warn != nil && findFold([]string{"and", "or"}, w) != "" {
			p.warn(&Error{Pos: pos, Problem: "`" + w + "` is read as a single node name",
				Wanted: "names separated by spaces"})
		}
		for _, n := range words {
			if slices.Contains(r.Nodes, n) {
				p.failAt(pos, "`"+n+"` is named twice", "each node of a role once")
			}
			r.Nodes = append(r.Nodes, n)
		}
		p.i++
	}
	if len(r.Nodes) == 0 && len(p.words) < 2 && !p.hasEmptyVariable() {
		p.unexpected("the names of nodes", nil)
	}
	for i := range h.Roles {
		if h.Roles[i].Name == name {
			h.Roles[i] = r
			return
		}
	}
	h.Roles = append(h.Roles, r)
}

// guessNodeNames guesses which node names the author meant by the invalid name w, such as `A1 A2`
// for `[A1,A2]`. It returns "" if it has no suggestion.
func (p *lineParser) guessNodeNames(w string) string {
	if strings.Trim(w, "-–—.") == "" && p.i > 1 { // `A1 - A3`
		return rangeOf(p.peek(-1) + "-" + p.peek(1))
	}
	if meant := rangeOf(strings.NewReplacer("–", "-", "..", "-").Replace(w)); meant != "" {
		return meant
	}
	between := func(r rune) bool { return strings.ContainsRune("[](){}/;,:. ", r) }
	names := strings.FieldsFunc(w, between)
	if slices.ContainsFunc(names, func(n string) bool { return !isName(n) || isReserved(n) }) {
		return ""
	}
	return strings.Join(names, " ")
}

// warnOfRange warns that a word like `A1-A3` is a single name, because the author may have meant
// the range `A1..A3`.
func (p *lineParser) warnOfRange(at Pos, w, what string) {
	if meant := rangeOf(w); p.err == nil && meant != "" && p.warn != nil {
		p.warn(&Error{Pos: at, Problem: "`" + w + "` is read as a single " + what + " name",
			Suggest: meant})
	}
}

func (p *lineParser) network(n *Network) {
	if p.done() {
		p.unexpected(QuoteAll(slices.Concat(networkWords, networkOnly)), nil)
	}
	for p.err == nil && !p.done() {
		switch p.requireOneOf(slices.Concat(networkWords, networkOnly)) {
		case "delay":
			n.Delay = p.span()
		case "loss":
			n.Loss = p.percent()
		case "duplicate":
			n.Duplicate = p.percent()
		case "self":
			n.Self = true
		case "reorder":
			n.Reorder = true
		case "topology":
			n.Topology = p.requireOneOf(Shapes)
		case "bandwidth":
			n.Bandwidth = p.bandwidth()
		}
	}
}

func (p *lineParser) link() Link {
	l := Link{Pos: p.pos(), Loss: Unbounded, Duplicate: Unbounded}
	l.From, l.To, l.Both = p.direction()
	if p.done() {
		p.unexpected("`delay`, `loss`, `duplicate`, `reorder` or `bandwidth`", nil)
	}
	for p.err == nil && !p.done() {
		switch p.requireOneOf([]string{"delay", "loss", "duplicate", "reorder", "bandwidth"}) {
		case "delay":
			s := p.span()
			l.Delay = &s
		case "loss":
			l.Loss = p.percent()
		case "duplicate":
			l.Duplicate = p.percent()
		case "reorder":
			l.Reorder = true
		case "bandwidth":
			l.Bandwidth = p.bandwidth()
		}
	}
	return l
}

func (p *lineParser) detector() Detector {
	switch p.requireOneOf(detectorWords) {
	case "accurate":
		return Detector{DetectorAccurate, p.time()}
	case "pings":
		every := p.time()
		if p.err == nil && every == 0 {
			p.failAt(p.lastPos(), "the ping interval must be positive", "a duration like `2s`")
		}
		return Detector{DetectorPings, every}
	}
	return Detector{}
}

func (p *lineParser) parseRetry() Retry {
	if p.take("never") {
		return Retry{}
	}
	r := Retry{Kind: RetrySame, Time: p.time()}
	if p.err == nil && r.Time == 0 {
		p.failAt(p.lastPos(), "the retry interval must be positive",
			"a duration like `50ms`, or `never`")
	}
	if !p.done() {
		r.Kind = RetryKind(slices.Index(retryWords, p.requireOneOf(retryWords))) + RetrySame
	}
	return r
}

// ParseProtocol parses a protocol name and its options, as they would follow `protocol` in a header
// line.
func ParseProtocol(text string, v *Vocabulary) (*Protocol, error) {
	f, err := Parse("protocol", "protocol "+text+"\n", v)
	if err != nil {
		return nil, err
	}
	s, err := f.Expand(0, 0)
	if err != nil {
		return nil, err
	}
	return &s.Header.Protocol, nil
}
