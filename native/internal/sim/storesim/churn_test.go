package storesim

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim"
)

// churningService keeps a node's queue full of churning transactions, and compacts after every few.
type churningService struct {
	*kvWorkload
	writesLeft int
}

func (s *churningService) Operate(_ context.Context, p *sim.Process) {
	if s.writesLeft == 0 || !kvNodeOfProcess(p).CaughtUp() {
		return
	}
	n, left := kvNodeOfProcess(p), s.writesLeft
	s.writesLeft = 0
	for range 2 * s.world.Plan.Limits.Window {
		p.Go(func() {
			for left > 0 {
				left--
				if left%8 == 0 {
					_, _ = n.Do(context.Background(), compaction(n))
				}
				s.churn(context.Background(), p)
			}
		})
	}
}

func TestCompactedStoreStaysBoundedUnderConstantTransactions(t *testing.T) {
	testenv.Slow(t)
	const writes = 600
	o, seed := sim.Options{Calm: true}, uint64(1)
	for sim.Draw(seed, o).Limits.Window > 8 { // a larger window would need many more writes
		seed++
	}
	var s *churningService
	r := sim.Run(seed, o, func(w *sim.World) sim.Service {
		s = &churningService{newKVWorkload(w).(*kvWorkload), writes}
		return s
	})
	require.Nil(t, r.Failure)
	require.Greater(t, len(s.expectedWatchEvents), writes*churnKeys*3/4)
	require.Less(t, s.longestHistory, writes*churnKeys/8, "the clients compacted too rarely")
}
