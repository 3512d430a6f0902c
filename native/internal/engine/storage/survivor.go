package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// A Survivor describes the state that ReadSurvivor has recovered from one data directory. Node,
// Name, Cluster and Members are zero if the files that held them are lost.
type Survivor struct {
	Node    paxos.NodeID
	Name    string // of the cluster
	Cluster paxos.ClusterID
	Members paxos.Members // the voters when the disk was last written
	Limits  paxos.Limits

	Chosen   paxos.Slot // the disk records all slots up to this one as chosen
	Accepted int        // accepted slots after Chosen that are included in the state
	Skipped  int        // accepted slots after a gap, which are not included
	Partial  bool       // the disk has never held the whole state of its cluster
	Damage   string     // the damage at which reading stopped, or ""
}

// Slot returns the last slot that the recovered state includes.
func (s *Survivor) Slot() paxos.Slot { return s.Chosen + paxos.Slot(s.Accepted) }

// ReadSurvivor replays a directory into m as a starting node does, and then executes the accepted
// slots up to the first gap, because any of them may have been acknowledged. The arguments are
// those of OpenStopped.
//
// It tolerates damage. A normal node must not vote with a damaged log, because it may have
// forgotten a vote. Here the old cluster will never vote again, and the data before the damage is
// better than nothing. If there is no such data, the error wraps ErrNothingReadable.
func ReadSurvivor(c base.Config, m base.Machine) (*Survivor, error) {
	// A new group would have nobody to compare with, so a wrong state would become the truth.
	if _, err := c.Files.ReadFile(VerdictFile); err == nil {
		return nil, dirConfigMismatchError(&c, "its state was found to differ from the "+
			"majority's, so use another node's directory or a backup. If you trust this node "+
			"more than that majority, delete its file %s and try again", VerdictFile)
	} else if !disk.Missing(err) {
		return nil, c.WithDir(err)
	}
	d, damage, err := openReadablePart(c, m)
	if err != nil {
		return nil, err
	}
	if d == nil {
		return rescueSnapshot(c, m, damage)
	}
	d.rescuing, d.toleratedDamage = true, damage
	s, err := d.replayChosenPrefix()
	if err == nil {
		err = d.forceChooseAccepted(s)
	}
	if err == nil && s.Slot() == 0 && !d.hasOwnLogFile() {
		err = d.WithAdvice(fmt.Errorf("data directory %s: %s; %w", c.Dir, s.Damage,
			ErrNothingReadable))
	}
	if err = errors.Join(err, d.Close()); errors.Is(err, errNoRecords) {
		c.Node, c.Cluster = d.Config.Node, d.Config.Cluster
		return rescueSnapshot(c, m, d.toleratedDamage)
	}
	return s, err
}

func (s *Stopped) replayChosenPrefix() (*Survivor, error) {
	r, damage := s.Replica, (*disk.CorruptError)(nil)
	err := s.Replay(paxos.Forever)
	if err == nil {
		err = s.LostVotes
	}
	// A half-restored machine holds a state that no node ever had.
	if errors.As(s.LostData, &damage) {
		return nil, fmt.Errorf("data directory %s: %s; %w", s.Config.Dir, damage.Finding(),
			ErrNothingReadable)
	}
	if err != nil && !(errors.As(err, &damage) && r.IsOpen()) {
		return nil, s.Config.WithDir(err)
	}
	if !r.IsOpen() && s.toleratedDamage != nil {
		return nil, errNoRecords
	}
	if !r.IsOpen() {
		return nil, dirConfigMismatchError(s.Config, "this node has never belonged to a cluster")
	}
	_, err = s.Log.ReadFile(IncompleteFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	v := &Survivor{Node: s.Config.Node, Name: s.Config.Cluster, Cluster: r.Cluster(),
		Members: r.Members(), Limits: s.Config.Limits, Chosen: r.Prefix(), Partial: err == nil}
	// The log may end before a damaged snapshot, whose writes are then lost too.
	if skipped := s.Files.Skipped(); damage == nil && len(skipped) > 0 &&
		(skipped[0] > v.Chosen || s.SkippedInitialState()) {
		errors.As(s.Files.Damage(), &damage)
	}
	if damage = cmp.Or(damage, s.toleratedDamage); damage != nil {
		v.Damage = damage.Finding()
	}
	if s.identityInvented {
		v.Cluster, v.Members = paxos.ClusterID{}, paxos.Members{}
	}
	return v, nil
}

// forceChooseAccepted declares the accepted slots after the chosen prefix to be chosen, and counts
// them in v.
func (s *Stopped) forceChooseAccepted(v *Survivor) error {
	var entries []paxos.Entry
	for i := range v.Limits.Window {
		var e paxos.Entry
		switch {
		case s.Replica.Accepted(v.Chosen+1+paxos.Slot(i), &e) == 0:
		case i > len(entries): // after a gap, a command would see a state that no node ever had
			v.Skipped++
		default:
			e.Data = slices.Clone(e.Data)
			entries = append(entries, e)
		}
	}
	for ; v.Accepted < len(entries); v.Accepted++ {
		rec := paxos.Record{Kind: paxos.Chosen, Entries: entries[v.Accepted:][:1],
			Span: paxos.Span{Lo: v.Slot() + 1, Hi: v.Slot() + 2}}
		if err := s.replayRecord(&rec); err != nil {
			return err
		}
	}
	return s.applyQueue.Commit()
}
