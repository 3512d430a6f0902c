package events

import (
	"bytes"
	"encoding/json"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// maxTime is later than any real event, but early enough that differences do not overflow.
const maxTime = 1 << 53

// fields holds the fields of a line that this package reads.
type fields struct {
	At        scalar `json:"at"`
	Event     scalar `json:"event"`
	ID        scalar `json:"id"`
	Every     scalar `json:"every"`
	Node      scalar `json:"node"`
	Kind      scalar `json:"kind"`
	From      scalar `json:"from"`
	To        scalar `json:"to"`
	Message   scalar `json:"message"`
	Ballot    scalar `json:"ballot"`
	Value     scalar `json:"value"`
	Note      scalar `json:"note"`
	Slot      scalar `json:"slot"`
	Slots     scalar `json:"slots"`
	Format    scalar `json:"format"`
	Condition scalar `json:"condition"`
	Witnesses scalar `json:"witnesses"`
}

// A scalar is the text of a string or a number. It may point into the line.
type scalar []byte

// UnmarshalJSON implements json.Unmarshaler.
func (s *scalar) UnmarshalJSON(raw []byte) error {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		text = string(raw)
	}
	*s = scalar(text)
	return nil
}

// parseLine parses a line, and reports whether it is an event.
func parseLine(line []byte) (f fields, ok bool) {
	// Package json would take several times as long for the half million lines of three recorders.
	if !f.parsePlain(line) {
		var general fields // separate, so that f stays on the stack
		if json.Unmarshal(line, &general) != nil {
			return f, false
		}
		f = general
	}
	at := parseNumber(f.At)
	return f, len(f.Kind) > 0 && at > 0 && at < maxTime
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
		if !ok || len(afterValue) == 0 || !f.set(key, value) {
			return false
		}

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

// set stores a field. It reports false for a name that package json might match in another case.
func (f *fields) set(key, value []byte) bool {
	switch string(key) {
	case "at":
		f.At = value
	case "event":
		f.Event = value
	case "id":
		f.ID = value
	case "every":
		f.Every = value
	case "node":
		f.Node = value
	case "kind":
		f.Kind = value
	case "from":
		f.From = value
	case "to":
		f.To = value
	case "message":
		f.Message = value
	case "ballot":
		f.Ballot = value
	case "value":
		f.Value = value
	case "note":
		f.Note = value
	case "slot":
		f.Slot = value
	case "slots":
		f.Slots = value
	case "format":
		f.Format = value
	case "condition":
		f.Condition = value
	case "witnesses":
		f.Witnesses = value
	default:
		return !bytes.ContainsFunc(key, unicode.IsUpper)
	}
	return true
}

// parseNumber parses a number, and drops its fraction. It returns 0 if the number is invalid.
func parseNumber(text []byte) int64 {
	if n, ok := parseDigits(text); ok {
		return n
	}
	// Most lines lack most fields, and the error below would be allocated for each.
	if len(text) == 0 {
		return 0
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
