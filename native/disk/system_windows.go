package disk

import (
	"os"

	"golang.org/x/sys/windows"
)

const (
	errLockHeld  = windows.ERROR_LOCK_VIOLATION
	errDiskFull  = windows.ERROR_DISK_FULL
	errFileInUse = windows.ERROR_SHARING_VIOLATION
)

// openFile opens a file so that it can be renamed while open, which a new segment needs and
// os.OpenFile does not allow. The supported flags are O_RDWR, and O_CREATE together with O_TRUNC.
func openFile(path string, flags int) (*os.File, error) {
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	var access uint32 = windows.GENERIC_READ
	var how uint32 = windows.OPEN_EXISTING
	if flags&os.O_RDWR != 0 {
		access |= windows.GENERIC_WRITE
	}
	if flags&os.O_CREATE != 0 {
		how = windows.CREATE_ALWAYS
	}

	var h windows.Handle
	name, err := windows.UTF16PtrFromString(path)
	if err == nil {
		h, err = windows.CreateFile(name, access, share, nil, how, windows.FILE_ATTRIBUTE_NORMAL, 0)
	}
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(h), path), nil
}

// renameFile renames a file and asks Windows to make the new name durable before returning, because
// syncPath cannot do that.
func renameFile(old, new string) error {
	var to *uint16
	from, err := windows.UTF16PtrFromString(old)
	if err == nil {
		to, err = windows.UTF16PtrFromString(new)
	}
	if err == nil {
		err = windows.MoveFileEx(from, to,
			windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: old, New: new, Err: err}
	}
	return nil
}

// lockFile locks a file until it is closed. It returns errLockHeld if the file is already locked.
// Other processes cannot read locked bytes, so it locks one byte far past the stored process ID.
func lockFile(f *os.File, exclusive bool) error {
	var how uint32 = windows.LOCKFILE_FAIL_IMMEDIATELY
	if exclusive {
		how |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	return windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0,
		&windows.Overlapped{Offset: 1 << 30})
}

// unlockFile does nothing, because no child process shares the lock, and closing releases it.
func unlockFile(*os.File) {}

// isUnlinked returns false, because Windows does not remove a file that os.OpenFile has opened.
func isUnlinked(*os.File) bool { return false }

// syncPath does nothing, because os.File.Sync fails for a directory on Windows.
func syncPath(string) error { return nil }
