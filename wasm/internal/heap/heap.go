//go:build wasip1

// Package heap runs the garbage collector explicitly. No Go code runs between the calls from
// JavaScript, and a call is never preempted, so the background collector would fall behind. That
// matters because WebAssembly memory never shrinks, and a Worker has only 128 MB.
package heap

import "runtime"

const (
	// gcTriggerBytes is the heap growth that triggers a collection. For a large heap, the threshold
	// is a quarter of the live size instead.
	gcTriggerBytes = 2 << 20
	// pollsPerHeapSizeCheck is the number of calls to Poll between two checks of the heap size.
	pollsPerHeapSizeCheck = 16
)

var (
	pollCount int
	liveBytes uint64 // the heap size after the last collection
	memStats  runtime.MemStats
)

func allocatedBytes() uint64 {
	runtime.ReadMemStats(&memStats)
	return memStats.HeapAlloc
}

// Poll occasionally checks the heap's size, and collects garbage if it has grown enough.
func Poll() {
	pollCount++
	if pollCount%pollsPerHeapSizeCheck == 0 {
		Check()
	}
}

// Check collects garbage if the heap has grown enough.
func Check() { Exceeds(1 << 32) }

// Exceeds reports whether more than limit bytes are in use. It collects garbage if that could
// change the answer, or if the heap has grown enough since the last collection.
func Exceeds(limit uint64) bool {
	if allocatedBytes() > min(limit, liveBytes+max(gcTriggerBytes, liveBytes/4)) {
		runtime.GC()
		liveBytes = allocatedBytes()
	}
	return memStats.HeapAlloc > limit
}
