package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestClockFollowsRateChangesAndJumps(t *testing.T) {
	w := twoNodeWorld(Settings{})
	w.Now = 1000
	require.EqualValues(t, 1000, w.localTime(0))
	require.Equal(t, "", w.SetRate(0, 150))
	w.Now = 2000
	require.EqualValues(t, 2500, w.localTime(0))
	w.Jump(0, -700)
	require.EqualValues(t, 1800, w.localTime(0))
	w.Jump(0, -5000)
	require.Zero(t, w.localTime(0), "no clock shows less than 0")
	w.SetRate(0, 50)
	w.Now = 2100
	require.EqualValues(t, 50, w.localTime(0))
	require.EqualValues(t, 2100, w.localTime(1), "the others go on")
	require.NotEqual(t, "", w.SetRate(0, 0))
	require.NotEqual(t, "", w.SetRate(0, MaxRate+1))
}

// A timer must fire at the first moment when its node's clock has reached the deadline.
func TestTimerFollowsTheLocalClockOfItsNode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := clock{localBaseTime: Micros(rapid.IntRange(0, 10_000).Draw(t, "shows")),
			globalBaseTime: Micros(rapid.IntRange(0, 10_000).Draw(t, "since")),
			ratePercent:    int32(rapid.IntRange(MinRate, MaxRate).Draw(t, "rate")), skewed: true}
		now := c.globalBaseTime + Micros(rapid.IntRange(0, 10_000).Draw(t, "now"))
		shows := c.localTime(now) + Micros(rapid.IntRange(0, 10_000).Draw(t, "wait"))
		due := c.globalTime(shows, now)
		require.GreaterOrEqual(t, c.localTime(due), shows)
		require.GreaterOrEqual(t, due, now)
		if due > now {
			require.Less(t, c.localTime(due-1), shows)
		}
	})
}

// Resetting a timer leaves its old entry in the event queue. If that entry comes due too early, it
// must be rescheduled rather than fire the timer.
func TestRepeatedlyResetTimerFiresOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := twoNodeWorld(Settings{Delay: Range{Lo: 1 << 40, Hi: 1 << 40}})
		due := Micros(-1)
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			wait := Micros(rapid.IntRange(0, 1000).Draw(t, "wait"))
			switch rapid.IntRange(0, 3).Draw(t, "what") {
			case 0:
				w.nodes[0].timers[0].stop()
				due = -1
			case 1, 2:
				w.setTimer(0, &requestedEffect{timerDuration: Range{Lo: wait, Hi: wait}})
				due = w.Now + wait
			default:
				at, any := w.Due()
				require.Equal(t, due >= 0, any)
				if any {
					require.Equal(t, due, at)
					require.True(t, w.Next())
					require.Equal(t, due, w.Now)
					due = -1
				}
			}
		}
	})
}

func (w *World) localTime(n Node) Micros { return w.nodes[n].clock.localTime(w.Now) }
