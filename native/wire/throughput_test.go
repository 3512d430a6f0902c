package wire

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// simulateWrites records writes that each take the given time.
func simulateWrites(m *throughputMeter, count, bytes int, took time.Duration) {
	for range count {
		time.Sleep(took)
		m.recordWrite(bytes, took)
	}
}

func TestPauseDoesNotMakeALinkLookSlow(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		pause time.Duration
	}{
		"a short cut":                  {fragmentBytes, time.Second},
		"a frozen peer":                {fragmentBytes, time.Minute},
		"an idle node on a loaded CPU": {50, 100 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m throughputMeter
			for range 3 {
				simulateWrites(&m, 10, c.bytes, 20*time.Microsecond)
				before := m.bytesPerSecond()
				simulateWrites(&m, 1, c.bytes, c.pause)
				require.Equal(t, before, m.bytesPerSecond(), name)
				time.Sleep(5 * time.Second)
			}
		})
	}
}

func TestSlowLinksAreMeasured(t *testing.T) {
	for _, rate := range []time.Duration{8_000, 60_000, 125_000, 5_000_000} {
		synctest.Test(t, func(t *testing.T) {
			var m throughputMeter
			simulateWrites(&m, 2, fragmentBytes, fragmentBytes*time.Second/rate)
			require.InEpsilon(t, float64(rate), m.bytesPerSecond(), 0.01)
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
