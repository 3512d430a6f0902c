package backup

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/synodlab/synod/native/disk"
)

// copyPrefix begins the names of a survivor's files in the new directory.
const copyPrefix = "survivor-"

// replayedFiles are the files that a replay reads.
var replayedFiles = regexp.MustCompile(`^(DISK|SUMMARY-\d|WRITERS|(log|snap)-\d+)$`)

// copyDirectory copies a data directory. The caller must sync the directory to.
func copyDirectory(ctx context.Context, from, to disk.FS) error {
	lock, err := from.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	names, err := from.List()
	for _, name := range names {
		if err == nil && replayedFiles.MatchString(name) {
			err = copyFile(ctx, from, to, name)
		}
	}
	return err
}

func copyFile(ctx context.Context, from, to disk.FS, name string) error {
	in, err := from.OpenBuffered(name)
	if err != nil {
		return err
	}
	defer in.Close()
	size, err := in.Size()
	if err != nil {
		return err
	}
	out, err := to.Create(name, 0)
	if err != nil {
		return err
	}
	buf := make([]byte, min(size, 1<<20))
	for at := int64(0); at < size && err == nil; at += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), size-at)]
		if err = ctx.Err(); err == nil {
			readSkippingBadBlocks(in, buf, at)
			_, err = out.WriteAt(buf, at)
		}
	}
	return errors.Join(err, out.Sync(), out.Close())
}

// readSkippingBadBlocks is like ReadAt, but puts garbage in place of unreadable blocks. The copy is
// then damaged where the original is, and the rest can still be recovered.
func readSkippingBadBlocks(in io.ReaderAt, b []byte, at int64) {
	if n, _ := in.ReadAt(b, at); n == len(b) {
		return
	}
	for block := range slices.Chunk(b, 4096) {
		if n, _ := in.ReadAt(block, at); n < len(block) {
			copy(block, strings.Repeat("?", len(block)))
		}
		at += int64(len(block))
	}
}

// survivorCopy presents the files that begin with copyPrefix as a data directory of their own.
type survivorCopy struct{ disk.FS }

func (c survivorCopy) List() (own []string, err error) {
	all, err := c.FS.List()
	for _, name := range all {
		if name, found := strings.CutPrefix(name, copyPrefix); found {
			own = append(own, name)
		}
	}
	return own, err
}

func (c survivorCopy) ReadFile(name string) ([]byte, error) {
	return c.FS.ReadFile(copyPrefix + name)
}

func (c survivorCopy) Open(name string) (disk.File, error) { return c.FS.Open(copyPrefix + name) }

func (c survivorCopy) OpenBuffered(name string) (disk.File, error) {
	return c.FS.OpenBuffered(copyPrefix + name)
}

func (c survivorCopy) Create(name string, bytes int64) (disk.File, error) {
	return c.FS.Create(copyPrefix+name, bytes)
}

func (c survivorCopy) Rename(old, new string) error {
	return c.FS.Rename(copyPrefix+old, copyPrefix+new)
}

func (c survivorCopy) Remove(name string) error { return c.FS.Remove(copyPrefix + name) }
