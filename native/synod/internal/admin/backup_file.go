package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// backupOutput receives a backup. It remembers its own errors, so that they are not blamed on a
// node.
type backupOutput struct {
	writer io.Writer
	file   *os.File // the same as writer, or nil for standard output
	bytes  int64
	err    error
}

// Write implements io.Writer.
func (o *backupOutput) Write(b []byte) (n int, err error) {
	if o.err == nil {
		n, o.err = o.writer.Write(b)
		o.bytes += int64(n)
	}
	return n, o.err
}

// reset discards the output of a failed attempt.
func (o *backupOutput) reset() error {
	if o.bytes == 0 {
		return nil
	}
	o.bytes = 0
	_, err := o.file.Seek(0, io.SeekStart)
	return errors.Join(err, o.file.Truncate(0))
}

func (o *backupOutput) sync() error {
	if o.file != nil && o.err == nil {
		o.err = o.file.Sync()
	}
	return o.err
}

// A cancelableWriter stops waiting for a write when its context ends. A write to a pipe cannot be
// interrupted, and lasts for as long as the reader stalls.
type cancelableWriter struct {
	ctx context.Context
	out io.Writer
}

// Write implements io.Writer.
func (w cancelableWriter) Write(p []byte) (int, error) {
	var n int
	done := make(chan error, 1)
	// Once the context has ended, an earlier write may still be running.
	if w.ctx.Err() == nil {
		own := bytes.Clone(p) // the write may outlive this call
		go func() {
			var err error
			n, err = w.out.Write(own)
			done <- err
		}()
	}

	select {
	case err := <-done:
		return n, err
	case <-w.ctx.Done():
		return 0, fmt.Errorf("%w; the output is incomplete, so discard it", context.Cause(w.ctx))
	}
}

var errBackupExists = errors.New("already exists; choose a new name")

// checkNameIsFree returns an error unless it is certain that no file has the name.
func checkNameIsFree(name string) error {
	switch info, err := os.Lstat(name); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return cli.BadInput(err)
	case info.IsDir():
		return cli.BadInputf("%s already exists; to save a backup in it, use --dir", name)
	}
	return cli.BadInputf("%s %w", name, errBackupExists)
}

// createPartFor creates the temporary file for a backup that will have the given name.
func createPartFor(name string) (*os.File, error) {
	if err := checkNameIsFree(name); err != nil {
		return nil, err
	}
	if err := cli.CheckBackupName(name); err != nil {
		return nil, err
	}

	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.part")
	return file, cli.BadInput(err)
}

// publishBackup durably gives a complete and synced file its name.
func publishBackup(part, name string) error {
	err := safefile.RenameIfFree(part, name)
	if errors.Is(err, fs.ErrExist) {
		return cli.BadInput(fmt.Errorf("%s %w", name, errBackupExists))
	}
	if err != nil {
		return cli.Failed(err)
	}

	// The file stays, because the cluster may not be able to provide another backup.
	if err := safefile.SyncDir(filepath.Dir(name)); err != nil {
		return cli.Failed(fmt.Errorf(
			"%s is complete, but may not survive a power failure: %w; check the disk, and repeat the backup under another name",
			name, err))
	}
	return nil
}
