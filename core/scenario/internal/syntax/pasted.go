package syntax

import (
	"slices"
	"strings"
)

// pastedScenario locates a scenario that was copied from an email or a web page, where it may be
// quoted with `>`, enclosed in code fences, or surrounded by prose.
type pastedScenario struct {
	lines               []string // all lines, with the `>` quoting removed
	quotePrefixWidths   []int    // characters removed from each line; nil if none is quoted
	startLine, endLine  int      // the scenario is lines[startLine:endLine]
	secondCodeBlockLine int      // the index of the fence that opens a second code block, or -1
}

// findPastedScenario finds the lines of the scenario in a text. This is unambiguous, because no
// statement begins with `>` or with a code fence.
func findPastedScenario(lines []string) *pastedScenario {
	e := &pastedScenario{lines: lines, endLine: len(lines), secondCodeBlockLine: -1}
	if slices.ContainsFunc(lines, func(l string) bool { return blockquoteMarkerLen(l) > 0 }) {
		e.stripEmailQuoting()
	}
	e.stripCodeFences()
	return e
}

// stripEmailQuoting removes the `>` from quoted lines. An unquoted line between two quoted ones, or
// directly after the last, counts as quoted too, because mail programs produce such lines when they
// wrap text.
func (s *pastedScenario) stripEmailQuoting() {
	written := s.lines
	s.lines = slices.Clone(written)
	s.quotePrefixWidths = make([]int, len(written))
	s.startLine, s.endLine = -1, 0
	for i, line := range written {
		n := blockquoteMarkerLen(line)
		s.lines[i] = line[n:]
		s.quotePrefixWidths[i] = runeLen(line[:n])
		if n > 0 {
			s.endLine = i + 1
			if s.startLine < 0 {
				s.startLine = i
			}
		} else if s.endLine == i && !isBlankLine(line) {
			s.endLine = i + 1
		}
	}
}

// stripCodeFences narrows the scenario to the first fenced code block, if there is one.
func (s *pastedScenario) stripCodeFences() {
	opens := -1
	for i := s.startLine; i < s.endLine; i++ {
		if !isCodeFence(s.lines[i]) {
			continue
		}
		if opens < 0 {
			opens = i
			continue
		}
		for j := i + 1; j < s.endLine && s.secondCodeBlockLine < 0; j++ {
			if isCodeFence(s.lines[j]) {
				s.secondCodeBlockLine = j
			}
		}
		s.endLine = i
	}
	if opens >= 0 {
		s.startLine = opens + 1
	}
}

// firstProseLine returns the index of the first line of prose outside the scenario, or -1 if there
// is none.
func (s *pastedScenario) firstProseLine() int {
	for i, line := range s.lines {
		if (i < s.startLine || i >= s.endLine) && !isBlankLine(line) && !isCodeFence(line) {
			return i
		}
	}
	return -1
}

// blockquoteMarkerLen returns the length in bytes of the line's `>` quoting prefix.
func blockquoteMarkerLen(line string) int {
	rest := line
	for {
		behind, found := strings.CutPrefix(strings.TrimLeftFunc(rest, isSpaceOrInvisible), ">")
		if !found || strings.HasPrefix(behind, "=") { // a wrapped line may begin with `>=`
			return len(line) - len(rest)
		}
		rest = behind
	}
}

func isCodeFence(line string) bool {
	line = strings.TrimLeftFunc(line, isSpaceOrInvisible)
	return strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~")
}

func isBlankLine(line string) bool { return strings.TrimLeftFunc(line, isSpaceOrInvisible) == "" }

func isSpaceOrInvisible(r rune) bool { return isBlankRune(r) || isInvisibleRune(r) }
