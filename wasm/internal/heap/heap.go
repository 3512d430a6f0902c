//go:build wasip1

// Package heap runs the garbage collector explicitly. No Go code runs between the calls from
// JavaScript, and a call is never preempted, so the background collector would fall behind. That
// matters because WebAssembly memory never shrinks, and a Worker has only 128 MB.
package heap

import "runtime"

const (
	// garbageBytes is the heap growth that triggers a collection. For a large heap, the threshold
	// is a quarter of the live size instead.
	garbageBytes = 2 << 20
	// checkEvery is the number of calls to Poll between two checks of the heap size.
	checkEvery = 16
)

var (
	polls     int
	liveBytes uint64 // the heap size after the last collection
	stats     runtime.MemStats
)

func size() uint64 {
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

// Poll occasionally checks the heap's size, and collects garbage if it has grown enough.
func Poll() {
	if polls++; polls%checkEvery == 0 {
		Exceeds(1 << 32)
	}
}

// Exceeds reports whether more than limit bytes are in use. It collects garbage if that could
// change the answer, or if the heap has grown enough since the last collection.
func Exceeds(limit uint64) bool {
	if size() > min(limit, liveBytes+max(garbageBytes, liveBytes/4)) {
		runtime.GC()
		liveBytes = size()
	}
	return stats.HeapAlloc > limit
}
