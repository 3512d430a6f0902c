package disk

import (
	"strings"
	"sync/atomic"
)

const exportFilePrefix = "export-"

// Exports gives access to a second, temporary set of snapshots. The next Open removes them.
func (l *Log) Exports() *Snapshots {
	return &Snapshots{fs: exportPrefixFS{l.fs}, writtenBytes: new(atomic.Int64)}
}

// exportPrefixFS adds exportFilePrefix to the names in the operations that Snapshots uses.
type exportPrefixFS struct{ FS }

func (d exportPrefixFS) List() (names []string, err error) {
	all, err := d.FS.List()
	for _, name := range all {
		if rest, found := strings.CutPrefix(name, exportFilePrefix); found {
			names = append(names, rest)
		}
	}
	return names, err
}

func (d exportPrefixFS) Open(name string) (File, error) {
	return d.FS.Open(exportFilePrefix + name)
}

func (d exportPrefixFS) OpenBuffered(name string) (File, error) {
	return d.FS.OpenBuffered(exportFilePrefix + name)
}

func (d exportPrefixFS) Create(name string, bytes int64) (File, error) {
	return d.FS.Create(exportFilePrefix+name, bytes)
}

func (d exportPrefixFS) Rename(old, new string) error {
	return d.FS.Rename(exportFilePrefix+old, exportFilePrefix+new)
}

func (d exportPrefixFS) Remove(name string) error { return d.FS.Remove(exportFilePrefix + name) }
