package tests

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/native/synod/internal/lab"
)

// listedIDs returns the first word of each line that `synod library` prints into a pipe.
func listedIDs(t *testing.T, flags ...string) (ids []string) {
	t.Helper()
	for line := range strings.Lines(outputOf(t, "", append([]string{"library"}, flags...)...)) {
		id, _, _ := strings.Cut(line, " ")
		ids = append(ids, id)
	}
	return ids
}

func TestLibraryCommandListsOneScenarioPerLineInOrderWhenPiped(t *testing.T) {
	var all, karp []string
	for _, e := range library.All() {
		all = append(all, e.ID)
		if e.Document == "karp" {
			karp = append(karp, e.ID)
		}
	}
	require.Equal(t, all, listedIDs(t))
	require.Equal(t, karp, listedIDs(t, "--document", "Karp"))
}

func TestListOfADocumentShowsTheSectionOfEachScenario(t *testing.T) {
	var entries []lab.EntryJSON
	printed := outputOf(t, "", "library", "--document", "eth", "--json")
	require.NoError(t, json.Unmarshal([]byte(printed), &entries))
	rows := strings.Split(strings.TrimSpace(outputOf(t, "", "library", "--document", "eth")), "\n")
	require.Len(t, rows, len(entries))
	for i, e := range entries {
		require.Contains(t, rows[i], "  "+e.Place+"  ")
		require.Contains(t, rows[i], e.Title)
	}
}

func TestEveryScenarioIsListedUnderItsTopic(t *testing.T) {
	var entries []lab.EntryJSON
	printed := outputOf(t, "", "library", "--topics", "--json")
	require.NoError(t, json.Unmarshal([]byte(printed), &entries))
	rank, seen := 0, map[string]bool{}
	for block := range strings.SplitSeq(outputOf(t, "", "library", "--topics"), "\n\n") {
		topic, rows, _ := strings.Cut(block, "\n")
		require.False(t, seen[topic], topic)
		seen[topic] = true
		for row := range strings.Lines(rows) {
			e := entries[rank]
			rank++
			require.Equal(t, []any{e.ID, e.Topic, e.Rank}, []any{row[:len(e.ID)], topic, rank})
		}
	}
	require.Len(t, library.All(), rank)
}

func TestLibraryCommandRejectsAnUnknownSourceDocumentAndListsValidOnes(t *testing.T) {
	output, err := synod(t.Context(), "library", "--document", "raft").CombinedOutput()
	require.Error(t, err)
	for _, name := range []string{"raft", "meling", "pitfalls"} {
		require.Equal(t, 1, strings.Count(string(output), name), name)
	}
}

func TestLibraryRowStatesNoOutcomeBesideItsTitle(t *testing.T) {
	require.Regexp(t, `(?m)^X-05 +cross +paxos +Paxos stays safe`, outputOf(t, "", "library"))
}

func TestWordsSearchTheLibrary(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	require.Equal(t, "L-08", listedIDs(t, "Livelock")[0])
	require.Equal(t, "K-15", listedIDs(t, "k15")[0])
	require.Equal(t, "E-22", listedIDs(t, "Naïve Ticket Protocol")[0])
	require.Contains(t, listedIDs(t, "Two-Phase Protocol"), "E-14")
	require.Equal(t, []string{"M-27", "M-28", "K-10"}, listedIDs(t, "split", "brain")[:3])
	require.Equal(t, "K-10", listedIDs(t, "--document", "karp", "split brain")[0])

	out, log, code := run(t, "library", "--json", "livelock", "zebra")
	require.Equal(t, 1, code)
	require.JSONEq(t, "[]", out)
	require.Contains(t, log, "no scenario matches")
}

func TestSearchFindsTheExercisesAndShowPrintsThem(t *testing.T) {
	t.Parallel()
	require.Subset(t, listedIDs(t, "exercises"), []string{"exercise-1", "exercise-5"})
	require.Contains(t, listedIDs(t, "forgotten", "promise"), "exercise-4")
	require.NotContains(t, listedIDs(t), "exercise-1", "every scenario of the plain list passes")
	require.Contains(t, outputOf(t, "", "show", "exercise-2"), "title 2. A vote is not a decision")
}

func TestSourcesNameForAProtocolFindsItsScenarios(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string]string{
		"SingleServer":  "single-server",
		"RetransAccept": "retrans-accept",
		"WaitForLearn":  "wait-for-learn",
	} {
		var want []string
		for _, e := range library.All() {
			if strings.Contains(e.Text, "\nprotocol "+protocol) {
				want = append(want, e.ID)
			}
		}
		require.NotEmpty(t, want, name)
		require.Subset(t, listedIDs(t, name), want, name)
	}
}
