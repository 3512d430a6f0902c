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
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// SlotGap is how many slots a new group skips. Machines use slots as fencing tokens, and clients
// may hold tokens from commands that the backup or the survivor lacks.
const SlotGap = 1_000_000_000

// ErrNotEmpty reports that a restore would overwrite files.
var ErrNotEmpty = errors.New("it is not empty; choose a new directory")

// ErrFilesRemain reports that a restore has failed, and could not clean up.
var ErrFilesRemain = errors.New(
	"unfinished files may remain in the new data directory: start no node there, and empty it before you repeat the restore")

// Only the files with these names are ever removed, because a machine may keep its own files in the
// data directory.
var (
	snapshotFilePattern = regexp.MustCompile(`^snap-\d+$`)
	logFilePattern      = regexp.MustCompile(
		`^(DISK|PROBATION|SUMMARY-\d|log-\d+|next|ballast|snapshot)(\.new)?$`)
	survivorFilePattern = regexp.MustCompile(`^` + datafile.SurvivorPrefix)
)

// A restoreTarget is the data directory of a new group.
type restoreTarget struct{ disk.FS }

func openRestoreTarget(c *base.Config) (t restoreTarget, err error) {
	t.FS = c.Files
	if t.FS == nil {
		t.FS, err = disk.ReadWrite(c.Dir)
	}
	return t, err
}

// Lock does nothing, because this package holds the lock of t.FS for longer than the log is open.
func (t restoreTarget) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

// A restoreStage says how far the bootstrap of a group has come in a directory.
type restoreStage int

const (
	stageEmptyDir           restoreStage = iota // it is empty
	stageRestoreInterrupted                     // a restore has begun, and can only start over
	stageSurvivorCopied                         // it awaits the state machine
	stageBootstrapped                           // no node has opened the new group yet
	stageOccupiedDir                            // it has files, but no marker
)

func (t restoreTarget) detectRestoreStage() (restoreStage, error) {
	names, err := t.List()
	names = slices.DeleteFunc(names, datafile.MayBeInEmptyDir)
	switch {
	case len(names) == 0:
		return stageEmptyDir, err
	case !slices.Contains(names, datafile.Restoring):
		return stageOccupiedDir, err
	case slices.ContainsFunc(names, snapshotFilePattern.MatchString):
		return stageBootstrapped, err
	}
	plan, readErr := t.ReadFile(datafile.Restoring)
	if len(plan) == 0 {
		return stageRestoreInterrupted, errors.Join(err, readErr)
	}
	return stageSurvivorCopied, errors.Join(err, readErr)
}

// checkSafeToOverwrite returns an error if starting over in the directory could destroy data.
func (t restoreTarget) checkSafeToOverwrite(dir string) error {
	s, err := t.detectRestoreStage()
	if err == nil && s > stageRestoreInterrupted {
		return fmt.Errorf("data directory %s: %w", dir, ErrNotEmpty)
	}
	return err
}

// populateRestoreTarget locks and marks the directory of c, and calls write. If that fails, it
// empties the directory again.
func populateRestoreTarget(c *base.Config, write func(restoreTarget) error) error {
	t, err := openRestoreTarget(c)
	if err != nil {
		return err
	}

	// Check before locking as well as after, because locking writes a file.
	if err := t.checkSafeToOverwrite(c.Dir); err != nil {
		return err
	}
	lock, err := t.FS.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := t.checkSafeToOverwrite(c.Dir); err != nil {
		return err
	}

	if err = t.removeMatchingFiles(logFilePattern, survivorFilePattern); err == nil {
		err = t.writeFile(datafile.Restoring, nil)
	}
	if err == nil {
		err = write(t)
	}
	if err == nil {
		return nil
	}

	if failure := t.removeMatchingFiles(snapshotFilePattern, logFilePattern, survivorFilePattern,
		regexpForFileName(datafile.Restoring), regexpForFileName(datafile.Lock)); failure != nil {
		return errors.Join(err, failure, ErrFilesRemain)
	}
	return err
}

// bootstrap creates the new group from a state that includes the slots up to last.
func (t restoreTarget) bootstrap(ctx context.Context, c base.Config, last paxos.Slot,
	state io.WriterTo) error {
	c.Files = t
	c.Join = false
	if err := storage.Create(ctx, c, last+SlotGap, state, nil); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// removeTemporaryFiles removes everything that a founded group does not need.
func (t restoreTarget) removeTemporaryFiles() error {
	// A killed process may have left a snapshot that is visible but not durable yet.
	if err := t.SyncDir(); err != nil {
		return err
	}
	return t.removeMatchingFiles(survivorFilePattern, regexpForFileName(datafile.Restoring))
}

func regexpForFileName(name string) *regexp.Regexp { return regexp.MustCompile("^" + name + "$") }

// removeMatchingFiles removes sets of files. The removal of each set is durable before the next one
// begins.
func (t restoreTarget) removeMatchingFiles(sets ...*regexp.Regexp) error {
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
func (t restoreTarget) writeFile(name string, b []byte) error {
	f, err := t.Create(name, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	return errors.Join(err, f.Sync(), f.Close(), t.SyncDir())
}
