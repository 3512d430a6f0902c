package syntax

import "strings"

// Format returns the canonical text of a file. In each block of lines, the setup lines come first
// in a fixed order, then the `each` lines, and `until` follows the last step. Words are separated
// by one space, blank lines are dropped, and comments stay with their lines. Parse(Format(f))
// equals f except for positions, and formatting it again yields the same text.
func Format(f *File) string {
	w := &fileFormatter{}
	w.writeBlock(&f.Common)
	for i := range f.Cases {
		w.writeLine(&f.Cases[i].Line)
		w.writeBlock(&f.Cases[i].Part)
	}
	w.writeComments(f.Tail)
	return w.buf.String()
}

// Omitted returns an error if Format would drop part of the original text, namely prose outside the
// scenario or a header line that a later line overrides. Otherwise it returns nil.
func (f *File) Omitted() error {
	switch {
	case f.firstProseLine > 0:
		return &Error{File: f.Name, Pos: Pos{f.firstProseLine, 1},
			Problem: "this line is outside the scenario, and would be lost",
			Wanted:  "only the scenario"}
	case f.overriddenHeaderPos.Line > 0:
		return &Error{File: f.Name, Pos: f.overriddenHeaderPos,
			Problem: "this line is overridden by a later one, and would be lost",
			Wanted:  "one of the two"}
	}
	return nil
}

type fileFormatter struct{ buf strings.Builder }

func (w *fileFormatter) writeBlock(p *Part) {
	w.writeLines(p.Settings)
	w.writeLines(p.Each)
	w.writeLines(p.Late)
	steps := p.indexAfterLastStep()
	w.writeLines(p.Body[:steps])
	if p.Until != nil {
		w.writeLine(p.Until)
	}
	w.writeLines(p.Body[steps:])
	for i := range p.Controls {
		w.writeLine(&p.Controls[i].Line)
		w.writeLines(p.Controls[i].Body)
	}
}

func (w *fileFormatter) writeLines(lines []Line) {
	for i := range lines {
		w.writeLine(&lines[i])
	}
}

func (w *fileFormatter) writeLine(l *Line) {
	w.writeComments(l.Above)
	w.buf.WriteString(l.Text())
	if l.Beside != "" {
		w.buf.WriteString(" # ")
		w.buf.WriteString(l.Beside)
	}
	w.buf.WriteByte('\n')
}

func (w *fileFormatter) writeComments(texts []string) {
	for _, text := range texts {
		w.buf.WriteByte('#')
		if text != "" {
			w.buf.WriteByte(' ')
			w.buf.WriteString(text)
		}
		w.buf.WriteByte('\n')
	}
}
