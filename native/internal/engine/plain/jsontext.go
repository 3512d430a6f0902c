package plain

import (
	"iter"
	"strings"
)

// This file takes JSON apart without decoding or copying it, which is many times faster than
// package json. It does not validate: other input gives meaningless parts, but no panic.

// jsonText is the text of one JSON value, without space around it. It is never "".
type jsonText string

func (v jsonText) isObject() bool { return v[0] == '{' }
func (v jsonText) isArray() bool  { return v[0] == '[' }
func (v jsonText) isString() bool { return v[0] == '"' }
func (v jsonText) isBool() bool   { return v == "true" || v == "false" }
func (v jsonText) isScalar() bool { return !v.isObject() && !v.isArray() }

// unquoted returns the text of a scalar, with its escapes but without its quotes.
func (v jsonText) unquoted() string { return strings.Trim(string(v), `"`) }

// elements yields the elements of an array, and nothing for another value.
func (v jsonText) elements() iter.Seq[jsonText] {
	return func(yield func(jsonText) bool) {
		if !v.isArray() {
			return
		}
		element, rest := cutValue(string(v[1:]))
		for element != "" && yield(element) {
			element, rest = cutValue(rest)
		}
	}
}

// members yields the names and the values of an object, and nothing for another value.
func (v jsonText) members() iter.Seq2[jsonText, jsonText] {
	return func(yield func(name, value jsonText) bool) {
		for rest := string(v[1:]); v.isObject(); {
			var name, value jsonText
			name, rest = cutValue(rest)
			value, rest = cutValue(rest)
			if value == "" || !yield(name, value) {
				return
			}
		}
	}
}

// scalars yields the scalars in a value at any depth, without the names of members.
func (v jsonText) scalars() iter.Seq[jsonText] {
	return func(yield func(jsonText) bool) {
		for rest := string(v); rest != ""; {
			if c := rest[0]; isSeparator(c) || isBracket(c) {
				rest = rest[1:]
				continue
			}
			var scalar jsonText
			scalar, rest = cutValue(rest)
			isName := strings.HasPrefix(strings.TrimLeft(rest, " \t\r\n"), ":")
			if !isName && !yield(scalar) {
				return
			}
		}
	}
}

// splitValues returns each of a series of values.
func splitValues(text string) (values []jsonText) {
	for value, rest := cutValue(text); value != ""; value, rest = cutValue(rest) {
		values = append(values, value)
	}
	return values
}

// cutValue returns the next value and the text after it. At a closing bracket, both are "".
func cutValue(text string) (value jsonText, rest string) {
	for text != "" && isSeparator(text[0]) {
		text = text[1:]
	}
	if text == "" || text[0] == ']' || text[0] == '}' {
		return "", ""
	}

	end := 1
	switch text[0] {
	case '"':
		end = endOfString(text, 0)
	case '[', '{':
		end = endOfBrackets(text)
	default:
		for end < len(text) && !isSeparator(text[end]) && !isBracket(text[end]) {
			end++
		}
	}
	return jsonText(text[:end]), text[end:]
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

func isBracket(c byte) bool { return c == '[' || c == ']' || c == '{' || c == '}' }

// endOfString returns the index after the string that begins at start.
func endOfString(text string, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// endOfBrackets returns the index after the array or the object with which text begins.
func endOfBrackets(text string) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i) - 1
		case '[', '{':
			depth++
		case ']', '}':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return len(text)
}
