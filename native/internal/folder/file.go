package folder

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/synodlab/synod/native/internal/certs"
)

// WriteFile creates or replaces a file in one step. A replaced file keeps its owner and its mode,
// and a new one gets the owner of its directory, because a node may run as another user.
func WriteFile(path string, data []byte, mode os.FileMode) error {
	owner := filepath.Dir(path)
	if info, err := os.Stat(path); err == nil {
		owner = path
		mode = info.Mode().Perm()
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_ = f.Chmod(mode) // some file systems have no modes
	certs.CopyOwner(owner, f.Name())
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	syncDir(filepath.Dir(path))
	return nil
}

// syncDir makes a directory's entries durable, on the systems that can do so.
func syncDir(dir string) {
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync()
		_ = d.Close()
	}
}
