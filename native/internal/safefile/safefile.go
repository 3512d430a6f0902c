// Package safefile writes the files of commands, such as certificates and settings. Every change
// survives a power cut once its function has returned, and no interrupted call leaves anything in
// the way of the next one. The files of a data directory are the job of package disk instead.
package safefile

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Replace creates or replaces a file in one step. A replaced file keeps its owner and its mode, and
// a new one gets the owner of its directory, because a node may run as another user.
func Replace(path string, data []byte, mode fs.FileMode) error {
	owner := filepath.Dir(path)
	if info, err := os.Stat(path); err == nil {
		owner = path
		mode = info.Mode().Perm()
	}

	return writeAndName(path, data, mode, os.Rename, func(f *os.File) {
		_ = f.Chmod(mode) // some file systems have no modes
		CopyOwner(owner, f.Name())
	})
}

// Create creates a file in one step. If the name is taken, the error wraps fs.ErrExist.
func Create(path string, data []byte, mode fs.FileMode) error {
	return writeAndName(path, data, mode, RenameIfFree, func(*os.File) {})
}

// RenameIfFree renames a file, unless the new name is taken. In that case, the error wraps
// fs.ErrExist. The caller must sync the directory.
func RenameIfFree(from, to string) error {
	// Unlike a rename, a link does not replace a file that has appeared in the meantime.
	err := os.Link(from, to)
	if err == nil {
		_ = os.Remove(from) // a second name takes no space
		return nil
	}
	if errors.Is(err, fs.ErrExist) {
		return err
	}

	// Some file systems have no links.
	switch _, err := os.Lstat(to); {
	case err == nil:
		return &fs.PathError{Op: "create", Path: to, Err: fs.ErrExist}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return os.Rename(from, to)
}

// maxAttempts limits how often a write starts over because another process has written the same
// file, and has taken this one's temporary file for a leftover.
const maxAttempts = 20

// writeAndName writes a temporary file, on which it first calls prepare, and renames it to path.
func writeAndName(path string, data []byte, mode fs.FileMode, rename func(from, to string) error,
	prepare func(*os.File)) error {
	attempt := func() error {
		name := fmt.Sprintf("%s%016x", temporaryPrefix(path), rand.Uint64())
		name = filepath.Join(filepath.Dir(path), name)
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if err != nil {
			return err
		}

		prepare(f)
		_, err = f.Write(data)
		if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
			err = rename(name, path)
		}
		if err != nil {
			_ = os.Remove(name) // otherwise the next write of this file removes it
		}
		return err
	}

	err := attempt()
	for n := 1; n < maxAttempts && errors.Is(err, fs.ErrNotExist); n++ {
		err = attempt()
	}
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}

	removeLeftovers(path)
	return syncName(path)
}

// temporaryPrefix returns how the names of the temporary files for path begin. It has a hash in
// place of the file's name, which may already be as long as the system allows.
func temporaryPrefix(path string) string {
	return fmt.Sprintf(".synod-tmp-%08x-", crc32.ChecksumIEEE([]byte(filepath.Base(path))))
}

// removeLeftovers removes the temporary files of interrupted writes of path, which may hold a key.
func removeLeftovers(path string) {
	dir := filepath.Dir(path)
	prefix := temporaryPrefix(path)
	entries, _ := os.ReadDir(dir) // a leftover that stays is not in anybody's way
	for _, e := range entries {
		number, found := strings.CutPrefix(e.Name(), prefix)
		if _, err := strconv.ParseUint(number, 16, 64); found && err == nil && len(number) == 16 {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

// WriteOutput is like os.WriteFile, for a report that the user can ask for again. It is not atomic,
// because the path may name a pipe, a device or a link. An existing file loses the permissions that
// mode lacks, so that it does not expose a private report.
func WriteOutput(path string, data []byte, mode fs.FileMode) error {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		_ = os.Chmod(path, info.Mode()&mode) // some file systems have no modes
	}
	if err := os.WriteFile(path, data, mode); err != nil {
		return err
	}
	return Sync(path)
}

// Sync makes the contents and the name of a file durable that other code has written. It does
// nothing for a pipe, a device or a file without a name.
func Sync(path string) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return err
	}

	// /dev/stdout can lead to an unlinked file, and syncing one can damage ext4 with fast_commit.
	switch target, err := filepath.EvalSymlinks(path); {
	case err == nil:
		path = target
	case errors.Is(err, fs.ErrNotExist):
		return nil
	}

	f, err := os.OpenFile(path, os.O_WRONLY, 0) // Windows syncs only a file that is open for writing
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return syncName(path)
}

// Remove removes a file, if it exists.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncName(path)
}

// Mkdir is like os.Mkdir.
func Mkdir(dir string, mode fs.FileMode) error {
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	return syncName(dir)
}

// MkdirAll is like os.MkdirAll.
func MkdirAll(dir string, mode fs.FileMode) error {
	var missing []string
	for d := filepath.Clean(dir); d != filepath.Dir(d); d = filepath.Dir(d) {
		if _, err := os.Stat(d); err == nil {
			break
		}
		missing = append(missing, d)
	}

	err := os.MkdirAll(dir, mode)
	for i := 0; i < len(missing) && err == nil; i++ {
		err = syncName(missing[i])
	}
	return err
}

// syncName makes the creation, renaming or removal of a file or directory durable.
func syncName(path string) error {
	if err := SyncDir(filepath.Dir(filepath.Clean(path))); err != nil {
		return fmt.Errorf("the change to %s may not survive a power failure: %w", path, err)
	}
	return nil
}
