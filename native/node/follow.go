package node

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/synodlab/synod/core/kv"
)

// follower is a caller of Follow. The state machine's mu guards it.
type follower struct {
	revision int64       // of the newest copy that it has, or that is kept for it
	kept     []*kv.Store // from before each compaction since it took the last copy
}

// keptStores is how many copies are kept for one follower: each holds the memory that a compaction
// would free.
const keptStores = 16

// keep keeps a copy for each follower that has not seen all events yet of which the history up to a
// revision consists, since what comes next may end it. The caller holds mu.
func (m *stateMachine) keep(to int64) {
	revision, copied := m.store.Stats().Revision, (*kv.Store)(nil)
	for _, f := range m.followers {
		if f.revision >= min(to, revision) || len(f.kept) == keptStores {
			continue
		}
		if copied == nil {
			copied = m.store.Clone()
		}
		f.kept, f.revision = append(f.kept, copied.Clone()), revision
	}
}

// compactedBy returns the revision of a compaction, and 0 for any other command.
func compactedBy(command []byte) int64 {
	var r kv.Request
	if kv.OpOf(command) != kv.OpCompact || kv.DecodeRequest(command, &r) != nil {
		return 0
	}
	return r.Revision
}

// Follow calls tell with copies of this node's store, a first one and then a newer one whenever the
// node has executed more, until ctx is done or the node stops. Each is the callee's.
//
// The first copy comes at once if the node has [Node.CaughtUp]. Otherwise Follow waits for that as
// long as Read would, so that tell does not mistake writes from before the start for new ones.
//
// Nothing that this node executes is missing from the history that tell sees: if a compaction ends
// what the last copy did not have yet, a copy from before the compaction comes first. Only what
// this node never executed, as it took over the state of another one, may be compacted already.
//
// The error is ErrNotReady if the node has not caught up, ErrAstray, ErrStopped, or that of ctx.
func (n *Node) Follow(ctx context.Context, tell func(*kv.Store)) error {
	if err := n.awaitCatchUp(ctx); err != nil {
		return err
	}
	m, f := n.machine, new(follower)
	m.mu.Lock()
	f.revision = m.store.Stats().Revision
	m.followers = append(m.followers, f)
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.followers = slices.DeleteFunc(m.followers, func(o *follower) bool { return o == f })
	}()
	for {
		// Each time: the store may have turned out to be wrong.
		if err := n.lockStore(); err != nil {
			return err
		}
		stores, changed := append(f.kept, m.store.Clone()), m.change()
		f.kept, f.revision = nil, m.store.Stats().Revision
		m.mu.Unlock()
		for _, store := range stores {
			tell(store)
		}
		// A busy store has always changed, and Wait would then never report ctx.
		if err := cmp.Or(ctx.Err(), n.engine.Wait(ctx, changed, 0)); err != nil {
			return err
		}
	}
}

// awaitCatchUp returns nil once the node has caught up since it was opened. Its errors are those of
// Follow.
func (n *Node) awaitCatchUp(ctx context.Context) error {
	if err := n.engine.Obstacle(); err != nil || n.CaughtUp() {
		return err
	}
	err := n.engine.Read(ctx, nil)
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrAstray) || errors.Is(err, ErrStopped) {
		return err
	}
	return ErrNotReady
}
