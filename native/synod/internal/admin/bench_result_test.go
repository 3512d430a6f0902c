package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLatenciesAreRoundedUpToThreeDigits(t *testing.T) {
	var l latencyHistogram
	for ms := range time.Duration(999) {
		l.add((ms + 1) * time.Millisecond)
	}
	l.add(12_301 * time.Millisecond)
	r := l.benchResult(2 * time.Second)
	require.EqualValues(t, 500, r.PerSecond)
	require.Equal(t, latencyPercentiles{1, 500, 900, 990, 999, 12_400}, r.Latency)
	require.Equal(t, []histogramRow{{1, 1}, {1.5, 0}, {2, 1}, {3, 1}, {5, 2}}, r.Histogram[:5])
	require.Equal(t, histogramRow{15_000, 1}, r.Histogram[len(r.Histogram)-1])
}
