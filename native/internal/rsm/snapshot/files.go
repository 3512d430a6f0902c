package snapshot

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// Kept is how many snapshots are kept. The log is kept from the oldest of them on, so that it can
// stand in for a damaged newer one, unless that one came from a peer.
const Kept = 2

// Files knows which snapshots of a data directory are sound. Its methods may be called from many
// goroutines, but for Recover, which comes first.
type Files struct {
	files  *disk.Snapshots
	dir    string
	limits kv.Limits
	logger *slog.Logger
	// checkLevel refuses a feature level that this program does not know.
	checkLevel func(level uint16, file string) error
	// scarce tells whether room is short. Then one snapshot is kept, when it was read back; nil is
	// no.
	scarce func() bool

	answers atomic.Int64 // bytes of the last one that hold answers, and who got them

	skipped []paxos.Slot // by Recover

	changing sync.Mutex // held while files come and go

	mu     sync.Mutex
	sound  []paxos.Slot // newest first
	size   int64        // of the newest, in bytes
	all    int64        // of all of them
	alone  paxos.Slot   // of the last one that was read back because it was to be the only one
	damage error        // of the files that Recover passed over
}

// NewFiles returns the snapshots of data directory dir, whose stores all have these limits.
// checkLevel refuses a file whose feature level this program does not know.
func NewFiles(files *disk.Snapshots, dir string, limits kv.Limits, logger *slog.Logger,
	checkLevel func(level uint16, file string) error) *Files {
	return &Files{files: files, dir: dir, limits: limits, logger: logger, checkLevel: checkLevel}
}

// Spare has one snapshot kept instead of two while scarce says that room is short.
func (f *Files) Spare(scarce func() bool) { f.scarce = scarce }

// tooNew is the error of a whole file that this program is too old for.
type tooNew struct{ error }

func (e tooNew) Unwrap() error { return e.error }

// Write makes a state durable, unless stopped is closed before.
func (f *Files) Write(s *State, stopped <-chan struct{}) error {
	w, err := f.files.Create(uint64(s.Slot()))
	if err != nil {
		return err
	}
	answers, err := s.writeTo(w, stopped)
	if err != nil {
		return errors.Join(err, w.Abort())
	}
	if err := f.commit(s.Slot(), w.Commit); err != nil {
		return err
	}
	f.answers.Store(answers)
	if f.scarce != nil && f.scarce() {
		f.thin()
	}
	return nil
}

// thin reads the newest snapshot back. If it is sound, all others are removed, and the log is not
// needed up to there.
func (f *Files) thin() {
	f.changing.Lock()
	defer f.changing.Unlock()
	newest := f.Newest()
	if newest == 0 || f.Alone() {
		return
	}
	r, err := f.files.Open(uint64(newest))
	if err == nil {
		_, err = io.Copy(io.Discard, r)
		err = errors.Join(err, r.Close())
	}
	if err != nil {
		f.logDamage(err)
		return
	}
	f.mu.Lock()
	f.sound, f.alone, f.all = []paxos.Slot{newest}, newest, f.size
	f.mu.Unlock()
	f.logger.Info("to make room, only the newest snapshot is kept", "dir", f.dir, "slot", newest)
	if err := f.files.Keep(uint64(newest)); err != nil {
		f.logger.Warn("an old snapshot cannot be removed", "dir", f.dir, "err", err)
	}
}

// Alone reports whether the newest snapshot is the only one that is kept, or there is none.
func (f *Files) Alone() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.sound) == 0 || f.alone == f.sound[0]
}

// All returns how many bytes the snapshots take that are kept.
func (f *Files) All() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.all
}

// Written returns how much there is of the snapshot that is being written, in bytes.
func (f *Files) Written() int64 { return f.files.Begun() }

// Answers returns how many bytes of the last snapshot do not depend on what the store has: the
// answers to commands, which it remembers.
func (f *Files) Answers() int64 { return f.answers.Load() }

// commit makes a snapshot durable, and removes those that are not needed any more.
func (f *Files) commit(slot paxos.Slot, durable func() error) error {
	f.changing.Lock()
	defer f.changing.Unlock()
	if err := durable(); err != nil {
		return err
	}
	size := f.files.Size(uint64(slot)) // before the lock, for which the node's loop may wait
	f.mu.Lock()
	// The writer may finish an older state after a newer one came from a peer.
	if len(f.sound) == 0 || slot > f.sound[0] {
		f.sound = append([]paxos.Slot{slot}, f.sound...)
		f.all, f.size = f.size+size, size
	}
	f.sound = f.sound[:min(len(f.sound), Kept)]
	var kept []uint64
	for _, s := range f.sound {
		kept = append(kept, uint64(s))
	}
	f.mu.Unlock()
	return f.files.Keep(kept...)
}

// Newest returns the slot of the newest snapshot, 0 if there is none.
func (f *Files) Newest() paxos.Slot {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.sound) == 0 {
		return 0
	}
	return f.sound[0]
}

// Size returns how long the newest snapshot is, in bytes.
func (f *Files) Size() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.size
}

// Covered returns the slot up to which the log is not needed: that of the oldest snapshot, 0 as
// long as there is no second one to fall back on, unless there is no room for two.
func (f *Files) Covered() paxos.Slot {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.sound) < Kept {
		return f.alone
	}
	return f.sound[len(f.sound)-1]
}

// Damage returns what was wrong with the snapshots that Recover passed over, nil if it passed over
// none.
func (f *Files) Damage() error { return f.damage }

// Recover reads the newest sound snapshot, for a log that lacks the slots up to least. A damaged
// one is passed over if one before it will do; if none does, the error names the damage. It returns
// nil if there is none and none is needed.
func (f *Files) Recover(least paxos.Slot) (*State, error) {
	return f.RecoverUpTo(least, paxos.Forever)
}

// Skipped returns the slots of the snapshots that Recover passed over, newest first.
func (f *Files) Skipped() []paxos.Slot { return f.skipped }

// RecoverUpTo is like Recover, but also passes over the snapshots above slot most.
func (f *Files) RecoverUpTo(least, most paxos.Slot) (*State, error) {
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
		s, err := f.read(number)
		if old := (tooNew{}); errors.As(err, &old) {
			return nil, old.error // an older snapshot would only lead to the same level
		}
		if err != nil {
			f.logDamage(err)
			f.damage = errors.Join(f.damage, err)
			f.skipped = append(f.skipped, paxos.Slot(number))
			continue
		}
		f.mu.Lock()
		f.sound = append(f.sound, paxos.Slot(number))
		f.size = f.files.Size(number)
		f.all = f.size
		f.mu.Unlock()
		stats := s.Store.Stats()
		const leastOfVersion = 12 // besides key and value
		f.answers.Store(max(f.size-stats.Bytes-leastOfVersion*stats.Versions, 0))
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
	f.logger.Error("a snapshot is damaged", "dir", f.dir, "err", why)
}

func (f *Files) read(number uint64) (*State, error) {
	r, err := f.files.Open(number)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return f.check(r, number)
}

// check reads a snapshot whose name says this number. One that cannot be read, or is another than
// its name says, is reported as a CorruptError; one that this program is too old for is whole.
func (f *Files) check(r io.Reader, number uint64) (*State, error) {
	s, err := Read(r)
	known := (*disk.CorruptError)(nil)
	if s != nil && !errors.As(err, &known) {
		if old := f.checkLevel(s.level, disk.SnapshotName(number)); old != nil {
			return nil, tooNew{old}
		}
	}
	if err == nil && uint64(s.Slot()) != number {
		err = fmt.Errorf("it is that of slot %d", s.Slot())
	}
	if err == nil && s.Store.Limits() != kv.New(f.limits).Limits() {
		err = errors.New("its store has other limits")
	}
	if err != nil && !errors.As(err, &known) {
		err = &disk.CorruptError{File: disk.SnapshotName(number), What: err.Error()}
	}
	return s, err
}

// Writer writes snapshots in a goroutine of its own, one after the other.
type Writer struct {
	files   *Files
	stopped <-chan struct{}
	written func(error)
	states  chan *State
	once    sync.Once
}

// NewWriter returns a writer that gives up when stopped is closed. It calls written whenever it is
// done with a state, with an error if that is not on the disk.
func NewWriter(files *Files, stopped <-chan struct{}, written func(error)) *Writer {
	return &Writer{files: files, stopped: stopped, written: written, states: make(chan *State, 1)}
}

// Write has a state written. The next may be handed over when written was called.
func (w *Writer) Write(s *State) { w.states <- s }

// Thin has all snapshots but the newest removed, if that is sound. It counts as a Write.
func (w *Writer) Thin() { w.states <- nil }

// Close ends Run.
func (w *Writer) Close() { w.once.Do(func() { close(w.states) }) }

// Run writes until Close. A snapshot that cannot be written is given up: the log stays.
func (w *Writer) Run() {
	full := false
	for s := range w.states {
		if s == nil {
			w.files.thin()
			w.written(nil)
			continue
		}
		err := w.files.Write(s, w.stopped)
		known := full && disk.Full(err) // it is tried again and again
		full = disk.Full(err)
		if err != nil && !w.stops() && !known {
			w.files.logger.Error("a snapshot could not be written", "slot", s.Slot(), "err", err)
		}
		w.written(err)
	}
}

// stops reports whether the node stops: then a file that cannot be written is no news.
func (w *Writer) stops() bool {
	select {
	case <-w.stopped:
		return true
	default:
		return false
	}
}
