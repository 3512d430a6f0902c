package library_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario/library"
)

func mustIndex(t *testing.T) []library.Card {
	t.Helper()
	cards, err := library.Index()
	require.NoError(t, err)
	return cards
}

func TestIndexDescribesEveryScenario(t *testing.T) {
	for _, c := range mustIndex(t) {
		require.NotEmpty(t, c.Title, c.ID)
		require.NotEmpty(t, c.Source, "%s must have the same letter as its folder's files", c.ID)
		require.NotEmpty(t, c.Place, c.ID)
		require.NotEmpty(t, c.Protocol, c.ID)
		require.Equal(t, c.Outcome == library.Breaks, len(c.Breaks) > 0, c.ID)
		require.Subset(t, c.Checks, c.Breaks, c.ID)
	}
}

func TestIndexLinksAFailureToItsFix(t *testing.T) {
	cards := mustIndex(t)
	at := func(id string) library.Card {
		return cards[slices.IndexFunc(cards, func(c library.Card) bool { return c.ID == id })]
	}
	diverges := at("M-05")
	require.Equal(t, library.Breaks, diverges.Outcome)
	require.Equal(t, []string{"order", "prefix"}, diverges.Breaks)
	require.Equal(t, []string{"M-06"}, diverges.Next)
	require.Equal(t, "Two servers diverge", diverges.Place)
	require.Equal(t, "State machine replication", diverges.Topic)
	require.Equal(t, library.Stops, at("M-02").Outcome)
	require.Equal(t, library.Holds, at("K-15").Outcome)
}

func TestNoTitleIsUsedTwice(t *testing.T) {
	used := map[string]string{}
	for _, c := range mustIndex(t) {
		require.Empty(t, used[c.Title], "%s has the same title", c.ID)
		used[c.Title] = c.ID
	}
}

func TestLibraryIncludesEveryScenarioFile(t *testing.T) {
	files, err := filepath.Glob("*/*.synod")
	require.NoError(t, err)
	require.Equal(t, len(files), len(library.All()),
		"a scenario's folder must be listed in core/scenario/library/sections.go")
}
