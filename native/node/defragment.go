package node

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// Defragment gives back what this node does not need, and returns when that is done: what a
// compaction left in the store is freed, one snapshot of the rest takes the place of all others and
// of the closed files of the log, and free memory goes to the system. Clients are served meanwhile.
//
// Only a leader can have the rest of a compaction freed: ErrNoLeader says that none did. Other
// errors are those of ReadLocal, of ctx and of the disk, and ErrStopped.
func (n *Node) Defragment(ctx context.Context) error {
	if err := n.ready.obstacle(); err != nil {
		return err
	}
	if err := n.awaitSweep(ctx); err != nil {
		return err
	}
	n.Trim()
	r := &rewrite{done: make(chan error, 1)}
	if !n.inbox.put(func(b *batch) { b.rewrites = append(b.rewrites, r) }) {
		return ErrStopped
	}
	select {
	case err := <-r.done:
		debug.FreeOSMemory()
		return err
	case <-n.stopped.Done():
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitSweep returns when compactions have left nothing to free.
func (n *Node) awaitSweep(ctx context.Context) error {
	for m := n.machine; ; {
		m.mu.Lock()
		sweeping, changed := m.store.Sweeping(), m.change()
		m.mu.Unlock()
		if !sweeping {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(leaderWait):
			return ErrNoLeader
		case <-n.stopped.Done():
			return ErrStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// rewrite asks that the disk keep nothing older than the present state.
type rewrite struct {
	slot    paxos.Slot // of that state
	thinned bool       // the older snapshots were to be removed
	done    chan error
}

// workRewrites takes in the rewrites of a batch, and moves all on.
func (s *snapshots) workRewrites(b *batch) {
	for _, r := range b.rewrites {
		r.slot = s.replicaApplied()
		if s.room.tight.Load() && !s.fits {
			r.slot = s.files.Newest() // a new one would take the last room
		}
		s.rewrites = append(s.rewrites, r)
	}
	if len(s.rewrites) == 0 || s.writing {
		return
	}
	s.rewrites = slices.DeleteFunc(s.rewrites, func(r *rewrite) bool {
		over, err := s.advance(r, b.unwritten)
		if over {
			r.done <- err
		}
		return over
	})
}

// advance begins the next step of a rewrite. unwritten is why a snapshot has just failed.
func (s *snapshots) advance(r *rewrite, unwritten error) (over bool, err error) {
	switch {
	case s.released >= r.slot:
		return true, nil
	case unwritten != nil:
		return true, fmt.Errorf("the snapshot could not be written: %w", unwritten)
	case s.writing: // for another rewrite
	case s.files.Newest() < r.slot:
		s.write()
	case s.triedAt != 0:
		return true, fmt.Errorf("the log could not be released: %w", disk.ErrNoRoom)
	case r.thinned:
		return true, errors.New("the newest snapshot is damaged, so the older files stay")
	default:
		s.writing, r.thinned = true, true
		s.writer.Thin()
	}
	return false, nil
}
