//go:build wasip1 && npm

package main

import (
	"runtime"
	"runtime/debug"
)

// Nothing runs between two calls, and nothing interrupts one, so the collector would fall behind by
// itself. WebAssembly's memory never shrinks, and a Worker has 128 MB.
const (
	// garbageBytes is how much garbage may pile up, or a quarter of the heap if that is more.
	garbageBytes = 2 << 20
	// lookEvery is how many calls pass between two looks at the heap.
	lookEvery = 16
)

var heap struct {
	bounded bool
	calls   int
	live    uint64 // after the last collection
}

// bound tells the program how much memory it can get.
//
//go:wasmexport bound
func bound(bytes float64) {
	heap.bounded = true
	// The rest is for the program's data, and for the holes that growing arrays leave.
	debug.SetMemoryLimit(int64(bytes * 0.6))
}

// collect runs the collector if that is due.
func collect() {
	if heap.calls++; heap.calls%lookEvery != 0 {
		return
	}
	var stats runtime.MemStats
	if runtime.ReadMemStats(&stats); stats.HeapAlloc > heap.live+max(garbageBytes, heap.live/4) {
		runtime.GC()
		runtime.ReadMemStats(&stats)
		heap.live = stats.HeapAlloc
	}
}
