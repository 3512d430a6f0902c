package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// Kept is the number of snapshots that are kept. The log is kept from the oldest of them on, so
// that a damaged newer snapshot can be rebuilt from the log, unless it came from a peer.
const Kept = 2

// Files tracks the intact snapshots in a data directory. Call Recover first. After that, its
// methods may be called concurrently. The event loop must not block, and may call Inventory.
type Files struct {
	// Stopped, once it is closed, interrupts a machine that is restoring a snapshot.
	Stopped <-chan struct{}

	cfg *base.Config
	dir *disk.Snapshots

	skippedSnapshotSlots []paxos.Slot // the snapshots that Recover skipped
	damageErr            error        // what was wrong with them
	foundUnreadable      bool
	accessErr            error
	unreadSlots          []paxos.Slot // those that it skipped because a system call failed

	holdsExports     bool // see NewExports
	omitsMachineData bool // see UseCheckpoints
	machineDataSlot  paxos.Slot

	addRemoveMu   sync.Mutex // held while files are added or removed
	owner         atomic.Pointer[Owner]
	inventory     atomic.Pointer[Inventory]
	retainedSlots atomic.Pointer[[paxos.MaxNodes]paxos.Slot]
}

// An Inventory lists the intact snapshots. It is immutable; Files replaces it with a new one.
type Inventory struct {
	Newest paxos.Slot // 0 if there is none
	Size   int64      // size of the newest snapshot, in bytes
	Total  int64      // total size of all snapshots, in bytes
	// Redundant reports that the newest snapshot includes the data of a machine on disk. A
	// checkpoint should replace it as soon as the machine has restored it.
	Redundant bool

	olderSnapshotSlot paxos.Slot // 0 if there is none
	prunedToSlot      paxos.Slot // the last snapshot that Prune verified and kept as the only one
}

// Pruned reports whether there is no snapshot, or whether Prune has verified the newest one and
// removed all others.
func (inv *Inventory) Pruned() bool { return inv.prunedToSlot == inv.Newest || inv.Newest == 0 }

// Has reports whether the snapshot of a slot is kept.
func (inv *Inventory) Has(slot paxos.Slot) bool {
	return slot == inv.Newest || slot == inv.olderSnapshotSlot
}

// Slots returns the slots of the snapshots that are kept, newest first.
func (inv *Inventory) Slots() []paxos.Slot {
	all := []paxos.Slot{inv.Newest, inv.olderSnapshotSlot}
	return slices.DeleteFunc(all, func(s paxos.Slot) bool { return s == 0 })
}

// Covered returns the slot up to which the log is no longer needed. That is normally the slot of
// the older snapshot, which is the fallback if the newer one is damaged. With only one snapshot the
// result is 0, unless Prune has verified that snapshot in order to free space.
func (inv *Inventory) Covered() paxos.Slot {
	return cmp.Or(inv.olderSnapshotSlot, inv.prunedToSlot)
}

// NewFiles returns a Files that manages the given snapshot files.
func NewFiles(cfg *base.Config, files *disk.Snapshots) *Files {
	f := &Files{cfg: cfg, dir: files}
	f.inventory.Store(new(Inventory))
	f.retainedSlots.Store(new([paxos.MaxNodes]paxos.Slot))
	return f
}

// Inventory returns the current list of snapshots. It never blocks.
func (f *Files) Inventory() *Inventory { return f.inventory.Load() }

// Pin names older snapshots that must not be removed when a new one is added. It never waits.
func (f *Files) Pin(slots [paxos.MaxNodes]paxos.Slot) {
	if *f.retainedSlots.Load() != slots {
		f.retainedSlots.Store(new(slots))
	}
}

// unsupportedLevelError is the error for an intact snapshot whose feature level this program does
// not support.
type unsupportedLevelError struct{ error }

func (e unsupportedLevelError) Unwrap() error { return e.error }

// Write writes s to a snapshot file and makes it durable. It gives up if stopped is closed first.
func (f *Files) Write(s *State, stopped <-chan struct{}) error {
	w, err := f.dir.Create(uint64(s.Slot()))
	if err != nil {
		s.Release(err)
		return err
	}
	if err := s.Encode(w, stopped); err != nil {
		return errors.Join(err, w.Abort())
	}
	return f.commit(s.Slot(), false, w)
}

// Prune verifies the newest snapshot and, if it is intact, removes all others. The log up to that
// snapshot is then no longer needed.
func (f *Files) Prune() {
	f.addRemoveMu.Lock()
	defer f.addRemoveMu.Unlock()

	v := f.Inventory()
	if v.Pruned() {
		return
	}
	if _, err := f.setAsideForeign(); err != nil {
		f.cfg.Logger.Warn("an old snapshot cannot be removed", "dir", f.cfg.Dir, "err", err)
		return
	}

	r, err := f.dir.Open(uint64(v.Newest))
	if err == nil {
		_, err = io.Copy(io.Discard, r)
		err = errors.Join(err, r.Close())
	}
	if err != nil {
		f.logDamage(err)
		return
	}

	f.inventory.Store(&Inventory{
		Newest:       v.Newest,
		Size:         v.Size,
		Total:        v.Size,
		prunedToSlot: v.Newest,
		Redundant:    v.Redundant,
	})
	f.cfg.Logger.Info("keeping only the newest snapshot to free disk space", "dir", f.cfg.Dir,
		"slot", v.Newest)

	// The node runs, so it needs no skipped snapshot. Its peers may need one that is still intact.
	keep := append(numbersAfter(v.Newest, f.unreadSlots), uint64(v.Newest))
	if err := f.dir.Keep(keep...); err != nil {
		f.cfg.Logger.Warn("an old snapshot cannot be removed", "dir", f.cfg.Dir, "err", err)
	}
}

// CheckNewest returns a *disk.CorruptError if the newest snapshot is missing, truncated or foreign.
// It reads only the beginning and the end of the file.
func (f *Files) CheckNewest() error {
	f.addRemoveMu.Lock()
	defer f.addRemoveMu.Unlock()
	v := f.Inventory()
	if v.Newest == 0 {
		return nil
	}
	return cmp.Or(f.checkEnds(v.Newest), f.checkNotReplaced(v.Newest))
}

// CheckEnds returns a *disk.CorruptError if a snapshot that is kept is missing or truncated, or has
// a damaged header.
func (f *Files) CheckEnds() (err error) {
	f.addRemoveMu.Lock()
	defer f.addRemoveMu.Unlock()
	for _, slot := range f.Inventory().Slots() {
		err = errors.Join(err, f.checkEnds(slot))
	}
	return err
}

func (f *Files) checkEnds(slot paxos.Slot) error {
	// For a piece beyond the end of the file, only the header and the last chunk are read.
	_, _, err := f.dir.Piece(uint64(slot), math.MaxInt64, nil)
	return MissingAsDamage(slot, err)
}

// Written returns the current size of the snapshot that is being written.
func (f *Files) Written() int64 { return f.dir.Begun() }

// An unfinishedFile is a snapshot that has been written or received, but has no name yet.
type unfinishedFile interface {
	Commit() error
	Abort() error
}

// commit makes a snapshot durable, and removes those that are no longer needed.
func (f *Files) commit(slot paxos.Slot, redundant bool, file unfinishedFile) error {
	f.addRemoveMu.Lock()
	defer f.addRemoveMu.Unlock()

	// The new file could overwrite a foreign one, and Keep would delete it.
	if _, err := f.setAsideForeign(); err != nil {
		return errors.Join(err, file.Abort())
	}
	if err := file.Commit(); err != nil {
		return err
	}

	// The snapshot may not be the newest, if a newer one arrived from a peer while it was being
	// written.
	v := f.Inventory()
	switch {
	case f.omitsMachineData && slot == v.Newest, v.Redundant && slot > v.Newest:
		// The new file takes the place of the newest one.
		size := f.dir.Size(uint64(slot))
		v = &Inventory{
			Newest:            slot,
			Size:              size,
			Total:             v.Total - v.Size + size,
			olderSnapshotSlot: v.olderSnapshotSlot,
			prunedToSlot:      v.prunedToSlot,
			Redundant:         redundant,
		}
	case slot > v.Newest:
		size := f.dir.Size(uint64(slot))
		v = &Inventory{
			Newest:            slot,
			Size:              size,
			Total:             v.Size + size,
			olderSnapshotSlot: v.Newest,
			prunedToSlot:      v.prunedToSlot,
			Redundant:         redundant,
		}
	}
	f.inventory.Store(v)

	if f.holdsExports {
		return nil
	}

	keep := []uint64{uint64(v.Newest), uint64(v.olderSnapshotSlot)}
	// An older snapshot from a peer does not replace a newer one that the next start may read.
	keep = append(keep, numbersAfter(v.Newest, f.skippedSnapshotSlots)...)
	for _, slot := range f.retainedSlots.Load() {
		keep = append(keep, uint64(slot))
	}
	// The new snapshot is durable and listed, so this is not its failure. A fetcher would otherwise
	// neither install it nor fetch it again.
	if err := f.dir.Keep(keep...); err != nil {
		f.cfg.Logger.Warn("an old snapshot cannot be removed", "dir", f.cfg.Dir, "err", err)
	}

	return nil
}

// numbersAfter returns the file numbers of the slots that are greater than newest.
func numbersAfter(newest paxos.Slot, slots []paxos.Slot) (numbers []uint64) {
	for _, slot := range slots {
		if slot > newest {
			numbers = append(numbers, uint64(slot))
		}
	}
	return numbers
}

// Damage returns the errors of the damaged snapshots that Recover skipped, or nil if there were
// none.
func (f *Files) Damage() error { return f.damageErr }

// Skipped returns the slots of the snapshots that Recover skipped, newest first.
func (f *Files) Skipped() []paxos.Slot { return f.skippedSnapshotSlots }

// Recover reads the newest intact snapshot whose slot is not greater than the argument most. It
// skips damaged snapshots, and returns nil if none is left.
func (f *Files) Recover(most paxos.Slot) (*State, error) {
	f.skippedSnapshotSlots = nil
	f.damageErr = nil
	f.foundUnreadable = false
	f.unreadSlots = nil
	f.accessErr = nil
	f.inventory.Store(new(Inventory))

	all, err := f.dir.List()
	if err != nil {
		return nil, err
	}

	for _, number := range all {
		if paxos.Slot(number) > most {
			f.skippedSnapshotSlots = append(f.skippedSnapshotSlots, paxos.Slot(number))
			continue
		}

		s, err := f.Load(paxos.Slot(number))
		if errors.As(err, new(*ForeignError)) {
			continue // a tool that only reads the directory cannot set the file aside
		}
		if old := (unsupportedLevelError{}); errors.As(err, &old) {
			// Do not fall back to an older snapshot. Replaying the log from there would reach the
			// same unsupported feature level.
			return nil, old.error
		}

		if errors.As(err, new(syscall.Errno)) {
			f.unreadSlots = append(f.unreadSlots, paxos.Slot(number))
		}
		if isAccessError(err) {
			unread := fmt.Errorf("%s cannot be read: %w", disk.SnapshotName(number), err)
			f.accessErr = errors.Join(f.accessErr, unread)
		}
		f.foundUnreadable = f.foundUnreadable || err != nil

		if err == nil {
			err = f.checkCheckpointDataExists(s)
		}
		if err != nil {
			f.logDamage(err)
			f.damageErr = errors.Join(f.damageErr, err)
			f.skippedSnapshotSlots = append(f.skippedSnapshotSlots, paxos.Slot(number))
			continue
		}

		size := f.dir.Size(number)
		f.inventory.Store(&Inventory{
			Newest:    s.Slot(),
			Size:      size,
			Total:     size,
			Redundant: f.omitsMachineData && !s.Image.Checkpoint,
		})
		return s, nil
	}

	return nil, nil
}

// Inaccessible returns the errors of those snapshots that Recover skipped for a reason that says
// nothing about their contents, such as a lack of file descriptors. It may return nil.
func (f *Files) Inaccessible() error { return f.accessErr }

// isAccessError reports whether a system call has failed with an error that package disk does not
// count as damage.
func isAccessError(err error) bool {
	return errors.As(err, new(syscall.Errno)) && !errors.As(err, new(*disk.CorruptError)) &&
		!disk.Missing(err)
}

func (f *Files) logDamage(err error) {
	if isAccessError(err) {
		f.cfg.Logger.Error("a snapshot cannot be read", "dir", f.cfg.Dir, "err", err)
		return
	}
	f.cfg.Logger.Error("a snapshot is damaged", "dir", f.cfg.Dir, "err", DescribeDamage(err))
}

// DescribeDamage describes damage without the advice to replace the disk, for a node that may be
// able to repair it.
func DescribeDamage(err error) string {
	if damage := (*disk.CorruptError)(nil); errors.As(err, &damage) {
		return damage.Finding()
	}
	return err.Error()
}

// MissingAsDamage returns a *disk.CorruptError if err says that the snapshot of a slot is missing,
// and otherwise err. Use it for a snapshot that must exist.
func MissingAsDamage(slot paxos.Slot, err error) error {
	if disk.Missing(err) {
		return &disk.CorruptError{File: disk.SnapshotName(uint64(slot)), What: "missing"}
	}
	return err
}

// Load reads one snapshot to its end.
func (f *Files) Load(slot paxos.Slot) (*State, error) {
	r, err := f.dir.Open(uint64(slot))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return f.readAndVerify(r, uint64(slot))
}

// readAndVerify reads a snapshot whose file name has the given slot number. It returns a
// *disk.CorruptError if the snapshot is unreadable or is for a different slot. If it is intact, the
// error may be a *ForeignError, or an unsupportedLevelError if it needs a newer program.
func (f *Files) readAndVerify(r io.Reader, number uint64) (*State, error) {
	s, err := readHeader(r)
	if err == nil && uint64(s.Slot()) != number {
		s, err = nil, fmt.Errorf("it contains the snapshot of slot %d", s.Slot())
	}
	if err == nil {
		if err := f.Owner().check(s); err != nil {
			return nil, err
		}
		err = s.loadImage(r, f.cfg.Codec.Load)
	}

	known := (*disk.CorruptError)(nil)
	if s != nil && !errors.As(err, &known) {
		if old := f.cfg.CheckLevel(s.Image.Level, disk.SnapshotName(number)); old != nil {
			return nil, unsupportedLevelError{old}
		}
	}

	if err == nil {
		s.Image.Open = func() (io.ReadCloser, error) { return f.openMachineData(number) }
	}
	if err != nil && !errors.As(err, &known) {
		damage := &disk.CorruptError{File: disk.SnapshotName(number), What: err.Error()}
		if errno, ok := errors.AsType[syscall.Errno](err); ok {
			return s, errors.Join(damage, errno) // Recover must know that the file may be intact
		}
		return s, damage
	}
	return s, err
}

// openMachineData opens a snapshot file, positioned at the beginning of the state machine's data.
func (f *Files) openMachineData(number uint64) (io.ReadCloser, error) {
	r, err := f.dir.Open(number)
	if err != nil {
		return nil, err
	}
	if _, err := readHeader(r); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return stoppableReader{r, f.Stopped}, nil
}
