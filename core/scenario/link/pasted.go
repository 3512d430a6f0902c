package link

import (
	"regexp"
	"slices"
	"strings"
)

// In a text of release 0.12 or earlier, a scenario may be quoted with `>` or fenced, and the lines
// around it do not count. A link to a scenario holds its canonical text, but a link to a lesson
// holds the Markdown as it was written. The page has the same rules in
// src/engine/pasted-text.ts.

var (
	// quotingPattern matches a line's quoting. It excludes `>=`, with which a wrapped line may begin.
	quotingPattern       = regexp.MustCompile(`^((?:[\s\p{Zs}\p{Cf}]*>)+)(?:[^=]|$)`)
	fencePattern         = regexp.MustCompile("^[\\s\\p{Zs}\\p{Cf}]*(?:```|~~~)")
	scenarioBlockPattern = regexp.MustCompile("(?i)^\\s*```+\\s*(?:run|watch)\\b")
)

// unwrapLessonBlocks applies unwrapScenario to each block of a lesson that holds a scenario.
func unwrapLessonBlocks(text string) string {
	lines := strings.Split(text, "\n")
	opening := -1
	for i, line := range lines {
		if !strings.HasPrefix(strings.TrimSpace(line), "```") {
			continue
		}
		if opening >= 0 {
			unwrapScenario(lines[opening+1 : i])
			opening = -1
		} else if scenarioBlockPattern.MatchString(line) {
			opening = i
		}
	}
	return strings.Join(lines, "\n")
}

// unwrapScenario removes the quoting, and turns the lines that release 0.12 ignored into comments.
func unwrapScenario(lines []string) {
	plain := slices.Clone(lines)
	start, end := 0, len(lines)
	isQuoted := false
	for i, line := range lines {
		if match := quotingPattern.FindStringSubmatch(line); match != nil {
			plain[i] = line[len(match[1]):]
			if !isQuoted {
				start = i
			}
			isQuoted = true
			end = i + 1
		} else if end == i && strings.TrimSpace(line) != "" {
			// A mail program does not quote the rest of a line that it wraps.
			end++
		}
	}

	var fences []int
	for i := start; i < end; i++ {
		if fencePattern.MatchString(plain[i]) {
			fences = append(fences, i)
		}
	}
	// A second code block was an error, and remains one.
	if len(fences) > 2 {
		return
	}
	if len(fences) > 0 {
		start = fences[0] + 1
	}
	if len(fences) > 1 {
		end = fences[1]
	}

	for i, line := range plain {
		if (i < start || i >= end) && strings.TrimSpace(line) != "" {
			line = "# " + line
		}
		lines[i] = line
	}
}
