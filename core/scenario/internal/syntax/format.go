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

// Omitted returns an error if Format would drop part of the original text, namely a header line that
// a later line overrides. Otherwise it returns nil.
func (f *File) Omitted() error {
	if f.overriddenHeaderPos.Line == 0 {
		return nil
	}
	return &Error{
		File:    f.Name,
		Pos:     f.overriddenHeaderPos,
		Problem: "this line is overridden by a later one, and would be lost",
		Wanted:  "one of the two",
	}
}

type fileFormatter struct{ buf strings.Builder }

func (f *fileFormatter) writeBlock(p *Part) {
	f.writeLines(p.Settings)
	f.writeLines(p.Each)
	f.writeLines(p.Late)
	steps := p.indexAfterLastStep()
	f.writeLines(p.Body[:steps])
	if p.Until != nil {
		f.writeLine(p.Until)
	}
	f.writeLines(p.Body[steps:])
	for i := range p.Controls {
		f.writeLine(&p.Controls[i].Line)
		f.writeLines(p.Controls[i].Body)
	}
}

func (f *fileFormatter) writeLines(lines []Line) {
	for i := range lines {
		f.writeLine(&lines[i])
	}
}

func (f *fileFormatter) writeLine(l *Line) {
	f.writeComments(l.Above)
	f.buf.WriteString(l.Text())
	if l.Beside != "" {
		f.buf.WriteString(" # ")
		f.buf.WriteString(l.Beside)
	}
	f.buf.WriteByte('\n')
}

func (f *fileFormatter) writeComments(texts []string) {
	for _, text := range texts {
		f.buf.WriteByte('#')
		if text != "" {
			f.buf.WriteByte(' ')
			f.buf.WriteString(text)
		}
		f.buf.WriteByte('\n')
	}
}
