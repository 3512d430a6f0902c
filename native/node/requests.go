package node

import (
	"bytes"
	"context"

	"github.com/synodlab/synod/core/kv"
)

// Do has command chosen and applied, and returns the response that this node's store gave: the
// encoded kv.Response, which the caller then owns. command is borrowed until Do returns. Do
// returns when ctx is done at the latest, with ctx.Err(): whether the command takes effect is
// then open. All other errors wrap those of this package.
//
// If command grants a lease with id 0, this node chooses a random id before it proposes the grant.
// A Large command that exceeds Limits.EntryBytes is sent in parts, and takes effect at the last.
func (n *Node) Do(ctx context.Context, command []byte) (response []byte, err error) {
	defer func() {
		if err != nil {
			n.engine.Counters().Failed.Add(1)
		}
	}()
	if n.needsNothing(command) {
		return n.engine.Do(ctx, bytes.Clone(command))
	}
	if reserved(command) {
		return nil, ErrReserved
	}
	if err := n.engine.UseLevel(ctx, kv.LevelNeeded(command)); err != nil {
		return nil, err
	}
	if refusal, err := n.refuseForSpace(ctx, command); refusal != nil || err != nil {
		return refusal, err
	}
	switch size := len(command); {
	case kv.OpOf(command) == kv.OpLeaseGrant:
		return n.doGrant(ctx, command)
	case size > n.cfg.Limits.EntryBytes && size <= kv.MaxLargeBytes &&
		kv.LevelNeeded(command) == kv.LargeLevel:
		return n.doInParts(ctx, command)
	}
	return n.engine.Do(ctx, bytes.Clone(command))
}

// needsNothing reports whether a command can be proposed as it is, as nearly all can.
func (n *Node) needsNothing(command []byte) bool {
	state := n.machine.published.Load()
	return !reserved(command) && kv.LevelNeeded(command) <= state.level &&
		n.hasSpace(&state.stats, len(command)) && kv.OpOf(command) != kv.OpLeaseGrant &&
		len(command) <= n.cfg.Limits.EntryBytes
}

// reserved reports whether only the node itself may propose a command.
func reserved(command []byte) bool {
	return kv.RaisesLevel(command) || kv.OpOf(command) == kv.OpPart
}

// Read answers a read-only command from a state that holds everything that was answered anywhere
// before Read was called. It costs no slot of the log: the leader confirms that it still leads, and
// says which slot this node must have executed. The caller owns the response, command is borrowed.
// Read returns when ctx is done at the latest, with ctx.Err(). Its errors are those of Do but for
// ErrUnknownOutcome, and ErrBehind: nothing was changed in any case.
func (n *Node) Read(ctx context.Context, command []byte) ([]byte, error) {
	// The apply job makes the copy, so that the caller need not wait for the store's lock.
	var store *kv.Store
	if err := n.engine.Read(ctx, func() { store = n.machine.clone() }); err != nil {
		return nil, err
	}
	if err := n.engine.Obstacle(); err != nil {
		return nil, err
	}
	return store.Read(command, nil), nil
}

// ReadLocal answers a read-only command from this node's state, however old, without talking to
// anyone. The caller owns the response, command is borrowed. A large read delays nobody. The error
// is ErrAstray, or ErrNotReady while this disk has never held the state of the cluster or a large
// store is being replaced by a snapshot.
func (n *Node) ReadLocal(command []byte) ([]byte, error) {
	if err := n.lockStore(); err != nil {
		return nil, err
	}
	store := n.machine.store.Clone()
	n.machine.mu.Unlock()
	return store.Read(command, nil), nil
}

// lockStore locks the store, unless clients must not be answered from it.
func (n *Node) lockStore() error {
	if err := n.engine.Obstacle(); err != nil {
		return err
	}
	if n.machine.mu.Lock(); n.machine.dropped {
		n.machine.mu.Unlock()
		return ErrNotReady
	}
	return nil
}

// State returns a copy of this node's store, however old, and a channel that is closed when the
// node has executed more, or has stopped being behind by taking over a snapshot. The copy is the
// caller's, and costs a few words; but each copy has later writes copy the parts of the trees that
// they pass, so one that many share is better than many. The error is that of ReadLocal.
func (n *Node) State() (store *kv.Store, changed <-chan struct{}, err error) {
	if err := n.lockStore(); err != nil {
		return nil, nil, err
	}
	m := n.machine
	defer m.mu.Unlock()
	return m.store.Clone(), m.change(), nil
}

// Stats counts what this node's store holds. It waits for nothing, and is never older than an
// answer that the node has given.
func (n *Node) Stats() kv.Stats { return n.machine.published.Load().stats }

// Auth returns the users, roles and tokens of this node's store. It waits for nothing, and is never
// older than an answer that the node has given.
func (n *Node) Auth() *kv.Auth { return n.machine.published.Load().auth }

// Permits is kv.Store.Permits of this node's store, however old.
func (n *Node) Permits(r *kv.Request) kv.Code {
	m := n.machine
	m.reloading.Lock() // the placeholder would permit everything
	defer m.reloading.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dropped { // the node is stopping, because the snapshot could not be loaded
		return kv.PermissionDenied
	}
	return m.store.Permits(r)
}
