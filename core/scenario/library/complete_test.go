package library_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/library"
)

func TestEveryLibraryIDHasAScenarioOrAGoTest(t *testing.T) {
	for _, id := range library.IDs() {
		if _, ok := library.Find(id); !ok && !coveredByGoTests[id] {
			t.Errorf("%s has no scenario; give a new file the next free number of its folder", id)
		}
	}
}

// coveredByGoTests holds the IDs that a scenario cannot express, and that Go tests cover instead.
var coveredByGoTests = map[string]bool{"B-09": true}

// withoutFollowUp lists the scenarios that show a failure but have no follow-up scenario. Either
// the failure has no fix, or another `case` block in the same file shows the fix.
var withoutFollowUp = []string{"K-38", "E-04", "E-29", "E-38", "E-42", "T-04", "X-22"}

func TestEveryFailingScenarioLinksToAFix(t *testing.T) {
	for _, c := range mustIndex(t) {
		if c.Document == "pitfalls" || slices.Contains(withoutFollowUp, c.ID) {
			continue // a scenario in pitfalls contains its own fix
		}
		if c.Outcome == library.Breaks && !c.Control && len(c.Next) == 0 {
			t.Errorf("%s shows a failure without a fix; add a `control` line to it, or pair it with its fix in core/scenario/library/fixes.go",
				c.ID)
		}
	}
}

func TestNextAndPreviousLinksNameExistingScenarios(t *testing.T) {
	for _, c := range mustIndex(t) {
		for _, id := range slices.Concat(c.Next, c.Previous) {
			_, ok := library.Find(id)
			require.True(t, ok, "%s leads to %s", c.ID, id)
		}
	}
}
