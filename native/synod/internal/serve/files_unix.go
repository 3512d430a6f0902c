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
