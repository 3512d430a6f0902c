package library_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

var (
	multiPaxosLine = regexp.MustCompile(`(?m)^(protocol|control) multi-paxos\b`)
	rulesOption    = regexp.MustCompile(` rules=\d`)
)

// Most scenarios keep older election rules, because links depend on their runs. What they show must
// also be true of a real node. Their searches are cut short, because state counts depend on the
// rules.
func TestMultiPaxosScenariosAlsoPassWithTheRulesOfARealNode(t *testing.T) {
	for _, e := range library.All() {
		if !strings.Contains(e.Text, "multi-paxos") {
			continue
		}
		t.Run(e.ID, func(t *testing.T) {
			text := rulesOption.ReplaceAllString(e.Text, "")
			text = multiPaxosLine.ReplaceAllString(text, "$0 rules=2")
			require.Equal(t, strings.Count(text, "multi-paxos"), strings.Count(text, "rules=2"))

			v, err := scenario.RunFile(parse(t, e.ID, text),
				scenario.Choice{Search: scenario.Bounds{States: 1}})
			require.NoError(t, err)
			for _, c := range v.Cases {
				require.Empty(t, unmetWithoutSearches(c.Expectations), "case %s", c.Name)
				require.Empty(t, c.Checks, "case %s", c.Name)
				for _, control := range c.Controls {
					require.Empty(t, unmetWithoutSearches(control.Expectations),
						"%s: %s", c.Name, control.Protocol)
					require.False(t, control.Unclaimed, "%s: %s", c.Name, control.Protocol)
				}
			}
		})
	}
}

// unmetWithoutSearches is like unmetExpectations, but ignores expectations about a search.
func unmetWithoutSearches(outcomes []scenario.Outcome) []string {
	return unmetExpectations(slices.DeleteFunc(outcomes, func(o scenario.Outcome) bool {
		return scenario.Searches(o.Expect.Claim)
	}))
}
