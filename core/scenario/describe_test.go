package scenario

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/trace"
)

func TestLabelNamesAllEntriesOfItsMessage(t *testing.T) {
	const elected = "protocol multi-paxos\nservers S1 S2 S3\nclients C1\nschedule by-hand\n" +
		"S1 leads\ndeliver all prepare\ndeliver all promise\n"
	const (
		onlyS1Votes = "\ndeliver all request\nlose all accept\n"
		s2Prepares  = "S2 leads\ndeliver prepare S2 -> S1\n"
	)
	for label, steps := range map[string]string{
		"promise(5, 1, A)":             "C1 sends A" + onlyS1Votes + s2Prepares,
		"promise(5, 1, A B)":           "C1 sends A B" + onlyS1Votes + s2Prepares,
		"promise(5, 1, D E)":           "C1 sends D E of 1KiB" + onlyS1Votes + s2Prepares,
		"promise(5, 1, F G)":           "C1 sends F G" + onlyS1Votes + "cut S1 -> S2\n" + s2Prepares,
		"promise(5, 1, m1 and 5 more)": "C1 sends m1..m6" + onlyS1Votes + s2Prepares,
		"accept(5, A B, 1–2)": "C1 sends A B" + onlyS1Votes + s2Prepares +
			"deliver promise S1 -> S2\n",
		"accepted(1, 1–2)": "C1 sends A B\ndeliver all request\ndeliver all accept\n",
		"promise(5, chosen up to 1)": "C1 sends A\ndeliver all request\ndeliver accept S1 -> S3\n" +
			"deliver all accepted\n" + s2Prepares,
	} {
		file, err := Parse("", elected+steps, Known())
		require.NoError(t, err)
		r, err := First(file, Choice{})
		require.NoError(t, err)

		var labels []string
		for i, record := range r.Log.Records {
			if record.Kind == trace.Send {
				labels = append(labels, string(diagram.AppendLabel(nil, r.Log, r.Words(""), i)))
			}
		}
		require.Contains(t, labels, label)

		var description struct{ Promises map[string][]string }
		require.NoError(t, json.Unmarshal(r.AppendDescription(nil), &description))
		if label == "promise(5, 1, A B)" {
			require.Equal(t, [][]string{{"A", "B"}}, slices.Collect(maps.Values(description.Promises)))
		}
	}
}

func TestTableMarksOmittedSlotsAndNamesChangesOfMembers(t *testing.T) {
	const text = `protocol multi-paxos window=4
servers S1 S2 S3
spares S4
clients C1
S1 leads
run 50ms
C1 sends A to S1
run 50ms
crash S3
members S1 S2 S4
run 300ms
C1 sends B to S1
run 100ms
`
	file, err := Parse("", text, Known())
	require.NoError(t, err)
	r, err := First(file, Choice{})
	require.NoError(t, err)

	table := r.Table(false)
	logs := table.Cells[slices.Index(table.Rows, "log")]
	require.Equal(t, "… members members members B", logs[0])
	require.Equal(t, "A", logs[2], "S3 still has its first slot")
}
