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
	for _, c := range referenceSections {
		for _, s := range c.examples {
			text := testHeader + s.line + "\n"
			switch {
			case strings.HasPrefix(s.line, "synod") || strings.HasPrefix(s.line, "protocol") ||
				strings.HasPrefix(s.line, "servers"):
				text = s.line + "\n"
			case strings.HasPrefix(s.line, "case"):
				text = testHeader + "case a\n" + s.line + "\n"
			case s.line == "expect reachable":
				text = testHeader + "explore votes none\n" + s.line + "\n"
			case c.title == searchSectionTitle && s.line[:6] == "expect":
				text = testHeader + "explore depth 3\n" + s.line + "\n"
			}
			f, err := Parse("", text, nil)
			require.NoError(t, err, s.line)
			require.Contains(t, strings.Split(Format(f), "\n"), s.line, "it is canonical")
		}
	}
}

func TestLanguageReferenceListsEveryKeyword(t *testing.T) {
	mentioned := map[string]bool{}
	for _, w := range strings.FieldsFunc(Reference(), func(r rune) bool {
		return strings.ContainsRune(" \n`;,:()…", r)
	}) {
		mentioned[w] = true
	}
	all := slices.Concat(headerKeywords, actionKeywords, nodeActionVerbs, stepPrefixKeywords,
		directiveKeywords, propertyNames, messageMetricNames, metricNames, searchStatisticNames,
		claimKeywords, nodeClaimVerbs, connectiveKeywords, stateMachineNames, notationNames,
		searchBoundKeywords, networkKeywords, unreservedNetworkKeywords, Shapes, diskFaultKeywords,
		clockFaultKeywords, crashKeywords, faultKeywords, nodeStateKeywords, nodeStates,
		failureDetectorNames, retryPolicyNames, schedulingModeNames, reachabilityKeywords,
		conditionVerbs, messageActionVerbs, []string{"writing", "records", "backup", "back"})
	for _, w := range all {
		require.True(t, mentioned[w], "the reference does not say `%s`", w)
	}
}

func TestLanguageReferenceFitsInAHundredColumns(t *testing.T) {
	for line := range strings.Lines(Reference()) {
		require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), 100, line)
	}
}
