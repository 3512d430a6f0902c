package wire

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStoppedPeerIsReportedOnlyAfterItsLastConnection(t *testing.T) {
	var reports atomic.Int32
	a := newNode(t, 1, func(_ *Hello, c *Config) {
		c.OnStopped = func(node uint8) { reports.Add(int32(node)) }
	})
	b := newNode(t, 2, nil)
	connect(t, b, 1, a)
	// Nothing listens at this address, but node 2 is evidently running.
	gone := newNode(t, 2, nil)
	gone.stop()
	require.NoError(t, a.Connect(2, gone.url()))
	waitUntil(t, "a refused dial", func() bool { return a.downReason(2) != "not dialed yet" })
	require.Zero(t, reports.Load())

	b.stop()
	waitUntil(t, "the report", func() bool { return reports.Load() > 0 })
	require.Zero(t, reports.Load()%2, "the report names node 2")
}

func TestPeerThatStopsAfterRepeatedHandshakesIsReportedAtOnce(t *testing.T) {
	// An ordinary pause would last at least 400 ms after the fifth connection.
	requireFasterThan(t, 300*time.Millisecond, func() time.Duration {
		var reported atomic.Bool
		a := newNode(t, 1, func(_ *Hello, c *Config) {
			c.OnStopped = func(uint8) { reported.Store(true) }
		})
		b := newNode(t, 2, nil)
		connect(t, a, 2, b)
		for n := range uint64(4) {
			b.Refresh()
			waitUntil(t, "a new connection", func() bool {
				s := a.Status()[0]
				return s.Up && s.Stats.Connects == n+2
			})
		}

		// As in a crash, the listener is gone by the time of the next dial.
		require.NoError(t, b.srv.Listener.Close())
		stoppedAt := time.Now()
		b.stop()
		waitUntil(t, "the report", reported.Load)
		return time.Since(stoppedAt)
	})
}

func TestEndlessReconnectionsGetOneQuickRedialInEachPeriod(t *testing.T) {
	var budget redialBudget
	now := time.Now()
	takeAll := func() (taken int) {
		for taken < 100 && budget.take(now) {
			taken++
		}
		return taken
	}

	require.Equal(t, maxQuickRedials, takeAll())
	for range 3 {
		now = now.Add(minStableConnTime / 2)
		require.Zero(t, takeAll())
		now = now.Add(minStableConnTime / 2)
		require.Equal(t, 1, takeAll())
	}
	now = now.Add(time.Hour)
	require.Equal(t, maxQuickRedials, takeAll(), "a quiet hour saves up no more than that")
}
