package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// Kept is how many snapshots are kept. The log is kept from the oldest of them on, so that it can
// stand in for a damaged newer one, unless that one came from a peer.
const Kept = 2

// Files knows which snapshots of a data directory are sound. Recover comes first. After that, jobs
// may call its methods at the same time, and the loop may call Inventory.
type Files struct {
	cfg   *base.Config
	files *disk.Snapshots

	skipped []paxos.Slot // the snapshots that Recover passed over
	damage  error        // what was wrong with them

	changing  sync.Mutex // held by a job while it adds or removes files
	inventory atomic.Pointer[Inventory]
	pinned    atomic.Pointer[[paxos.MaxNodes]paxos.Slot]
}

// An Inventory lists the sound snapshots. It never changes; Files replaces it.
type Inventory struct {
	Newest paxos.Slot // 0 if there is none
	Size   int64      // of the newest, in bytes
	All    int64      // the size of all of them

	older paxos.Slot // 0 if there is none
	alone paxos.Slot // the last snapshot that was verified so that it could be the only one
}

// Alone reports whether the newest snapshot is the only one that is kept, or there is none.
func (v *Inventory) Alone() bool { return v.alone == v.Newest || v.Newest == 0 }

// Has reports whether the snapshot of a slot is kept.
func (v *Inventory) Has(slot paxos.Slot) bool { return slot == v.Newest || slot == v.older }

// Slots returns the slots of the snapshots that are kept, newest first.
func (v *Inventory) Slots() []paxos.Slot {
	all := []paxos.Slot{v.Newest, v.older}
	return slices.DeleteFunc(all, func(s paxos.Slot) bool { return s == 0 })
}

// Covered returns the slot up to which the log is not needed. That is the slot of the older
// snapshot. It is 0 while there is no second one to fall back on, unless there is no space for two.
func (v *Inventory) Covered() paxos.Slot { return cmp.Or(v.older, v.alone) }

// NewFiles returns the snapshots of a data directory.
func NewFiles(cfg *base.Config, files *disk.Snapshots) *Files {
	f := &Files{cfg: cfg, files: files}
	f.inventory.Store(new(Inventory))
	f.pinned.Store(new([paxos.MaxNodes]paxos.Slot))
	return f
}

// Inventory returns the present list of snapshots. It never waits.
func (f *Files) Inventory() *Inventory { return f.inventory.Load() }

// Pin names older snapshots that must not be removed when a new one is added. It never waits.
func (f *Files) Pin(slots [paxos.MaxNodes]paxos.Slot) {
	if *f.pinned.Load() != slots {
		f.pinned.Store(new(slots))
	}
}

// tooNew is the error of a whole file that this program is too old for.
type tooNew struct{ error }

func (e tooNew) Unwrap() error { return e.error }

// Write makes a state durable, unless stopped is closed first.
func (f *Files) Write(s *State, stopped <-chan struct{}) error {
	w, err := f.files.Create(uint64(s.Slot()))
	if err != nil {
		return err
	}
	if err := s.Encode(w, stopped); err != nil {
		return errors.Join(err, w.Abort())
	}
	return f.commit(s.Slot(), w.Commit)
}

// Thin verifies the newest snapshot. If it is sound, Thin removes all others, and the log is no
// longer needed up to there.
func (f *Files) Thin() {
	f.changing.Lock()
	defer f.changing.Unlock()
	v := f.Inventory()
	if v.Alone() {
		return
	}
	r, err := f.files.Open(uint64(v.Newest))
	if err == nil {
		_, err = io.Copy(io.Discard, r)
		err = errors.Join(err, r.Close())
	}
	if err != nil {
		f.logDamage(err)
		return
	}
	f.inventory.Store(&Inventory{Newest: v.Newest, Size: v.Size, All: v.Size, alone: v.Newest})
	f.cfg.Logger.Info("to make room, only the newest snapshot is kept", "dir", f.cfg.Dir,
		"slot", v.Newest)
	if err := f.files.Keep(uint64(v.Newest)); err != nil {
		f.cfg.Logger.Warn("an old snapshot cannot be removed", "dir", f.cfg.Dir, "err", err)
	}
}

// Written returns the present size of the snapshot that is being written.
func (f *Files) Written() int64 { return f.files.Begun() }

// commit makes a snapshot durable, and removes those that are no longer needed.
func (f *Files) commit(slot paxos.Slot, durable func() error) error {
	f.changing.Lock()
	defer f.changing.Unlock()
	if err := durable(); err != nil {
		return err
	}
	// The writer may finish an older state after a newer one came from a peer.
	v := f.Inventory()
	if slot > v.Newest {
		size := f.files.Size(uint64(slot))
		v = &Inventory{Newest: slot, Size: size, All: v.Size + size, older: v.Newest,
			alone: v.alone}
		f.inventory.Store(v)
	}
	keep := []uint64{uint64(v.Newest), uint64(v.older)}
	for _, slot := range f.pinned.Load() {
		keep = append(keep, uint64(slot))
	}
	return f.files.Keep(keep...)
}

// Damage returns what was wrong with the snapshots that Recover passed over, nil if it passed over
// none.
func (f *Files) Damage() error { return f.damage }

// Skipped returns the slots of the snapshots that Recover passed over, newest first.
func (f *Files) Skipped() []paxos.Slot { return f.skipped }

// Recover reads the newest sound snapshot up to slot most, for a log that lacks the slots up to
// least. It passes over a damaged one if an older one will do; otherwise the error names the
// damage. It returns nil if there is no snapshot and none is needed.
func (f *Files) Recover(least, most paxos.Slot) (*State, error) {
	f.skipped, f.damage = nil, nil
	f.inventory.Store(new(Inventory))
	all, err := f.files.List()
	if err != nil {
		return nil, err
	}
	for _, number := range all {
		if paxos.Slot(number) < least {
			break
		}
		if paxos.Slot(number) > most {
			f.skipped = append(f.skipped, paxos.Slot(number))
			continue
		}
		s, err := f.Load(paxos.Slot(number))
		if old := (tooNew{}); errors.As(err, &old) {
			return nil, old.error // an older snapshot would only lead to the same level
		}
		if err != nil {
			f.logDamage(err)
			f.damage = errors.Join(f.damage, err)
			f.skipped = append(f.skipped, paxos.Slot(number))
			continue
		}
		size := f.files.Size(number)
		f.inventory.Store(&Inventory{Newest: s.Slot(), Size: size, All: size})
		return s, nil
	}
	switch {
	case least == 0:
		return nil, nil // the log has everything
	case f.damage != nil:
		return nil, f.damage
	}
	return nil, &disk.CorruptError{File: disk.SnapshotName(uint64(least)), What: "missing: the " +
		"log does not hold the slots up to there any more, and a snapshot of it or of a later " +
		"slot is expected"}
}

// logDamage logs that a snapshot is damaged. What that means for the node is not known yet.
func (f *Files) logDamage(err error) {
	why := err.Error()
	if damage := (*disk.CorruptError)(nil); errors.As(err, &damage) {
		why = damage.Finding()
	}
	f.cfg.Logger.Error("a snapshot is damaged", "dir", f.cfg.Dir, "err", why)
}

// Load reads one snapshot to its end.
func (f *Files) Load(slot paxos.Slot) (*State, error) {
	r, err := f.files.Open(uint64(slot))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return f.check(r, uint64(slot))
}

// check reads a snapshot whose name says this number. One that cannot be read, or is another than
// its name says, is reported as a CorruptError; one that this program is too old for is whole.
func (f *Files) check(r io.Reader, number uint64) (*State, error) {
	s, err := Read(r, f.cfg.Dialect.Load)
	known := (*disk.CorruptError)(nil)
	if s != nil && !errors.As(err, &known) {
		if old := f.cfg.CheckLevel(s.Image.Level, disk.SnapshotName(number)); old != nil {
			return nil, tooNew{old}
		}
	}
	if err == nil && uint64(s.Slot()) != number {
		err = fmt.Errorf("it is that of slot %d", s.Slot())
	}
	if err == nil {
		s.Image.Open = func() (io.ReadCloser, error) { return f.reopen(number) }
	}
	if err != nil && !errors.As(err, &known) {
		err = &disk.CorruptError{File: disk.SnapshotName(number), What: err.Error()}
	}
	return s, err
}

// reopen opens a snapshot at the beginning of the machine's state.
func (f *Files) reopen(number uint64) (io.ReadCloser, error) {
	r, err := f.files.Open(number)
	if err != nil {
		return nil, err
	}
	if _, err := readHead(r); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}
