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
}

// parse parses one line, ignoring unknown fields. It reports whether the line is a valid JSON
// object whose kind, if it has one, is known.
func (l *jsonEvent) parse(text []byte) bool {
	*l = jsonEvent{seq: NoNumber, ballot: NoNumber, acceptedBallot: NoNumber, slot: NoNumber,
		round: NoNumber, causeSeq: -1, slotCount: 1}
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
		if p.failed || !l.setField(string(key), value) {
			return false
		}
	}
	return p.peek() == 0
}

// setField stores one field. It returns false for an unknown kind of event, and for a number that
// is too large or has a fraction where an integer is required.
func (l *jsonEvent) setField(key string, value []byte) bool {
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
		l.seq = parseInteger(value, NoNumber)
	case "at":
		l.timeMicros = parseInteger(value, 0)
	case "kind":
		l.kind = parseEventKind(string(value))
		return l.kind != None
	case "node":
		l.node = value
	case "from":
		l.from = value
	case "to":
		l.to = value
	case "message":
		l.messageKind = value
	case "value":
		l.value = value
	case "vvalue":
		l.acceptedValue = value
	case "state":
		l.history = value
	case "note":
		l.note = value
	case "id":
		l.messageID = parseInteger(value, 0)
	case "cause":
		l.causeSeq = parseInteger(value, -1)
	case "line":
		l.sourceLine = parseInteger(value, 0)
	case "ballot":
		l.ballot = parseBallot(value)
	case "vballot":
		l.acceptedBallot = parseBallot(value)
	case "slot":
		l.slot = parseInteger(value, NoNumber)
	case "round":
		l.round = parseInteger(value, NoNumber)
	case "slots":
		l.slotCount = max(parseInteger(value, 1), 1)
	case "every":
		l.samplingInterval = parseInteger(value, 0)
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
	i, n := 0, int64(0)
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
func (p *jsonScanner) peek() byte {
	for ; p.offset < len(p.text); p.offset++ {
		switch c := p.text[p.offset]; c {
		case ' ', '\t', '\r', '\n', 0:
		default:
			return c
		}
	}
	return 0
}

func (p *jsonScanner) consume(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.offset++
	return true
}

// scanValue reads a JSON value. It returns the contents of a string or the text of a number or
// boolean, and nil for null, an object or an array.
func (p *jsonScanner) scanValue() []byte {
	for depth := 0; ; {
		switch c := p.peek(); c {
		case '"':
			if text := p.scanString(); depth == 0 {
				return text
			}
		case '{', '[':
			depth++
			p.offset++
		case '}', ']':
			depth--
			p.offset++
		case ',', ':':
			p.offset++
			p.failed = p.failed || depth == 0
		default:
			word := p.scanLiteral()
			p.failed = p.failed || len(word) == 0
			if depth == 0 {
				if string(word) == "null" {
					return nil
				}
				return word
			}
		}
		if p.failed || depth <= 0 {
			p.failed = p.failed || depth < 0
			return nil
		}
	}
}

// scanLiteral reads an unquoted token: a number, true, false or null.
func (p *jsonScanner) scanLiteral() []byte {
	start := p.offset
	for ; p.offset < len(p.text); p.offset++ {
		c := p.text[p.offset]
		if !isDigit(c) && c != '-' && c != '+' && c != '.' && (c|0x20 < 'a' || c|0x20 > 'z') {
			break
		}
	}
	return p.text[start:p.offset]
}

// scanString reads a JSON string. The result points into the line, unless the string has escapes.
func (p *jsonScanner) scanString() []byte {
	if !p.consume('"') {
		p.failed = true
		return nil
	}
	var out []byte
	start := p.offset
	for p.offset < len(p.text) {
		c := p.text[p.offset]
		p.offset++
		switch c {
		case '"':
			if out == nil {
				return p.text[start : p.offset-1]
			}
			return append(out, p.text[start:p.offset-1]...)
		case '\\':
			out = p.scanEscape(append(out, p.text[start:p.offset-1]...))
			start = p.offset
		}
	}
	p.failed = true
	return nil
}

// scanEscape decodes the escape sequence after a backslash and appends it to out.
func (p *jsonScanner) scanEscape(out []byte) []byte {
	const letters, signs = `"\/bfnrt`, "\"\\/\b\f\n\r\t"
	if p.offset < len(p.text) {
		c := p.text[p.offset]
		p.offset++
		for i := range letters {
			if letters[i] == c {
				return append(out, signs[i])
			}
		}
		if c == 'u' {
			r := p.scanHexRune()
			if r>>10 == 0xd800>>10 && p.offset+1 < len(p.text) && p.text[p.offset] == '\\' {
				p.offset += 2 // skip the \u of the second half of a surrogate pair
				r = 0x10000 + (r-0xd800)<<10 + p.scanHexRune() - 0xdc00
			}
			return utf8.AppendRune(out, r)
		}
	}
	p.failed = true
	return out
}

// scanHexRune reads four hexadecimal digits.
func (p *jsonScanner) scanHexRune() rune {
	if p.offset+4 <= len(p.text) {
		n, err := strconv.ParseUint(string(p.text[p.offset:p.offset+4]), 16, 16)
		p.offset += 4
		if err == nil {
			return rune(n)
		}
	}
	p.failed = true
	return utf8.RuneError
}
