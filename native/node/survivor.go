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

// A Survivor is what the data directory of one node still holds of a cluster that has lost so many
// disks that it can never go on. It may lack writes that were acknowledged: those that only the
// lost disks had. What a Builder makes of its Store, Restore makes a new cluster of. No node of the
// old one may run beside that: both would serve the same keys, and differ from the first write on.
type Survivor struct {
	Node    paxos.NodeID
	Name    string // of the cluster
	Cluster paxos.ClusterID
	Members paxos.Members // that voted when the disk was written last
	Limits  paxos.Limits

	Chosen   paxos.Slot // up to here the disk knows what was chosen
	Accepted int        // slots behind it that are in the state, too
	Skipped  int        // accepted slots behind a gap, which are not
	Partial  bool       // the disk has never held the whole state of its cluster
	Damage   string     // what of the log cannot be read, and all behind it; "" if all can
	Store    *kv.Store
}

// ReadSurvivor reads the data directory of a node that does not run, and leaves it as it is. The
// errors are those of Open.
//
// Behind the last slot that a disk knows to be chosen there may be some that it has accepted. Each
// of these may have been chosen and acknowledged, and nobody is left who could tell: they count, up
// to the first slot that is missing. So every acknowledged write that this disk has is kept, as far
// as it has all before it. In return a write may take effect whose client heard "unknown outcome".
// Behind a gap nothing counts: a transaction must not see a state that no node ever had.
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

// stopped is the data directory of a node that does not run, and the store that it is read into.
type stopped struct {
	*storage.Stopped
	machine *stateMachine
}

func openStopped(dir string, files disk.FS, logger *slog.Logger) (d stopped, err error) {
	// The alarms of the past are no news, so the machine logs nothing.
	d.machine = newStateMachine(&base.Config{Logger: slog.New(slog.DiscardHandler)})
	d.Stopped, err = storage.OpenStopped(base.Config{Dir: dir, Files: files, Logger: logger,
		Dialect: dialect()}, d.machine)
	return d, err
}

// survivor reads the log as a start does, and executes what was accepted. A node with a damaged log
// must not start, since it may have forgotten a vote. Here nobody is left to vote with, and what
// stands before the damage is better than nothing.
func (d stopped) survivor() (*Survivor, error) {
	r, damage := d.Replica, (*disk.CorruptError)(nil)
	err := d.Replay(paxos.Forever)
	if err != nil && !(errors.As(err, &damage) && r.IsOpen()) {
		return nil, d.Config.WithDir(err)
	}
	// The votes after the prefix lie below a lost snapshot then, and may have been overruled.
	overruled := errors.Is(err, paxos.ErrSnapshotNeeded)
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
		if i > s.Accepted || overruled {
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
