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

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/engine/storage"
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
	if errors.Is(err, fs.ErrNotExist) && slices.ContainsFunc(d.Files, isLogOrSnapshot) {
		d.Damage = append(d.Damage, Fault{
			File: datafile.Manifest,
			What: "missing, although the directory has log or snapshot files",
		})
		return d, nil
	}
	if err != nil {
		return nil, err
	}

	reads := storage.WatchReads(files)
	x := &dataDirCheck{
		Directory:      d,
		machineKind:    k,
		reads:          reads,
		files:          &readProgressFS{FS: reads, onProgress: progress},
		snapshotHashes: map[paxos.Slot]uint64{},
	}

	lock, err := files.Lock()
	if running := (*disk.LockedError)(nil); errors.As(err, &running) && !verify {
		d.InUse = true
		d.Process = running.PID
		// Other errors are not damage here, because the running node may be removing files.
		if err := x.identifyNodeAndFiles(); errors.Is(err, storage.ErrOtherMachine) {
			return nil, err
		}
		return d, nil
	}
	if err != nil {
		return nil, err
	}

	err = x.run(verify)
	if err == nil && len(d.Damage) > 0 {
		err = reads.ConfirmDamage()
	}
	return d, errors.Join(err, lock.Close())
}

func isSnapshot(f File) bool { return datafile.IsSnapshot(f.Name) }

func isLogOrSnapshot(f File) bool { return datafile.IsSegment(f.Name) || isSnapshot(f) }

// dataDirCheck is the state of one call of Examine.
type dataDirCheck struct {
	*Directory
	machineKind      Kind
	files            *readProgressFS
	reads            *storage.ReadWatcher
	logOpened        bool                  // the log could be opened
	logTruncatedUpTo paxos.Slot            // the log may lack slots up to here
	snapshotHashes   map[paxos.Slot]uint64 // the state's hash in each intact snapshot
}

func (dc *dataDirCheck) run(verify bool) error {
	// Add up the bytes to read, for progress reports. The newest snapshot, which sorts last by
	// name, counts twice because it is read twice.
	for i, f := range dc.Files {
		if isLogOrSnapshot(f) {
			dc.files.totalBytes += f.Size
		}
		if isSnapshot(f) && (i+1 == len(dc.Files) || !isSnapshot(dc.Files[i+1])) {
			dc.files.totalBytes += f.Size
		}
	}

	if err := dc.noteDamage(dc.identifyNodeAndFiles()); err != nil {
		return err
	}
	if err := dc.loadSnapshots(); err != nil {
		return err
	}
	dc.checkOptionalMetadataFiles()
	if !dc.logOpened {
		return nil
	}

	newest := paxos.Slot(0)
	for slot := range dc.snapshotHashes {
		newest = max(newest, slot)
	}
	for _, from := range dc.replayStartingPoints(verify, newest) {
		err := dc.replayLog(from)
		if errors.As(err, new(*disk.CorruptError)) && !errors.Is(err, paxos.ErrSnapshotNeeded) {
			_ = dc.noteDamage(err) // report the damage, even if a node could start without the file
			break
		}
		if err == nil && dc.State != nil && dc.State.Chosen >= newest {
			return nil
		}
		// Try again from the next snapshot. The log may lack slots that came in a peer's snapshot.
	}

	return dc.noteDamage(dc.replayLog(paxos.Forever))
}

// replayStartingPoints returns the slots from which a verification may start to replay the log,
// oldest first. They are the slots of snapshots older than the newest one, and 0 for the initial
// state.
func (dc *dataDirCheck) replayStartingPoints(verify bool, newest paxos.Slot) (all []paxos.Slot) {
	if !verify || newest == 0 {
		return nil
	}
	if dc.logTruncatedUpTo == 0 {
		all = append(all, 0)
	}
	for slot := range dc.snapshotHashes {
		if dc.logTruncatedUpTo <= slot && slot < newest {
			all = append(all, slot)
		}
	}
	slices.Sort(all)
	return all
}

// identifyNodeAndFiles reads the directory's node, cluster and disk ID, and describes its log and
// snapshot files.
func (dc *dataDirCheck) identifyNodeAndFiles() error {
	numbers, err := disk.SnapshotsIn(dc.files).List()
	if err != nil {
		return err
	}
	for _, n := range numbers {
		if f := dc.fileNamed(disk.SnapshotName(n)); f != nil {
			f.Slot = paxos.Slot(n)
		}
	}

	log, err := disk.Open(dc.Path, disk.Options{
		FS:     dc.files,
		Header: func(b []byte) []byte { return b },
	})
	if err != nil {
		if id, head := disk.HeaderIn(dc.files); head != nil {
			h, wrong := storage.ParseHeader(head, dc.machineKind.Codec.Format().Magic)
			if errors.Is(wrong, storage.ErrOtherMachine) {
				return wrong
			}
			if wrong == nil {
				dc.Disk, dc.Node, dc.Cluster = id.String(), h.Node, h.Name
			}
		}
		return err
	}
	defer log.Close()

	dc.Disk = log.ID().String()
	h, err := storage.HeaderOf(log, dc.machineKind.Codec.Format().Magic)
	if err != nil {
		return err
	}
	dc.Node = h.Node
	dc.Cluster = h.Name
	dc.logTruncatedUpTo = h.Top

	var last *File
	for _, s := range log.Segments() {
		// The replay reports a bad header.
		h, _ := storage.ParseHeader(s.Head, dc.machineKind.Codec.Format().Magic)
		last.setLogEnd(s.First-1, h.Top)
		last = dc.fileNamed(s.Name)
		if last != nil {
			last.Holds = "the log"
			last.FirstRecord = s.First
			last.FirstSlot = h.Top + 1
		}
	}

	dc.logOpened = true
	return nil
}

// setLogEnd sets the last record and the highest slot of a log file.
func (f *File) setLogEnd(record uint64, slot paxos.Slot) {
	if f == nil {
		return
	}
	f.LastRecord = record
	if record < f.FirstRecord {
		f.FirstRecord, f.LastRecord = 0, 0
	}
	f.LastSlot = slot
	if slot < f.FirstSlot {
		f.FirstSlot, f.LastSlot = 0, 0
	}
}

// loadSnapshots reads every snapshot to its end.
func (dc *dataDirCheck) loadSnapshots() error {
	c := base.Config{
		Dir:    dc.Path,
		Codec:  dc.machineKind.Codec,
		Logger: slog.New(slog.DiscardHandler),
	}
	files := snapshot.NewFiles(&c, disk.SnapshotsIn(dc.files))

	for i := range dc.Files {
		f := &dc.Files[i]
		if f.Slot == 0 {
			continue
		}

		var hash uint64
		s, err := files.Load(f.Slot)
		if err == nil {
			hash, err = dc.machineKind.Snapshot(&s.Image, f)
		}
		if err := dc.noteDamage(err); err != nil {
			return err
		}
		if err == nil {
			dc.snapshotHashes[f.Slot] = hash
		}
	}

	return nil
}

// checkOptionalMetadataFiles validates the optional metadata files.
func (dc *dataDirCheck) checkOptionalMetadataFiles() {
	for name, parse := range map[string]func([]byte) error{
		datafile.Addresses: peer.CheckAddresses,
		datafile.Writers:   storage.CheckWriters,
	} {
		b, err := dc.files.ReadFile(name)
		if err == nil {
			err = parse(b)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			dc.addFault(Fault{File: name, What: err.Error()})
		}
	}
}

// replayLog replays the log as a starting node does, and stores the resulting state in dc.State. It
// ignores snapshots whose slot is greater than the argument most.
func (dc *dataDirCheck) replayLog(most paxos.Slot) error {
	m, describe := dc.machineKind.NewMachine()
	c := base.Config{Dir: dc.Path, Files: dc.files}
	d, err := storage.OpenStopped(c, m)
	if err != nil {
		return err
	}
	defer d.Log.Close()

	d.OnHash = func(s paxos.Slot, hash uint64) {
		if held, known := dc.snapshotHashes[s]; known && held != hash && !d.IsForeign(s) {
			dc.Differs = true
			dc.addFault(Fault{
				File: disk.SnapshotName(uint64(s)),
				What: fmt.Sprintf(
					"its state has the hash %016x, but replaying the log gives %016x", held, hash),
			})
		}
	}

	if err = d.Replay(most); err == nil {
		err = d.LostVotes
	}
	for _, foreign := range d.Foreign {
		name := disk.SnapshotName(uint64(foreign.Slot))
		dc.fileNamed(name).Holds = "a snapshot of another cluster"
		dc.addFault(Fault{File: name, What: foreign.Error() + "; the next start sets it aside"})
	}
	// a skipped segment is always damage, so noteDamage returns nil
	_ = dc.noteDamage(d.Log.Skipped())

	log := d.Log.Status()
	if log.LostEnd != nil && dc.reads.FirstError() != nil {
		dc.logEnd = EndUnreadable
		if errors.Is(err, log.LostEnd) {
			dc.logEnd = EndUnknown
		}
	}
	// A record that ends in unreadable bytes looks torn, but may have been acknowledged.
	if cut := log.Cut; cut.File != "" && log.LostEnd == nil {
		dc.Cut = &Fault{cut.File, cut.Offset, "the last write is incomplete"}
	}

	// This replay may have skipped an intact snapshot, which a starting node would use.
	dc.Starts = err == nil && (len(dc.snapshotHashes) > 0 || !d.SkippedInitialState())
	if err == nil {
		dc.fileNamed(d.Log.Segments()[log.Files-1].Name).setLogEnd(log.Durable,
			d.Journal.MaxSlot())
	}

	if d.Core.IsOpen() {
		dc.State = stateAfterReplay(d)
		dc.State.Level = m.Summary().Level
		describe(dc.State)
	}
	return err
}

// stateAfterReplay returns the node's state after the replay.
func stateAfterReplay(d *storage.Stopped) *State {
	r, id := d.Core, d.Core.Cluster()
	_, err := d.Log.ReadFile(datafile.Incomplete)
	s := &State{
		ClusterID: hex.EncodeToString(id[:]),
		Partial:   !disk.Missing(err),
		Promised:  status.BallotText(r.Promised()),
		Chosen:    r.Prefix(),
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
func (dc *dataDirCheck) noteDamage(err error) error {
	if err == nil {
		return nil
	}
	needsNewerProgram := errors.As(err, new(*disk.VersionError)) ||
		errors.As(err, new(*base.LevelError))
	if needsNewerProgram ||
		errors.Is(err, fs.ErrPermission) || errors.Is(err, storage.ErrOtherMachine) {
		return err
	}
	places := collectCorruptErrors(err)
	for _, c := range places {
		dc.addFault(Fault{c.File, c.Offset, c.What})
	}
	if len(places) == 0 {
		dc.addFault(Fault{What: err.Error()})
	}
	return nil
}

// addFault records a fault, unless it is already listed.
func (dc *dataDirCheck) addFault(f Fault) {
	if !slices.Contains(dc.Damage, f) {
		dc.Damage = append(dc.Damage, f)
	}
}

// collectCorruptErrors returns all CorruptErrors in the tree of err.
func collectCorruptErrors(err error) (all []*disk.CorruptError) {
	switch e := err.(type) {
	case *disk.CorruptError:
		return []*disk.CorruptError{e}
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			all = append(all, collectCorruptErrors(inner)...)
		}
	case interface{ Unwrap() error }:
		return collectCorruptErrors(e.Unwrap())
	}
	return all
}

// readProgressFS wraps the file system for an examination. It counts the bytes that are read, for
// progress reports. Its Lock does nothing, because Examine already holds the lock.
type readProgressFS struct {
	disk.FS
	bytesRead, totalBytes int64
	percent               int64
	onProgress            func(float64)
}

func (f *readProgressFS) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

func (f *readProgressFS) Open(name string) (disk.File, error) {
	file, err := f.FS.Open(name)
	return readProgressFile{file, f}, err
}

func (f *readProgressFS) OpenBuffered(name string) (disk.File, error) {
	file, err := f.FS.OpenBuffered(name)
	return readProgressFile{file, f}, err
}

func (f *readProgressFS) addBytesRead(n int) {
	f.bytesRead += int64(n)
	if f.onProgress == nil || f.totalBytes == 0 {
		return
	}
	if percent := min(100*f.bytesRead/f.totalBytes, 100); percent != f.percent {
		f.percent = percent
		f.onProgress(float64(percent) / 100)
	}
}

type readProgressFile struct {
	disk.File
	fs *readProgressFS
}

// Evict passes on the request to bypass the page cache.
func (f readProgressFile) Evict() {
	if cached, ok := f.File.(interface{ Evict() }); ok {
		cached.Evict()
	}
}

func (f readProgressFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.fs.addBytesRead(n)
	return n, err
}
