package main

import (
	"net/http"
	"runtime"
	"runtime/debug"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
)

const (
	// heapBytes is where the collector works harder. It is well below what src/program.ts gives,
	// which also holds the program's data, and the holes that growing arrays leave.
	heapBytes = 56 << 20
	// leftBytes is the most garbage that a request leaves to the next one.
	leftBytes = 16 << 20
	// A search is interrupted after so many states, and collected after so much garbage.
	sliceStates  = 1024
	garbageBytes = 6 << 20
)

// collected keeps the heap of a handler small.
func collected(next http.Handler) http.Handler {
	debug.SetMemoryLimit(heapBytes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		if allocated() > leftBytes {
			runtime.GC()
		}
	})
}

// drive carries a search to its end. Nothing interrupts a goroutine in WebAssembly, so the
// collector would fall behind, and the search have less room.
func drive(_ *scenario.Search, graph *explore.Search) (done bool) {
	for live := uint64(0); !graph.Run(sliceStates); {
		if allocated() > live+garbageBytes {
			runtime.GC()
			live = allocated()
		}
	}
	return true
}

func allocated() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
