package disk

import (
	"strings"
	"sync/atomic"
)

const exportPrefix = "export-"

// Exports gives access to a second, temporary set of snapshots. The next Open removes them.
func (l *Log) Exports() *Snapshots {
	return &Snapshots{fs: exportFS{l.fs}, writtenBytes: new(atomic.Int64)}
}

// exportFS adds exportPrefix to the names in the operations that Snapshots uses.
type exportFS struct{ FS }

func (d exportFS) List() (names []string, err error) {
	all, err := d.FS.List()
	for _, name := range all {
		if rest, found := strings.CutPrefix(name, exportPrefix); found {
			names = append(names, rest)
		}
	}
	return names, err
}

func (d exportFS) Open(name string) (File, error) { return d.FS.Open(exportPrefix + name) }

func (d exportFS) OpenBuffered(name string) (File, error) {
	return d.FS.OpenBuffered(exportPrefix + name)
}

func (d exportFS) Create(name string, bytes int64) (File, error) {
	return d.FS.Create(exportPrefix+name, bytes)
}

func (d exportFS) Rename(old, new string) error {
	return d.FS.Rename(exportPrefix+old, exportPrefix+new)
}

func (d exportFS) Remove(name string) error { return d.FS.Remove(exportPrefix + name) }
