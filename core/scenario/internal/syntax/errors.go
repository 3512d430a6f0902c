package syntax

import (
	"strconv"
	"strings"
)

// MaxErrors is the maximum number of errors reported for one text.
const MaxErrors = 20

// Error is an error or a warning about a position in a text.
type Error struct {
	File    string // may be empty
	Pos     Pos
	Problem string // the description of the error
	Wanted  string // the input that would have been valid; may be empty
	Suggest string // the valid word that was probably meant; may be empty
	// Topic is "protocols" or "recordings" if the caller could add help on that subject. Messages
	// never name a shell command, because a browser shows them too. A program that can list
	// protocols or read recordings uses Topic to add its own hint. Topic is "wrapped" if the line
	// continues the one above, and otherwise empty.
	Topic string
}

// Error formats e as `file:line:col: problem; expected …; did you mean …?`.
func (e *Error) Error() string {
	var b strings.Builder
	if e.File != "" {
		b.WriteString(e.File)
		b.WriteByte(':')
	}
	b.WriteString(strconv.Itoa(e.Pos.Line))
	b.WriteByte(':')
	b.WriteString(strconv.Itoa(e.Pos.Col))
	b.WriteString(": ")
	writeAbbreviatedError(&b, e.Problem)
	if e.Wanted != "" {
		b.WriteString("; expected ")
		writeAbbreviatedError(&b, e.Wanted)
	}
	if e.Suggest != "" {
		b.WriteString("; did you mean `")
		b.WriteString(e.Suggest)
		b.WriteString("`?")
	}
	return b.String()
}

// maxQuotedInputBytes is the approximate number of bytes of backquoted input that an error message
// repeats.
const maxQuotedInputBytes = 80

// writeAbbreviatedError writes a message to b. A backquoted word can be as long as the whole
// input, so a long one is shortened to its beginning and its end.
func writeAbbreviatedError(b *strings.Builder, says string) {
	for i, part := range strings.Split(says, "`") {
		if i > 0 {
			b.WriteByte('`')
		}
		if i%2 == 1 && len(part) > maxQuotedInputBytes {
			part = strings.ToValidUTF8(part[:maxQuotedInputBytes-20], "") + "…" +
				strings.ToValidUTF8(part[len(part)-16:], "")
		}
		b.WriteString(part)
	}
}

// Errors lists the errors of one text, ordered by position. It has between 1 and MaxErrors
// elements.
type Errors []*Error

// Error returns the errors, one per line.
func (es Errors) Error() string {
	lines := make([]string, len(es))
	for i, e := range es {
		lines[i] = e.Error()
	}
	return strings.Join(lines, "\n")
}

// Message is like Error, but omits the file name and the position.
func (e *Error) Message() string {
	here := *e
	here.File = ""
	here.Pos = Pos{}
	return strings.TrimPrefix(here.Error(), "0:0: ")
}
