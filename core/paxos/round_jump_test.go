package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Two of three nodes use ballots far above any that the third node has seen. The third node must
// accept those ballots, because it is needed for a quorum once the leader crashes.
func TestNewNodeAcceptsBallotsFarAboveItsOwn(t *testing.T) {
	for _, round := range []uint64{100, maxBallotRoundJump - 10, maxBallotRoundJump + 1000,
		5 * maxBallotRoundJump} {
		w := newNetwork(t, 3, smallLimits(), 1)
		w.run(100 * millisecond)
		for _, nd := range w.nodes[:2] {
			w.crash(nd)
			nd.log = append(nd.log, Record{Kind: Promised, LSN: nd.log[len(nd.log)-1].LSN + 1,
				Ballot: NewBallot(round, 1, nd.id)})
			nd.durableRecords = len(nd.log)
		}
		for _, nd := range w.nodes[:2] {
			w.start(nd)
		}
		w.run(1000 * millisecond)
		require.NotNil(t, w.leader(), "two of three know the round %d", round)
		w.crash(w.leader())
		w.run(1000 * millisecond)
		require.NotNil(t, w.leader(), "one of them is gone, round %d", round)
		require.Greater(t, w.leader().r.Ballot().Round(), round)
	}
}
