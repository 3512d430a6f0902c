package memfs

import (
	"slices"
	"syscall"
)

// A failedChangeError is the error of a change that a method in this file has made fail.
type failedChangeError struct{ errno syscall.Errno }

func (e failedChangeError) Error() string { return "the simulated disk fails: " + e.errno.Error() }
func (e failedChangeError) Unwrap() error { return e.errno }

// FailChanges lets the given number of changes succeed, and makes the next count changes fail with
// EIO. A count of 0 ends the fault. As on Linux, a failed sync marks the file's pages as clean
// without writing them. They can be read until they are evicted, but no later sync saves them.
func (d *Disk) FailChanges(after, count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changeFault = passingFault{after, count}
}

// FailNextReads is like FailChanges, for reads. No stored byte changes.
func (d *Disk) FailNextReads(after, count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.readFault = passingFault{after, count}
}

// FailReadsAndLookups is like FailNextReads, for every call that is not a change. It takes the
// place of FailCalls.
func (d *Disk) FailReadsAndLookups(after, count int) {
	fault := passingFault{after, count}
	d.FailCalls(func(c Call) bool { return !c.IsChange() && fault.hits() })
}

// A passingFault lets some calls succeed, and then fails some.
type passingFault struct{ after, count int }

func (f *passingFault) hits() bool {
	switch {
	case f.after > 0:
		f.after--
	case f.count > 0:
		f.count--
		return true
	}
	return false
}

// A Call is one call of a method of disk.FS or disk.File.
type Call struct {
	Method string
	File   string // its current name; empty for the directory itself, and for a removed file

	openFile *inode
}

func (f fileHandle) call(method string) Call { return Call{Method: method, openFile: f.inode} }

// IsChange reports whether the call changes the disk.
func (c Call) IsChange() bool {
	switch c.Method {
	case "Create", "Rename", "Remove", "SyncDir", "WriteAt", "Sync":
		return true
	}
	return false
}

// CanReturn reports whether Linux can fail such a call with EIO, ENOSPC, EACCES or EMFILE.
func (c Call) CanReturn(errno syscall.Errno) bool {
	opensFile := slices.Contains([]string{
		"Open", "OpenBuffered", "ReadFile", "Create", "List",
		"SyncDir", "Lock",
	}, c.Method)
	switch errno {
	case syscall.ENOSPC:
		return c.IsChange() || c.Method == "Lock"
	case syscall.EACCES:
		return opensFile || c.Method == "Rename" || c.Method == "Remove" || c.Method == "Free"
	case syscall.EMFILE:
		return opensFile
	}
	return errno == syscall.EIO
}

// FailCalls makes each call for which fails returns true fail with EIO, and nil ends the fault. The
// function must not use the disk. A failed sync behaves as with FailChanges.
func (d *Disk) FailCalls(fails func(Call) bool) { d.FailCallsWith(syscall.EIO, fails) }

// FailCallsWith is like FailCalls, with the given error.
func (d *Disk) FailCallsWith(errno syscall.Errno, fails func(Call) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.callFault = fails
	d.callErrno = errno
}

// failsCall asks the function of FailCalls. The caller holds mu.
func (d *Disk) failsCall(c Call) bool {
	if d.callFault == nil {
		return false
	}
	for name, f := range d.files {
		if f == c.openFile {
			c.File = name
		}
	}
	return d.callFault(Call{Method: c.Method, File: c.File})
}

// callError returns the error of a call that changes nothing, if FailCalls makes it fail. The
// caller holds the disk's mu.
func (fsys *FS) callError(c Call) error {
	if !fsys.disk.failsCall(c) {
		return nil
	}
	fsys.failedReads++
	return fsys.disk.callErrno
}

// Failures returns how many calls of this process the methods in this file have made fail. Every
// call that is not a change counts as a read.
func (fsys *FS) Failures() (reads, changes int) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	return fsys.failedReads, fsys.failedChanges
}

// readError returns the error of a read, if it fails. The caller holds the disk's mu.
func (fsys *FS) readError(f *inode, at int64, n int) error {
	if fsys.disk.readFault.hits() {
		fsys.failedReads++
		return syscall.EIO
	}
	return f.readError(at, n)
}

// abandonUnsyncedWrites leaves the unsynced writes only in the page cache.
func (ino *inode) abandonUnsyncedWrites() {
	stored := ino.deviceContents()
	for _, w := range slices.Backward(ino.unsyncedWrites) {
		copy(stored[min(w.offset, int64(len(stored))):], w.oldData)
		for i := range blocksInRange(w.offset, len(w.oldData)) {
			ino.blocks[i] = fileBlockState{corruptedData: blockContents(stored, i)}
		}
	}
	ino.unsyncedWrites = nil
}
