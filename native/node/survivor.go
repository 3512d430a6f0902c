package node

import (
	"errors"
	"io/fs"
	"log/slog"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// A Survivor is the state recovered from one node's data directory after its cluster has
// permanently lost a quorum of disks. It lacks any acknowledged writes that only the lost disks
// had. To start a new cluster from it, copy its Store into a builder from NewBuilder and pass the
// result to Restore. No node of the old cluster may keep running, or both clusters would serve the
// same keys and diverge.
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
}

// ReadSurvivor reads the data directory of a stopped node without modifying it. The errors are
// those of Open.
//
// The disk may hold accepted slots that it does not know to be chosen. Any of them may have been
// chosen and acknowledged, and no quorum is left to find out, so ReadSurvivor executes them up to
// the first missing slot. This preserves every acknowledged write for which the disk has all
// earlier writes. The price is that a write whose client got "unknown outcome" may take effect.
// Slots after a gap are ignored, because a transaction must not see a state that no node ever had.
func ReadSurvivor(dir string, logger *slog.Logger) (*Survivor, error) {
	files, err := disk.ReadOnly(dir)
	if err != nil {
		return nil, err
	}
	d, err := openStopped(dir, files, logger)
	if err != nil {
		return nil, err
	}
	s, err := d.survivor()
	return s, errors.Join(err, d.Close())
}

// stopped is the data directory of a stopped node, together with the store into which it is
// replayed.
type stopped struct {
	*storage.Stopped
	machine *stateMachine
}

func openStopped(dir string, files disk.FS, logger *slog.Logger) (d stopped, err error) {
	// Discard the machine's log output, which would only repeat old alarms.
	d.machine = newStateMachine(&base.Config{Logger: slog.New(slog.DiscardHandler)})
	d.Stopped, err = storage.OpenStopped(base.Config{Dir: dir, Files: files, Logger: logger,
		Dialect: dialect()}, d.machine)
	return d, err
}

// survivor replays the log as a starting node does, and then executes the accepted slots. It
// tolerates damage. A normal node must not vote with a damaged log, because it may have forgotten a
// vote. Here the old cluster will never vote again, and the data before the damage is better than
// nothing.
func (d stopped) survivor() (*Survivor, error) {
	r, damage := d.Replica, (*disk.CorruptError)(nil)
	err := d.Replay(paxos.Forever)
	if err == nil {
		err = d.LostVotes
	}
	if err != nil && !(errors.As(err, &damage) && r.IsOpen()) {
		return nil, d.Config.WithDir(err)
	}
	if !r.IsOpen() {
		return nil, &MismatchError{Dir: d.Config.Dir,
			What: "this node has never belonged to a cluster"}
	}
	_, err = d.Log.ReadFile(storage.IncompleteFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &Survivor{Node: d.Config.Node, Name: d.Config.Cluster, Cluster: r.Cluster(),
		Members: r.Members(), Limits: d.Config.Limits, Chosen: r.Prefix(), Partial: err == nil,
		Store: d.machine.store}
	// The log may end before a damaged snapshot, whose writes are then lost too.
	if files := d.Files; damage == nil && len(files.Skipped()) > 0 &&
		files.Skipped()[0] > s.Chosen {
		errors.As(files.Damage(), &damage)
	}
	if damage != nil {
		s.Damage = damage.Finding()
	}
	var e paxos.Entry
	for i := range d.Config.Limits.Window {
		if r.Accepted(s.Chosen+1+paxos.Slot(i), &e) == 0 {
			continue
		}
		if i > s.Accepted {
			s.Skipped++
			continue
		}
		s.Accepted++
		d.machine.Apply(s.Chosen+paxos.Slot(s.Accepted), &e, false)
	}
	if err := d.Config.CheckLevel(s.Store.Level(), "the log"); err != nil {
		return nil, err
	}
	return s, nil
}
