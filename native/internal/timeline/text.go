package timeline

import (
	"bytes"
	"cmp"
	"strings"
)

// The sizes of a drawing, which fits into 80 columns with a small indentation.
const (
	nameColumns = 9
	barColumns  = 66
)

const (
	plainSymbol = '-'
	otherSymbol = '*' // a kind from a later release
)

// symbols needs neither color nor more than ASCII, so that a drawing survives any terminal and chat.
var symbols = map[Kind]byte{
	Unknown:  '?',
	Leading:  '=',
	Down:     'X',
	Paused:   'P',
	Unheard:  'U',
	Critical: '!',
	Warning:  'w',
	NoLeader: 'N',
	NoQuorum: 'Q',
	Slow:     'S',
}

func (k Kind) symbol() byte { return cmp.Or(symbols[k], otherSymbol) }

// Text draws the timeline in characters, with the captions under each bar. The lines contain the
// timeline's texts as they are, so the caller must remove any control characters.
func (t *Timeline) Text() []string {
	lines := t.axis()
	for _, lane := range t.Lanes {
		for i, row := range lane.Rows {
			name := ""
			background := byte(' ')
			if i == 0 {
				name = lane.Name
				background = plainSymbol
			}
			lines = append(lines, named(name, t.bar(row, background)))

			for _, caption := range row.Captions {
				lines = append(lines, caption.lines()...)
			}
		}
	}

	for _, line := range wrap(strings.Replace(Legend, "A plain bar", "A dash", 1), barColumns) {
		lines = append(lines, named("", line))
	}
	return lines
}

func named(name, text string) string {
	padding := strings.Repeat(" ", max(nameColumns-len(name), 1))
	return strings.TrimRight(name+padding+text, " ")
}

func (t *Timeline) column(at int64) int { return int(min(at*barColumns/t.Length, barColumns-1)) }

// axis returns a line of labels, and one that marks where each of them begins.
func (t *Timeline) axis() []string {
	labels := ""
	marks := bytes.Repeat([]byte{' '}, barColumns)
	for _, tick := range t.Ticks {
		column := t.column(tick.At)
		isFree := labels == "" || column > len(labels)
		if isFree && column+len(tick.Label) <= barColumns {
			labels += strings.Repeat(" ", column-len(labels)) + tick.Label
			marks[column] = '|'
		}
	}
	return []string{named("", labels), named("", string(marks))}
}

func (t *Timeline) bar(row Row, background byte) string {
	cells := bytes.Repeat([]byte{background}, barColumns)
	for _, b := range row.Bands {
		first := t.column(b.From)
		// Even the shortest band gets one column.
		last := max(first, t.column(b.To-t.Length/barColumns/2))
		for column := first; column <= last; column++ {
			cells[column] = b.Kind.symbol()
		}
	}
	return string(cells)
}

func (c Caption) lines() (lines []string) {
	prefix := "  "
	if c.Kind != "" {
		prefix += string(c.Kind.symbol()) + " "
	}
	for _, line := range wrap(c.Text, barColumns-len(prefix)) {
		lines = append(lines, named("", prefix+line))
		prefix = strings.Repeat(" ", len(prefix))
	}
	return lines
}

// wrap breaks a text between words.
func wrap(text string, columns int) (lines []string) {
	for word := range strings.FieldsSeq(text) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= columns {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
