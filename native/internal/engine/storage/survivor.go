package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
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

	// Replica is true for the disk of a replica. The state then has every write that was
	// acknowledged before CompleteAt, unless that is zero.
	Replica    bool
	CompleteAt time.Time

	diskID paxos.DiskID
}

// Slot returns the last slot that the recovered state includes.
func (s *Survivor) Slot() paxos.Slot { return s.Chosen + paxos.Slot(s.Accepted) }

// ReadSurvivor replays a directory into m as a starting node does, and then executes the accepted
// slots up to the first gap, because any of them may have been acknowledged. The arguments are
// those of OpenStopped.
//
// It tolerates damage. A normal node must not vote with a damaged log, because it may have
// forgotten a vote. Here the old cluster will never vote again, and the data before the damage is
// better than nothing. If there is no such data, the error wraps ErrNothingReadable. It gives up
// no data because of a transient read error, and fails instead.
func ReadSurvivor(c base.Config, m base.Machine) (*Survivor, error) {
	// The listing shows the marker files even if they cannot be looked up.
	names, err := c.Files.List()
	if err != nil {
		return nil, c.WithDir(err)
	}

	// A new group would have nobody to compare with, so a wrong state would become the truth.
	if slices.Contains(names, datafile.Verdict) {
		return nil, dirConfigMismatchError(&c,
			"its state was found to differ from the majority's, so keep it, but use another node's directory or a backup. "+
				"If you trust this node more than that majority, delete its file %s and try again",
			datafile.Verdict)
	}
	// A device error is no reason to refuse a rescue, but a lack of permission is easy to fix.
	if _, err := c.Files.ReadFile(datafile.Verdict); errors.Is(err, fs.ErrPermission) {
		return nil, c.WithDir(err)
	}

	reads := WatchReads(c.Files)
	c.Files = reads
	s, err := readUpToDamage(c, m)
	if errors.Is(err, ErrOtherMachine) {
		return nil, err
	}
	if err != nil || s.Damage != "" {
		if doubt := reads.ConfirmDamage(); doubt != nil {
			return nil, c.WithDir(doubt)
		}
	}
	if err != nil {
		return nil, err
	}

	s.Partial = slices.Contains(names, datafile.Incomplete)
	// A replica that was promoted still has the file.
	s.Replica = slices.Contains(names, datafile.Recency) && !s.Members.Voters().Has(s.Node)
	if s.Replica {
		s.CompleteAt = readRecency(&c, s.diskID).CompleteAt(s.Slot())
	}
	return s, nil
}

func readUpToDamage(c base.Config, m base.Machine) (*Survivor, error) {
	d, damage, err := openReadablePart(c, m)
	if err != nil {
		return nil, err
	}
	if d == nil {
		return rescueSnapshot(c, m, damage)
	}

	d.rescuing = true
	d.toleratedDamage = damage
	s, err := d.replayChosenPrefix()
	if err == nil {
		err = d.forceChooseAccepted(s)
	}
	if err == nil && s.Slot() == 0 && !d.hasOwnLogFile() {
		err = d.WithAdvice(fmt.Errorf("data directory %s: %s; %w", c.Dir, s.Damage,
			ErrNothingReadable))
	}

	err = errors.Join(err, d.Close())
	if errors.Is(err, errNoRecords) {
		c.Node = d.Config.Node
		c.Cluster = d.Config.Cluster
		return rescueSnapshot(c, m, d.toleratedDamage)
	}
	return s, err
}

func (s *Stopped) replayChosenPrefix() (*Survivor, error) {
	r := s.Core
	var damage *disk.CorruptError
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

	v := &Survivor{
		Node:    s.Config.Node,
		Name:    s.Config.Cluster,
		Cluster: r.Cluster(),
		Members: r.Members(),
		Limits:  s.Config.Limits,
		Chosen:  r.Prefix(),
		diskID:  paxos.DiskID(s.Log.ID()),
	}

	// The log may end before a damaged snapshot, whose writes are then lost too.
	skipped := s.Files.Skipped()
	if damage == nil && len(skipped) > 0 && (skipped[0] > v.Chosen || s.SkippedInitialState()) {
		if err := s.Files.Damage(); err != nil && !errors.As(err, &damage) {
			return nil, s.Config.WithDir(err) // the snapshot may well be intact
		}
	}

	// A node would start without a bad last block, but that block may hold acknowledged writes.
	lostEnd, _ := errors.AsType[*disk.CorruptError](s.Log.Status().LostEnd)
	damage = cmp.Or(damage, s.toleratedDamage, lostEnd)
	if damage != nil {
		v.Damage = damage.Finding()
		if s.SkippedInitialState() {
			v.Damage += "; any state with which the group began is lost too, unless you open the new directory with a machine in that state"
		}
	}

	if s.identityInvented {
		v.Cluster = paxos.ClusterID{}
		v.Members = paxos.Members{}
	}
	return v, nil
}

// forceChooseAccepted declares the accepted slots after the chosen prefix to be chosen, and counts
// them in v.
func (s *Stopped) forceChooseAccepted(v *Survivor) error {
	var entries []paxos.Entry
	for i := range v.Limits.Window {
		var e paxos.Entry
		if s.Core.Accepted(v.Chosen+1+paxos.Slot(i), &e) == 0 {
			continue
		}
		if i > len(entries) { // after a gap, a command would see a state that no node ever had
			v.Skipped++
		} else {
			e.Data = slices.Clone(e.Data)
			entries = append(entries, e)
		}
	}

	for ; v.Accepted < len(entries); v.Accepted++ {
		rec := paxos.Record{
			Kind:    paxos.Chosen,
			Entries: entries[v.Accepted : v.Accepted+1],
			Span:    paxos.Span{Lo: v.Slot() + 1, Hi: v.Slot() + 2},
		}
		if err := s.replayRecord(&rec); err != nil {
			return err
		}
	}
	return s.applyQueue.Commit()
}
