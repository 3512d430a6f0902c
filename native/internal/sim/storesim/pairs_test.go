package storesim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/sim"
)

// measure returns the latencies in a layout, and how many votes the leader has shared.
func measure(t *testing.T, l sim.Layout) (mean sim.Latencies, shared int64) {
	mean, result := sim.MeasureLatencies(l, newIdleService)
	require.Nil(t, result.Failure)
	for _, id := range l.Clients {
		t.Logf("node %d: read %v, write %v", id, mean.Read[id], mean.Write[id])
	}
	return mean, result.Actions["shareLeaderVote"]
}

// Without pairs, a follower would need two round trips.
func TestDistantFollowersAnswerInOneRoundTrip(t *testing.T) {
	l := sim.Layout{RoundTrip: 80 * time.Millisecond, Clients: []paxos.NodeID{1, 2, 3}}
	mean, _ := measure(t, l)
	for _, id := range []int{2, 3} {
		assert.Less(t, mean.Read[id], l.RoundTrip*110/100)
		assert.Less(t, mean.Write[id], l.RoundTrip*110/100)
	}
	assert.Less(t, mean.Read[1], l.RoundTrip+2*time.Millisecond)
}

func TestPairsDelayLeaderReadsByLessThanOneFsync(t *testing.T) {
	l := sim.Layout{RoundTrip: 80 * time.Millisecond, DiskTime: 10 * time.Millisecond,
		Clients: []paxos.NodeID{1, 2, 3}}
	mean, _ := measure(t, l)
	assert.Less(t, mean.Read[1], l.RoundTrip+l.DiskTime)
}

func TestPairsShareNoVotesIfOnlyTheLeaderHasClients(t *testing.T) {
	_, shared := measure(t,
		sim.Layout{RoundTrip: 80 * time.Millisecond, Clients: []paxos.NodeID{1}})
	assert.Zero(t, shared)
}

func TestPairsShareNoVotesOnALocalNetwork(t *testing.T) {
	l := sim.Layout{RoundTrip: 200 * time.Microsecond, Clients: []paxos.NodeID{1, 2, 3}}
	mean, shared := measure(t, l)
	assert.Zero(t, shared)
	assert.Less(t, mean.Read[2], mean.Read[1]*110/100, "a follower still reads in one round trip")
}
