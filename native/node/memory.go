package node

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// A collection is worth its time once compaction has freed minGarbageBytes, and
	// 1/garbageDivisor of the store.
	minGarbageBytes = 32 << 20
	garbageDivisor  = 16

	// Gaps are large from minLargeGapBytes, and from 1/largeGapDivisor of the live heap.
	minLargeGapBytes = 32 << 20
	largeGapDivisor  = 4
	// Gaps of more than maxGapsPerStoreByte times the store's largest size are not the store's.
	maxGapsPerStoreByte = 16
	// A byte that the store frees, as the quota counts it, leaves at most maxGapsPerFreedByte.
	maxGapsPerFreedByte = 2
	// With large gaps, the store and its gaps may grow by growthMarginBytes before a repack.
	growthMarginBytes = 8 << 20
	// gapPatience is how long a busy node leaves large gaps for new values to fill. It is longer
	// than the five minutes between two compactions by Kubernetes.
	gapPatience = 10 * paxos.Time(time.Minute)
	// A delay follows a repack that a snapshot or a long read has interrupted. It doubles each time,
	// because every attempt costs a collection.
	minRepackRetryDelay = 5 * paxos.Time(time.Second)
	maxRepackRetryDelay = 8 * minRepackRetryDelay

	// The process is idle once it has allocated at most maxIdleAllocBytes per idleCheckInterval for
	// idleDelay.
	maxIdleAllocBytes = 4 << 20
	idleCheckInterval = paxos.Time(time.Second)
	idleDelay         = 3 * idleCheckInterval
	// maxIdleGarbageBytes is how much garbage an idle process may keep.
	maxIdleGarbageBytes = 16 << 20
	// Releasing memory takes at most 1/releaseBackoffFactor of the time, unless the store has
	// shrunk.
	releaseBackoffFactor = 100
	// A snapshot or a backup may still use the values that a compaction has freed. An idle node
	// therefore releases memory again after firstRecheckDelay, and then after twice as long each
	// time. Beyond maxRecheckDelay, Go's own periodic collection finds them.
	firstRecheckDelay = 4 * paxos.Time(time.Second)
	maxRecheckDelay   = paxos.Time(time.Minute)
)

// A memoryChore is work that makes unused memory available again.
type memoryChore uint8

const (
	noChore memoryChore = iota
	// collectChore collects the values that compaction has freed, so that new values can take their
	// place. Go would wait until the heap has grown, and never moves the new values back.
	collectChore
	// repackChore moves the values together, so that values of any size can use the gaps.
	repackChore
	// releaseChore drops the buffers of a busy node, and returns free memory to the system.
	releaseChore
)

// memoryState is a sample of the store's size and of the process's heap.
type memoryState struct {
	now        paxos.Time
	storeBytes int64 // as the quota counts them
	sweeping   bool  // a compaction is still freeing versions
	heap       heapUsage
}

// A memoryPlanner decides when a node collects garbage, repacks its store and releases memory.
type memoryPlanner struct {
	ownsProcess bool // see Config.OwnsProcess

	peakSinceCollection int64 // the largest size of the store since the last collectChore
	peakStoreBytes      int64 // its largest size ever
	lastStoreBytes      int64 // its size in the last sample
	freedSinceRepack    int64 // the sum of its decreases since the last complete repack

	gaps          gapMeter
	peakFootprint int64      // of the store and its gaps, while those were small
	smallGapsAt   paxos.Time // when the gaps were last small
	nextRepackAt  paxos.Time
	retryDelay    paxos.Time // 0 unless the last repack was interrupted

	checkedAt        paxos.Time // the start of the current idleCheckInterval
	allocatedAtCheck int64
	busyAt           paxos.Time // the end of the last interval with many allocations
	wasBusy          bool       // since memory was last released
	storeShrank      bool       // since memory was last released
	nextReleaseAt    paxos.Time
	releasedAt       paxos.Time
	recheckDelay     paxos.Time // from releasedAt; 0 if no recheck is planned
}

// plan notes a sample, and returns the chore that is due.
func (p *memoryPlanner) plan(s *memoryState) memoryChore {
	p.peakSinceCollection = max(p.peakSinceCollection, s.storeBytes)
	p.peakStoreBytes = max(p.peakStoreBytes, s.storeBytes)
	p.freedSinceRepack += max(p.lastStoreBytes-s.storeBytes, 0)
	p.lastStoreBytes = s.storeBytes

	idle := p.noteAllocations(s)
	repackIsDue := p.noteGaps(s, idle)

	freedBytes := p.peakSinceCollection - s.storeBytes
	switch {
	case !s.sweeping && freedBytes >= max(minGarbageBytes, p.peakSinceCollection/garbageDivisor):
		p.peakSinceCollection = s.storeBytes
		p.storeShrank = true
		return collectChore
	case repackIsDue:
		return repackChore
	case idle && p.releaseIsDue(s):
		return releaseChore
	}
	return noChore
}

// noteAllocations reports whether the process is idle.
func (p *memoryPlanner) noteAllocations(s *memoryState) (idle bool) {
	if s.heap.allocated-p.allocatedAtCheck > maxIdleAllocBytes {
		p.busyAt = s.now
		p.wasBusy = true
	}
	if s.now-p.checkedAt >= idleCheckInterval {
		p.checkedAt = s.now
		p.allocatedAtCheck = s.heap.allocated
	}
	return s.now-p.busyAt >= idleDelay
}

// noteGaps reports whether a repack is due.
func (p *memoryPlanner) noteGaps(s *memoryState, idle bool) bool {
	gaps := p.gaps.unfilled(s.heap)
	if idle {
		gaps = s.heap.gaps // nothing is going to fill them
	}
	// The gaps of the program that embeds the node return after each of its collections.
	if !p.ownsProcess {
		gaps = min(gaps, maxGapsPerFreedByte*p.freedSinceRepack)
	}
	footprint := s.storeBytes + gaps

	large := gaps >= max(minLargeGapBytes, s.heap.live/largeGapDivisor)
	if !large || gaps > maxGapsPerStoreByte*p.peakStoreBytes {
		p.peakFootprint = max(p.peakFootprint, footprint)
		p.smallGapsAt = s.now
		return false
	}

	// New values of the old sizes fill the gaps at no cost. Others make the footprint grow.
	grows := footprint > p.peakFootprint+growthMarginBytes
	return s.now >= p.nextRepackAt && (grows || idle || s.now-p.smallGapsAt >= gapPatience)
}

func (p *memoryPlanner) releaseIsDue(s *memoryState) bool {
	if p.storeShrank {
		return true
	}
	// Any other garbage may belong to the program that embeds the node.
	if !p.ownsProcess {
		return false
	}
	if p.recheckDelay != 0 && s.now-p.releasedAt >= p.recheckDelay {
		return true
	}
	return s.now >= p.nextReleaseAt && (p.wasBusy || s.heap.reclaimable >= maxIdleGarbageBytes)
}

// finish notes that a chore has run from began until now. complete is false if it was interrupted.
func (p *memoryPlanner) finish(chore memoryChore, began, now paxos.Time, complete bool) {
	switch chore {
	case repackChore:
		p.gaps = gapMeter{}
		if complete {
			p.storeShrank = true
			p.freedSinceRepack = 0
			p.retryDelay = 0
		} else {
			p.retryDelay = min(max(2*p.retryDelay, minRepackRetryDelay), maxRepackRetryDelay)
		}
		p.nextRepackAt = now + p.retryDelay
	case releaseChore:
		p.recheckDelay *= 2
		if p.storeShrank {
			p.recheckDelay = firstRecheckDelay
		} else if p.recheckDelay > maxRecheckDelay {
			p.recheckDelay = 0
		}
		p.releasedAt = now
		p.wasBusy = false
		p.storeShrank = false
		p.nextReleaseAt = now + max(idleDelay, releaseBackoffFactor*(now-began))
	}
}

// A gapMeter finds the gaps that new objects do not fill. Every collection leaves gaps where the
// garbage was, and most of them are filled again before the next one.
type gapMeter struct {
	cycle            int64 // the number of collections when the current period began
	samples          int   // in the current period
	previous, lowest int64 // the smallest gaps in the previous and the current period
}

// unfilled notes a sample, and returns the smallest gaps during at least one whole cycle.
func (m *gapMeter) unfilled(h heapUsage) int64 {
	// A single sample may have been taken just after a collection.
	if h.cycles != m.cycle && m.samples >= 2 {
		*m = gapMeter{cycle: h.cycles, previous: m.lowest, lowest: h.gaps}
	}
	m.samples++
	m.lowest = min(m.lowest, h.gaps)
	return min(m.previous, m.lowest)
}

// A memoryKeeper runs the chores that its planner chooses, one at a time.
type memoryKeeper struct {
	enabled bool
	working atomic.Bool // a chore is running, and its goroutine owns the planner
	planner memoryPlanner
}

// tendMemory starts the chore that is due, if any. It returns at once, and is called regularly.
func (n *Node) tendMemory(now paxos.Time) {
	k := &n.memory
	if !k.enabled || k.working.Load() {
		return
	}

	summary := n.machine.latestSummary.Load()
	state := memoryState{
		now:        now,
		storeBytes: quotaUsedBytes(&summary.stats),
		sweeping:   summary.compactionInProgress,
		heap:       readHeapUsage(),
	}
	state.heap.gaps = n.repacker.closableGaps(state.heap.gaps)
	chore := k.planner.plan(&state)
	if chore == noChore {
		return
	}

	k.working.Store(true)
	n.cfg.Env.Go(func() {
		defer k.working.Store(false)
		complete := n.runMemoryChore(chore)
		k.planner.finish(chore, now, n.cfg.Now(), complete)
	})
}

func (n *Node) runMemoryChore(chore memoryChore) (complete bool) {
	switch chore {
	case collectChore:
		runtime.GC()
	case repackChore:
		return !n.originalsAreStillInUse() && n.repackIfWorthwhile(n.engine.Context()) == nil
	case releaseChore:
		n.Trim()
		runtime.GC() // pooled buffers survive the first collection
		debug.FreeOSMemory()
	}
	return true
}
