package node

import (
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// A Survivor is the state recovered from one node's data directory after its cluster has
// permanently lost a quorum of disks. It lacks any acknowledged writes that only the lost disks
// had. To start a new cluster from it, copy its Store into a builder from NewBuilder and pass the
// result to Restore. No node of the old cluster may keep running, or both clusters would serve the
// same keys and diverge. Node, Name, Cluster and Members are zero if the disk has lost them.
type Survivor struct {
	Node    paxos.NodeID
	Name    string // of the cluster
	Cluster paxos.ClusterID
	Members paxos.Members // the voters when the disk was last written
	Limits  paxos.Limits

	Chosen   paxos.Slot // the disk records all slots up to this one as chosen
	Accepted int        // accepted slots after Chosen that are included in Store
	Skipped  int        // accepted slots after a gap, which are not included
	Partial  bool       // the disk has never held the whole state of its cluster
	Damage   string     // the damage at which reading stopped, or ""
	Store    *kv.Store

	// Replica is true for the disk of a replica. Store then has every write that was acknowledged
	// before CompleteAt on that machine's clock, unless CompleteAt is zero.
	Replica    bool
	CompleteAt time.Time
}

// ReadSurvivor reads the data directory of a stopped node without modifying it. The errors are
// those of Open. A node whose store was found to differ from the majority's is refused with a
// *MismatchError, until you delete its file DIVERGED.
//
// The disk may hold accepted slots that it does not know to be chosen. Any of them may have been
// chosen and acknowledged, and no quorum is left to find out, so ReadSurvivor executes them up to
// the first missing slot. This preserves every acknowledged write for which the disk has all
// earlier writes. The price is that a write whose client got "unknown outcome" may take effect.
// Slots after a gap are ignored, because a transaction must not see a state that no node ever had.
func ReadSurvivor(dir string, logger *slog.Logger) (*Survivor, error) {
	files, err := storage.SurvivorFiles(dir)
	if err != nil {
		return nil, err
	}
	m := newReplayStateMachine()
	s, err := storage.ReadSurvivor(base.Config{Dir: dir, Files: files, Logger: logger}, m)
	if err != nil {
		return nil, err
	}
	return &Survivor{
		Node:     s.Node,
		Name:     s.Name,
		Cluster:  s.Cluster,
		Members:  s.Members,
		Limits:   s.Limits,
		Chosen:   s.Chosen,
		Accepted: s.Accepted,
		Skipped:  s.Skipped,
		Partial:  s.Partial,
		Damage:   s.Damage,
		Store:    m.store,

		Replica:    s.Replica,
		CompleteAt: s.CompleteAt,
	}, nil
}

// newReplayStateMachine returns a machine for replaying the directory of a stopped node. It
// discards its log output, which would only repeat old alarms.
func newReplayStateMachine() *stateMachine {
	return newStateMachine(&base.Config{Logger: slog.New(slog.DiscardHandler)})
}
