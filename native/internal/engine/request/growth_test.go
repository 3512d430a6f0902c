package request

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestPendingGrowthHoldsCommandsUntilTheEarlierOnesAreExecuted(t *testing.T) {
	const limit, unknown = 100, 1000
	var g pendingGrowth
	require.True(t, g.allows(5*limit, limit, 0), "a single command is always allowed")
	g.add(60, 1, 0, unknown)
	require.True(t, g.allows(40, limit, 0))
	g.add(40, 2, 0, unknown)
	require.True(t, g.allows(0, 0, 0), "a deletion never waits")
	require.False(t, g.allows(1, limit, 1))
	require.True(t, g.allows(1, limit, 2))
}

func TestNewLeaderAllowsForTheCommandsOfItsPredecessor(t *testing.T) {
	const limit, unknown = 100, 1000
	const slot paxos.Slot = 9
	var g pendingGrowth
	g.add(1, slot, slot-2, unknown)
	require.False(t, g.allows(1, limit, slot-1))
	require.True(t, g.allows(1, limit, slot))
	g.add(1, slot+5, slot, unknown)
	require.True(t, g.allows(1, limit, slot))
}
