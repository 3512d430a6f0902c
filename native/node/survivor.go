package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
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
	l, err := openStopped(dir, files, logger)
	if err != nil {
		return nil, err
	}
	s, err := l.survivor()
	return s, errors.Join(err, l.journal.log.Close())
}

// openStopped makes the loop of a node that does not run, to read its log. The directory tells what
// the configuration of the node would.
func openStopped(dir string, files disk.FS, logger *slog.Logger) (*loop, error) {
	c := Config{Dir: dir, Logger: logger, files: files}
	log, err := disk.Open(dir, disk.Options{FS: files, Header: func(b []byte) []byte { return b }})
	if err != nil {
		return nil, c.withDir(err)
	}
	h, err := parseHeader(log.Header())
	if err = errors.Join(err, log.Close()); err != nil {
		return nil, c.withDir(err)
	}
	c.Node, c.Cluster = h.node, h.name
	c.Peers = map[paxos.NodeID]string{c.Node: "127.0.0.1:0"} // it talks to nobody
	if err := c.fill(); err != nil {
		return nil, err
	}
	n := &Node{cfg: c, clock: clock{time.Now()}, inbox: newInbox(), machine: newStateMachine(),
		metrics: newMetrics(), ready: newReadiness()}
	n.stopped, n.stop = context.WithCancel(context.Background())
	n.stop()
	return newLoop(n)
}

// survivor reads the log as a start does, and executes what was accepted. A node with a damaged log
// must not start, since it may have forgotten a vote. Here nobody is left to vote with, and what
// stands before the damage is better than nothing.
func (l *loop) survivor() (*Survivor, error) {
	r, damage := l.replica, (*disk.CorruptError)(nil)
	err := l.replayLog(paxos.Forever)
	if err != nil && !(errors.As(err, &damage) && r.IsOpen()) {
		return nil, l.cfg.withDir(err)
	}
	// The votes after the prefix lie below a lost snapshot then, and may have been overruled.
	overruled := errors.Is(err, paxos.ErrSnapshotNeeded)
	if !r.IsOpen() {
		return nil, &MismatchError{l.cfg.Dir, "this node has never belonged to a cluster"}
	}
	_, err = l.journal.log.ReadFile(incompleteFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &Survivor{Node: l.cfg.Node, Name: l.cfg.Cluster, Cluster: r.Cluster(),
		Members: r.Members(), Limits: l.cfg.Limits, Chosen: r.Prefix(), Partial: err == nil,
		Store: l.machine.store}
	// The log may end before a damaged snapshot, whose writes are then lost too.
	if files := l.snapshots.files; damage == nil && len(files.Skipped()) > 0 &&
		files.Skipped()[0] > s.Chosen {
		errors.As(files.Damage(), &damage)
	}
	if damage != nil {
		s.Damage = damage.Finding()
	}
	var e paxos.Entry
	for i := range l.cfg.Limits.Window {
		if r.Accepted(s.Chosen+1+paxos.Slot(i), &e) == 0 {
			continue
		}
		if i > s.Accepted || overruled {
			s.Skipped++
			continue
		}
		s.Accepted++
		l.machine.apply(&e)
	}
	if err := l.cfg.checkLevel(s.Store.Level(), "the log"); err != nil {
		return nil, err
	}
	return s, nil
}
