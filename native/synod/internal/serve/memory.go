package serve

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/synodlab/synod/native/internal/sysmem"
)

const (
	// spareGarbage is how much garbage may come together before it is collected, if that is more
	// than leastPercent of what is in use: a small store would be searched many times a second
	// otherwise. A large one is mostly pairs, which hold no pointers and cost the collector little.
	spareGarbage = 64 << 20
	leastPercent = 40
	// Beside a large store, only largeGarbage is allowed, or largePercent if that is more.
	largeGarbage, largePercent = 256 << 20, 10
	mostGarbage                = 4 * spareGarbage // once, when a store has ceased to grow
	// idleGarbage is how much of it a node keeps that has nothing to do.
	idleGarbage = 16 << 20
	// quietBytes is what a node allocates at most between two looks that has nothing to do.
	quietBytes   = 4 << 20
	memoryLooks  = time.Second
	quietLooks   = 3
	collectShare = 100 // one part of so many of the time goes into giving memory back
)

// memory has the process take memory when there is much to do, and give it back to the system
// afterwards.
type memory struct {
	trim      func() // gives up what a busy node needs
	give      func() // collects garbage, and returns what is free to the system
	wasBusy   bool   // since memory was given back
	quiet     int    // looks in a row
	allocated uint64 // until the last look
	notBefore time.Time
}

// usage is what a look sees.
type usage struct {
	allocated uint64 // since the process began
	live      uint64 // in use at the last collection
	loose     uint64 // garbage, and what is free and not returned
}

// tuneCollector bounds the garbage until ctx ends, and has the collector work harder near the
// memory limit of a container. It leaves alone what the environment has set.
func tuneCollector(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		pace(ctx, 0, usage{})
	}
	if limit := sysmem.Limit(); limit > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit - limit/10)
	}
}

// keepMemory looks after the memory of the process until ctx ends.
func keepMemory(ctx context.Context, trim func()) {
	m := memory{trim: trim, give: debug.FreeOSMemory, wasBusy: true}
	ticker := time.NewTicker(memoryLooks)
	defer ticker.Stop()
	for {
		m.look(time.Now(), readUsage())
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// pace tells the collector how much garbage to allow, now and after each collection until ctx ends:
// a store that is being filled outgrows its percentage within a second. told is the last one, and
// before the usage at that time.
func pace(ctx context.Context, told int, before usage) {
	if ctx.Err() != nil {
		return
	}
	now := readUsage()
	percent := growthPercent(before, now)
	if percent != told {
		debug.SetGCPercent(percent)
	}
	// Nothing refers to this object, so the next collection finds it.
	runtime.AddCleanup(new(*byte), func(told int) { pace(ctx, told, now) }, percent)
}

// growthPercent is garbagePercent for a store that grows. Most of what is allocated then stays, so
// the same garbage comes together later, and a collection before that would only delay clients.
func growthPercent(before, now usage) int {
	percent, allocated := garbagePercent(now.live), now.allocated-before.allocated
	if before.live == 0 || now.live <= before.live || allocated < spareGarbage/2 {
		return percent // it does not grow, or there is too little to judge by
	}
	garbage := max(allocated-min(now.live-before.live, allocated), 1)
	// All may be garbage from now on: then it is mostGarbage, or as much as is in use if the
	// store is not large.
	most := max(mostGarbage*100/now.live, uint64(percent))
	if now.live < 2*mostGarbage {
		most = max(most, 100)
	}
	return int(min(uint64(percent)*allocated/garbage, most))
}

// garbagePercent is the GOGC of a process that has so much in use, in steps, since it stops the
// process for a moment to set it.
func garbagePercent(live uint64) int {
	const step, most = 20, 1600
	live = max(live, 1)
	least := min(max(largeGarbage*100/live/5*5, largePercent), leastPercent)
	return int(min(max(spareGarbage*100/live/step*step, least), most))
}

// look gives memory back when the node had much to do before and has nothing now, or when much
// garbage came together slowly.
func (m *memory) look(now time.Time, u usage) {
	busy := u.allocated-m.allocated > quietBytes
	m.allocated = u.allocated
	if busy {
		m.wasBusy, m.quiet = true, 0
		return
	}
	m.quiet++
	if m.quiet < quietLooks || now.Before(m.notBefore) || !m.wasBusy && u.loose < idleGarbage {
		return
	}
	m.wasBusy, m.quiet = false, 0
	m.trim()
	began := time.Now()
	m.give()
	m.notBefore = now.Add(collectShare * time.Since(began))
}

func readUsage() usage {
	s := [...]metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s[:])
	live, objects := s[1].Value.Uint64(), s[2].Value.Uint64()
	return usage{allocated: s[0].Value.Uint64(), live: live,
		loose: max(objects, live) - live + s[3].Value.Uint64()}
}
