package main

import (
	"time"

	"golang.org/x/sys/unix"
)

// A stopwatch measures the CPU time that the process has used since the stopwatch was started.
// Other load on the machine does not increase this time. It includes garbage collection on other
// threads, so each contender pays for its own allocations.
type stopwatch struct{ began time.Duration }

func startStopwatch() stopwatch { return stopwatch{processCPUTime()} }

func (s stopwatch) elapsed() time.Duration { return processCPUTime() - s.began }

func processCPUTime() time.Duration {
	var now unix.Timespec
	must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now))
	return time.Duration(now.Nano())
}
