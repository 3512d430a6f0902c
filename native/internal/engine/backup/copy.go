package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// replayInputFilePattern matches the files that a replay reads.
var replayInputFilePattern = regexp.MustCompile("^(" + strings.Join([]string{
	datafile.Manifest,
	datafile.FirstSummary,
	datafile.SecondSummary,
	datafile.Writers,
	datafile.Overwriting,
	datafile.SegmentPrefix + `\d+`,
	datafile.SnapshotPrefix + `\d+`,
}, "|") + ")$")

// copyDirectory copies a data directory. The caller must sync the directory to.
func copyDirectory(ctx context.Context, from, to disk.FS, log *slog.Logger) error {
	lock, err := from.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	names, err := from.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		if !replayInputFilePattern.MatchString(name) {
			continue
		}

		reads := storage.WatchReads(from)
		whole, err := copyFile(ctx, reads, to, name)
		if err != nil {
			return err
		}
		if whole {
			continue
		}

		// Reading the copy back is not enough, because a machine on disk may need older records.
		if err := reads.ConfirmDamage(); err != nil {
			return err
		}
		if log != nil {
			log.Warn("the copy lacks the unreadable parts of a file", "file", name,
				"err", reads.FirstError())
		}
	}

	return nil
}

// copyFile copies the readable parts of a file, and reports whether that is all of it. A file that
// cannot be opened gets an empty copy, because some files count by merely existing.
func copyFile(ctx context.Context, from, to disk.FS, name string) (whole bool, err error) {
	var size int64
	in, err := from.OpenBuffered(name)
	if err == nil {
		defer in.Close()
		size, err = in.Size()
	}
	whole = err == nil
	out, err := to.Create(name, 0)
	if err != nil {
		return false, err
	}
	buf := make([]byte, min(size, 1<<20))
	for at := int64(0); at < size && err == nil; at += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), size-at)]
		if err = ctx.Err(); err == nil {
			bad := readSkippingBadBlocks(in, buf, at)
			whole = whole && bad == 0
			_, err = out.WriteAt(buf, at)
		}
	}
	return whole, errors.Join(err, out.Sync(), out.Close())
}

// readSkippingBadBlocks is like ReadAt, but puts garbage in place of unreadable blocks. The copy is
// then damaged where the original is, and the rest can still be recovered.
func readSkippingBadBlocks(in io.ReaderAt, b []byte, at int64) (badBlocks int) {
	if n, _ := in.ReadAt(b, at); n == len(b) {
		return 0
	}
	for block := range slices.Chunk(b, 4096) {
		if n, _ := in.ReadAt(block, at); n < len(block) {
			copy(block, strings.Repeat("?", len(block)))
			badBlocks++
		}
		at += int64(len(block))
	}
	return badBlocks
}

// copiedSurvivorFS presents the files that begin with datafile.SurvivorPrefix as a data directory of
// their own.
type copiedSurvivorFS struct{ disk.FS }

func (c copiedSurvivorFS) List() (own []string, err error) {
	all, err := c.FS.List()
	for _, name := range all {
		if name, found := strings.CutPrefix(name, datafile.SurvivorPrefix); found {
			own = append(own, name)
		}
	}
	return own, err
}

func (c copiedSurvivorFS) ReadFile(name string) ([]byte, error) {
	return c.FS.ReadFile(datafile.SurvivorPrefix + name)
}

func (c copiedSurvivorFS) Open(name string) (disk.File, error) {
	return c.FS.Open(datafile.SurvivorPrefix + name)
}

func (c copiedSurvivorFS) OpenBuffered(name string) (disk.File, error) {
	return c.FS.OpenBuffered(datafile.SurvivorPrefix + name)
}

func (c copiedSurvivorFS) Create(name string, bytes int64) (disk.File, error) {
	return c.FS.Create(datafile.SurvivorPrefix+name, bytes)
}

func (c copiedSurvivorFS) Rename(old, new string) error {
	return c.FS.Rename(datafile.SurvivorPrefix+old, datafile.SurvivorPrefix+new)
}

func (c copiedSurvivorFS) Remove(name string) error {
	return c.FS.Remove(datafile.SurvivorPrefix + name)
}
