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

// ErrNotEmpty reports that a restore would overwrite files.
var ErrNotEmpty = errors.New("it is not empty; choose a new directory")

// ErrFilesRemain reports that a restore has failed, and could not clean up.
var ErrFilesRemain = errors.New(
	"unfinished files may remain in the new data directory: start no node there, and empty it before you repeat the restore")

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

// claimNames sets aside other people's files that would be overwritten, or taken for a restore's.
func (t restoreTarget) claimNames(c *base.Config) error {
	if c.Files != nil {
		return nil // a simulated disk has no other users
	}
	return datafile.ClaimNames(t, c.Dir, datafile.IsOwn, c.Logger)
}

// A restoreStage says how far the bootstrap of a group has come in a directory.
type restoreStage int

const (
	stageEmptyDir           restoreStage = iota // it is empty
	stageRestoreInterrupted                     // a restore has begun, and can only start over
	stageStoreWritten                           // a key-value store is complete, but still marked
	stageSurvivorCopied                         // it awaits the state machine
	stageBootstrapped                           // no node has opened the new group yet
	stageUsedDespiteMarker                      // a release that ignores the marker has run there
	stageOccupiedDir                            // it has files, but no marker
)

// placeholderManifest is the manifest that an interrupted restore of release 0.13 or earlier may
// have left. Those releases wrote it before the marker.
const placeholderManifest = "see " + datafile.Restoring + "\n"

// hasPlaceholder reports whether the manifest is the placeholder.
func (t restoreTarget) hasPlaceholder() (bool, error) {
	text, err := t.ReadFile(datafile.Manifest)
	if disk.Missing(err) {
		return false, nil
	}
	return err == nil && string(text) == placeholderManifest, err
}

func (t restoreTarget) detectRestoreStage() (restoreStage, error) {
	names, err := t.List()
	names = slices.DeleteFunc(names, datafile.MayBeInEmptyDir)
	if len(names) == 0 {
		return stageEmptyDir, err
	}

	// The placeholder may be the only sign of a restore.
	isLaterFile := func(name string) bool {
		return name != datafile.Manifest && (needsMarker(name) || datafile.IsData(name))
	}
	if !slices.ContainsFunc(names, isLaterFile) {
		if found, readErr := t.hasPlaceholder(); found || readErr != nil {
			return stageRestoreInterrupted, errors.Join(err, readErr)
		}
	}
	if !slices.Contains(names, datafile.Restoring) {
		return stageOccupiedDir, err
	}

	plan, readErr := t.ReadFile(datafile.Restoring)
	err = errors.Join(err, readErr)
	hasSnapshot := slices.ContainsFunc(names, snapshotFilePattern.MatchString)
	switch {
	case len(plan) == 0 && slices.ContainsFunc(names, isWrittenOnlyByNodes):
		return stageUsedDespiteMarker, err
	case hasSnapshot && slices.Contains(names, datafile.Restored):
		return stageStoreWritten, err
	case hasSnapshot:
		return stageBootstrapped, err
	case len(plan) == 0:
		return stageRestoreInterrupted, err
	}
	return stageSurvivorCopied, err
}

// isWrittenOnlyByNodes reports whether a file shows that a node has started in its directory.
func isWrittenOnlyByNodes(name string) bool {
	return name == datafile.Writers || name == datafile.Quota || name == datafile.Term
}

// mayStartOver reports whether the directory is known to hold nothing but an unfinished restore.
func (s restoreStage) mayStartOver() bool { return s <= stageStoreWritten }

// checkSafeToOverwrite returns an error if starting over in the directory could destroy data.
func checkSafeToOverwrite(t restoreTarget, dir string) error {
	s, err := t.detectRestoreStage()
	if err == nil && !s.mayStartOver() {
		return fmt.Errorf("data directory %s: %w", dir, ErrNotEmpty)
	}
	return err
}

// populateRestoreTarget locks and marks the directory of c, and calls write. If that fails, it
// empties the directory again. The function check decides whether the directory may be used.
func populateRestoreTarget(c *base.Config, check func(t restoreTarget, dir string) error,
	write func(restoreTarget) error) error {
	t, err := openRestoreTarget(c)
	if err != nil {
		return err
	}

	// Check before locking as well as after, because locking writes a file.
	if err := check(t, c.Dir); err != nil {
		return err
	}
	if err := t.claimNames(c); err != nil {
		return err
	}
	lock, err := t.FS.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := check(t, c.Dir); err != nil {
		return err
	}

	if err = t.startOver(); err == nil {
		err = write(t)
	}
	if err == nil {
		return nil
	}

	if failure := t.removeRestore(); failure != nil {
		return errors.Join(err, failure, ErrFilesRemain)
	}
	return err
}

// startOver leaves only the marker in the directory. At no point does a node find a directory there
// that looks new.
func (t restoreTarget) startOver() error {
	// A snapshot goes first, because it makes the directory count as complete.
	names, err := t.List()
	if err == nil && slices.ContainsFunc(names, snapshotFilePattern.MatchString) {
		err = t.removeMatchingFiles(snapshotFilePattern)
	}
	if err != nil {
		return err
	}

	if err := t.writeFile(datafile.Restoring, nil); err != nil {
		return err
	}
	return t.removeMatchingFiles(logFilePattern, survivorFilePattern, earlyFilePattern,
		manifestPattern)
}

// removeRestore removes the files of a failed restore.
func (t restoreTarget) removeRestore() error {
	// Without the marker, the manifest would pass for that of a node, so it must go first.
	return t.removeMatchingFiles(snapshotFilePattern, logFilePattern, survivorFilePattern,
		earlyFilePattern, manifestPattern, regexpForFileName(datafile.Restoring),
		regexpForFileName(datafile.Lock))
}

// bootstrap creates the new group from a state that includes the slots up to last.
func (t restoreTarget) bootstrap(ctx context.Context, c base.Config, last paxos.Slot,
	state io.WriterTo) error {
	c.Join = false
	next := resumeSlot(&c, int64(last))
	return t.createLog(ctx, c, paxos.Slot(next), state, nil)
}

// createLog calls storage.Create, under the lock that this package holds.
func (t restoreTarget) createLog(ctx context.Context, c base.Config, slot paxos.Slot,
	state io.WriterTo, files map[string][]byte) error {
	c.Files = t
	if err := storage.Create(ctx, c, slot, state, files); err != nil {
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
