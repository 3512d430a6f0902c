package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// This file ties snapshots to their cluster. A snapshot of another cluster passes every checksum,
// and a node that loaded one would replace its own data and then that of its peers.

// Cluster returns the cluster that wrote the snapshot. It is zero for a snapshot of release 0.4 or
// earlier. The ID is stored in the fields Client and Seq of the record's entry, which those
// releases leave at zero and never read.
func (s *State) Cluster() (id paxos.ClusterID) {
	e := &s.Record.Entries[0]
	binary.LittleEndian.PutUint64(id[:], e.Client)
	binary.LittleEndian.PutUint64(id[8:], e.Seq)
	return id
}

// SetCluster records the cluster that writes the snapshot.
func (s *State) SetCluster(id paxos.ClusterID) {
	e := &s.Record.Entries[0]
	e.Client = binary.LittleEndian.Uint64(id[:])
	e.Seq = binary.LittleEndian.Uint64(id[8:])
}

// latestDisk returns the latest incarnation of a node up to the snapshot's slot, with its disk. The
// incarnation is 0 if the node has never been a member. The record's data ends with this table.
func (s *State) latestDisk(n paxos.NodeID) paxos.Member {
	const livesBytes, diskBytes = 2 * paxos.MaxNodes, len(paxos.DiskID{})
	data := s.Record.Entries[0].Data
	table := data[len(data)-diskTableBytes:]
	return paxos.Member{
		Node: n,
		Life: paxos.Life(binary.LittleEndian.Uint16(table[2*int(n):])),
		Disk: paxos.DiskID(table[livesBytes+diskBytes*int(n):]),
	}
}

// Disks returns the latest disk of every node that has been a member up to the snapshot's slot.
func (s *State) Disks() (all []paxos.Member) {
	for n := range paxos.NodeID(paxos.MaxNodes) {
		if m := s.latestDisk(n); m.Life != 0 {
			all = append(all, m)
		}
	}
	return all
}

// Contradicts reports whether two snapshots certainly belong to different clusters.
func (s *State) Contradicts(other *State) bool {
	o := &Owner{cluster: s.Cluster(), disks: s.Disks()}
	if o.cluster == (paxos.ClusterID{}) {
		return o.checkDisks(other) != nil
	}
	return o.check(other) != nil
}

const diskTableBytes = paxos.MaxNodes * (2 + len(paxos.DiskID{}))

// An Owner is what a node knows about its cluster. It is immutable.
type Owner struct {
	cluster  paxos.ClusterID
	founders paxos.NodeSet
	disks    []paxos.Member // the voting disks of every known configuration
}

// NewOwner returns the Owner of a cluster of which only the initial configuration is known.
func NewOwner(g *paxos.Genesis) *Owner {
	m, _ := g.Members() // g was validated when it was decoded or agreed on
	return (&Owner{cluster: g.ID(), founders: m.Voters()}).WithMembers(&m)
}

// WithMembers returns an Owner that also knows a configuration, which must have been chosen.
func (o *Owner) WithMembers(m *paxos.Members) *Owner {
	for n := m.Voters().Next(0); n != paxos.NoNode; n = m.Voters().Next(n + 1) {
		o = o.WithDisk(m.Member(n))
	}
	return o
}

// WithDisk returns an Owner that also knows one voting disk.
func (o *Owner) WithDisk(m paxos.Member) *Owner {
	if m.Life == 0 || slices.Contains(o.disks, m) {
		return o
	}
	return &Owner{o.cluster, o.founders, append(slices.Clip(o.disks), m)}
}

// Recognizes reports whether a snapshot certainly belongs to the cluster.
func (o *Owner) Recognizes(s *State) bool {
	if s.Cluster() == o.cluster {
		return true
	}
	isListed := func(m paxos.Member) bool { return s.latestDisk(m.Node) == m }
	return s.Cluster() == paxos.ClusterID{} && slices.ContainsFunc(o.disks, isListed)
}

// check returns a *ForeignError if a snapshot certainly belongs to another cluster. A nil Owner
// knows nothing, and accepts every snapshot.
func (o *Owner) check(s *State) error {
	if o == nil || s.Cluster() == o.cluster {
		return nil
	}
	if id := s.Cluster(); id != (paxos.ClusterID{}) {
		return &ForeignError{
			s.Slot(),
			fmt.Sprintf("it was written by cluster %x, and this is cluster %x",
				id[:], o.cluster[:]),
		}
	}
	return o.checkDisks(s)
}

// checkDisks is like check, for a snapshot that does not name its cluster. An incarnation belongs
// to one disk forever, and no snapshot forgets a founder. A true snapshot therefore passes, however
// many members have been replaced before or after it.
func (o *Owner) checkDisks(s *State) error {
	for _, known := range o.disks {
		switch named := s.latestDisk(known.Node); {
		case named.Life == known.Life && named.Disk != known.Disk:
			return &ForeignError{
				s.Slot(),
				fmt.Sprintf("it gives node %d the disk %x instead of %x",
					known.Node, named.Disk[:], known.Disk[:]),
			}
		case named.Life == 0 && o.founders.Has(known.Node):
			return &ForeignError{
				s.Slot(),
				fmt.Sprintf("it does not know node %d, which is one of this cluster's first members",
					known.Node),
			}
		}
	}
	return nil
}

// A ForeignError reports an intact snapshot that belongs elsewhere.
type ForeignError struct {
	Slot     paxos.Slot
	evidence string
}

func (e *ForeignError) Error() string {
	return "the snapshot belongs to another cluster, or to this one before a restore: " + e.evidence
}

// SetOwner makes f refuse the snapshots that o shows to be foreign.
func (f *Files) SetOwner(o *Owner) { f.owner.Store(o) }

// Owner returns the argument of the last call of SetOwner, or nil.
func (f *Files) Owner() *Owner { return f.owner.Load() }

// Headers returns the snapshots whose beginnings are readable, newest first, and without the
// machine's state.
func (f *Files) Headers() (all []*State, err error) {
	numbers, err := f.dir.List()
	for _, n := range numbers {
		// Whoever needs an unreadable snapshot reports the damage.
		if s, err := f.readHeaderOf(paxos.Slot(n)); err == nil {
			all = append(all, s)
		}
	}
	return all, err
}

func (f *Files) readHeaderOf(slot paxos.Slot) (*State, error) {
	r, err := f.dir.Open(uint64(slot))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s, err := readHeader(r)
	if err == nil && s.Slot() != slot {
		err = fmt.Errorf("it contains the snapshot of slot %d", s.Slot())
	}
	return s, err
}

// SetAsideForeign renames the snapshots of other clusters, so that no release loads or deletes
// them. It returns those that it has found, even if it could not rename them.
func (f *Files) SetAsideForeign() ([]*ForeignError, error) {
	f.addRemoveMu.Lock()
	defer f.addRemoveMu.Unlock()
	return f.setAsideForeign()
}

func (f *Files) setAsideForeign() (found []*ForeignError, err error) {
	if f.Owner() == nil {
		return nil, nil
	}
	all, err := f.Headers()
	for _, s := range all {
		if foreign := (*ForeignError)(nil); errors.As(f.Owner().check(s), &foreign) {
			found, err = append(found, foreign), errors.Join(err, f.dir.SetAside(uint64(s.Slot())))
			f.cfg.Logger.Error("ignoring a file that does not belong in this directory",
				"dir", f.cfg.Dir, "file", disk.SnapshotName(uint64(s.Slot())), "err", foreign)
		}
	}
	return found, err
}

// checkNotReplaced returns a *disk.CorruptError if a foreign file has taken the name of one of this
// node's snapshots.
func (f *Files) checkNotReplaced(slot paxos.Slot) error {
	if s, err := f.readHeaderOf(slot); err == nil && f.Owner().check(s) != nil {
		return &disk.CorruptError{
			File: disk.SnapshotName(uint64(slot)),
			What: f.Owner().check(s).Error(),
		}
	}
	return nil
}
