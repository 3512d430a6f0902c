package durable

import (
	"bytes"
	"fmt"
	"strings"
)

// contextBytes is the size of an excerpt on each side of the difference. It goes into logs.
const contextBytes = 32

// compareSnapshots returns nil if two snapshots are equal. Otherwise it wraps mismatch, and quotes
// both around their first difference. The npm package writes the same form in excerpt.ts.
func compareSnapshots(before, after []byte, mismatch error) error {
	if bytes.Equal(before, after) {
		return nil
	}
	at := 0
	for at < min(len(before), len(after)) && before[at] == after[at] {
		at++
	}
	return fmt.Errorf("%w: at byte %d, %s became %s",
		mismatch, at, excerpt(before, at), excerpt(after, at))
}

// excerpt escapes all but printable ASCII. Unlike %q, it leaves double quotes as they are, so that
// JSON is readable.
func excerpt(snapshot []byte, at int) string {
	start := max(0, at-contextBytes)
	end := min(len(snapshot), at+contextBytes)
	var text strings.Builder
	if start > 0 {
		text.WriteString("...")
	}
	text.WriteByte('\'')
	for _, b := range snapshot[start:end] {
		switch {
		case b == '\\' || b == '\'':
			fmt.Fprintf(&text, `\%c`, b)
		case b < ' ' || b > '~':
			fmt.Fprintf(&text, `\x%02x`, b)
		default:
			text.WriteByte(b)
		}
	}
	text.WriteByte('\'')
	if end < len(snapshot) {
		text.WriteString("...")
	}
	return text.String()
}
