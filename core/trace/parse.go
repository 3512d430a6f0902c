package trace

import (
	"strconv"
	"unicode/utf8"
)

// jsonLine holds the fields of one line of JSON. Its byte slices may point into the input.
type jsonLine struct {
	number int64 // the "event" field
	at     int64
	kind   Kind

	node, from, to               []byte
	message                      []byte
	value, vvalue                []byte
	state, note                  []byte
	id, cause, place             int64
	ballot, vballot, slot, round int64
	slots, every                 int64
}

// parse parses one line, ignoring unknown fields. It reports whether the line is a valid JSON
// object whose kind, if it has one, is known.
func (l *jsonLine) parse(text []byte) bool {
	*l = jsonLine{number: NoNumber, ballot: NoNumber, vballot: NoNumber, slot: NoNumber,
		round: NoNumber, cause: -1, slots: 1}
	p := parser{text: text}
	if !p.consume('{') {
		return false
	}
	for first := true; !p.consume('}'); first = false {
		if !first && !p.consume(',') {
			return false
		}
		key := p.quoted()
		if !p.consume(':') || p.bad {
			return false
		}
		value := p.value()
		if p.bad || !l.set(string(key), value) {
			return false
		}
	}
	return p.peek() == 0
}

// set stores one field. It returns false for an unknown kind of event, and for a number that is too
// large or has a fraction where an integer is required.
func (l *jsonLine) set(key string, value []byte) bool {
	switch key {
	case "event", "at", "id", "cause", "line", "ballot", "vballot", "slot", "round", "slots",
		"every":
		var whole bool
		// A fraction of a microsecond in "at" is dropped, because it would not change the diagram.
		if value, whole = plainNumber(value); value == nil && !whole || !whole && key != "at" {
			return false
		}
	}
	switch key {
	case "event":
		l.number = parseInteger(value, NoNumber)
	case "at":
		l.at = parseInteger(value, 0)
	case "kind":
		l.kind = parseKind(string(value))
		return l.kind != None
	case "node":
		l.node = value
	case "from":
		l.from = value
	case "to":
		l.to = value
	case "message":
		l.message = value
	case "value":
		l.value = value
	case "vvalue":
		l.vvalue = value
	case "state":
		l.state = value
	case "note":
		l.note = value
	case "id":
		l.id = parseInteger(value, 0)
	case "cause":
		l.cause = parseInteger(value, -1)
	case "line":
		l.place = parseInteger(value, 0)
	case "ballot":
		l.ballot = parseBallot(value)
	case "vballot":
		l.vballot = parseBallot(value)
	case "slot":
		l.slot = parseInteger(value, NoNumber)
	case "round":
		l.round = parseInteger(value, NoNumber)
	case "slots":
		l.slots = max(parseInteger(value, 1), 1)
	case "every":
		l.every = parseInteger(value, 0)
	}
	return true
}

func parseKind(name string) Kind {
	for k := Send; k < numKinds; k++ {
		if kindNames[k] == name {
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

// parser reads the tokens of a line.
type parser struct {
	text   []byte
	offset int
	bad    bool
}

// peek skips white space and returns the next byte without consuming it. It returns 0 at the end.
func (p *parser) peek() byte {
	for ; p.offset < len(p.text); p.offset++ {
		switch c := p.text[p.offset]; c {
		case ' ', '\t', '\r', '\n', 0:
		default:
			return c
		}
	}
	return 0
}

func (p *parser) consume(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.offset++
	return true
}

// value reads a JSON value. It returns the contents of a string or the text of a number or boolean,
// and nil for null, an object or an array.
func (p *parser) value() []byte {
	for depth := 0; ; {
		switch c := p.peek(); c {
		case '"':
			if text := p.quoted(); depth == 0 {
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
			p.bad = p.bad || depth == 0
		default:
			word := p.word()
			p.bad = p.bad || len(word) == 0
			if depth == 0 {
				if string(word) == "null" {
					return nil
				}
				return word
			}
		}
		if p.bad || depth <= 0 {
			p.bad = p.bad || depth < 0
			return nil
		}
	}
}

// word reads an unquoted token: a number, true, false or null.
func (p *parser) word() []byte {
	start := p.offset
	for ; p.offset < len(p.text); p.offset++ {
		c := p.text[p.offset]
		if !isDigit(c) && c != '-' && c != '+' && c != '.' && (c|0x20 < 'a' || c|0x20 > 'z') {
			break
		}
	}
	return p.text[start:p.offset]
}

// quoted reads a JSON string. The result points into the line, unless the string has escapes.
func (p *parser) quoted() []byte {
	if !p.consume('"') {
		p.bad = true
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
			out = p.escape(append(out, p.text[start:p.offset-1]...))
			start = p.offset
		}
	}
	p.bad = true
	return nil
}

// escape decodes the escape sequence after a backslash and appends it to out.
func (p *parser) escape(out []byte) []byte {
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
			r := p.hex()
			if r>>10 == 0xd800>>10 && p.offset+1 < len(p.text) && p.text[p.offset] == '\\' {
				p.offset += 2 // skip the \u of the second half of a surrogate pair
				r = 0x10000 + (r-0xd800)<<10 + p.hex() - 0xdc00
			}
			return utf8.AppendRune(out, r)
		}
	}
	p.bad = true
	return out
}

// hex reads four hexadecimal digits.
func (p *parser) hex() rune {
	if p.offset+4 <= len(p.text) {
		n, err := strconv.ParseUint(string(p.text[p.offset:p.offset+4]), 16, 16)
		if p.offset += 4; err == nil {
			return rune(n)
		}
	}
	p.bad = true
	return utf8.RuneError
}
