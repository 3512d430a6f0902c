package syntax

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// TestEveryExampleInTheReferenceParses checks that every example line in the language
// reference parses.
func TestEveryExampleInTheReferenceParses(t *testing.T) {
	for _, c := range sections {
		for _, s := range c.examples {
			text := head + s.line + "\n"
			switch {
			case strings.HasPrefix(s.line, "synod") || strings.HasPrefix(s.line, "protocol") ||
				strings.HasPrefix(s.line, "servers"):
				text = s.line + "\n"
			case strings.HasPrefix(s.line, "case"):
				text = head + "case a\n" + s.line + "\n"
			case c.title == searchTitle && s.line[:6] == "expect":
				text = head + "explore depth 3\n" + s.line + "\n"
			}
			f, err := Parse("", text, nil)
			require.NoError(t, err, s.line)
			require.Contains(t, strings.Split(Format(f), "\n"), s.line, "it is canonical")
		}
	}
}

func TestReferenceListsEveryKeyword(t *testing.T) {
	said := map[string]bool{}
	for _, w := range strings.FieldsFunc(Reference(), func(r rune) bool {
		return strings.ContainsRune(" \n`;,:()…", r)
	}) {
		said[w] = true
	}
	all := slices.Concat(headerWords, actionWords, nodeVerbs, whenWords, partWords, checkWords,
		messageMetrics, metricWords, searchCounts, claimWords, nodeClaims, linkWords,
		machineNames, displayWords, boundWords, networkWords, networkOnly, Shapes, diskFaultWords,
		clockWords, crashWords, faultWords, stateWords, nodeStates, detectorWords, retryWords,
		scheduleWords, reachWords, conditionVerbs, moveVerbs,
		[]string{"writing", "records", "backup", "back"})
	for _, w := range all {
		require.True(t, said[w], "the reference does not say `%s`", w)
	}
}

func TestReferenceFitsInAHundredColumns(t *testing.T) {
	for line := range strings.Lines(Reference()) {
		require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), 100, line)
	}
}
