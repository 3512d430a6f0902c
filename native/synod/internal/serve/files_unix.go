//go:build unix

package serve

import "syscall"

// openFileLimit returns this process's limit on open files, capped at maxOpenFiles.
func openFileLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return reservedFileDescriptors
	}
	return int(min(limit.Cur, maxOpenFiles))
}

// takesSpaceFrom reports whether path is a regular file on the same file system as dir.
func takesSpaceFrom(path, dir string) bool {
	var a, b syscall.Stat_t
	return syscall.Stat(path, &a) == nil && syscall.Stat(dir, &b) == nil && a.Dev == b.Dev &&
		a.Mode&syscall.S_IFMT == syscall.S_IFREG
}
