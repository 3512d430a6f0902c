//go:build unix

package serve

import "syscall"

// openFileLimit returns this process's limit on open files, capped at maxFiles.
func openFileLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return reservedFiles
	}
	return int(min(limit.Cur, maxFiles))
}
