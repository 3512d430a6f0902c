package syntax

import "strings"

// Format returns the canonical text of a file. In each block of lines, the setup lines come first
// in a fixed order, then the `each` lines, and `until` follows the last step. Words are separated
// by one space, blank lines are dropped, and comments stay with their lines. Parse(Format(f))
// equals f except for positions, and formatting it again yields the same text.
func Format(f *File) string {
	w := &writer{}
	w.part(&f.Common)
	for i := range f.Cases {
		w.line(&f.Cases[i].Line)
		w.part(&f.Cases[i].Part)
	}
	w.comments(f.Tail)
	return w.b.String()
}

// Omitted returns an error if Format would drop part of the original text, namely prose outside the
// scenario or a header line that a later line overrides. Otherwise it returns nil.
func (f *File) Omitted() error {
	switch {
	case f.firstProseLine > 0:
		return &Error{File: f.Name, Pos: Pos{f.firstProseLine, 1},
			Problem: "this line is outside the scenario, and would be lost",
			Wanted:  "only the scenario"}
	case f.overriddenPos.Line > 0:
		return &Error{File: f.Name, Pos: f.overriddenPos,
			Problem: "this line is overridden by a later one, and would be lost",
			Wanted:  "one of the two"}
	}
	return nil
}

type writer struct{ b strings.Builder }

func (w *writer) part(p *Part) {
	w.lines(p.Settings)
	w.lines(p.Each)
	w.lines(p.Late)
	steps := p.lastStep()
	w.lines(p.Body[:steps])
	if p.Until != nil {
		w.line(p.Until)
	}
	w.lines(p.Body[steps:])
	for i := range p.Controls {
		w.line(&p.Controls[i].Line)
		w.lines(p.Controls[i].Body)
	}
}

func (w *writer) lines(lines []Line) {
	for i := range lines {
		w.line(&lines[i])
	}
}

func (w *writer) line(l *Line) {
	w.comments(l.Above)
	w.b.WriteString(l.Text())
	if l.Beside != "" {
		w.b.WriteString(" # ")
		w.b.WriteString(l.Beside)
	}
	w.b.WriteByte('\n')
}

func (w *writer) comments(texts []string) {
	for _, text := range texts {
		w.b.WriteByte('#')
		if text != "" {
			w.b.WriteByte(' ')
			w.b.WriteString(text)
		}
		w.b.WriteByte('\n')
	}
}
