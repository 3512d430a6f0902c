package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// renewalPause is how long a lease waits for others that are renewed by the same command.
	renewalPause = 10 * time.Millisecond
	// leaseIDBytes is the most that one lease takes in such a command.
	leaseIDBytes = 10
)

// renewals gathers the leases that clients of this node renew at the same time.
type renewals struct {
	mu   sync.Mutex
	next *renewal // that more may join; nil: none
}

// renewal is a number of leases that are renewed together.
type renewal struct {
	done   chan struct{} // closed when the rest does not change any more
	leases []kv.Lease    // first as they were asked for, then as they are
	err    error
}

// KeepAlive renews leases: each lives for its whole term again. It returns them in the order of
// ids; of one that is unknown or has ended the TTL is 0. Whoever asks within a short time shares a
// command, so that many leases cost little. Errors are those of Do but for ErrUnknownOutcome and
// ErrBusy: to renew twice does no harm, so it is tried again.
func (n *Node) KeepAlive(ctx context.Context, ids []int64) ([]kv.Lease, error) {
	r, first := n.joinRenewal(ids)
	if err := n.cfg.Env.Wait(ctx, r.done, nil, 0); err != nil {
		return nil, err
	}
	if r.err != nil {
		return nil, r.err
	}
	return slices.Clone(r.leases[first : first+len(ids)]), nil
}

// joinRenewal has ids renewed together with others, and says where they are among them.
func (n *Node) joinRenewal(ids []int64) (r *renewal, first int) {
	g := &n.renewals
	g.mu.Lock()
	defer g.mu.Unlock()
	if r = g.next; r == nil {
		r = &renewal{done: make(chan struct{})}
		g.next = r
		n.cfg.Env.Go(func() { n.renew(r) })
	}
	first = len(r.leases)
	for _, id := range ids {
		r.leases = append(r.leases, kv.Lease{ID: id})
	}
	return r, first
}

// renew waits for others to join, and renews them all.
func (n *Node) renew(r *renewal) {
	defer close(r.done)
	n.pauseRenewal()
	n.renewals.mu.Lock()
	n.renewals.next = nil
	n.renewals.mu.Unlock()
	most := min(kv.MaxLeaseBatch, n.cfg.Limits.EntryBytes/leaseIDBytes-1)
	for some := range slices.Chunk(r.leases, max(most, 1)) {
		if r.err = n.renewSome(some); r.err != nil {
			return
		}
	}
}

func (n *Node) pauseRenewal() {
	_ = n.cfg.Env.Wait(context.Background(), nil, nil, renewalPause) // it always times out
}

// repeatRenewal sends a renewal again and again until ctx ends. A node that is behind hears late
// that its renewal was executed, and the client sends no other meanwhile.
func (n *Node) repeatRenewal(ctx context.Context, command []byte) {
	for n.cfg.Env.Wait(ctx, nil, nil, base.ResendAfter) == base.ErrTimeout {
		// Only the answer to the first one counts.
		n.cfg.Env.Go(func() { _, _ = n.engine.Do(ctx, command) })
	}
}

// renewSome renews leases with one command, and writes into them what they are then. It does not
// try for long: another node may reach the leader, and a client that hears so in time asks there.
func (n *Node) renewSome(leases []kv.Lease) error {
	ctx, cancel := n.cfg.Env.WithTimeout(n.engine.Context(), base.LeaderWait)
	defer cancel()
	command := kv.AppendRequest(nil, &kv.Request{Op: kv.OpLeaseKeepAlive, Leases: leases})
	n.cfg.Env.Go(func() { n.repeatRenewal(ctx, command) })
	for {
		answer, err := n.engine.Do(ctx, command)
		switch {
		case err == nil:
		case n.engine.Context().Err() != nil:
			return ErrStopped
		case ctx.Err() != nil:
			return fmt.Errorf("%w: no lease was renewed within %v", ErrNoLeader, base.LeaderWait)
		case errors.Is(err, ErrUnknownOutcome):
			continue
		case errors.Is(err, ErrBusy):
			n.pauseRenewal()
			continue
		default:
			return err
		}
		var r kv.Response
		if err := kv.DecodeResponse(answer, &r); err != nil {
			return fmt.Errorf("node: the answer to a renewal cannot be read: %w", err)
		}
		switch {
		case r.Code == kv.SessionExpired || r.Code == kv.ReplyGone: // another try has an answer
		case r.Code != kv.OK || len(r.Leases) != len(leases):
			return fmt.Errorf("node: a renewal was refused: %v", r.Code)
		default:
			copy(leases, r.Leases)
			return nil
		}
	}
}
