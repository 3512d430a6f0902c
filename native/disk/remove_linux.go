package disk

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// truncateStepBytes is how much of a removed file is freed in one step.
	truncateStepBytes = 4 << 20
	// gradualDeleteMinFreeBytes decides whether the blocks of removed files are freed gradually or
	// at once. They are freed gradually only if the free space is at least
	// gradualDeleteMinFreeBytes plus four times the size of those files.
	gradualDeleteMinFreeBytes = 1 << 30
)

// remove unlinks a file at once, but frees the blocks of a large file in the background. On a file
// system that sends a discard to the device for each block, freeing 100 MiB in one step blocks the
// caller and all syncs of the log for about 50 ms.
func (f *osFS) remove(path string) error {
	info, err := os.Lstat(path)
	if err != nil || info.Size() <= truncateStepBytes {
		return os.Remove(path)
	}

	size := info.Size()
	free, err := f.Free()
	if err != nil || free < gradualDeleteMinFreeBytes+4*(size+f.bytesBeingFreed.Load()) {
		return os.Remove(path)
	}

	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return os.Remove(path)
	}
	if err := os.Remove(path); err != nil {
		file.Close()
		return err
	}

	f.bytesBeingFreed.Add(size)
	go func() {
		defer f.bytesBeingFreed.Add(-size)
		f.gradualDeleteMu.Lock()
		defer f.gradualDeleteMu.Unlock()
		truncateGradually(file, size, f.dir)
	}()
	return nil
}

// truncateGradually gradually frees the blocks of an unlinked file, and closes it. If a step fails,
// closing the file frees the rest.
func truncateGradually(file *os.File, size int64, dir string) {
	defer file.Close()
	if !fileHasNoOtherUsers(file) {
		return
	}

	for size -= truncateStepBytes; size > 0; size -= truncateStepBytes {
		began := time.Now()
		// Commit each step. Otherwise the file system's journal would collect the steps, and the
		// log's next sync would wait for all of them.
		if file.Truncate(size) != nil || commitJournal(dir) != nil {
			return
		}
		time.Sleep(time.Since(began)) // leave the disk to the log half of the time
	}
}

// commitJournal makes the file system of a directory commit its journal. Syncing the unlinked file
// would do that too, but a power cut could then leave ext4 with fast_commit unmountable.
func commitJournal(dir string) error {
	// XFS, and ext4 on older kernels, skip the commit unless the directory itself has changed.
	touch := func() error { return unix.UtimesNano(dir, nil) }
	if err := retryInterrupted(touch); err != nil {
		return err
	}
	return syncPath(dir)
}

// fileHasNoOtherUsers reports whether no other process can read the file. A backup may have a hard
// link to it or be copying it. The kernel grants a write lease only if no other process has the
// file open.
func fileHasNoOtherUsers(file *os.File) bool {
	lease := func(kind int) bool {
		err := retryInterrupted(func() error {
			_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, kind)
			return err
		})
		return err == nil
	}
	return isUnlinked(file) && lease(unix.F_WRLCK) && lease(unix.F_UNLCK)
}
