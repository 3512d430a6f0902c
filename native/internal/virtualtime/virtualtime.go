// Package virtualtime makes package testing/synctest safe to use with the race detector.
//
// In Go 1.26, all timers of a synctest bubble share one context of the race detector, which is not
// thread-safe. If two threads fire timers at once, the process crashes with SIGSEGV or
// "ThreadSanitizer: CHECK failed" (https://go.dev/issue/78156). The runtime never preempts a thread
// that is firing a timer, so this cannot happen on one CPU. The detector still finds data races
// there, because it looks for missing synchronization rather than for simultaneous accesses.
package virtualtime

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Test is like [synctest.Test]. With the race detector, it limits the whole process to one CPU
// until f has finished, which also slows down any tests that run in parallel with it.
func Test(t *testing.T, f func(*testing.T)) {
	if raceEnabled {
		oneCPU.acquire()
		defer oneCPU.release()
	}
	synctest.Test(t, f)
}

var oneCPU cpuLimit

// A cpuLimit keeps GOMAXPROCS at 1 as long as it has any holders.
type cpuLimit struct {
	mu       sync.Mutex
	holders  int
	previous int // GOMAXPROCS before the first holder
}

func (l *cpuLimit) acquire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holders == 0 {
		l.previous = runtime.GOMAXPROCS(1)
	}
	l.holders++
}

func (l *cpuLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders--
	if l.holders == 0 {
		runtime.GOMAXPROCS(l.previous)
	}
}
