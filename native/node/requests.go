package node

import (
	"bytes"
	"context"

	"github.com/synodlab/synod/core/kv"
)

// Do proposes a command, waits until it is applied, and returns the encoded kv.Response from this
// node's store. The caller owns the response, and Do does not retain command. If ctx is done first,
// Do returns ctx.Err(), and the command may or may not take effect. All other errors wrap one of
// this package's errors.
//
// If command grants a lease with ID 0, this node chooses a random ID before it proposes the grant.
// A Large command that exceeds Limits.EntryBytes is sent in parts, and takes effect with the last
// part. A command that exceeds Config.MaxWriteWork fails with ErrTooCostly.
func (n *Node) Do(ctx context.Context, command []byte) (response []byte, err error) {
	defer func() {
		if err != nil {
			n.engine.Counters().Failed.Add(1)
		}
	}()

	if n.canProposeOnFastPath(command) {
		return n.engine.Do(ctx, bytes.Clone(command))
	}

	if isInternalCommand(command) {
		return nil, ErrReserved
	}
	if err := n.engine.UseLevel(ctx, levelNeeded(command)); err != nil {
		return nil, err
	}

	cost, refusal, err := n.checkCost(ctx, command)
	if refusal == nil && err == nil {
		refusal, err = n.refuseIfNoSpace(ctx, command, cost.KeptBytes)
	}
	if refusal != nil || err != nil {
		return refusal, err
	}

	switch size := len(command); {
	case kv.OpOf(command) == kv.OpLeaseGrant:
		return n.grantLease(ctx, command)
	case size > n.cfg.Limits.EntryBytes && size <= kv.MaxLargeBytes &&
		kv.LevelNeeded(command) >= kv.LargeLevel:
		return n.proposeInParts(ctx, command, cost.Work)
	}
	return n.engine.Do(withWork(ctx, cost.Work), bytes.Clone(command))
}

// canProposeOnFastPath reports whether a command can be proposed without special handling, as
// nearly all commands can.
func (n *Node) canProposeOnFastPath(command []byte) bool {
	state := n.machine.latestSummary.Load()
	return !isInternalCommand(command) && levelNeeded(command) <= state.featureLevel &&
		n.hasSpace(&state.stats, int64(len(command))) && kv.OpOf(command) != kv.OpLeaseGrant &&
		len(command) <= n.cfg.Limits.EntryBytes && state.isCheap(command)
}

// levelNeeded returns the feature level that a client's command waits for. Below the base level,
// the store has limits of its own, and a compaction frees less.
func levelNeeded(command []byte) uint16 { return max(kv.LevelNeeded(command), baseFeatureLevel) }

// isInternalCommand reports whether only the node itself may propose a command.
func isInternalCommand(command []byte) bool {
	return kv.RaisesLevel(command) || kv.OpOf(command) == kv.OpPart
}

// Read executes a read-only command linearizably: it sees every write that any node answered before
// the call. It does not use a log slot. Instead, the leader confirms that it is still the leader,
// and names the slot that this node must execute first.
//
// The caller owns the response, and Read does not retain command. If ctx is done first, Read
// returns ctx.Err(). The other errors are ErrBehind and those of Do, except ErrUnknownOutcome.
func (n *Node) Read(ctx context.Context, command []byte) ([]byte, error) {
	// The read is begun by the goroutine that applies commands, so that the caller need not wait
	// for the store's lock.
	var r pendingRead
	err := n.engine.Read(ctx, func() {
		n.machine.mu.Lock()
		defer n.machine.mu.Unlock()
		r = n.machine.beginRead(command)
	})
	if err != nil {
		return nil, err
	}
	if err := n.engine.CheckServing(); err != nil {
		return nil, err
	}
	return r.encodedResponse(command), nil
}

// ReadLocal executes a read-only command on this node's possibly stale state, without contacting
// other nodes. The caller owns the response, and ReadLocal does not retain command. A large read
// uses a copy of the store, so that it does not block other requests.
//
// The error is ErrAstray, ErrRemoved or ErrNotReady. ErrNotReady means that this disk has never
// held the cluster's complete state, or that a large store is being replaced by a snapshot.
func (n *Node) ReadLocal(command []byte) ([]byte, error) {
	if err := n.lockStore(); err != nil {
		return nil, err
	}
	r := n.machine.beginRead(command)
	n.machine.mu.Unlock()
	return r.encodedResponse(command), nil
}

// lockStore locks the store. If the node must not serve clients from the store, it returns an error
// instead and does not hold the lock.
func (n *Node) lockStore() error {
	if err := n.engine.CheckServing(); err != nil {
		return err
	}
	n.machine.mu.Lock()
	if n.machine.storeDropped {
		n.machine.mu.Unlock()
		return ErrNotReady
	}
	return nil
}

// State returns a copy of this node's possibly stale store, and a channel that is closed when the
// node has executed more commands or installed a snapshot. The caller owns the copy. The store is
// copy-on-write, so a copy is cheap, but later writes have to duplicate the tree nodes that they
// modify. It is therefore better to share one copy than to make many. The errors are those of
// ReadLocal.
func (n *Node) State() (store *kv.Store, changed <-chan struct{}, err error) {
	if err := n.lockStore(); err != nil {
		return nil, nil, err
	}
	m := n.machine
	defer m.mu.Unlock()
	return m.store.Clone(), m.storeChangedChan(), nil
}

// CopyStore is like State, but returns a copy even if the node serves no clients. It is for the
// backup of a node that a rival has stopped.
func (n *Node) CopyStore() *kv.Store { return n.machine.cloneStore() }

// Stats returns the statistics of this node's store. It never blocks, and reflects every command
// that the node has answered.
func (n *Node) Stats() kv.Stats { return n.machine.latestSummary.Load().stats }

// Auth returns the users, roles and tokens of this node's store. It never blocks, and reflects
// every command that the node has answered.
func (n *Node) Auth() *kv.Auth { return n.machine.latestSummary.Load().auth }

// Permits calls kv.Store.Permits on this node's possibly stale store.
func (n *Node) Permits(r *kv.Request) kv.Code {
	m := n.machine
	m.reloadMu.Lock() // wait while a snapshot is loading: the empty store permits everything
	defer m.reloadMu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.storeDropped { // the node is stopping, because the snapshot could not be loaded
		return kv.PermissionDenied
	}
	return m.store.Permits(r)
}
