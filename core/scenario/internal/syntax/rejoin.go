package syntax

import (
	"slices"
	"strings"
)

const (
	wrapAt      = 50 // characters; a program that wraps lines leaves none much shorter
	maxRejoined = 12 // joints that are tried, each by parsing the text anew
)

// rejoiner looks for lines that a program broke in two, in a text with errors.
type rejoiner struct {
	name  string
	words *Vocabulary
	lines []string // joined lines are in the first of them; the others are empty
	file  *File
	errs  Errors
	tried int // how many joints were tried
}

// rejoin reads a text whose lines a program broke in two. Two lines that can be read together, and
// not apart, are one line, and the file warns of it. Where both readings make sense, the error says
// so.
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
		w.explain()
		return nil, w.errs
	}
	w.file.Warnings = append(joints, w.file.Warnings...)
	return w.file, nil
}

func (w *rejoiner) hasError(line int) bool {
	return slices.ContainsFunc(w.errs, func(e *Error) bool { return e.Pos.Line == line })
}

// joinFrom joins a line that is wrong with one or two lines below it, and returns the last of
// these. It returns 0 if that does not help, or if another reading makes sense.
func (w *rejoiner) joinFrom(line int) (last int) {
	short := runeLen(w.lines[line-1]) < wrapAt
	for last := line + 1; last <= min(line+2, len(w.lines)); last++ {
		// A program breaks lines that are long. A short one was broken only if both parts make no
		// sense alone.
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

// join returns the text with these lines as one; nil if that line is wrong too.
func (w *rejoiner) join(first, last int) *rejoiner {
	if w.tried == maxRejoined || isEmpty(w.lines[first-1]) {
		return nil
	}
	lines := slices.Clone(w.lines)
	for i := first; i < last; i++ {
		below := w.unmarked(i)
		if isEmpty(below) || strings.HasPrefix(below, "#") {
			return nil
		}
		lines[first-1] += " " + below
		lines[i] = ""
	}
	w.tried++
	joined := &rejoiner{lines: lines}
	joined.file, joined.errs = parse(w.name, strings.Join(lines, "\n"), w.words)
	for line := first; line <= last; line++ {
		if joined.hasError(line) {
			return nil
		}
	}
	return joined
}

// unmarked returns a line, counted from 0, without the `>` of a quoted mail.
func (w *rejoiner) unmarked(i int) string {
	return strings.TrimSpace(w.lines[i][quotation(w.lines[i]):])
}

// explain adds to the remaining errors that a broken line may be their cause.
func (w *rejoiner) explain() {
	for i, e := range w.errs {
		n := e.Pos.Line
		if i > 0 && w.errs[i-1].Pos.Line == n || n > len(w.lines) {
			continue
		}
		if n > 1 && !w.hasError(n-1) && e.Suggest == "" && runeLen(w.lines[n-2]) >= wrapAt {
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

// endsInFreeText reports whether a line ends in a title, a text or a comment. Any line can be
// joined to that, so it proves nothing.
func (w *rejoiner) endsInFreeText(line int) bool {
	first, _, _ := strings.Cut(w.unmarked(line-1), " ")
	return fold([]string{"title", "about", "case"}, first) != "" ||
		strings.Contains(w.lines[line-1], "#")
}
