package library_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/trace"
)

// The actions that a protocol declares must be exactly those that its nodes perform somewhere in
// the library.
func TestProtocolsDeclareExactlyTheActionsTheyPerform(t *testing.T) {
	shown := map[*protocols.Protocol]protocols.Acts{}
	for _, e := range library.All() {
		var steps []string
		for line := range strings.SplitSeq(e.Text, "\n") {
			word, _, _ := strings.Cut(line, " ")
			if word != "expect" && word != "explore" && word != "measure" {
				steps = append(steps, line)
			}
		}
		f := parse(t, e.ID, strings.Join(steps, "\n"))
		for c := range f.CaseCount() {
			s, err := f.Expand(c, 0)
			require.NoError(t, err)
			r, err := scenario.Begin(s, scenario.Setup{})
			require.NoError(t, err)
			require.NoError(t, r.Finish(), e.ID)
			shown[r.Protocol] |= actsIn(r.Log)
		}
	}
	for _, p := range protocols.All {
		require.Equal(t, p.Acts, shown[p], p.Name)
	}
}

func actsIn(log *trace.Log) (acts protocols.Acts) {
	of := map[trace.Kind]protocols.Acts{trace.Execute: protocols.Executes,
		trace.Chosen: protocols.Learns, trace.Accept: protocols.Accepts,
		trace.Promise: protocols.Promises, trace.Lead: protocols.Leads}
	for i := range log.Records {
		r := &log.Records[i]
		acts |= of[r.Kind]
		if r.Kind == trace.Note && log.Names.Text(r.Note) == trace.Round {
			acts |= protocols.Rounds
		}
	}
	return acts
}
