package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// renewalBatchDelay is the longest time that a batch waits for the previous one to finish. It
	// is also the pause after ErrBusy.
	renewalBatchDelay = 10 * time.Millisecond
	// leaseIDBytes is the maximum encoded size of one lease in a renewal command.
	leaseIDBytes = 10
)

// clientLeaseRenewalBatcher batches the concurrent lease renewals of this node's clients.
type clientLeaseRenewalBatcher struct {
	mu        sync.Mutex
	openBatch *clientLeaseRenewalBatch // the batch that is still open, or nil
	lastDone  <-chan struct{}          // the done channel of the latest batch, or nil
}

// clientLeaseRenewalBatch is a batch of leases that are renewed together.
type clientLeaseRenewalBatch struct {
	done   chan struct{} // closed when leases and err are final
	leases []kv.Lease    // initially only the IDs, then the renewed leases
	err    error
}

// KeepAlive renews leases for their full TTL, and returns them in the order of ids. A lease that is
// unknown or has expired is returned with a TTL of 0. Concurrent calls share one command, so
// renewing many leases is cheap. The errors are those of Do, except that KeepAlive retries after
// ErrUnknownOutcome and ErrBusy, because renewing twice is harmless.
func (n *Node) KeepAlive(ctx context.Context, ids []int64) ([]kv.Lease, error) {
	r, first := n.addToLeaseRenewalBatch(ids)
	if err := n.cfg.Env.Wait(ctx, r.done, nil, 0); err != nil {
		return nil, err
	}
	if r.err != nil {
		return nil, r.err
	}
	return slices.Clone(r.leases[first : first+len(ids)]), nil
}

// addToLeaseRenewalBatch adds ids to the open batch, and returns the batch and the index of ids[0]
// in it.
func (n *Node) addToLeaseRenewalBatch(ids []int64) (r *clientLeaseRenewalBatch, first int) {
	g := &n.renewalBatcher
	g.mu.Lock()
	defer g.mu.Unlock()
	r = g.openBatch
	if r == nil {
		r = &clientLeaseRenewalBatch{done: make(chan struct{})}
		previous := g.lastDone
		g.openBatch = r
		g.lastDone = r.done
		n.cfg.Env.Go(func() { n.runLeaseRenewalBatch(r, previous) })
	}
	first = len(r.leases)
	for _, id := range ids {
		r.leases = append(r.leases, kv.Lease{ID: id})
	}
	return r, first
}

// runLeaseRenewalBatch lets more leases join the batch while the previous one is in flight, and
// then renews them all.
func (n *Node) runLeaseRenewalBatch(r *clientLeaseRenewalBatch, previous <-chan struct{}) {
	defer close(r.done)
	if previous != nil {
		// The timeout keeps a slow or lost command from delaying the renewals of other leases.
		_ = n.cfg.Env.Wait(context.Background(), previous, nil, renewalBatchDelay)
	}
	n.renewalBatcher.mu.Lock()
	n.renewalBatcher.openBatch = nil
	n.renewalBatcher.mu.Unlock()
	most := min(kv.MaxLeaseBatch, n.cfg.Limits.EntryBytes/leaseIDBytes-1)
	for some := range slices.Chunk(r.leases, max(most, 1)) {
		if r.err = n.renewLeases(some); r.err != nil {
			return
		}
	}
}

// keepResendingLeaseRenewal resends a renewal periodically until ctx is done. A node that is behind
// learns late that its renewal was executed, and the client sends no new renewal while it waits, so
// the lease could otherwise expire.
func (n *Node) keepResendingLeaseRenewal(ctx context.Context, command []byte) {
	for n.cfg.Env.Wait(ctx, nil, nil, base.ResendAfter) == base.ErrTimeout {
		// The result is ignored. The client gets the answer to the original command.
		n.cfg.Env.Go(func() { _, _ = n.engine.Do(ctx, command) })
	}
}

// renewLeases renews leases with one command, and overwrites them with the result. It gives up
// after a few seconds, so that the client still has time to try another node that can reach the
// leader.
func (n *Node) renewLeases(leases []kv.Lease) error {
	ctx, cancel := n.cfg.Env.WithTimeout(n.engine.Context(), n.cfg.LeaderWait())
	defer cancel()

	command := kv.AppendRequest(nil, &kv.Request{Op: kv.OpLeaseKeepAlive, Leases: leases})
	n.cfg.Env.Go(func() { n.keepResendingLeaseRenewal(ctx, command) })

	for {
		answer, err := n.engine.Do(ctx, command)
		switch {
		case err == nil:
		case n.engine.Context().Err() != nil:
			return ErrStopped
		case ctx.Err() != nil:
			return fmt.Errorf("%w: no lease was renewed within %v", ErrNoLeader,
				n.cfg.LeaderWait())
		case errors.Is(err, ErrUnknownOutcome):
			continue
		case errors.Is(err, ErrBusy):
			_ = n.cfg.Env.Wait(context.Background(), nil, nil, renewalBatchDelay) // it times out
			continue
		default:
			return err
		}

		var r kv.Response
		if err := kv.DecodeResponse(answer, &r); err != nil {
			return fmt.Errorf("node: cannot decode the response to a lease renewal: %w", err)
		}
		switch {
		// the response is lost, so retry
		case r.Code == kv.SessionExpired || r.Code == kv.ReplyGone:
		case r.Code != kv.OK || len(r.Leases) != len(leases):
			return fmt.Errorf("node: a renewal was refused: %v", r.Code)
		default:
			copy(leases, r.Leases)
			return nil
		}
	}
}
