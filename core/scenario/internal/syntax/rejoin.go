package syntax

import (
	"slices"
	"strings"
)

const (
	minWrapWidth = 50 // a line with fewer characters is unlikely to have been wrapped
	maxRejoined  = 12 // the number of joins to try; each one parses the whole text again
)

// rejoiner tries to fix the errors of a text by joining lines that a program, such as a mail
// client, has wrapped.
type rejoiner struct {
	name     string
	words    *Vocabulary
	lines    []string // a joined line replaces its first part, and its other parts become empty
	file     *File
	errs     Errors
	attempts int // the number of joins tried so far
}

// rejoin parses a text with errors again, on the assumption that some lines were wrapped. Lines
// that are valid together but not separately are joined, and the file gets a warning. If the text
// stays invalid, the errors mention wrapping where it is a possible cause.
func rejoin(errs Errors, name, text string, v *Vocabulary) (*File, Errors) {
	text, err := decode(text)
	if err != nil || len(text) > MaxTextBytes {
		return nil, errs
	}
	w := &rejoiner{name: name, words: v, lines: strings.Split(text, "\n"), errs: errs}
	var joints Errors
	for line := 1; line <= len(w.lines); line++ {
		if !w.hasError(line) {
			continue
		}
		if last := w.joinFrom(line); last > 0 {
			joints = append(joints, &Error{File: name, Pos: Pos{line + 1, 1},
				Problem: "this line looks wrapped, so both parts are read as one line",
				Wanted:  "both parts on one line"})
			line = last
		}
	}
	if len(w.errs) > 0 {
		w.addHints()
		return nil, w.errs
	}
	w.file.Warnings = append(joints, w.file.Warnings...)
	return w.file, nil
}

func (w *rejoiner) hasError(line int) bool {
	return slices.ContainsFunc(w.errs, func(e *Error) bool { return e.Pos.Line == line })
}

// joinFrom joins an invalid line with the next one or two lines, and returns the number of the last
// joined line. It returns 0 if joining does not fix the error, or if wrapping is not a plausible
// cause.
func (w *rejoiner) joinFrom(line int) (last int) {
	short := runeLen(w.lines[line-1]) < minWrapWidth
	for last := line + 1; last <= min(line+2, len(w.lines)); last++ {
		// Programs normally wrap only long lines. Join a short line only with the next line, and
		// only if that line is invalid too.
		if short && (last > line+1 || !w.hasError(last)) {
			break
		}
		if joined := w.join(line, last); joined != nil {
			w.lines, w.file, w.errs = joined.lines, joined.file, joined.errs
			return last
		}
	}
	return 0
}

// join parses the text with the lines first to last joined. It returns nil if they cannot be joined
// or the joined line is invalid too.
func (w *rejoiner) join(first, last int) *rejoiner {
	if w.attempts == maxRejoined || isEmpty(w.lines[first-1]) {
		return nil
	}
	lines := slices.Clone(w.lines)
	for i := first; i < last; i++ {
		below := w.unquotedLine(i)
		if isEmpty(below) || strings.HasPrefix(below, "#") {
			return nil
		}
		lines[first-1] += " " + below
		lines[i] = ""
	}
	w.attempts++
	joined := &rejoiner{lines: lines}
	joined.file, joined.errs = parse(w.name, strings.Join(lines, "\n"), w.words)
	for line := first; line <= last; line++ {
		if joined.hasError(line) {
			return nil
		}
	}
	return joined
}

// unquotedLine returns the line with index i, counted from 0, without its `>` quoting and
// surrounding spaces.
func (w *rejoiner) unquotedLine(i int) string {
	return strings.TrimSpace(w.lines[i][quotePrefixLen(w.lines[i]):])
}

// addHints adds a hint to each remaining error that a wrapped line could have caused.
func (w *rejoiner) addHints() {
	for i, e := range w.errs {
		n := e.Pos.Line
		if i > 0 && w.errs[i-1].Pos.Line == n || n > len(w.lines) {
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
func (w *rejoiner) endsInFreeText(line int) bool {
	first, _, _ := strings.Cut(w.unquotedLine(line-1), " ")
	return findFold([]string{"title", "about", "case"}, first) != "" ||
		strings.Contains(w.lines[line-1], "#")
}
