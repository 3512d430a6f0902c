package links

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
)

func headerOf(t *testing.T, text string) *scenario.Header {
	t.Helper()
	file, err := scenario.Parse("", text, nil)
	require.NoError(t, err)
	s, err := file.Expand(0, 0)
	require.NoError(t, err)
	return &s.Header
}

func TestChangedScenarioKeepsOnlyItsAuthorsText(t *testing.T) {
	data, err := os.ReadFile("testdata/headings.json")
	require.NoError(t, err)
	var cases []struct {
		Edits   [][2]string // replacements in the text of B-14
		Control bool
		Title   string
		Own     *string // the remaining explanation, or nil if the run is unchanged
	}
	require.NoError(t, json.Unmarshal(data, &cases))
	for _, c := range cases {
		e, _ := library.Find("B-14")
		for _, edit := range c.Edits {
			e.Text = strings.Replace(e.Text, edit[0], edit[1], 1)
		}
		h := headerOf(t, e.Text)
		require.Equal(t, c.Own != nil, CorrectHeading(h, e.Text, c.Control), c.Edits)
		require.Equal(t, c.Title, h.Title)
		if c.Own != nil {
			require.Equal(t, *c.Own, strings.Join(h.About[:len(h.About)-1], " "))
		}
	}
}

func TestEveryLibraryScenarioLosesItsTextOnlyWhenChanged(t *testing.T) {
	testenv.Slow(t)
	for _, e := range library.All() {
		h := headerOf(t, e.Text)
		require.False(t, CorrectHeading(h, e.Text, false), e.ID)
		require.True(t, CorrectHeading(h, e.Text+"heal\n", false), e.ID)
		require.Equal(t, "A variation of "+e.ID, h.Title)
		require.Len(t, h.About, 1, e.ID)
	}
}
