package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRetryPauseGrowsWithTheCostOfAnAttemptRatherThanTheLengthOfAFault(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		time.Millisecond: 2 * time.Second, 5 * time.Second: 10 * time.Second,
		time.Hour: time.Minute,
	} {
		pause := NextRetryPause(0, took)
		require.Equal(t, RetryPause, pause)
		for range 100 {
			pause = NextRetryPause(pause, took)
		}
		require.Equal(t, want, pause)
	}
}
