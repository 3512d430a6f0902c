package node

import (
	"runtime"
	"runtime/metrics"
)

// heapUsage is a measurement of the process's heap. Its sizes are in bytes.
type heapUsage struct {
	live        int64 // at the last collection
	gaps        int64 // unused memory among objects, which only objects of the same size can use
	reclaimable int64 // garbage, and free memory that the system has not got back yet
	allocated   int64 // since the process started
	cycles      int64 // the number of collections
}

// measureHeap collects garbage, and then measures the heap.
func measureHeap() heapUsage {
	runtime.GC()
	return readHeapUsage()
}

func readHeapUsage() heapUsage {
	samples := [...]metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }

	garbage := max(value(2)-value(0), 0)
	return heapUsage{
		live:        value(0),
		gaps:        value(1),
		reclaimable: garbage + value(3),
		allocated:   value(4),
		cycles:      value(5),
	}
}
