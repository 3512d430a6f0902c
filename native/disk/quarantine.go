package disk

import (
	"errors"
	"sync"

	"github.com/synodlab/synod/native/internal/datafile"
)

// damagedFiles lists the files in which damage was found, so that they are set aside instead of
// being deleted. A nil pointer lists nothing.
type damagedFiles struct {
	mu    sync.Mutex
	names map[string]bool
}

// addFromError lists the file that err reports as damaged, if there is one, and returns err.
func (d *damagedFiles) addFromError(err error) error {
	if err == nil || d == nil {
		return err
	}
	var damage *CorruptError
	if errors.As(err, &damage) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.names[damage.File] = true
	}
	return err
}

func (d *damagedFiles) hasAny() bool {
	if d == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.names) > 0
}

func (d *damagedFiles) forget(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.names, name)
}

func (d *damagedFiles) forgetAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.names)
}

// quarantine renames a file if it is damaged, and reports whether the file is gone as a result.
func (d *damagedFiles) quarantine(dir FS, name string) (gone bool, err error) {
	if d == nil {
		return false, nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.names[name] {
		return false, nil
	}

	if err := dir.Rename(name, datafile.DamagedPrefix+name); err != nil && !Missing(err) {
		if Full(err) {
			return false, nil // there is no space to keep the file
		}
		return false, err
	}
	delete(d.names, name)
	return true, nil
}

// removeOrQuarantine removes a file that is no longer needed, or sets it aside if it is damaged.
// The file may be missing.
func (d *damagedFiles) removeOrQuarantine(dir FS, name string) error {
	gone, err := d.quarantine(dir, name)
	if err == nil && !gone {
		err = dir.Remove(name)
	}
	if Missing(err) {
		return nil
	}
	return err
}

// NoteDamage tells the log about a *CorruptError that the caller has found. The file is then set
// aside instead of being deleted, and new snapshots are verified before they replace anything.
// NoteDamage may wait for a rename.
func (l *Log) NoteDamage(err error) { _ = l.damagedFiles.addFromError(err) }

// RemoveDamaged deletes the damaged files that were set aside after they had been replaced. Call it
// when space is short.
func (l *Log) RemoveDamaged() error {
	names, err := l.fs.List()
	for _, name := range names {
		if datafile.IsDamaged(name) {
			err = errors.Join(err, l.fs.Remove(name))
		}
	}
	return err
}
