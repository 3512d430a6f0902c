package main

import (
	"net/http"
	"runtime"
	"runtime/debug"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
)

const (
	// heapLimitBytes is the garbage collector's soft memory limit. It is well below the memory that
	// src/program.ts provides, because that memory also holds the program's static data and the
	// gaps left behind by growing arrays.
	heapLimitBytes = 56 << 20
	// maxIdleHeapBytes is the heap size above which garbage is collected at the end of a request.
	maxIdleHeapBytes = 16 << 20
	// A search pauses every statesPerHeapCheck states, and collects garbage if the heap has grown
	// by more than gcTriggerBytes since the last collection.
	statesPerHeapCheck = 1024
	gcTriggerBytes     = 6 << 20
)

// withHeapLimit wraps next so that the heap stays small: it sets the memory limit, and collects
// garbage after any request that leaves a large heap.
func withHeapLimit(next http.Handler) http.Handler {
	debug.SetMemoryLimit(heapLimitBytes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		if allocatedBytes() > maxIdleHeapBytes {
			runtime.GC()
		}
	})
}

// modelCheckWithGC runs a search to its end, and collects garbage along the way. Goroutines are not
// preempted in WebAssembly, so the background collector would fall behind and leave less memory for
// the search.
func modelCheckWithGC(_ *scenario.Search, graph *explore.Search) (done bool) {
	for live := uint64(0); !graph.Run(statesPerHeapCheck); {
		if allocatedBytes() > live+gcTriggerBytes {
			runtime.GC()
			live = allocatedBytes()
		}
	}
	return true
}

func allocatedBytes() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
