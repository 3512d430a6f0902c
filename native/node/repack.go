package node

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// The store is repacked only if that may free at least minRepackGainBytes, and at least
	// 1/repackGainDivisor of the live heap.
	minRepackGainBytes = 16 << 20
	repackGainDivisor  = 8
	// Garbage is collected after each batch, which is 1/repackBatches of the live heap.
	repackBatches       = 64
	minRepackBatchBytes = 2 << 20
	// While a snapshot or a long read keeps the originals alive, the copies may take
	// maxPinnedBatches. The repack then pauses, each time for twice as long, because every check
	// costs a collection. It gives up after about 25 s.
	maxPinnedBatches = 4
	firstRepackPause = 100 * time.Millisecond
	maxRepackPauses  = 8
)

var (
	errStoreInUse    = errors.New("a snapshot, a backup or a long read keeps the old memory in use")
	errStoreReplaced = errors.New("a snapshot has replaced the store")
)

// A repacker frees the memory that deleted values have left among the others.
type repacker struct {
	mu      sync.Mutex       // held throughout a repack
	measure func() heapUsage // nil for measureHeap
	// lastingGaps is the size of the gaps after the last repack. They are not the store's, so
	// another repack would not close them either.
	lastingGaps atomic.Int64
	// stalled describes the last repack, if it gave up because the originals stayed in use.
	stalled *stalledRepack
}

// A stalledRepack has left copies in memory beside their originals.
type stalledRepack struct {
	at         paxos.Time
	storeBytes int64 // when it began
	freedBelow int64 // the live heap at which the originals count as freed
}

// closableGaps notes the size of the heap's gaps, and returns the part that a repack may close.
func (r *repacker) closableGaps(gaps int64) int64 {
	lasting := r.lastingGaps.Load()
	if gaps < lasting { // they have not lasted after all
		r.lastingGaps.CompareAndSwap(lasting, gaps)
		return 0
	}
	return gaps - lasting
}

func (r *repacker) measureHeap() heapUsage {
	if r.measure != nil {
		return r.measure()
	}
	return measureHeap()
}

// originalsAreStillInUse reports whether the last repack has stalled, and whatever stalled it seems
// to go on. Another repack would then add more copies, until the whole store is in memory twice.
func (n *Node) originalsAreStillInUse() bool {
	r := &n.repacker
	r.mu.Lock()
	defer r.mu.Unlock()

	// The heap may have grown for good, so the wait has to end.
	if r.stalled == nil || n.cfg.Now()-r.stalled.at >= gapPatience {
		return false
	}
	return n.liveBytesWithoutGrowth(r.stalled.storeBytes) > r.stalled.freedBelow
}

// liveBytesWithoutGrowth measures the live heap, less the growth of the store from storeBytes.
func (n *Node) liveBytesWithoutGrowth(storeBytes int64) int64 {
	live := n.repacker.measureHeap().live
	now := n.Stats()
	added := max(quotaUsedBytes(&now)-storeBytes, 0)
	return live - 2*added // a new value is also among the recent commands
}

// repackIfWorthwhile moves the store's values closer together, unless that would free little.
func (n *Node) repackIfWorthwhile(ctx context.Context) error {
	r := &n.repacker
	r.mu.Lock()
	defer r.mu.Unlock()

	r.stalled = nil
	before := r.measureHeap()
	if r.closableGaps(before.gaps) < max(minRepackGainBytes, before.live/repackGainDivisor) {
		return nil
	}

	began := time.Now()
	if err := n.repack(ctx, before.live); err != nil {
		return err
	}
	after := r.measureHeap()
	r.lastingGaps.Store(after.gaps)
	n.cfg.Logger.Info("the values were moved closer together",
		"freed_mib", max(before.gaps-after.gaps, 0)>>20, "took", time.Since(began))
	return nil
}

// repack runs all steps of a repack. liveBytes is the size of the live heap.
func (n *Node) repack(ctx context.Context, liveBytes int64) error {
	m := n.machine
	generation := m.storeGeneration.Load()
	clone := m.cloneStore()
	stats := clone.Stats()
	storeBytes := quotaUsedBytes(&stats)
	batchBytes := max(liveBytes/repackBatches, minRepackBatchBytes)

	// The list of the versions to move takes a pointer for each.
	allowedBytes := liveBytes + 8*stats.Versions + maxPinnedBatches*batchBytes
	originalsAreFreed := func() bool { return n.liveBytesWithoutGrowth(storeBytes) <= allowedBytes }
	interruption := func() error {
		// The remaining steps would keep the old store's values in memory beside the new ones.
		if m.storeGeneration.Load() != generation {
			return errStoreReplaced
		}
		return ctx.Err()
	}

	for step, endsBatch := range clone.RepackSteps(batchBytes) {
		m.mu.Lock()
		step(m.store)
		m.mu.Unlock()
		runtime.Gosched() // a waiting command goes before the next step

		for pauses := 0; endsBatch && interruption() == nil && !originalsAreFreed(); pauses++ {
			if pauses == maxRepackPauses {
				n.repacker.stalled = &stalledRepack{
					at:         n.cfg.Now(),
					storeBytes: storeBytes,
					freedBelow: liveBytes + maxPinnedBatches*batchBytes/2,
				}
				return errStoreInUse
			}
			_ = n.engine.Wait(ctx, nil, firstRepackPause<<pauses) // interruption reports a stop
		}
		if err := interruption(); err != nil {
			return err
		}
	}
	return nil
}
