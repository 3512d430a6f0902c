package serve

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/synodlab/synod/native/internal/sysmem"
)

const (
	// A collection starts when the garbage reaches minGCTriggerBytes or minGCPercent of the
	// live heap, whichever is more. Without the fixed minimum, a small store would be scanned many
	// times a second. A large store is cheap to scan, because its key-value pairs contain no
	// pointers.
	minGCTriggerBytes = 64 << 20
	minGCPercent      = 40
	// For a large store, garbage is limited to largeHeapGCTriggerBytes or largeHeapGCPercent of the
	// live heap, whichever is more.
	largeHeapGCTriggerBytes, largeHeapGCPercent = 256 << 20, 10
	// maxGCTriggerBytes limits the garbage right after a store stops growing.
	maxGCTriggerBytes = 4 * minGCTriggerBytes
	// largeHeapBytes is the size of the live heap from which a store counts as large.
	largeHeapBytes = 2 * maxGCTriggerBytes
	// The time of a collection depends on the memory that holds pointers, and large values have
	// none. A large store's garbage is therefore also limited to garbagePerScannedByte times that
	// memory, but to no less than cheapGCPercent of the live heap.
	garbagePerScannedByte, cheapGCPercent = 4, 5
)

// memoryUsage is a sample of the runtime's memory statistics, in bytes.
type memoryUsage struct {
	allocatedBytes uint64 // total since the process started
	liveBytes      uint64 // in use at the last collection
	scannedBytes   uint64 // heap, stacks and variables that may hold pointers
}

// tuneGC limits garbage until ctx is done, and makes the collector work harder near a
// container's memory limit. It does not override GOGC or GOMEMLIMIT from the environment.
func tuneGC(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		adjustGCPercent(ctx, 0, memoryUsage{})
	}
	if limit := sysmem.Limit(); limit > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit - limit/10)
	}
}

// freeOSMemory returns all unused memory to the operating system.
func freeOSMemory() {
	runtime.GC() // pooled buffers survive the first collection
	debug.FreeOSMemory()
}

// adjustGCPercent updates the GC percentage now, and again after each collection until ctx is done.
// Updates must be that frequent, because the right percentage changes within a second while a store
// is being filled. told is the percentage that was set last, and before is the memory usage at that
// time.
func adjustGCPercent(ctx context.Context, told int, before memoryUsage) {
	if ctx.Err() != nil {
		return
	}
	now := readMemoryUsage()
	percent := limitByScanCost(gcPercentForGrowingHeap(before, now), now)
	if percent != told {
		debug.SetGCPercent(percent)
	}
	// The object is unreachable, so its cleanup repeats this call after the next collection.
	runtime.AddCleanup(new(*byte), func(told int) { adjustGCPercent(ctx, told, now) }, percent)
}

// gcPercentForGrowingHeap returns the GOGC value, which it raises above gcPercentForHeap while the
// store is growing. Most allocations then stay live, so the allowed garbage takes longer to
// accumulate, and an earlier collection would only delay clients.
func gcPercentForGrowingHeap(before, now memoryUsage) int {
	percent := gcPercentForHeap(now.liveBytes)
	allocated := now.allocatedBytes - before.allocatedBytes
	if before.liveBytes == 0 || now.liveBytes <= before.liveBytes ||
		allocated < minGCTriggerBytes/2 {
		return percent // the store is not growing, or the sample is too small
	}
	garbage := max(allocated-min(now.liveBytes-before.liveBytes, allocated), 1)
	// The store may stop growing at any time, and then all new allocations are garbage. Cap the
	// percentage so that this garbage is at most maxGCTriggerBytes. For a small store, allow as
	// much garbage as the live heap if that is more.
	most := max(maxGCTriggerBytes*100/now.liveBytes, uint64(percent))
	if now.liveBytes < largeHeapBytes {
		most = max(most, 100)
	}
	return int(min(uint64(percent)*allocated/garbage, most))
}

// limitByScanCost lowers a GOGC value if the store is large and collections are cheap. Go does not
// move objects, so a store keeps much of the memory that its garbage has once taken.
func limitByScanCost(percent int, u memoryUsage) int {
	if u.liveBytes < largeHeapBytes {
		return percent
	}
	garbage := max(garbagePerScannedByte*u.scannedBytes, minGCTriggerBytes)
	return min(percent, int(max(garbage*100/u.liveBytes, cheapGCPercent)))
}

// gcPercentForHeap returns the GOGC value for a live heap of the given size. The value changes in
// steps, because setting it briefly stops the process.
func gcPercentForHeap(live uint64) int {
	const step, most = 20, 1600
	live = max(live, 1)
	least := min(max(largeHeapGCTriggerBytes*100/live/5*5, largeHeapGCPercent), minGCPercent)
	return int(min(max(minGCTriggerBytes*100/live/step*step, least), most))
}

func readMemoryUsage() memoryUsage {
	s := [...]metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/total:bytes"},
	}
	metrics.Read(s[:])
	return memoryUsage{
		allocatedBytes: s[0].Value.Uint64(),
		liveBytes:      s[1].Value.Uint64(),
		scannedBytes:   s[2].Value.Uint64(),
	}
}
