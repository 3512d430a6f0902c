package trace

import (
	"strconv"
	"unicode/utf8"
)

// jsonEvent holds the fields of one line of JSON. Its byte slices may point into the input.
type jsonEvent struct {
	seq        int64 // the "event" field
	timeMicros int64
	kind       Kind

	node, from, to                      []byte
	messageKind                         []byte
	value, acceptedValue                []byte
	history, note                       []byte
	messageID, causeSeq, sourceLine     int64
	ballot, acceptedBallot, slot, round int64
	slotCount, samplingInterval         int64
	fact                                Fact
}

// parse parses one line, ignoring unknown fields. It reports whether the line is a valid JSON
// object whose kind, if it has one, is known.
func (e *jsonEvent) parse(text []byte) bool {
	*e = jsonEvent{
		seq:            NoNumber,
		ballot:         NoNumber,
		acceptedBallot: NoNumber,
		slot:           NoNumber,
		round:          NoNumber,
		causeSeq:       -1,
		slotCount:      1,
	}

	p := jsonScanner{text: text}
	if !p.consume('{') {
		return false
	}

	for first := true; !p.consume('}'); first = false {
		if !first && !p.consume(',') {
			return false
		}
		key := p.scanString()
		if !p.consume(':') || p.failed {
			return false
		}
		value := p.scanValue()
		if p.failed || !e.setField(string(key), value) {
			return false
		}
	}

	return p.peek() == 0
}

// setField stores one field. It returns false for an unknown kind of event, and for a number that
// is too large or has a fraction where an integer is required.
func (e *jsonEvent) setField(key string, value []byte) bool {
	switch key {
	case "event", "at", "id", "cause", "line", "ballot", "vballot", "slot", "round", "slots",
		"every":
		var whole bool
		// A fraction of a microsecond in "at" is dropped, because it would not change the diagram.
		value, whole = toPlainInteger(value)
		if (value == nil && !whole) || (!whole && key != "at") {
			return false
		}
	}

	switch key {
	case "event":
		e.seq = parseInteger(value, NoNumber)
	case "at":
		e.timeMicros = parseInteger(value, 0)
	case "kind":
		e.kind = parseEventKind(string(value))
		return e.kind != None
	case "node":
		e.node = value
	case "from":
		e.from = value
	case "to":
		e.to = value
	case "message":
		e.messageKind = value
	case "value":
		e.value = value
	case "vvalue":
		e.acceptedValue = value
	case "state":
		e.history = value
	case "note":
		e.note = value
	case "fact":
		e.fact.Kind = parseFactKind(value)
	case "amount":
		e.fact.Amount = parseInteger(value, 0)
	case "total":
		e.fact.Total = parseInteger(value, 0)
	case "id":
		e.messageID = parseInteger(value, 0)
	case "cause":
		e.causeSeq = parseInteger(value, -1)
	case "line":
		e.sourceLine = parseInteger(value, 0)
	case "ballot":
		e.ballot = parseBallot(value)
	case "vballot":
		e.acceptedBallot = parseBallot(value)
	case "slot":
		e.slot = parseInteger(value, NoNumber)
	case "round":
		e.round = parseInteger(value, NoNumber)
	case "slots":
		e.slotCount = max(parseInteger(value, 1), 1)
	case "every":
		e.samplingInterval = parseInteger(value, 0)
	}

	return true
}

func parseEventKind(name string) Kind {
	for k := Send; k < numEventKinds; k++ {
		if eventKindNames[k] == name {
			return k
		}
	}
	return None
}

// parseInteger parses the integer at the start of text. It returns absent if there is none or if it
// overflows an int64.
func parseInteger(text []byte, absent int64) int64 {
	i := 0
	n := int64(0)
	if len(text) > 0 && text[0] == '-' {
		i = 1
	}
	start := i
	for ; i < len(text) && isDigit(text[i]); i++ {
		if n > (1<<63-10)/10 {
			return absent
		}
		n = 10*n + int64(text[i]-'0')
	}
	switch {
	case i == start:
		return absent
	case start > 0:
		return -n
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// jsonScanner reads the tokens of a line.
type jsonScanner struct {
	text   []byte
	offset int
	failed bool
}

// peek skips white space and returns the next byte without consuming it. It returns 0 at the end.
func (s *jsonScanner) peek() byte {
	for ; s.offset < len(s.text); s.offset++ {
		switch c := s.text[s.offset]; c {
		case ' ', '\t', '\r', '\n', 0:
		default:
			return c
		}
	}
	return 0
}

func (s *jsonScanner) consume(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.offset++
	return true
}

// scanValue reads a JSON value. It returns the contents of a string or the text of a number or
// boolean, and nil for null, an object or an array.
func (s *jsonScanner) scanValue() []byte {
	for depth := 0; ; {
		switch c := s.peek(); c {
		case '"':
			if text := s.scanString(); depth == 0 {
				return text
			}
		case '{', '[':
			depth++
			s.offset++
		case '}', ']':
			depth--
			s.offset++
		case ',', ':':
			s.offset++
			s.failed = s.failed || depth == 0
		default:
			word := s.scanLiteral()
			s.failed = s.failed || len(word) == 0
			if depth == 0 {
				if string(word) == "null" {
					return nil
				}
				return word
			}
		}

		if s.failed || depth <= 0 {
			s.failed = s.failed || depth < 0
			return nil
		}
	}
}

// scanLiteral reads an unquoted token: a number, true, false or null.
func (s *jsonScanner) scanLiteral() []byte {
	start := s.offset
	for ; s.offset < len(s.text); s.offset++ {
		c := s.text[s.offset]
		if !isDigit(c) && c != '-' && c != '+' && c != '.' && (c|0x20 < 'a' || c|0x20 > 'z') {
			break
		}
	}
	return s.text[start:s.offset]
}

// scanString reads a JSON string. The result points into the line, unless the string has escapes.
func (s *jsonScanner) scanString() []byte {
	if !s.consume('"') {
		s.failed = true
		return nil
	}
	var out []byte
	start := s.offset
	for s.offset < len(s.text) {
		c := s.text[s.offset]
		s.offset++
		switch c {
		case '"':
			if out == nil {
				return s.text[start : s.offset-1]
			}
			return append(out, s.text[start:s.offset-1]...)
		case '\\':
			out = s.scanEscape(append(out, s.text[start:s.offset-1]...))
			start = s.offset
		}
	}
	s.failed = true
	return nil
}

// scanEscape decodes the escape sequence after a backslash and appends it to out.
func (s *jsonScanner) scanEscape(out []byte) []byte {
	const letters, signs = `"\/bfnrt`, "\"\\/\b\f\n\r\t"
	if s.offset < len(s.text) {
		c := s.text[s.offset]
		s.offset++
		for i := range letters {
			if letters[i] == c {
				return append(out, signs[i])
			}
		}
		if c == 'u' {
			r := s.scanHexRune()
			if r>>10 == 0xd800>>10 && s.offset+1 < len(s.text) && s.text[s.offset] == '\\' {
				s.offset += 2 // skip the \u of the second half of a surrogate pair
				r = 0x10000 + (r-0xd800)<<10 + s.scanHexRune() - 0xdc00
			}
			return utf8.AppendRune(out, r)
		}
	}
	s.failed = true
	return out
}

// scanHexRune reads four hexadecimal digits.
func (s *jsonScanner) scanHexRune() rune {
	if s.offset+4 <= len(s.text) {
		n, err := strconv.ParseUint(string(s.text[s.offset:s.offset+4]), 16, 16)
		s.offset += 4
		if err == nil {
			return rune(n)
		}
	}
	s.failed = true
	return utf8.RuneError
}
