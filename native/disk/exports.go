package disk

import (
	"strings"
	"sync/atomic"

	"github.com/synodlab/synod/native/internal/datafile"
)

// Exports gives access to a second, temporary set of snapshots. The next Open removes them.
func (l *Log) Exports() *Snapshots {
	return &Snapshots{fs: exportedSnapshotFS{l.fs}, writtenBytes: new(atomic.Int64)}
}

// exportedSnapshotFS adds datafile.ExportPrefix to the names in the operations that Snapshots uses.
type exportedSnapshotFS struct{ FS }

func (fsys exportedSnapshotFS) List() (names []string, err error) {
	all, err := fsys.FS.List()
	for _, name := range all {
		if rest, found := strings.CutPrefix(name, datafile.ExportPrefix); found {
			names = append(names, rest)
		}
	}
	return names, err
}

func (fsys exportedSnapshotFS) Open(name string) (File, error) {
	return fsys.FS.Open(datafile.ExportPrefix + name)
}

func (fsys exportedSnapshotFS) OpenBuffered(name string) (File, error) {
	return fsys.FS.OpenBuffered(datafile.ExportPrefix + name)
}

func (fsys exportedSnapshotFS) Create(name string, bytes int64) (File, error) {
	return fsys.FS.Create(datafile.ExportPrefix+name, bytes)
}

func (fsys exportedSnapshotFS) Rename(old, new string) error {
	return fsys.FS.Rename(datafile.ExportPrefix+old, datafile.ExportPrefix+new)
}

func (fsys exportedSnapshotFS) Remove(name string) error {
	return fsys.FS.Remove(datafile.ExportPrefix + name)
}
