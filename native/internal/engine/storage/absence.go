package storage

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// absentVoters keeps the log for the absent voters of a machine on disk, for as long as it is
// smaller than the snapshot that they would need instead. A checkpoint says nothing about that
// size, and the only way to learn it is to write a view. So this is done only just before the log
// would be trimmed.
type absentVoters struct {
	nodes     paxos.NodeSet // they have disconnected, and have not caught up since
	connected paxos.NodeSet

	measuring  bool
	measuredAt paxos.Slot // the newest checkpoint when the last measurement began
	stateBytes int64
}

func (a *absentVoters) noteConnections(s *Storage, connected paxos.NodeSet) {
	if s.applyQueue.Disk == nil {
		return
	}

	for id := connected.Next(0); id != paxos.NoNode; id = connected.Next(id + 1) {
		if chosen, _ := s.core.Heard(id); chosen >= s.Files.Inventory().Covered() {
			a.nodes = a.nodes.Without(id)
		}
	}

	m := s.core.Members()
	disconnected := a.connected &^ connected
	a.nodes = (a.nodes | disconnected) & m.Voters() &^ m.Witnesses()
	a.connected = connected
}

// logToKeep returns the slot after which these voters need the log.
func (a *absentVoters) logToKeep(s *Storage, stopped <-chan struct{}) paxos.Slot {
	after := paxos.Forever
	kept := s.Files.Inventory()
	for id := a.nodes.Next(0); id != paxos.NoNode; id = a.nodes.Next(id + 1) {
		// Skip a voter that needs a snapshot anyway.
		if chosen, _ := s.core.Heard(id); chosen >= s.Journal.obsoleteUpTo {
			after = min(after, chosen)
		}
	}
	if after >= kept.Covered() || a.measuring || s.Journal.Bytes() < a.stateBytes {
		return after
	}

	// The state may have grown since it was measured.
	if a.measuredAt != kept.Newest {
		a.measuredAt = kept.Newest
		a.measuring = s.applyQueue.Export(0, func(view *snapshot.State) {
			a.measure(s, view, stopped)
		})
		if a.measuring {
			return after
		}
	}
	return paxos.Forever
}

func (a *absentVoters) measure(s *Storage, view *snapshot.State, stopped <-chan struct{}) {
	var size byteCounter
	s.loopTurn.Start(&base.Job{
		Kind: base.ExternalJob,
		Work: func() { _ = view.Encode(&size, stopped) }, // after an error, size is a lower bound
		Done: func() error {
			a.measuring = false
			a.stateBytes = int64(size)
			return nil
		},
	})
}

type byteCounter int64

func (c *byteCounter) Write(b []byte) (int, error) {
	*c += byteCounter(len(b))
	return len(b), nil
}
