package syntax

import (
	"slices"
	"strings"
)

const (
	minWrapWidth        = 50 // a line with fewer characters is unlikely to have been wrapped
	maxLineJoinAttempts = 12 // the number of joins to try; each one parses the whole text again
)

// wrappedLineJoiner tries to fix the errors of a text by joining lines that a program, such as a
// mail client, has wrapped.
type wrappedLineJoiner struct {
	fileName   string
	vocabulary *Vocabulary
	lines      []string // a joined line replaces its first part, and its other parts become empty
	file       *File
	errs       Errors
	attempts   int // the number of joins tried so far
}

// rejoinWrappedLines parses a text with errors again, on the assumption that some lines were
// wrapped. Lines that are valid together but not separately are joined, and the file gets a
// warning. If the text stays invalid, the errors mention wrapping where it is a possible cause.
func rejoinWrappedLines(errs Errors, name, text string, v *Vocabulary) (*File, Errors) {
	text, err := decodeToUTF8(text)
	if err != nil || len(text) > MaxTextBytes {
		return nil, errs
	}

	w := &wrappedLineJoiner{
		fileName:   name,
		vocabulary: v,
		lines:      strings.Split(text, "\n"),
		errs:       errs,
	}
	var joints Errors
	for line := 1; line <= len(w.lines); line++ {
		if !w.hasError(line) {
			continue
		}
		if last := w.joinWithFollowing(line); last > 0 {
			joints = append(joints, &Error{
				File:    name,
				Pos:     Pos{line + 1, 1},
				Problem: "this line looks wrapped, so both parts are read as one line",
				Wanted:  "both parts on one line",
			})
			line = last
		}
	}

	if len(w.errs) > 0 {
		w.addErrorHints()
		return nil, w.errs
	}

	w.file.Warnings = append(joints, w.file.Warnings...)
	return w.file, nil
}

func (w *wrappedLineJoiner) hasError(line int) bool {
	return slices.ContainsFunc(w.errs, func(e *Error) bool { return e.Pos.Line == line })
}

// joinWithFollowing joins an invalid line with the next one or two lines, and returns the number of
// the last joined line. It returns 0 if joining does not fix the error, or if wrapping is not a
// plausible cause.
func (w *wrappedLineJoiner) joinWithFollowing(line int) (last int) {
	short := runeLen(w.lines[line-1]) < minWrapWidth
	for last := line + 1; last <= min(line+2, len(w.lines)); last++ {
		// Programs normally wrap only long lines. Join a short line only with the next line, and
		// only if that line is invalid too.
		if short && (last > line+1 || !w.hasError(last)) {
			break
		}
		if joined := w.join(line, last); joined != nil {
			w.lines = joined.lines
			w.file = joined.file
			w.errs = joined.errs
			return last
		}
	}
	return 0
}

// join parses the text with the lines first to last joined. It returns nil if they cannot be joined
// or the joined line is invalid too.
func (w *wrappedLineJoiner) join(first, last int) *wrappedLineJoiner {
	if w.attempts == maxLineJoinAttempts || isBlankLine(w.lines[first-1]) {
		return nil
	}
	lines := slices.Clone(w.lines)
	for i := first; i < last; i++ {
		below := w.unquotedLine(i)
		if isBlankLine(below) || strings.HasPrefix(below, "#") {
			return nil
		}
		lines[first-1] += " " + below
		lines[i] = ""
	}
	w.attempts++
	joined := &wrappedLineJoiner{lines: lines}
	joined.file, joined.errs = parseNormalized(w.fileName, strings.Join(lines, "\n"), w.vocabulary)
	for line := first; line <= last; line++ {
		if joined.hasError(line) {
			return nil
		}
	}
	return joined
}

// unquotedLine returns the line with index i, counted from 0, without its `>` quoting and
// surrounding spaces.
func (w *wrappedLineJoiner) unquotedLine(i int) string {
	return strings.TrimSpace(w.lines[i][blockquoteMarkerLen(w.lines[i]):])
}

// addErrorHints adds a hint to each remaining error that a wrapped line could have caused.
func (w *wrappedLineJoiner) addErrorHints() {
	for i, e := range w.errs {
		n := e.Pos.Line
		if (i > 0 && w.errs[i-1].Pos.Line == n) || n > len(w.lines) {
			continue
		}
		if n > 1 && !w.hasError(n-1) && e.Suggest == "" && runeLen(w.lines[n-2]) >= minWrapWidth {
			if w.join(n-1, n) != nil {
				e.Wanted += "; or the line above was wrapped"
				continue
			}
		}
		if n < len(w.lines) && !w.hasError(n+1) && !w.endsInFreeText(n) {
			if w.join(n, n+1) != nil {
				e.Wanted += "; or this line was wrapped, and continues below"
			}
		}
	}
}

// endsInFreeText reports whether a line ends in a title, a description or a comment. Joining
// anything to such a line succeeds, so success is no evidence of wrapping.
func (w *wrappedLineJoiner) endsInFreeText(line int) bool {
	first, _, _ := strings.Cut(w.unquotedLine(line-1), " ")
	return findIgnoringCase([]string{"title", "about", "case"}, first) != "" ||
		strings.Contains(w.lines[line-1], "#")
}
