package node

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/notice"
)

// At feature level 0, a compaction keeps the values that its own revision has deleted or replaced.
// Only a compaction at a later revision frees them, but a full store refuses the write that would
// create one. The node then creates that revision itself, by writing and deleting spacerKey.
const spacerKey = "\x00synod/compaction"

var (
	putSpacer = kv.AppendRequest(nil, &kv.Request{
		Op:  kv.OpPut,
		Put: kv.Put{Key: []byte(spacerKey)},
	})
	deleteSpacer = kv.AppendRequest(nil, &kv.Request{
		Op:     kv.OpDelete,
		Delete: kv.Delete{Key: []byte(spacerKey)},
	})
)

// stuckCompaction returns the revision of a compaction that can free its space only with the help
// of spacerKey, or 0 if there is none. It also returns 0 if the store itself would refuse that key.
func (m *stateMachine) stuckCompaction() int64 {
	state := m.latestSummary.Load()
	s := &state.stats
	if state.featureLevel > 0 || s.CompactRevision != s.Revision || s.Versions == s.Keys ||
		state.compactionInProgress || s.Bytes+int64(len(spacerKey)) > m.builtinSizeLimit {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	// The spacer's own deletion is not worth another spacer.
	events, _, code := m.store.Watch(&kv.Watch{Key: []byte(spacerKey)},
		kv.Position{Revision: s.Revision}, 1, nil)
	if code != kv.OK || len(events) > 0 {
		return 0
	}
	return s.Revision
}

// finishCompaction frees the space of a stuck compaction, if there is one.
func (n *Node) finishCompaction(ctx context.Context) error {
	// Catch up first, because another node may have done the work.
	err := n.engine.Read(ctx, nil)
	revision := n.machine.stuckCompaction()
	if err != nil || revision == 0 {
		return err
	}
	// Even a client's write would serve, so the response to the put does not matter.
	if _, err := n.engine.Do(ctx, putSpacer); err != nil || n.Stats().Revision == revision {
		return err
	}
	for _, command := range [...][]byte{compactCommand(revision + 1), deleteSpacer} {
		if _, err := n.engine.Do(ctx, command); err != nil {
			return err
		}
	}
	n.refusedBytes.Store(0)
	notice.Log(n.cfg.Logger,
		"compacted one more revision, because a full store at feature level 0 cannot free deleted values otherwise")
	return nil
}

// reclaimSpace starts the work that lets a full store accept writes again, if there is any. It
// returns at once, and is called regularly.
func (n *Node) reclaimSpace() {
	var work func(context.Context) error
	switch {
	case n.quotaAlarmIsOver():
		work = n.clearQuotaAlarm
	case n.machine.stuckCompaction() != 0 && n.isFull():
		work = n.finishCompaction
	// A follower's list of removals may be out of date.
	case n.Stats().Alarms.NoSpace != 0 && n.engine.Status().Role == paxos.Leader:
		work = n.clearAlarmsOfRemovedNodes
	}
	if work == nil || !n.reclaiming.CompareAndSwap(false, true) {
		return
	}
	n.cfg.Env.Go(func() {
		defer n.reclaiming.Store(false)
		if err := work(n.engine.Context()); err != nil {
			n.cfg.Logger.Debug("cannot make the full store writable yet", "err", err)
		}
	})
}

// isFull reports whether a store at feature level 0 still refuses writes.
func (n *Node) isFull() bool {
	s := n.Stats()
	return n.engine.Space().RefusesWrites() || !n.fitsAtLevelZero(&s, n.refusedBytes.Load())
}

// fitsAtLevelZero reports whether both the quota and the store's built-in limit allow the store to
// grow by added bytes.
func (n *Node) fitsAtLevelZero(s *kv.Stats, added int64) bool {
	return n.quotaAllows(s, added) && s.Bytes+added <= n.machine.builtinSizeLimit
}

// awaitReclaimedSpace is called for a write that does not fit into a store at feature level 0. It
// waits while a compaction may still make space, as `synod ctl alarm disarm` does at higher levels.
func (n *Node) awaitReclaimedSpace(ctx context.Context, added int64) {
	const pause = 10 * time.Millisecond
	n.refusedBytes.Store(added)
	n.reclaimSpace()
	for waited := time.Duration(0); waited < n.cfg.Election; waited += pause {
		busy := n.reclaiming.Load()
		state := n.machine.latestSummary.Load()
		if (!busy && !state.compactionInProgress && n.machine.stuckCompaction() == 0) ||
			n.engine.Wait(ctx, nil, pause) != base.ErrTimeout {
			return
		}
	}
}
