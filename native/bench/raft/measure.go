package main

import (
	"runtime"
	"time"
)

// commandsPerSample is the number of commands committed between two readings of the clock.
const commandsPerSample = 16 * commandsInFlight

// A commandCost is the average cost of one chosen command.
type commandCost struct {
	nanos    float64
	allocs   float64
	messages float64
}

// measureCommandCost runs a load on a cluster until the stopwatch shows atLeast, and returns the
// cost per command.
func measureCommandCost(c cluster, s workload, atLeast time.Duration) commandCost {
	s.commitCommands(c, commandsPerSample) // warm up caches, buffers and branch predictors
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	sent := c.messagesSent()
	clock := startStopwatch()
	commands := 0
	elapsed := time.Duration(0)
	for elapsed < atLeast {
		s.commitCommands(c, commandsPerSample)
		commands += commandsPerSample
		elapsed = clock.elapsed()
	}
	runtime.ReadMemStats(&after)
	per := 1 / float64(commands)
	return commandCost{
		nanos:    float64(elapsed.Nanoseconds()) * per,
		allocs:   float64(after.Mallocs-before.Mallocs) * per,
		messages: float64(c.messagesSent()-sent) * per,
	}
}
