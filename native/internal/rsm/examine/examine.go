// Package examine inspects and verifies the data directory of a stopped node, whichever state
// machine it holds. It is the implementation of `synod disk`.
package examine

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/internal/rsm/status"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// A Kind tells an examination how to read the state of one kind of machine.
type Kind struct {
	Codec base.Codec
	// NewMachine returns a machine in its initial state, and a function that adds the details of
	// that machine's current state to a State.
	NewMachine func() (m base.Machine, describe func(*State))
	// Snapshot adds the details of a snapshot to f, and returns the hash of its state.
	Snapshot func(image *base.Image, f *File) (hash uint64, err error)
}

// Examine inspects a directory as node.Examine describes. The error wraps storage.ErrOtherMachine
// if the directory is of another kind.
func (k Kind) Examine(dir string, verify bool, progress func(share float64)) (*Directory, error) {
	d := &Directory{Path: dir, Damage: []Fault{}}
	if err := d.listFiles(); err != nil {
		return nil, err
	}
	files, err := disk.ReadOnly(dir)
	if errors.Is(err, fs.ErrNotExist) && slices.ContainsFunc(d.Files, isData) {
		d.Damage = append(d.Damage, Fault{File: "DISK",
			What: "missing, although the directory has log or snapshot files"})
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	x := &examination{Directory: d, kind: k, files: &progressFS{FS: files, progress: progress},
		hashes: map[paxos.Slot]uint64{}}
	lock, err := files.Lock()
	if running := (*disk.LockedError)(nil); errors.As(err, &running) && !verify {
		d.InUse, d.Process = true, running.PID
		// Other errors are not damage here, because the running node may be removing files.
		if err := x.identify(); errors.Is(err, storage.ErrOtherMachine) {
			return nil, err
		}
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	return d, errors.Join(x.run(verify), lock.Close())
}

func isSnapshot(f File) bool { return strings.HasPrefix(f.Name, "snap-") }

func isData(f File) bool { return strings.HasPrefix(f.Name, "log-") || isSnapshot(f) }

// examination is the state of one call of Examine.
type examination struct {
	*Directory
	kind        Kind
	files       *progressFS
	opened      bool                  // the log could be opened
	missingUpTo paxos.Slot            // the log may lack slots up to here
	hashes      map[paxos.Slot]uint64 // the state's hash in each intact snapshot
}

func (x *examination) run(verify bool) error {
	// Add up the bytes to read, for progress reports. The newest snapshot, which sorts last by
	// name, counts twice because it is read twice.
	for i, f := range x.Files {
		if isData(f) {
			x.files.total += f.Size
		}
		if isSnapshot(f) && (i+1 == len(x.Files) || !isSnapshot(x.Files[i+1])) {
			x.files.total += f.Size
		}
	}
	if err := x.noteDamage(x.identify()); err != nil {
		return err
	}
	if err := x.loadSnapshots(); err != nil {
		return err
	}
	x.checkSideFiles()
	if !x.opened {
		return nil
	}
	newest := paxos.Slot(0)
	for slot := range x.hashes {
		newest = max(newest, slot)
	}
	for _, from := range x.replayStarts(verify, newest) {
		err := x.replay(from)
		if errors.As(err, new(*disk.CorruptError)) && !errors.Is(err, paxos.ErrSnapshotNeeded) {
			_ = x.noteDamage(err) // report the damage, even if a node could start without the file
			break
		}
		if err == nil && x.State != nil && x.State.Chosen >= newest {
			return nil
		}
		// Try again from the next snapshot. The log may lack slots that came in a peer's snapshot.
	}
	return x.noteDamage(x.replay(paxos.Forever))
}

// replayStarts returns the slots from which a verification may start to replay the log, oldest
// first. They are the slots of snapshots older than the newest one, and 0 for the initial state.
func (x *examination) replayStarts(verify bool, newest paxos.Slot) (all []paxos.Slot) {
	if !verify || newest == 0 {
		return nil
	}
	if x.missingUpTo == 0 {
		all = append(all, 0)
	}
	for slot := range x.hashes {
		if x.missingUpTo <= slot && slot < newest {
			all = append(all, slot)
		}
	}
	slices.Sort(all)
	return all
}

// identify reads the directory's node, cluster and disk ID, and describes its log and snapshot
// files.
func (x *examination) identify() error {
	numbers, err := disk.SnapshotsIn(x.files).List()
	if err != nil {
		return err
	}
	for _, n := range numbers {
		if f := x.file(disk.SnapshotName(n)); f != nil {
			f.Slot = paxos.Slot(n)
		}
	}
	log, err := disk.Open(x.Path, disk.Options{FS: x.files, KeepSummary: true,
		Header: func(b []byte) []byte { return b }})
	if err != nil {
		if id, head := disk.HeaderIn(x.files); head != nil {
			h, wrong := storage.ParseHeader(head, x.kind.Codec.Format().Magic)
			if errors.Is(wrong, storage.ErrOtherMachine) {
				return wrong
			}
			if wrong == nil {
				x.Disk, x.Node, x.Cluster = id.String(), h.Node, h.Name
			}
		}
		return err
	}
	defer log.Close()
	x.Disk = log.ID().String()
	h, err := storage.HeaderOf(log, x.kind.Codec.Format().Magic)
	if err != nil {
		return err
	}
	x.Node, x.Cluster, x.missingUpTo = h.Node, h.Name, h.Top
	var last *File
	for _, s := range log.Segments() {
		// The replay reports a bad header.
		h, _ := storage.ParseHeader(s.Head, x.kind.Codec.Format().Magic)
		last.setEnd(s.First-1, h.Top)
		if last = x.file(s.Name); last != nil {
			last.Holds = "the log"
			last.FirstRecord, last.FirstSlot = s.First, h.Top+1
		}
	}
	x.opened = true
	return nil
}

// setEnd sets the last record and the highest slot of a log file.
func (f *File) setEnd(record uint64, slot paxos.Slot) {
	if f == nil {
		return
	}
	if f.LastRecord = record; record < f.FirstRecord {
		f.FirstRecord, f.LastRecord = 0, 0
	}
	if f.LastSlot = slot; slot < f.FirstSlot {
		f.FirstSlot, f.LastSlot = 0, 0
	}
}

// loadSnapshots reads every snapshot to its end.
func (x *examination) loadSnapshots() error {
	c := base.Config{Dir: x.Path, Codec: x.kind.Codec, Logger: slog.New(slog.DiscardHandler)}
	files := snapshot.NewFiles(&c, disk.SnapshotsIn(x.files))
	for i := range x.Files {
		f := &x.Files[i]
		if f.Slot == 0 {
			continue
		}
		var hash uint64
		s, err := files.Load(f.Slot)
		if err == nil {
			hash, err = x.kind.Snapshot(&s.Image, f)
		}
		if err := x.noteDamage(err); err != nil {
			return err
		}
		if err == nil {
			x.hashes[f.Slot] = hash
		}
	}
	return nil
}

// checkSideFiles validates the optional metadata files.
func (x *examination) checkSideFiles() {
	for name, parse := range map[string]func([]byte) error{
		peer.AddressesFile:  peer.CheckAddresses,
		storage.WritersFile: storage.CheckWriters,
	} {
		b, err := x.files.ReadFile(name)
		if err == nil {
			err = parse(b)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			x.addFault(Fault{File: name, What: err.Error()})
		}
	}
}

// replay replays the log as a starting node does, and stores the resulting state in x.State. It
// ignores snapshots whose slot is greater than the argument most.
func (x *examination) replay(most paxos.Slot) error {
	m, describe := x.kind.NewMachine()
	c := base.Config{Dir: x.Path, Files: x.files}
	d, err := storage.OpenStopped(c, m)
	if err != nil {
		return err
	}
	defer d.Log.Close()
	d.OnHash = func(s paxos.Slot, hash uint64) {
		if held, known := x.hashes[s]; known && held != hash {
			x.Differs = true
			x.addFault(Fault{File: disk.SnapshotName(uint64(s)), What: fmt.Sprintf(
				"its state has the hash %016x, but replaying the log gives %016x", held, hash)})
		}
	}
	if err = d.Replay(most); err == nil {
		err = d.LostVotes
	}
	// a skipped segment is always damage, so noteDamage returns nil
	_ = x.noteDamage(d.Log.Skipped())
	log := d.Log.Status()
	if cut := log.Cut; cut.File != "" {
		x.Cut = &Fault{cut.File, cut.Offset, "the last write is incomplete"}
	}
	if x.Starts = err == nil; x.Starts {
		x.file(d.Log.Segments()[log.Files-1].Name).setEnd(log.Durable,
			d.Journal.MaxSlot())
	}
	if d.Replica.IsOpen() {
		x.State = stateOf(d)
		x.State.Level = m.Summary().Level
		describe(x.State)
	}
	return err
}

// stateOf returns the node's state after the replay.
func stateOf(d *storage.Stopped) *State {
	r, id := d.Replica, d.Replica.Cluster()
	_, err := d.Log.ReadFile(storage.IncompleteFile)
	s := &State{
		ClusterID: hex.EncodeToString(id[:]), Partial: err == nil,
		Promised: status.BallotText(r.Promised()), Chosen: r.Prefix(),
	}
	members := r.Members()
	for v := members.Voters().Next(0); v != paxos.NoNode; v = members.Voters().Next(v + 1) {
		s.Voters = append(s.Voters, int(v))
	}
	s.Votes = members.Disk(d.Config.Node) == paxos.DiskID(d.Log.ID())
	var e paxos.Entry
	for i := range d.Config.Limits.Window {
		if r.Accepted(s.Chosen+1+paxos.Slot(i), &e) != 0 {
			s.Accepted++
		}
	}
	return s
}

// noteDamage records err as damage and returns nil. If err does not indicate damage, noteDamage
// returns it instead. That is the case if another version or another kind of state machine wrote
// the directory, or if permission is denied.
func (x *examination) noteDamage(err error) error {
	if err == nil {
		return nil
	}
	if errors.As(err, new(*disk.VersionError)) || errors.As(err, new(*base.LevelError)) ||
		errors.Is(err, fs.ErrPermission) || errors.Is(err, storage.ErrOtherMachine) {
		return err
	}
	places := corruptions(err)
	for _, c := range places {
		x.addFault(Fault{c.File, c.Offset, c.What})
	}
	if len(places) == 0 {
		x.addFault(Fault{What: err.Error()})
	}
	return nil
}

// addFault records a fault, unless it is already listed.
func (x *examination) addFault(f Fault) {
	if !slices.Contains(x.Damage, f) {
		x.Damage = append(x.Damage, f)
	}
}

// corruptions returns all CorruptErrors in the tree of err.
func corruptions(err error) (all []*disk.CorruptError) {
	switch e := err.(type) {
	case *disk.CorruptError:
		return []*disk.CorruptError{e}
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			all = append(all, corruptions(inner)...)
		}
	case interface{ Unwrap() error }:
		return corruptions(e.Unwrap())
	}
	return all
}

// progressFS wraps the file system for an examination. It counts the bytes that are read, for
// progress reports. Its Lock does nothing, because Examine already holds the lock.
type progressFS struct {
	disk.FS
	read, total int64
	percent     int64
	progress    func(float64)
}

func (f *progressFS) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

func (f *progressFS) Open(name string) (disk.File, error) {
	file, err := f.FS.Open(name)
	return countedFile{file, f}, err
}

func (f *progressFS) OpenBuffered(name string) (disk.File, error) {
	file, err := f.FS.OpenBuffered(name)
	return countedFile{file, f}, err
}

func (f *progressFS) count(n int) {
	if f.read += int64(n); f.progress == nil || f.total == 0 {
		return
	}
	if percent := min(100*f.read/f.total, 100); percent != f.percent {
		f.percent = percent
		f.progress(float64(percent) / 100)
	}
}

type countedFile struct {
	disk.File
	fs *progressFS
}

// Evict passes on the request to bypass the page cache.
func (f countedFile) Evict() {
	if cached, ok := f.File.(interface{ Evict() }); ok {
		cached.Evict()
	}
}

func (f countedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.fs.count(n)
	return n, err
}
