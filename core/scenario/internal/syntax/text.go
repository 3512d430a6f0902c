package syntax

import "strings"

// Pos is a position in a text. Lines and columns count from 1, and columns are measured in
// characters.
type Pos struct {
	Line, Col int
}

// File is a parsed text. Its variables are not yet expanded, its lines are in canonical order, and
// its comments are preserved. Format prints it, and Expand builds its concrete runs.
type File struct {
	Name   string // the file name for errors; may be empty
	Common Part   // the lines above the first case, which apply to every case
	Cases  []Case // in text order; empty in a file without `case` lines
	Tail   []string

	// Warnings point out lines that are valid but may not mean what the author intended.
	Warnings Errors

	overriddenHeaderPos Pos           // of a header line that a later one overrides, or zero
	runBindingsByCase   [][][]Binding // the variable bindings, indexed by case and then by run
	listItemCount       int           // words that lists expand to, in lines without variables
}

// Part holds the lines of one `case` block, or the shared lines above the first such block.
type Part struct {
	Settings []Line // the header lines in canonical order, except those in Late and Until
	Each     []Line
	Late     []Line // the header lines that use variables, printed after Each
	Until    *Line  // the `until` line, printed after the last step
	Body     []Line // steps, expectations, measures and searches, as written
	Controls []Control
}

// Case is a named section of a file. It describes one run, or several if `each` lines apply to it.
type Case struct {
	Line  Line
	Name  string
	Title string // may be empty
	Part  Part
}

// Control is a `control` line and the statements below it. It repeats the scenario's steps with
// another protocol, for comparison.
type Control struct {
	Line Line
	Body []Line
}

// Line is one statement as it was written.
type Line struct {
	Pos    Pos
	Words  []Word
	Above  []string // the comment lines above it, without "#"
	Beside string   // the comment at the end of the line, without "#"

	kind         lineKind
	hasLaterStep bool // whether a step follows in the same block
	isVerbatim   bool // whether it has the form `title="…"`; see verbatim.go

	// A line without variables is parsed only once, and the result is cached here.
	cachedStatement Statement
	nameRefs        []nameRef
	listItemCount   int
}

type lineKind uint8

const (
	lineKindStep lineKind = iota
	lineKindHeader
	lineKindCase
	lineKindLoop
	lineKindExpect
	lineKindMeasure
	lineKindExplore
	lineKindControl
)

// Word is one word of a line in canonical spelling, and its original column.
type Word struct {
	Text string
	Col  int
}

// Text returns the canonical text of the line, without comments.
func (l *Line) Text() string {
	if l.isVerbatim && len(l.Words) > 1 {
		return verbatimLine(l.Words[0].Text, l.Words[1].Text)
	}

	var b strings.Builder
	for i, w := range l.Words {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(w.Text)
	}
	return b.String()
}

// hasNoVariables reports whether the line holds no variable.
func (l *Line) hasNoVariables() bool {
	if l.isVerbatim {
		return true
	}
	for _, w := range l.Words {
		if _, _, found := findVariableRef(w.Text); found {
			return false
		}
	}
	return true
}
