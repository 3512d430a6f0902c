package node

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestHorizonCoversTheLeadersNextCompactionsButNotTheNewestRevision(t *testing.T) {
	const second, cut = paxos.Time(time.Second), 3
	for _, cfg := range []Config{{KeepFor: time.Minute}, {KeepFor: time.Hour},
		{KeepRevisions: 100}} {
		leader, follower := newCompactionSchedule(&cfg, 0), newCompactionSchedule(&cfg, 0)
		random, revision := rand.New(rand.NewPCG(1, 1)), int64(1)
		var horizons []int64
		for i := range paxos.Time(10_000) {
			if i/700%2 == 0 { // busy and idle periods alternate
				revision += random.Int64N(3)
			}
			if i >= 7 { // the follower starts later, so it samples at other times
				follower.dueRevision(i*second, revision, false)
			}
			horizons = append(horizons, follower.horizon(i*second, revision))
			require.LessOrEqual(t, horizons[i], revision)
			if compacted := leader.dueRevision(i*second, revision, true); compacted > 0 {
				require.LessOrEqual(t, compacted, horizons[i-cut])
			}
		}
	}
}
