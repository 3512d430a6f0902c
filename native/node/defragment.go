package node

import (
	"cmp"
	"context"
	"runtime/debug"

	"github.com/synodlab/synod/native/internal/rsm/base"
)

// Defragment gives back what this node does not need, and returns when that is done: what a
// compaction left in the store is freed, one snapshot of the rest takes the place of all others and
// of the closed files of the log, and free memory goes to the system. Clients are served meanwhile.
//
// Only a leader can have the rest of a compaction freed: ErrNoLeader says that none did. Other
// errors are those of ReadLocal, of ctx and of the disk, and ErrStopped.
func (n *Node) Defragment(ctx context.Context) error {
	if err := n.engine.Obstacle(); err != nil {
		return err
	}
	if err := n.AwaitCompaction(ctx); err != nil {
		return err
	}
	n.Trim()
	if err := n.engine.Rewrite(ctx); err != nil {
		return err
	}
	debug.FreeOSMemory()
	return nil
}

// AwaitCompaction returns when this node's store has freed everything that was compacted. The
// leader drives that work, and ErrNoLeader says that it has made no progress for a while.
func (n *Node) AwaitCompaction(ctx context.Context) error {
	for m := n.machine; ; {
		m.mu.Lock()
		sweeping, changed := m.store.Sweeping() || m.dropped, m.change()
		m.mu.Unlock()
		if !sweeping {
			return nil
		}
		switch err := cmp.Or(ctx.Err(), n.engine.Wait(ctx, changed, base.LeaderWait)); err {
		case nil:
		case base.ErrTimeout:
			return ErrNoLeader
		default:
			return err
		}
	}
}
