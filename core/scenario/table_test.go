package scenario_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/trace"
)

// In every library scenario, the state table at each event must agree with that event (M-05: "S2
// executes m2"). Recording the tables must not change the run.
func TestDisplayedNodeStateReflectsEachTraceEvent(t *testing.T) {
	cards, err := library.Index()
	require.NoError(t, err)
	checked := map[trace.Kind]int{}
	for _, card := range cards {
		f, err := scenario.Parse(card.ID, card.Text, scenario.Known())
		require.NoError(t, err)
		s, err := f.Expand(0, 0)
		require.NoError(t, err)
		shown := runAllEvents(t, s, true)
		require.Equal(t, runAllEvents(t, s, false).Log.Hash(), shown.Log.Hash(), card.ID)
		requireShown(t, card.ID, shown, checked)
	}
	for _, kind := range []trace.Kind{trace.Promise, trace.Accept, trace.Execute} {
		require.Greater(t, checked[kind], 500, kind.String())
	}
}

// A client's row shows the reply that it received: the state machine's answer, or the state.
func TestDisplayedClientStateIncludesItsReply(t *testing.T) {
	cards, err := library.Index()
	require.NoError(t, err)
	for id, want := range map[string]string{"M-55": "m1", "M-21": "granted"} {
		at := slices.IndexFunc(cards, func(c library.Card) bool { return c.ID == id })
		f, err := scenario.Parse(id, cards[at].Text, scenario.Known())
		require.NoError(t, err)
		s, err := f.Expand(0, 0)
		require.NoError(t, err)
		r := runAllEvents(t, s, true)
		client := trace.Node(slices.Index(r.Log.Nodes, "C1"))
		var answers []string
		for _, c := range r.Log.Changes {
			rows, text := r.Protocol.Rows, r.Log.CellText(c.Cell)
			if int(c.Row) < len(rows) && rows[c.Row].Name == "answer" && c.Node == client &&
				text != "" {
				answers = append(answers, text)
				require.Equal(t, trace.Reply, r.Log.Records[c.Event].Kind, id)
			}
		}
		require.Contains(t, answers, want, id)
	}
}

// runAllEvents returns the run of s after all its events, without running its searches.
func runAllEvents(t *testing.T, s *scenario.Scenario, rows bool) *scenario.Run {
	r, err := scenario.Begin(s, scenario.Setup{Rows: rows})
	require.NoError(t, err)
	for !r.Searching() && !r.Advance(1000) {
	}
	return r
}

func requireShown(t *testing.T, id string, r *scenario.Run, checked map[trace.Kind]int) {
	type place struct {
		node trace.Node
		row  string
	}
	table := map[place]trace.Cell{}
	changes := r.Log.Changes
	for i, e := range r.Log.Records {
		for len(changes) > 0 && changes[0].Event <= uint32(i) {
			if c := changes[0]; int(c.Row) < len(r.Protocol.Rows) {
				table[place{c.Node, r.Protocol.Rows[c.Row].Name}] = c.Cell
			}
			changes = changes[1:]
		}
		row := map[trace.Kind]string{trace.Promise: "promised", trace.Accept: "accepted",
			trace.Execute: "state"}[e.Kind]
		cell, ok := table[place{e.Node, row}]
		if !ok || cell == trace.Absent {
			continue
		}
		checked[e.Kind]++
		if e.Kind == trace.Execute {
			require.Equal(t, trace.HistoryCell(e.State), cell, "%s, event %d", id, i)
			continue
		}
		// With a slow disk, the node may have moved on to a higher ballot in the meantime.
		n, ok := cell.Number()
		require.True(t, ok && n >= e.Ballot, "%s, event %d: %d, not %d", id, i, n, e.Ballot)
	}
	for i := 1; i < len(r.Log.Changes); i++ {
		require.LessOrEqual(t, r.Log.Changes[i-1].Event, r.Log.Changes[i].Event, id)
	}
}
