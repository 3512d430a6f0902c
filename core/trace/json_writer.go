package trace

import (
	"strconv"
	"unicode/utf8"
)

// A JSONWriter appends one JSON value to Buf, and places the commas. Synod uses it because
// encoding/json would make the WebAssembly download too large.
//
// The name argument of each method is the name of an object's member, and is not escaped. It is ""
// for an element of an array and for the outermost value.
type JSONWriter struct {
	Buf        []byte
	needsComma bool // whether the next value needs a comma before it
}

// beginValue returns Buf with the comma and the name that precede a value.
func (w *JSONWriter) beginValue(name string) []byte {
	buf := w.Buf
	if w.needsComma {
		buf = append(buf, ',')
	}
	w.needsComma = true
	if name == "" {
		return buf
	}
	return append(append(append(buf, '"'), name...), '"', ':')
}

// Open begins an object if bracket is '{', or an array if it is '['. Like Close and Bool, it has
// so many callers that inlining it would enlarge the download.
//
//go:noinline
func (w *JSONWriter) Open(name string, bracket byte) {
	w.Buf = append(w.beginValue(name), bracket)
	w.needsComma = false
}

// Close ends an object if bracket is '}', or an array if it is ']'.
//
//go:noinline
func (w *JSONWriter) Close(bracket byte) {
	w.Buf = append(w.Buf, bracket)
	w.needsComma = true
}

// String writes a string, escaped as by [AppendString].
func (w *JSONWriter) String(name, s string) { w.Buf = AppendString(w.beginValue(name), s) }

// Strings writes an array of strings. A nil list is an empty array.
func (w *JSONWriter) Strings(name string, list []string) {
	w.Open(name, '[')
	for _, s := range list {
		w.String("", s)
	}
	w.Close(']')
}

// Int writes a signed integer.
func (w *JSONWriter) Int(name string, n int64) {
	w.Buf = strconv.AppendInt(w.beginValue(name), n, 10)
}

// Uint writes an unsigned integer.
func (w *JSONWriter) Uint(name string, n uint64) {
	w.Buf = strconv.AppendUint(w.beginValue(name), n, 10)
}

// Bool writes true or false.
//
//go:noinline
func (w *JSONWriter) Bool(name string, b bool) { w.Buf = strconv.AppendBool(w.beginValue(name), b) }

// AppendString appends s as a JSON string. Bytes that are not UTF-8 become U+FFFD.
func AppendString(dst []byte, s string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			dst = append(dst, '\\', byte(r))
		case r == '\n':
			dst = append(dst, '\\', 'n')
		case r == '\t':
			dst = append(dst, '\\', 't')
		case r < 0x20 || r == '<' || r == '>' || r == '&' || r == 0x2028 || r == 0x2029:
			dst = append(dst, '\\', 'u', hex[r>>12&15], hex[r>>8&15], hex[r>>4&15], hex[r&15])
		default:
			dst = utf8.AppendRune(dst, r)
		}
	}
	return append(dst, '"')
}
