package node

import (
	"cmp"
	"context"
	"errors"
	"runtime/debug"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// Defragment releases the disk space and memory that this node no longer needs, and returns when it
// is done. It waits until compacted versions have been freed, replaces all snapshots and closed log
// files with one new snapshot, and returns free memory to the operating system. If deleted values
// have left much memory unused, it first moves the others closer together. The node keeps serving
// clients in the meantime.
//
// If only the work on memory remains when the deadline of ctx is near, Defragment succeeds, and that
// work continues in the background.
//
// Freeing compacted versions requires a leader, so Defragment may return ErrNoLeader. It may also
// return ErrStopped, a disk error, the error of ctx, or an error of ReadLocal.
func (n *Node) Defragment(ctx context.Context) error {
	if err := n.engine.CheckServing(); err != nil {
		return err
	}
	if err := n.AwaitCompaction(ctx); err != nil {
		return err
	}
	n.Trim()
	if err := n.engine.Rewrite(ctx); err != nil {
		return err
	}
	return n.releaseMemory(ctx)
}

// releaseMemory returns the memory of deleted values and of garbage to the operating system.
func (n *Node) releaseMemory(ctx context.Context) error {
	done := make(chan struct{})
	n.cfg.Env.Go(func() {
		defer close(done)
		if err := n.repackIfWorthwhile(n.engine.Context()); errors.Is(err, errStoreInUse) {
			n.cfg.Logger.Warn("defrag has not freed all memory of deleted values", "because", err)
		}
		debug.FreeOSMemory()
	})

	// A large store can take longer than a client's usual timeout, which must not fail a cron job.
	var limit time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(time.Until(deadline)*3/4, time.Nanosecond)
	}
	if err := n.engine.Wait(ctx, done, limit); err != base.ErrTimeout {
		return err
	}
	return nil
}

// AwaitCompaction returns when this node's store has freed everything that was compacted. The
// leader proposes the commands that do so. AwaitCompaction returns ErrNoLeader if there has been no
// progress for a while.
func (n *Node) AwaitCompaction(ctx context.Context) error {
	for m := n.machine; ; {
		m.mu.Lock()
		sweeping := m.store.Sweeping() || m.storeDropped
		changed := m.storeChangedChan()
		m.mu.Unlock()
		if !sweeping {
			return nil
		}
		switch err := cmp.Or(ctx.Err(), n.engine.Wait(ctx, changed, n.cfg.LeaderWait())); err {
		case nil:
		case base.ErrTimeout:
			return ErrNoLeader
		default:
			return err
		}
	}
}
