package events

import (
	"bytes"
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// maxTime is later than any real event, but early enough that differences do not overflow.
const maxTime = 1 << 53

// fields holds the fields of a line that this package reads. The slices may point into the line.
type fields struct {
	at, event, id, every int64

	node, kind, from, to, message, ballot, value, note []byte
}

// parseLine parses a line, and reports whether it is an event.
func parseLine(line []byte) (f fields, ok bool) {
	// Package json would take ten times as long for the half million lines of three recorders.
	if !f.parsePlain(line) {
		f = fields{}
		if !f.parseAnyJSON(line) {
			return f, false
		}
	}
	return f, len(f.kind) > 0 && f.at > 0 && f.at < maxTime
}

// parsePlain parses a line in the form that a node writes. It reports false for any other line, and
// for one with escaped characters.
func (f *fields) parsePlain(line []byte) bool {
	rest, isObject := bytes.CutPrefix(bytes.TrimSuffix(line, []byte("\n")), []byte("{"))
	if !isObject {
		return false
	}

	for {
		key, afterKey, ok := cutPlainString(rest)
		if !ok || len(afterKey) == 0 || afterKey[0] != ':' {
			return false
		}

		value, afterValue, ok := cutPlainString(afterKey[1:])
		if !ok {
			value, afterValue, ok = cutPlainNumber(afterKey[1:])
		}
		if !ok || len(afterValue) == 0 {
			return false
		}
		f.set(key, value)

		if afterValue[0] != ',' {
			return string(afterValue) == "}"
		}
		rest = afterValue[1:]
	}
}

// cutPlainString cuts a quoted string of printable ASCII without backslashes off the start of b.
func cutPlainString(b []byte) (text, rest []byte, ok bool) {
	if len(b) == 0 || b[0] != '"' {
		return nil, nil, false
	}
	for i := 1; i < len(b); i++ {
		switch c := b[i]; {
		case c == '"':
			return b[1:i], b[i+1:], true
		case c == '\\' || c < ' ' || c >= utf8.RuneSelf:
			return nil, nil, false
		}
	}
	return nil, nil, false
}

// cutPlainNumber cuts a whole number without a sign off the start of b.
func cutPlainNumber(b []byte) (digits, rest []byte, ok bool) {
	n := 0
	for n < len(b) && '0' <= b[n] && b[n] <= '9' {
		n++
	}
	return b[:n], b[n:], n == 1 || (n > 1 && b[0] != '0')
}

func (f *fields) parseAnyJSON(line []byte) bool {
	var object map[string]json.RawMessage
	if json.Unmarshal(line, &object) != nil {
		return false
	}
	for key, raw := range object {
		var text string
		if json.Unmarshal(raw, &text) == nil {
			raw = []byte(text)
		}
		f.set([]byte(key), raw)
	}
	return true
}

func (f *fields) set(key, value []byte) {
	switch string(key) {
	case "at":
		f.at = parseNumber(value)
	case "event":
		f.event = parseNumber(value)
	case "id":
		f.id = parseNumber(value)
	case "every":
		f.every = parseNumber(value)
	case "node":
		f.node = value
	case "kind":
		f.kind = value
	case "from":
		f.from = value
	case "to":
		f.to = value
	case "message":
		f.message = value
	case "ballot":
		f.ballot = value
	case "value":
		f.value = value
	case "note":
		f.note = value
	}
}

// parseNumber parses a number, and drops its fraction. It returns 0 if the number is invalid.
func parseNumber(text []byte) int64 {
	if n, ok := parseDigits(text); ok {
		return n
	}
	n, err := strconv.ParseFloat(string(text), 64)
	if err != nil || !(n > 0 && n < maxTime) {
		return 0
	}
	return int64(n)
}

// parseDigits parses a decimal number of at most 18 digits.
func parseDigits(text []byte) (n int64, ok bool) {
	if len(text) == 0 || len(text) > 18 {
		return 0, false
	}
	for _, c := range text {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, true
}
