package node

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime/debug"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// defaultMaxWriteWork is the default for Config.MaxWriteWork.
	defaultMaxWriteWork = time.Second
	// maxUndeclaredWork is the work of the largest command that is proposed without telling the
	// engine its cost.
	maxUndeclaredWork = time.Millisecond
	// maxWorkEstimatedUnderLock is the work of the largest command whose cost is estimated while
	// the store is locked. A larger one is estimated on a copy of the store.
	maxWorkEstimatedUnderLock = 200 * time.Microsecond
	// minResponseLimit is the limit on the response to a write, for a small store in a process
	// that has no memory limit.
	minResponseLimit = 1 << 30
)

// writeCostLimits decide which commands cost too much to be proposed. They never affect what a
// chosen command does, so nodes may have different limits.
type writeCostLimits struct {
	readWork    time.Duration // negative for no limits at all
	memoryBytes int64         // 0 if it is unknown
}

func newWriteCostLimits(c *Config) writeCostLimits {
	return writeCostLimits{cmp.Or(c.MaxWriteWork, defaultMaxWriteWork), c.memoryLimit()}
}

// memoryLimit returns the memory within which queues and responses must fit, or 0 if it is unknown.
func (c *Config) memoryLimit() int64 {
	// Outside a container, GOMEMLIMIT is the only hint of how much memory the node may use.
	if soft := debug.SetMemoryLimit(-1); c.MemoryBytes == 0 && soft < math.MaxInt64 {
		return soft
	}
	return c.MemoryBytes
}

// responseBytes returns the size of the largest response that this node can afford, as
// kv.Store.ApplyShared defines it.
//
// The limit is half of the free memory. That is the node's limit, less the store and
// baselineMemoryBytes, but it counts as at least a quarter of the node's limit.
func (l *writeCostLimits) responseBytes(s *kv.Stats) int64 {
	switch used := quotaUsedBytes(s); {
	case l.readWork < 0:
		return math.MaxInt64 / 2
	case l.memoryBytes == 0:
		return max(minResponseLimit, 3*used) // enough to delete all keys and return them
	default:
		// Half of the free memory remains for other clients and for the garbage collector.
		return max(l.memoryBytes-baselineMemoryBytes-used, l.memoryBytes/4) / 2
	}
}

// isCheap reports whether a command is known to need little work, without a look at the store.
func (s *storeSummary) isCheap(command []byte) bool {
	work, known := kv.WorkOf(command, s.largeValues)
	return known && time.Duration(work) <= maxUndeclaredWork
}

// checkCost estimates the cost of a command. It returns a refusal or an error if the command must
// not be proposed.
func (n *Node) checkCost(ctx context.Context, command []byte) (kv.Cost, []byte, error) {
	if work, known := kv.WorkOf(command, n.machine.latestSummary.Load().largeValues); known {
		return kv.Cost{Work: work}, nil, nil
	}

	var r kv.Request
	if kv.DecodeRequest(command, &r) != nil {
		return kv.Cost{}, nil, nil // the store reports malformed commands itself
	}

	if err := n.lockCurrentStore(ctx); err != nil {
		return kv.Cost{}, nil, err
	}
	limits, stats := &n.machine.costLimits, n.machine.store.Stats()
	limit := kv.Cost{
		Work:          math.MaxInt64,
		ReadWork:      int64(limits.readWork),
		ResponseBytes: limits.responseBytes(&stats),
	}
	if limits.readWork < 0 {
		// The engine treats all commands of this much work alike, so the estimate can stop there.
		limit.Work = int64(defaultMaxWriteWork)
		limit.ReadWork = math.MaxInt64
	}

	cost, brief := n.machine.estimateBriefly(&r, len(command), limit)
	n.machine.mu.Unlock()
	if brief {
		return cost, nil, nil
	}

	// A long estimate uses a copy of the store, so that it does not block writes.
	var store *kv.Store
	var err error
	if busy := n.estimates.run(ctx, base.LoadOf(n), len(command), func() {
		if store, _, err = n.State(); err == nil {
			cost = store.Cost(&r, limit)
		}
	}); busy != nil || err != nil {
		return kv.Cost{}, nil, cmp.Or(busy, err)
	}

	switch {
	case cost.ReadWork > limit.ReadWork:
		err = fmt.Errorf(
			"%w: every node would spend more than %v reading keys for it: read them in a separate request, or raise --max-write-work",
			ErrTooCostly, limits.readWork)
	case cost.ResponseBytes > limit.ResponseBytes:
		err = fmt.Errorf(
			"%w: its response would take more than %d MiB of this node's memory: ask for fewer keys, or lift the limit with --max-write-work=0",
			ErrTooCostly, limit.ResponseBytes>>20)
	default:
		return cost, nil, nil
	}

	// The error would tell a user something about keys that the user may not read.
	if code := store.Permits(&r); code != kv.OK {
		return cost, kv.AppendResponse(nil, &kv.Response{Code: code, Revision: stats.Revision}), nil
	}
	return cost, nil, err
}

// lockCurrentStore is like lockStore, but waits while the store may lack most of the cluster's
// data. An estimate from such a store would be far too low.
func (n *Node) lockCurrentStore(ctx context.Context) error {
	if n.CaughtUp() && n.lockStore() == nil {
		return nil
	}
	if err := n.engine.Read(ctx, nil); err != nil {
		return err
	}
	return n.lockStore()
}

// estimateBriefly returns the cost of r, and reports whether it is small and within the limit. The
// caller must hold mu.
func (m *stateMachine) estimateBriefly(r *kv.Request, size int, limit kv.Cost) (kv.Cost, bool) {
	if size > maxBytesDecodedUnderLock {
		return kv.Cost{}, false
	}
	limit.Work = min(int64(maxWorkEstimatedUnderLock), limit.ReadWork)
	cost := m.store.Cost(r, limit)
	return cost, cost.Work <= limit.Work && cost.ResponseBytes <= limit.ResponseBytes
}

// withWork returns a context that tells the engine how much work its command needs.
func withWork(ctx context.Context, work int64) context.Context {
	sender := base.SenderOf(ctx)
	sender.Work = time.Duration(work)
	return base.WithSender(ctx, sender)
}
