package syntax

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOutlineMarksOnlyTheLinesOfAFinding(t *testing.T) {
	const rest = "about Mine.\nexpect chosen tea\nexpect agree\n"
	for heading, want := range map[string][]int{
		FindingHeading("chosen tea", 7, true, "explore"):  {2, 4},
		FindingHeading("chosen tea", 7, false, "explore"): {2, 4},
		FindingHeading("break agree", 7, true, "explore"): {2},
		// Links and saved runs hold this form.
		"title The shortest way to chosen tea: 7 actions\nabout Found by the search: explore\n": {2, 4},
		"title How to get chosen tea\nabout Found by hand.\n":                                   nil,
	} {
		var marked []int
		for i, l := range outline(heading + rest) {
			if l.isFinding {
				marked = append(marked, i+1)
			}
		}
		require.Equal(t, want, marked, heading)
	}
}
