package salvage

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// entryReplayer executes chosen entries in the state machine, starting at the slot where the replay
// failed. Its core only keeps track of the configurations and builds messages. It is never
// started.
type entryReplayer struct {
	core       *recording.Core
	applyQueue *apply.Queue
}

// newEntryReplayer takes over the state machine from the core and the queue of the failed
// replay.
func newEntryReplayer(cfg *base.Config, turn *base.Turn, core *paxos.Config,
	failed *recording.Core, q *apply.Queue, m base.Machine) (*entryReplayer, error) {
	s := &entryReplayer{core: recording.New(cfg.Logger)}
	s.applyQueue = apply.NewQueue(base.Context{Config: cfg, Turn: turn, Core: s.core}, m)
	s.applyQueue.OnExecuted = func(paxos.Slot, []paxos.Entry, []base.Result) {}
	s.applyQueue.OnAdopted = func(paxos.Slot, *base.Summary) {}
	s.applyQueue.MaxClientID = q.MaxClientID
	if err := s.core.Open(core); err != nil {
		return nil, err
	}
	var rec paxos.Record
	failed.Header(&rec)
	if err := s.core.Replay(&rec); err != nil || !failed.Checkpoint(&rec) {
		return s, err
	}
	return s, s.core.Replay(&rec)
}

// appliedSlot returns the last slot that the machine has executed.
func (r *entryReplayer) appliedSlot() paxos.Slot { return r.core.Prefix() }

// execute executes the entry of the next slot.
func (r *entryReplayer) execute(e paxos.Entry) error {
	next := r.appliedSlot() + 1
	return r.applyQueue.Replay(&paxos.Record{
		Kind:    paxos.Chosen,
		Span:    paxos.Span{Lo: next, Hi: next + 1},
		Entries: []paxos.Entry{e},
	})
}

// restoreSnapshot replaces the machine's state with a peer's snapshot.
func (r *entryReplayer) restoreSnapshot(fetched *snapshot.State) error {
	if fetched.Slot() <= r.appliedSlot() {
		return nil
	}
	r.applyQueue.Adopt(fetched)
	return r.applyQueue.Replay(&fetched.Record)
}

// writeSnapshot makes the state durable, unless the newest snapshot already holds it.
func (r *entryReplayer) writeSnapshot(freeze func(paxos.Slot, func(*snapshot.State)) bool,
	files *snapshot.Files, stopped <-chan struct{}) error {
	var frozen *snapshot.State
	freeze(files.Inventory().Newest, func(state *snapshot.State) { frozen = state })
	if err := r.applyQueue.Flush(); err != nil || frozen == nil {
		return err
	}
	return files.Write(frozen, stopped)
}
