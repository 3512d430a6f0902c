package etcd

import (
	"context"
	"sync"
	"time"

	"github.com/synodlab/synod/core/kv"
)

// maxRenewalWait is the longest time that a periodic renewal waits for others. Every command is a
// durable write on every node, so idle sessions would otherwise wear out the disks.
const maxRenewalWait = 250 * time.Millisecond

// A renewalBatcher collects the periodic renewals of all streams.
type renewalBatcher struct {
	node *servedNode

	mu   sync.Mutex
	open *renewalBatch // nil if no renewal is waiting
}

// A renewalBatch is a set of leases that are renewed with one call.
type renewalBatch struct {
	ids   []int64
	timer *time.Timer // calls renew

	done     chan struct{} // closed when the remaining fields are set
	revision int64
	leases   map[int64]kv.Lease
	err      error
}

// join adds leases to the open batch, and returns that batch.
func (r *renewalBatcher) join(ids []int64) *renewalBatch {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil || len(r.open.ids)+len(ids) > kv.MaxLeaseBatch {
		// Nodes whose clocks agree send their batches together, so those can share a write too.
		now := time.Now()
		b := &renewalBatch{done: make(chan struct{})}
		wait := maxRenewalWait - now.Sub(now.Truncate(maxRenewalWait))
		b.timer = time.AfterFunc(wait, func() { r.renew(b) })
		r.open = b
	}
	r.open.ids = append(r.open.ids, ids...)
	return r.open
}

// extend adds a lease to b, and reports whether that was still possible.
func (r *renewalBatcher) extend(b *renewalBatch, id int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b != r.open || len(b.ids) == kv.MaxLeaseBatch {
		return false
	}
	b.ids = append(b.ids, id)
	return true
}

// hurry ends the batch's wait.
func (b *renewalBatch) hurry() {
	if b.timer.Stop() {
		b.timer.Reset(0)
	}
}

func (r *renewalBatcher) renew(b *renewalBatch) {
	defer close(b.done)
	r.mu.Lock()
	if r.open == b {
		r.open = nil
	}
	r.mu.Unlock()
	// The batch belongs to no stream, because one that ends must not fail the others.
	ctx, cancel := context.WithTimeout(context.Background(),
		r.node.scaleByElectionTimeout(requestTimeout))
	defer cancel()
	var leases []kv.Lease
	b.revision, leases, b.err = r.node.renewLeases(ctx, b.ids)
	b.leases = make(map[int64]kv.Lease, len(leases))
	for _, l := range leases {
		b.leases[l.ID] = l
	}
}

// renewLeases renews leases, and also returns the revision for the responses. It reads that
// revision first, so that a client never sees a lease as alive at a revision at which its keys are
// already deleted.
func (n *servedNode) renewLeases(ctx context.Context, ids []int64) (
	revision int64, leases []kv.Lease, err error) {
	revision = n.Status().Revision
	leases, err = n.KeepAlive(ctx, ids)
	return revision, leases, err
}
