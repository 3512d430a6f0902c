package salvage

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// state executes chosen entries in the state machine, starting at the slot where the replay failed.
// Its replica only keeps track of the configurations and builds messages. It is never started.
type state struct {
	replica *recording.Replica
	queue   *apply.Queue
}

// newState takes over the state machine from the replica and the queue of the failed replay.
func newState(cfg *base.Config, turn *base.Turn, core *paxos.Config, failed *recording.Replica,
	q *apply.Queue, m base.Machine) (*state, error) {
	s := &state{replica: recording.New(cfg.Logger)}
	s.queue = apply.NewQueue(base.Context{Config: cfg, Turn: turn, Replica: s.replica}, m)
	s.queue.OnExecuted = func(paxos.Slot, []paxos.Entry, []base.Result) {}
	s.queue.OnAdopted = func(paxos.Slot, *base.Summary) {}
	s.queue.MaxClientID = q.MaxClientID
	if err := s.replica.Open(core); err != nil {
		return nil, err
	}
	var rec paxos.Record
	failed.Header(&rec)
	if err := s.replica.Replay(&rec); err != nil || !failed.Checkpoint(&rec) {
		return s, err
	}
	return s, s.replica.Replay(&rec)
}

// prefix returns the last slot that the machine has executed.
func (s *state) prefix() paxos.Slot { return s.replica.Prefix() }

// execute executes the entry of the next slot.
func (s *state) execute(e paxos.Entry) error {
	next := s.prefix() + 1
	return s.queue.Replay(&paxos.Record{Kind: paxos.Chosen,
		Span: paxos.Span{Lo: next, Hi: next + 1}, Entries: []paxos.Entry{e}})
}

// adopt replaces the machine's state with a peer's snapshot.
func (s *state) adopt(fetched *snapshot.State) error {
	if fetched.Slot() <= s.prefix() {
		return nil
	}
	s.queue.Adopt(fetched)
	return s.queue.Replay(&fetched.Record)
}

// write makes the state durable, unless the newest snapshot already holds it.
func (s *state) write(freeze func(paxos.Slot, func(*snapshot.State)) bool, files *snapshot.Files,
	stopped <-chan struct{}) error {
	var frozen *snapshot.State
	freeze(files.Inventory().Newest, func(state *snapshot.State) { frozen = state })
	if err := s.queue.Flush(); err != nil || frozen == nil {
		return err
	}
	return files.Write(frozen, stopped)
}
