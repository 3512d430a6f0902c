package virtualtime

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Once this test passes with -race and plain synctest.Test on several CPUs, delete the package.
func TestSimultaneousTimersDoNotCrashTheRaceDetector(t *testing.T) {
	Test(t, func(t *testing.T) {
		start := time.Now()
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				for range 20_000 {
					// A timer that is already due fires on the thread that reads it.
					<-time.After(0)
				}
				assert.Zero(t, time.Since(start))
			})
		}
		all.Wait()
	})
}

func TestOnlyTheRaceDetectorLimitsTheCPUs(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	Test(t, func(t *testing.T) {
		require.Equal(t, raceEnabled, runtime.GOMAXPROCS(0) == 1)
	})
	require.Equal(t, 3, runtime.GOMAXPROCS(0))
}

func TestCPULimitEndsWithItsLastHolder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	var limit cpuLimit
	limit.acquire()
	limit.acquire()
	limit.release()
	require.Equal(t, 1, runtime.GOMAXPROCS(0))
	limit.release()
	require.Equal(t, 3, runtime.GOMAXPROCS(0))
}
