package disk

import (
	"os"
	"syscall"
	"time"
)

const (
	// shrinkBytes is how much of a removed file is given back at a time.
	shrinkBytes = 4 << 20
	// ampleBytes is how much must be free, besides what is being given back, for that to take its
	// time.
	ampleBytes = 1 << 30
)

// remove takes the name of a file away at once, and frees the blocks of a large one in the
// background. To free 100 MiB in one go holds up the caller and all syncs of the log for some 50 ms
// where the file system tells the device of each block.
func (f *osFS) remove(path string) error {
	info, err := os.Lstat(path)
	if err != nil || info.Size() <= shrinkBytes {
		return os.Remove(path)
	}
	size := info.Size()
	if free, err := f.Free(); err != nil || free < ampleBytes+4*(size+f.owed.Load()) {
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
	f.owed.Add(size)
	go func() {
		defer f.owed.Add(-size)
		f.shrinking.Lock()
		defer f.shrinking.Unlock()
		shrink(file, size)
	}()
	return nil
}

// shrink frees the blocks of a file that has lost its name, and closes it. Whatever fails here,
// closing frees the rest.
func shrink(file *os.File, size int64) {
	defer file.Close()
	if !unshared(file) {
		return
	}
	for size -= shrinkBytes; size > 0; size -= shrinkBytes {
		began := time.Now()
		// Without the sync a journal would gather the steps, and the log's next sync pay for all.
		if file.Truncate(size) != nil || syncData(file) != nil {
			return
		}
		time.Sleep(time.Since(began)) // the log has the disk for half of the time
	}
}

// unshared reports whether nobody else can read a file: a backup may have a hard link to it, or be
// copying it. The kernel grants a write lease only on a file that nobody else has open.
func unshared(file *os.File) bool {
	lease := func(kind uintptr) bool {
		_, _, errno := syscall.Syscall(syscall.SYS_FCNTL, file.Fd(), syscall.F_SETLEASE, kind)
		return errno == 0
	}
	var stat syscall.Stat_t
	return syscall.Fstat(int(file.Fd()), &stat) == nil && stat.Nlink == 0 &&
		lease(syscall.F_WRLCK) && lease(syscall.F_UNLCK)
}
