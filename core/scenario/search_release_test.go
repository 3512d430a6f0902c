package scenario_test

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
)

func TestVerdictKeepsTheResultOfASearchButNotItsGraph(t *testing.T) {
	for _, protocol := range []string{"paxos", "textbook stale=counted", "textbook numbers=karp"} {
		text := scenarioLines("protocol " + protocol + "; proposers P1 P2; acceptors A1; " +
			"explore numbers 10..12 values red blue")
		file, err := scenario.Parse("", text, scenario.Known())
		require.NoError(t, err)

		var graphs []weak.Pointer[explore.Search]
		drive := func(_ *scenario.Search, graph *explore.Search) bool {
			graphs = append(graphs, weak.Make(graph))
			return graph.Run(1 << 20)
		}
		var before []byte
		finish := func(r *scenario.Run) {
			require.NoError(t, r.Finish())
			before = r.Searches()[0].AppendJSON(nil)
		}
		v, err := scenario.RunFile(file, scenario.Choice{
			Search:  scenario.Bounds{Drive: drive},
			Advance: finish,
		})
		require.NoError(t, err)

		runtime.GC()
		require.NotEmpty(t, graphs)
		for _, graph := range graphs {
			require.True(t, graph.Value() == nil, "the verdict keeps a graph of %s", protocol)
		}
		require.JSONEq(t, string(before), string(v.First.Searches[0].AppendJSON(nil)))
	}
}
