package syntax

import (
	"slices"
	"strings"
)

const (
	minWrapWidth        = 50 // a line with fewer characters is unlikely to have been wrapped
	maxLineJoinAttempts = 12 // the number of joins to try; each one parses the whole text again
)

// wrappedLineJoiner tests whether the errors of a text are due to lines that a program, such as a
// mail client, has wrapped.
type wrappedLineJoiner struct {
	fileName   string
	vocabulary *Vocabulary
	lines      []string // a joined line replaces its first part, and its other parts become empty
	errs       Errors
	attempts   int // the number of joins tried so far
}

// explainWrappedLines improves the errors of a text. Where lines are valid together but not
// separately, each continuation gets an error with the topic "wrapped" instead. The other errors
// mention wrapping where it is a possible cause.
func explainWrappedLines(errs Errors, name, text string, v *Vocabulary) Errors {
	text, err := plainText(text)
	lines := strings.Split(text, "\n")
	if err != nil || len(text) > MaxTextBytes || pastedTextError(lines) != nil {
		return errs
	}

	w := &wrappedLineJoiner{
		fileName:   name,
		vocabulary: v,
		lines:      lines,
		errs:       errs,
	}
	var joints Errors
	for line := 1; line <= len(w.lines); line++ {
		if !w.hasError(line) {
			continue
		}
		for last := w.joinWithFollowing(line); line < last; line++ {
			joints = append(joints, &Error{
				File:    name,
				Pos:     Pos{line + 1, 1},
				Problem: "this line looks wrapped, because it continues the one above",
				Wanted:  "both parts on one line",
				Topic:   "wrapped",
			})
		}
	}

	w.addErrorHints()
	errs = append(joints, w.errs...)
	slices.SortStableFunc(errs, func(a, b *Error) int { return a.Pos.Line - b.Pos.Line })
	return errs[:min(len(errs), MaxErrors)]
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
		below := w.trimmedLine(i)
		if isBlankLine(below) || strings.HasPrefix(below, "#") {
			return nil
		}
		lines[first-1] += " " + below
		lines[i] = ""
	}
	w.attempts++
	joined := &wrappedLineJoiner{lines: lines}
	_, joined.errs = parseNormalized(w.fileName, strings.Join(lines, "\n"), w.vocabulary)
	for line := first; line <= last; line++ {
		if joined.hasError(line) {
			return nil
		}
	}
	return joined
}

// trimmedLine returns the line with index i, counted from 0, without its surrounding spaces.
func (w *wrappedLineJoiner) trimmedLine(i int) string { return strings.TrimSpace(w.lines[i]) }

func isBlankLine(line string) bool { return strings.TrimLeftFunc(line, isSpaceOrInvisible) == "" }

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
	first, _, _ := strings.Cut(w.trimmedLine(line-1), " ")
	return findIgnoringCase([]string{"title", "about", "case"}, first) != "" ||
		strings.Contains(w.lines[line-1], "#")
}
