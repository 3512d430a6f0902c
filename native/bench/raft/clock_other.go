//go:build !linux

package main

import "time"

// A stopwatch measures the wall time since it was started. CPU time is measured only on Linux, so
// on other systems, run the benchmark on an idle machine.
type stopwatch struct{ began time.Time }

func startStopwatch() stopwatch { return stopwatch{time.Now()} }

func (s stopwatch) elapsed() time.Duration { return time.Since(s.began) }
