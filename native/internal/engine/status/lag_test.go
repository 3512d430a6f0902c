package status

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestLagStatusTracksCatchingUpAndFallingBehind(t *testing.T) {
	var g lagTracker
	for i, step := range []struct {
		ms                 int
		own, longest       paxos.Slot
		confirmed, current bool
	}{
		{0, 10, 0, false, false},         // no peer has reported yet
		{100, 10, 9000, false, false},    // a peer reports that it is far ahead
		{5000, 9000, 20000, true, false}, // the peers have advanced in the meantime
		{7000, 20000, 21000, true, false},
		{7200, 21000, 21100, true, true},
		{9000, 21050, 30000, true, true}, // a short delay is normal
		{10300, 21060, 40000, true, false},
		{11000, 40000, 40000, true, true}, // caught up completely, so the delay is irrelevant
	} {
		g.update(paxos.Time(step.ms)*paxos.Time(time.Millisecond), step.own, step.longest,
			step.confirmed)
		require.Equal(t, step.current, g.caughtUp, "step %d", i)
	}
}

func TestTimeWithoutALeaderIsNotLag(t *testing.T) {
	var g lagTracker
	var now paxos.Time
	stayBehind := func(d time.Duration, hasLeader bool) {
		for end := now + paxos.Time(d); now < end; now += paxos.Time(100 * time.Millisecond) {
			g.update(now, 0, 0, false)
			g.countLag(now, hasLeader)
		}
	}

	stayBehind(time.Minute, false)
	stayBehind(2*time.Second, true)
	require.False(t, g.isFarBehind())

	stayBehind(time.Minute, false)
	stayBehind(2*time.Second, true)
	require.True(t, g.isFarBehind(), "an election does not forgive the lag before it")

	g.update(now, 0, 0, true)
	g.countLag(now, true)
	require.False(t, g.isFarBehind())
}
