package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// SlotGap is how many slots a new group skips. Machines use slots as fencing tokens, and clients
// may hold tokens from commands that the backup or the survivor lacks.
const SlotGap = 1_000_000_000

// markerFile marks a directory until a node first opens it. It is empty, unless Recover has copied
// all of a survivor and stored its plan there.
const markerFile = "RESTORING"

// ErrNotEmpty reports that a restore would overwrite files.
var ErrNotEmpty = errors.New("it is not empty; choose a new directory")

// Only the files with these names are ever removed, because a machine may keep its own files in the
// data directory.
var (
	snapshotFiles = regexp.MustCompile(`^snap-\d+$`)
	logFiles      = regexp.MustCompile(`^(DISK|SUMMARY-\d|log-\d+|next|ballast|snapshot)(\.new)?$`)
	copiedFiles   = regexp.MustCompile(`^` + copyPrefix)
)

// A target is the data directory of a new group.
type target struct{ disk.FS }

func openTarget(c *base.Config) (t target, err error) {
	if t.FS = c.Files; t.FS == nil {
		t.FS, err = disk.ReadWrite(c.Dir)
	}
	return t, err
}

// Lock does nothing, because this package holds the lock of t.FS for longer than the log is open.
func (t target) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

// A stage says how far the bootstrap of a group has come in a directory.
type stage int

const (
	stageEmpty        stage = iota // it is empty
	stageInterrupted               // a restore has begun, and can only start over
	stageCopied                    // it holds a survivor's files, and awaits the machine
	stageBootstrapped              // the group exists, but no node has opened the directory yet
	stageOccupied                  // it has files, but no marker
)

func (t target) stage() (stage, error) {
	names, err := t.List()
	names = slices.DeleteFunc(names, func(name string) bool {
		return name == "LOCK" || name == "lost+found"
	})
	switch {
	case len(names) == 0:
		return stageEmpty, err
	case !slices.Contains(names, markerFile):
		return stageOccupied, err
	case slices.ContainsFunc(names, snapshotFiles.MatchString):
		return stageBootstrapped, err
	}
	plan, readErr := t.ReadFile(markerFile)
	if len(plan) == 0 {
		return stageInterrupted, errors.Join(err, readErr)
	}
	return stageCopied, errors.Join(err, readErr)
}

// checkFree returns an error if starting over in the directory could destroy data.
func (t target) checkFree(dir string) error {
	s, err := t.stage()
	if err == nil && s > stageInterrupted {
		return fmt.Errorf("data directory %s: %w", dir, ErrNotEmpty)
	}
	return err
}

// populateTarget locks and marks the directory of c, and calls write. If that fails, it empties the
// directory again.
func populateTarget(c *base.Config, write func(target) error) error {
	t, err := openTarget(c)
	if err != nil {
		return err
	}
	// Check before locking as well as after, because locking writes a file.
	if err := t.checkFree(c.Dir); err != nil {
		return err
	}
	lock, err := t.FS.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := t.checkFree(c.Dir); err != nil {
		return err
	}
	if err = t.remove(logFiles, copiedFiles); err == nil {
		err = t.writeFile(markerFile, nil)
	}
	if err == nil {
		err = write(t)
	}
	if err != nil {
		return errors.Join(err, t.remove(snapshotFiles, logFiles, copiedFiles,
			matchName(markerFile), matchName("LOCK")))
	}
	return nil
}

// bootstrap creates the new group from a state that includes the slots up to last.
func (t target) bootstrap(ctx context.Context, c base.Config, last paxos.Slot,
	state io.WriterTo) error {
	c.Files, c.Join = t, false
	if err := storage.Create(ctx, c, last+SlotGap, state, nil); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// unmark removes everything that a founded group does not need.
func (t target) unmark() error {
	// A killed process may have left a snapshot that is visible but not durable yet.
	if err := t.SyncDir(); err != nil {
		return err
	}
	return t.remove(copiedFiles, matchName(markerFile))
}

func matchName(name string) *regexp.Regexp { return regexp.MustCompile("^" + name + "$") }

// remove removes sets of files. The removal of each set is durable before the next one begins.
func (t target) remove(sets ...*regexp.Regexp) error {
	names, err := t.List()
	for _, set := range sets {
		for _, name := range names {
			if err == nil && set.MatchString(name) {
				err = t.Remove(name)
			}
		}
		if err == nil {
			err = t.SyncDir()
		}
	}
	return err
}

// writeFile writes a small file durably, but not atomically.
func (t target) writeFile(name string, b []byte) error {
	f, err := t.Create(name, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	return errors.Join(err, f.Sync(), f.Close(), t.SyncDir())
}
