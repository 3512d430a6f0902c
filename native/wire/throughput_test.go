package wire

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// simulateWrites records writes that each take the given time.
func simulateWrites(m *throughputMeter, count, bytes int, took time.Duration) {
	for range count {
		time.Sleep(took)
		m.recordWrite(bytes, took)
	}
}

func TestBacklogOfAPauseIsExpectedToDrainQuickly(t *testing.T) {
	const writesPerSecond = 10
	// No pause lasts longer than a missed ping, which ends the connection.
	longest := DefaultPingEvery + DefaultTimeout
	for _, pause := range []time.Duration{time.Second, 3 * time.Second, longest} {
		virtualtime.Test(t, func(t *testing.T) {
			var m throughputMeter
			for range 10 * writesPerSecond {
				time.Sleep(time.Second / writesPerSecond)
				simulateWrites(&m, 1, fragmentBytes, 20*time.Microsecond)
			}
			simulateWrites(&m, 1, fragmentBytes, pause)
			backlog := pause.Seconds() * writesPerSecond * fragmentBytes
			require.Less(t, backlog/m.bytesPerSecond(), 2.0, pause)
		})
	}
}

func TestBusyCPUDoesNotMakeAnIdleLinkLookSlow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var m throughputMeter
		simulateWrites(&m, 10, 50, 20*time.Microsecond)
		before := m.bytesPerSecond()
		simulateWrites(&m, 1, 50, 100*time.Millisecond)
		require.Equal(t, before, m.bytesPerSecond())
	})
}

func TestSlowLinksAreMeasured(t *testing.T) {
	for _, rate := range []time.Duration{8_000, 60_000, 125_000, 5_000_000} {
		virtualtime.Test(t, func(t *testing.T) {
			var m throughputMeter
			simulateWrites(&m, 3, fragmentBytes, fragmentBytes*time.Second/rate)
			require.InEpsilon(t, float64(rate), m.bytesPerSecond(), 0.05)
		})
	}
}

func TestLinkThatIsDownReportsNoRate(t *testing.T) {
	a, b := newNode(t, 0, nil), newNode(t, 1, nil)
	connect(t, a, 1, b)
	require.NoError(t, a.Send(1, Bulk, make([]byte, 1<<20)))
	waitUntil(t, "a rate", func() bool { return a.Backlog(1).PerSecond > 0 })
	b.stop()
	waitUntil(t, "no rate", func() bool { return a.Backlog(1) == Backlog{} })
}
