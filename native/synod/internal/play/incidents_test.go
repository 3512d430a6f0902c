package play

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/flight"
)

func TestIncidentWithoutSurvivorsHasOnlyTheLastDeath(t *testing.T) {
	for _, silence := range []time.Duration{0, 50 * time.Second, 2 * incidentReach} {
		t.Run(silence.String(), func(t *testing.T) {
			killedAt := time.Now()
			lastSign := killedAt.Add(-silence)
			restartedAt := lastSign.Add(-10 * time.Second)

			recording := &flight.Recording{Dead: true}
			record := func(at time.Time, kind string) {
				recording.Events = fmt.Appendf(recording.Events,
					`{"event":1,"at":%d,"node":"1","kind":%q}`+"\n", at.UnixMicro(), kind)
			}
			record(restartedAt.Add(-time.Second), "lead")
			record(restartedAt, "restart")
			record(lastSign, "lead")

			kill := change{at: killedAt, endedNode: 1, startedAt: restartedAt}
			merged, _ := mergeSince(killedAt.Add(-incidentMargin), []change{kill},
				[]*flight.Recording{recording})
			lines := string(merged.Lines())
			require.Contains(t, lines, `"kind":"crash"`)
			require.NotContains(t, lines, `"kind":"restart"`)
		})
	}
}
