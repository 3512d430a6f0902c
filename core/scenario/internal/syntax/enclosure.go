package syntax

import (
	"slices"
	"strings"
)

// enclosure locates a scenario that was copied from an email or a web page, where it may be quoted
// with `>`, enclosed in code fences, or surrounded by prose.
type enclosure struct {
	lines       []string // all lines, with the `>` quoting removed
	quoteWidths []int    // the number of characters removed from each line; nil if none is quoted
	from, to    int      // the scenario is lines[from:to]
	secondBlock int      // the index of the fence that opens a second code block, or -1
}

// findEnclosure finds the lines of the scenario in a text. This is unambiguous, because no
// statement begins with `>` or with a code fence.
func findEnclosure(lines []string) *enclosure {
	e := &enclosure{lines: lines, to: len(lines), secondBlock: -1}
	if slices.ContainsFunc(lines, func(l string) bool { return quotePrefixLen(l) > 0 }) {
		e.unquote()
	}
	e.unfence()
	return e
}

// unquote removes the `>` from quoted lines. An unquoted line between two quoted ones, or directly
// after the last, counts as quoted too, because mail programs produce such lines when they wrap
// text.
func (e *enclosure) unquote() {
	written := e.lines
	e.lines, e.quoteWidths = slices.Clone(written), make([]int, len(written))
	e.from, e.to = -1, 0
	for i, line := range written {
		n := quotePrefixLen(line)
		e.lines[i], e.quoteWidths[i] = line[n:], runeLen(line[:n])
		if n > 0 {
			e.to = i + 1
			if e.from < 0 {
				e.from = i
			}
		} else if e.to == i && !isEmpty(line) {
			e.to = i + 1
		}
	}
}

// unfence narrows the scenario to the first fenced code block, if there is one.
func (e *enclosure) unfence() {
	opens := -1
	for i := e.from; i < e.to; i++ {
		if !isFence(e.lines[i]) {
			continue
		}
		if opens < 0 {
			opens = i
			continue
		}
		for j := i + 1; j < e.to && e.secondBlock < 0; j++ {
			if isFence(e.lines[j]) {
				e.secondBlock = j
			}
		}
		e.to = i
	}
	if opens >= 0 {
		e.from = opens + 1
	}
}

// firstProseLine returns the index of the first line of prose outside the scenario, or -1 if there
// is none.
func (e *enclosure) firstProseLine() int {
	for i, line := range e.lines {
		if (i < e.from || i >= e.to) && !isEmpty(line) && !isFence(line) {
			return i
		}
	}
	return -1
}

// quotePrefixLen returns the length in bytes of the line's `>` quoting prefix.
func quotePrefixLen(line string) int {
	rest := line
	for {
		behind, found := strings.CutPrefix(strings.TrimLeftFunc(rest, isSpacing), ">")
		if !found || strings.HasPrefix(behind, "=") { // a wrapped line may begin with `>=`
			return len(line) - len(rest)
		}
		rest = behind
	}
}

func isFence(line string) bool {
	line = strings.TrimLeftFunc(line, isSpacing)
	return strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~")
}

func isEmpty(line string) bool { return strings.TrimLeftFunc(line, isSpacing) == "" }

func isSpacing(r rune) bool { return isBlankRune(r) || isHidden(r) }
