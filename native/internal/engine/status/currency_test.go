package status

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestStateIsCurrentOnlyWhileItFollowsTheHeartbeats(t *testing.T) {
	const ms = paxos.Time(time.Millisecond)
	var tracker currencyTracker
	for _, step := range []struct {
		now, heardAt    paxos.Time
		chosen, applied paxos.Slot
		age             paxos.Time
		steady          bool
	}{
		{300, 300, 5, 5, 0, false}, // the node has just started
		{600, 550, 5, 5, 50, true},
		{700, 700, 9, 6, 150, true}, // under load, it is always a little behind
		{800, 800, 14, 10, 100, true},
		{5000, 5000, 14, 14, 0, false}, // after a pause, it reads an old heartbeat
		{5300, 5300, 90, 90, 0, false},
		{5600, 5600, 95, 90, 300, true},
		{5900, 5900, 99, 90, 600, false}, // its machine is stuck
	} {
		age, steady := tracker.update(step.now*ms, step.heardAt*ms, step.chosen, step.applied)
		require.Equal(t, step.age*ms, age, step)
		require.Equal(t, step.steady, steady, step)
	}
}
