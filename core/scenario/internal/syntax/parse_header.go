package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// parseHeaderLine parses a header line and stores its setting in h.
func (p *lineParser) parseHeaderLine(h *Header) {
	switch word := p.consumeOneOf(headerKeywords); word {
	case "synod":
		if v := p.parseSmallInt("the version of the language"); p.err == nil && v != 1 {
			p.failAt(p.lastPos(), "unknown language version", "`synod 1`")
		}
	case "title":
		h.Title = p.next("a title")
	case "about":
		h.About = append(h.About, p.next("a text"))
	case "cites":
		p.parseCitations(h)
	case "protocol":
		h.Protocol = p.parseProtocol()
	case "seed":
		h.Seed = p.parseSeed()
	case "until":
		h.Until = p.parseTime()
		if p.err == nil && h.Until == 0 {
			p.failAt(p.lastPos(), "the run must have a positive duration", "a duration like `2s`")
		}
	case "timeout":
		h.Timeout = p.parseTimeRange()
	default:
		p.parseClusterSetting(h, word)
	}

	p.requireEnd("the end of the line")
}

// parseClusterSetting parses the header lines that parseHeaderLine does not handle itself. word is
// the first word of the line.
func (p *lineParser) parseClusterSetting(h *Header, word string) {
	switch word {
	case "machine":
		h.Machine = Machine{Name: p.requireOneOf(stateMachineNames), Start: p.parseInitialValues()}
	case "words":
		h.Words = p.requireOneOf(notationNames)
	case "network":
		p.parseNetwork(&h.Network)
	case "link":
		h.Links = append(h.Links, p.parseLink())
	case "disk":
		p.requireKeyword("sync")
		h.DiskSync = p.parseTime()
	case "detector":
		h.Detector = p.parseFailureDetector()
	case "retry":
		h.Retry = p.parseRetry()
	case "schedule":
		h.ByHand = p.requireOneOf(schedulingModeNames) == "by-hand"
	default:
		p.parseRole(h, word)
	}
}

func (p *lineParser) parseCitations(h *Header) {
	if p.atEnd() {
		p.failUnexpected("ids, like `M-34`", nil)
	}
	for p.err == nil && !p.atEnd() {
		w := p.next("an id")
		letters, digits, found := strings.Cut(w, "-")
		if !found || !isValidName(letters) || isDigits(letters) || !isDigits(digits) {
			p.failAt(p.lastPos(), "`"+w+"` is not a valid id", "a form like `M-34`")
		}
		h.Cites = append(h.Cites, w)
	}
}

// parseProtocol parses a protocol name and its options.
func (p *lineParser) parseProtocol() Protocol {
	r := Protocol{Pos: p.pos()}
	if !isValidLabel(p.peekWord()) {
		p.failUnexpected("the name of a protocol", nil)
		return r
	}
	r.Name = p.next("")
	r.Options = p.parseOptions()
	return r
}

// parseOptions parses `key=a,b` up to the end of the line.
func (p *lineParser) parseOptions() []Option {
	var options []Option
	for p.err == nil && !p.atEnd() {
		w := p.next("")
		key, list, found := strings.Cut(w, "=")
		values := splitArgs(list)
		if !found || !isValidName(key) || slices.Contains(values, "") {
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
	first := p.cursor
	options := p.parseOptions()
	for i, o := range options {
		if _, err := strconv.ParseInt(o.Values[0], 10, 32); err != nil || len(o.Values) > 1 {
			p.cursor = first + i + 1
			p.failAt(p.lastPos(), "the machine cannot start with `"+strings.Join(o.Values, ",")+"`",
				"a whole number, like `"+o.Key+"=0`")
			break
		}
	}
	return options
}

func (p *lineParser) parseSeed() uint64 {
	n, err := strconv.ParseUint(p.peekWord(), 10, 64)
	if err != nil || !isDigits(p.peekWord()) {
		p.failUnexpected("a whole number below 2^64", nil)
		return 0
	}
	p.cursor++
	return n
}

// parseRole parses the nodes of a role. A role that is redefined keeps its position in h.Roles.
func (p *lineParser) parseRole(h *Header, name string) {
	r := Role{Name: name}
	for p.err == nil && !p.atEnd() {
		pos := p.pos()
		w := p.peekWord()
		words, ok := expandRange(w)
		switch {
		case isReserved(w):
			p.fail("`"+w+"` is a reserved word", "another name for the node")
		case !isNameOrRange(w):
			meant := p.guessNodeNames(w)
			p.fail("`"+w+"` is not a valid node name",
				"a letter, then letters, digits, `_ - '`; or digits")
			p.err.Suggest = meant
		case !ok || len(words) > MaxNodes:
			p.failAt(pos, "the line names too many nodes", "at most "+strconv.Itoa(MaxNodes))
		}

		p.warnOfMistypedRange(pos, w, "node")
		if p.warn != nil && findIgnoringCase([]string{"and", "or"}, w) != "" {
			p.warn(&Error{
				Pos:     pos,
				Problem: "`" + w + "` is read as a single node name",
				Wanted:  "names separated by spaces",
			})
		}

		for _, n := range words {
			if slices.Contains(r.Nodes, n) {
				p.failAt(pos, "`"+n+"` is named twice", "each node of a role once")
			}
			r.Nodes = append(r.Nodes, n)
		}
		p.cursor++
	}

	if len(r.Nodes) == 0 && len(p.words) < 2 && !p.hasEmptyExpansion() {
		p.failUnexpected("the names of nodes", nil)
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
	if strings.Trim(w, "-–—.") == "" && p.cursor > 1 { // `A1 - A3`
		return suggestedRange(p.peekAhead(-1) + "-" + p.peekAhead(1))
	}
	if meant := suggestedRange(strings.NewReplacer("–", "-", "..", "-").Replace(w)); meant != "" {
		return meant
	}
	between := func(r rune) bool { return strings.ContainsRune("[](){}/;,:. ", r) }
	names := strings.FieldsFunc(w, between)
	if slices.ContainsFunc(names, func(n string) bool { return !isValidName(n) || isReserved(n) }) {
		return ""
	}
	return strings.Join(names, " ")
}

// warnOfMistypedRange warns that a word like `A1-A3` is a single name, because the author may have
// meant the range `A1..A3`.
func (p *lineParser) warnOfMistypedRange(at Pos, w, what string) {
	if meant := suggestedRange(w); p.err == nil && meant != "" && p.warn != nil {
		p.warn(&Error{
			Pos:     at,
			Problem: "`" + w + "` is read as a single " + what + " name",
			Suggest: meant,
		})
	}
}

func (p *lineParser) parseNetwork(n *Network) {
	if p.atEnd() {
		p.failUnexpected(QuoteAll(slices.Concat(networkKeywords, unreservedNetworkKeywords)), nil)
	}
	for p.err == nil && !p.atEnd() {
		switch p.requireOneOf(slices.Concat(networkKeywords, unreservedNetworkKeywords)) {
		case "delay":
			n.Delay = p.parseTimeRange()
		case "loss":
			n.Loss = p.parsePercent()
		case "duplicate":
			n.Duplicate = p.parsePercent()
		case "self":
			n.Self = true
		case "reorder":
			n.Reorder = true
		case "topology":
			n.Topology = p.requireOneOf(Shapes)
		case "bandwidth":
			n.Bandwidth = p.parseBandwidth()
		}
	}
}

func (p *lineParser) parseLink() Link {
	l := Link{Pos: p.pos(), Loss: Unbounded, Duplicate: Unbounded}
	l.From, l.To, l.Both = p.parseLinkEndpoints()
	if p.atEnd() {
		p.failUnexpected("`delay`, `loss`, `duplicate`, `reorder` or `bandwidth`", nil)
	}
	for p.err == nil && !p.atEnd() {
		switch p.requireOneOf([]string{"delay", "loss", "duplicate", "reorder", "bandwidth"}) {
		case "delay":
			s := p.parseTimeRange()
			l.Delay = &s
		case "loss":
			l.Loss = p.parsePercent()
		case "duplicate":
			l.Duplicate = p.parsePercent()
		case "reorder":
			l.Reorder = true
		case "bandwidth":
			l.Bandwidth = p.parseBandwidth()
		}
	}
	return l
}

func (p *lineParser) parseFailureDetector() Detector {
	switch p.requireOneOf(failureDetectorNames) {
	case "accurate":
		return Detector{DetectorAccurate, p.parseTime()}
	case "pings":
		every := p.parseTime()
		if p.err == nil && every == 0 {
			p.failAt(p.lastPos(), "the ping interval must be positive", "a duration like `2s`")
		}
		return Detector{DetectorPings, every}
	}
	return Detector{}
}

func (p *lineParser) parseRetry() Retry {
	if p.consume("never") {
		return Retry{}
	}
	r := Retry{Kind: RetrySame, Time: p.parseTime()}
	if p.err == nil && r.Time == 0 {
		p.failAt(p.lastPos(), "the retry interval must be positive",
			"a duration like `50ms`, or `never`")
	}
	if !p.atEnd() {
		policy := p.requireOneOf(retryPolicyNames)
		r.Kind = RetryKind(slices.Index(retryPolicyNames, policy)) + RetrySame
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
