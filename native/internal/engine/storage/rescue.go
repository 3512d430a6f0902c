package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// This file lets ReadSurvivor read a directory from which no node may start. A voter needs its
// identity, its promise and the end of its log. A new cluster uses none of them.

// ErrNothingReadable reports that no state can be recovered from a data directory.
var ErrNothingReadable = errors.New(
	"neither its log nor any snapshot is readable: use the directory of another node, or restore a backup")

// SurvivorFiles gives ReadSurvivor access to a directory without modifying it.
func SurvivorFiles(dir string) (disk.FS, error) {
	files, err := disk.ReadOnly(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return files, err
	}

	entries, _ := os.ReadDir(dir) // the error is as good as that of ReadOnly
	if !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return datafile.IsSnapshot(e.Name())
	}) {
		return nil, err
	}

	// Without a log, only the lock would write to the directory.
	files, err = disk.ReadWrite(dir)
	return unlockedFS{files}, err
}

type unlockedFS struct{ disk.FS }

func (unlockedFS) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

// partialFS hides some files of a directory.
type partialFS struct {
	disk.FS
	hidden []string
}

func (p partialFS) List() ([]string, error) {
	names, err := p.FS.List()
	isHidden := func(name string) bool { return slices.Contains(p.hidden, name) }
	return slices.DeleteFunc(names, isHidden), err
}

func (p partialFS) ReadFile(name string) ([]byte, error) {
	if slices.Contains(p.hidden, name) {
		return nil, fs.ErrNotExist
	}
	return p.FS.ReadFile(name)
}

func (p partialFS) OpenBuffered(name string) (disk.File, error) {
	if slices.Contains(p.hidden, name) {
		return nil, fs.ErrNotExist
	}
	return p.FS.OpenBuffered(name)
}

// openReadablePart opens as much of a log as it can. It returns nil if that is nothing, and the
// damage that made it leave files out.
func openReadablePart(c base.Config, m base.Machine) (d *Stopped, damage *disk.CorruptError,
	err error) {
	names, err := c.Files.List()
	if err != nil {
		return nil, nil, err
	}

	// The summary says whose directory this is, even if every log file is gone.
	hasSummary := slices.ContainsFunc(names, datafile.IsSummary)
	logs := slices.DeleteFunc(names, func(n string) bool { return !datafile.IsSegment(n) })
	slices.Sort(logs)

	// A log cannot be opened without the header of its last segment. So do without the list of
	// segments, and leave out the newest ones, one by one.
	views := []disk.FS{c.Files}
	hidden := []string{datafile.Manifest, datafile.FirstSummary, datafile.SecondSummary}
	manifest, _ := c.Files.ReadFile(datafile.Manifest)
	for n := len(logs); n > 0; n-- {
		view := partialFS{c.Files, slices.Concat(hidden, logs[n:])}
		if id, _ := disk.HeaderIn(view); !NamesOtherDisk(manifest, id.String()) {
			views = append(views, view)
		}
	}

	damage = &disk.CorruptError{File: datafile.SegmentPrefix + "*", What: "missing"}
	for i := 0; i < len(views) && (len(logs) > 0 || hasSummary); i++ {
		c.Files = views[i]
		d, err = OpenStopped(c, m)
		var found *disk.CorruptError
		errors.As(err, &found)
		if i == 0 {
			damage = found
		}
		if found == nil {
			return d, damage, err
		}
	}
	return nil, damage, nil
}

// tolerateInRescue returns an error that keeps a voter from starting, unless s is being rescued.
func (s *Storage) tolerateInRescue(err error) error {
	var damage *disk.CorruptError
	if !s.rescuing || !errors.As(err, &damage) {
		return err
	}
	s.toleratedDamage = cmp.Or(s.toleratedDamage, damage)
	return nil
}

// errNoRecords ends the survey of a rescue in which the log has nothing to offer.
var errNoRecords = errors.New("the log has no readable record")

// inventIdentity creates a placeholder for the lost first record of a log that is being rescued.
func (s *Storage) inventIdentity(v *Survey) error {
	if v.readableLog.lastLSN == 0 {
		return errNoRecords
	}

	g := s.cfg.Genesis()
	id := paxos.DiskID(s.Log.ID())
	// With a second founder, no vote counts as chosen merely because this node has cast it.
	g.Founders[s.cfg.Node] = id
	g.Founders[(s.cfg.Node+1)%paxos.MaxNodes] = paxos.DiskID{1}
	r, err := paxos.Open(s.cfg.Core(g, id, 0))
	if err != nil {
		return err
	}

	var rec paxos.Record
	r.Header(&rec)
	v.keepNewestDiskIdentity(paxos.AppendRecord(nil, &rec))
	s.identityInvented = true
	_, err = newestSnapshotOfOneCluster(s.cfg, s.Files)
	return err
}

// newestSnapshotOfOneCluster returns the header of the newest snapshot, or nil if there is none. It
// fails if the snapshots come from several clusters, because nothing shows which one is wanted.
func newestSnapshotOfOneCluster(c *base.Config, files *snapshot.Files) (*snapshot.State, error) {
	all, err := files.Headers()
	if err != nil || len(all) == 0 {
		return nil, err
	}

	for _, older := range all[1:] {
		if all[0].Contradicts(older) {
			return nil, dirConfigMismatchError(c,
				"%s and %s belong to different clusters, and the log no longer shows which is this node's: move the other cluster's snapshots away; `synod disk inspect DIR` describes them",
				disk.SnapshotName(uint64(all[0].Slot())), disk.SnapshotName(uint64(older.Slot())))
		}
	}
	return all[0], nil
}

// rescueSnapshot loads the newest intact snapshot of a directory without a log into m. c names the
// node and the cluster if they are known.
func rescueSnapshot(c base.Config, m base.Machine, damage *disk.CorruptError) (*Survivor, error) {
	lock, err := c.Files.Lock()
	if err != nil {
		return nil, err
	}
	defer lock.Close()

	c.Codec = m
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	files := snapshot.NewFiles(&c, disk.SnapshotsIn(c.Files))
	newest, err := newestSnapshotOfOneCluster(&c, files)
	machine, onDisk := m.(base.DiskMachine)
	onDisk = onDisk && machine.OnDisk()
	if onDisk && newest != nil {
		err = attachToAnyMember(&c, machine, files, newest)
	}
	if err != nil {
		return nil, err
	}

	state, err := files.Recover(paxos.Forever)
	if err != nil {
		return nil, err
	}
	if state == nil {
		return nil, fmt.Errorf("data directory %s: %s; %w", c.Dir, damage.Finding(),
			ErrNothingReadable)
	}

	err = m.Adopt(state.Slot(), &state.Image)
	if err == nil && onDisk {
		err = machine.Commit()
	}
	return &Survivor{
		Node:    c.Node,
		Name:    c.Cluster,
		Cluster: state.Cluster(),
		Limits:  base.DefaultLimits(),
		Chosen:  state.Slot(),
		Damage:  damage.Finding(),
	}, err
}

// attachToAnyMember prepares a machine on disk whose directory has lost its ID. The machine's data
// may be used if it belongs to any disk that the snapshot names.
func attachToAnyMember(c *base.Config, m base.DiskMachine, files *snapshot.Files,
	s *snapshot.State) error {
	var h base.DiskContents
	for _, member := range s.Disks() {
		var err error
		h, err = m.Attach(member.Disk)
		if err != nil {
			return err
		}
		if h.Unusable == nil {
			break
		}
	}

	switch {
	case h.Unusable != nil:
		return dirConfigMismatchError(c, "%v", h.Unusable)
	case h.Restoring:
		return dirConfigMismatchError(c, "the machine has restored only a part of a snapshot")
	}
	files.UseCheckpoints(h.Slot)
	return nil
}
