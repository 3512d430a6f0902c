package disk

import (
	"strings"
	"sync/atomic"
)

const exportFilePrefix = "export-"

// Exports gives access to a second, temporary set of snapshots. The next Open removes them.
func (l *Log) Exports() *Snapshots {
	return &Snapshots{fs: exportedSnapshotFS{l.fs}, writtenBytes: new(atomic.Int64)}
}

// exportedSnapshotFS adds exportFilePrefix to the names in the operations that Snapshots uses.
type exportedSnapshotFS struct{ FS }

func (d exportedSnapshotFS) List() (names []string, err error) {
	all, err := d.FS.List()
	for _, name := range all {
		if rest, found := strings.CutPrefix(name, exportFilePrefix); found {
			names = append(names, rest)
		}
	}
	return names, err
}

func (d exportedSnapshotFS) Open(name string) (File, error) {
	return d.FS.Open(exportFilePrefix + name)
}

func (d exportedSnapshotFS) OpenBuffered(name string) (File, error) {
	return d.FS.OpenBuffered(exportFilePrefix + name)
}

func (d exportedSnapshotFS) Create(name string, bytes int64) (File, error) {
	return d.FS.Create(exportFilePrefix+name, bytes)
}

func (d exportedSnapshotFS) Rename(old, new string) error {
	return d.FS.Rename(exportFilePrefix+old, exportFilePrefix+new)
}

func (d exportedSnapshotFS) Remove(name string) error {
	return d.FS.Remove(exportFilePrefix + name)
}
