package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/core/paxos"
)

func TestLateMessageMayDateADeathUnlessARestartIsRecorded(t *testing.T) {
	recording := []byte("{}\n")
	killed := &processLife{id: 1, interval: interval{0, time.Second}, flightEvents: recording}
	next := &processLife{id: 1, interval: interval{2 * time.Second, 2 * time.Second}}
	peer := &processLife{id: 2, interval: interval{0, foreverDuration}, flightEvents: recording}

	w := new(World)
	w.machines[1] = new(Machine)
	c := claim{at: 3 * time.Second, accountView: accountView{
		groundTruth: &groundTruth{lives: []*processLife{killed, next, peer}},
		world:       w,
		nodes:       []paxos.NodeID{1},
		slack:       100 * time.Millisecond,
	}}
	assert.False(t, c.isKilled(killed), "no message has arrived late")

	peer.arrivedAt[1] = []time.Duration{c.at}
	assert.True(t, c.isKilled(killed), "the next start has failed without a recording")

	next.flightEvents = recording
	assert.False(t, c.isKilled(killed), "the next start is recorded")
}
