package memfs

import (
	"fmt"
	"slices"
	"syscall"
)

var errFailedChange = fmt.Errorf("the simulated disk fails: %w", syscall.EIO)

// FailChanges lets the given number of changes succeed, and makes the next count changes fail with
// EIO. A count of 0 ends the fault. As on Linux, a failed sync marks the file's pages as clean
// without writing them. They can be read until they are evicted, but no later sync saves them.
func (d *Disk) FailChanges(after, count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changesBeforeFault, d.failingChanges = after, count
}

func (d *Disk) nextChangeFails() bool {
	switch {
	case d.changesBeforeFault > 0:
		d.changesBeforeFault--
	case d.failingChanges > 0:
		d.failingChanges--
		return true
	}
	return false
}

// abandonUnsyncedWrites leaves the unsynced writes only in the page cache.
func (f *inode) abandonUnsyncedWrites() {
	stored := f.deviceContents()
	for _, w := range slices.Backward(f.unsyncedWrites) {
		copy(stored[min(w.offset, int64(len(stored))):], w.oldData)
		for i := range blocksInRange(w.offset, len(w.oldData)) {
			f.blocks[i] = fileBlockState{corruptedData: blockContents(stored, i)}
		}
	}
	f.unsyncedWrites = nil
}
