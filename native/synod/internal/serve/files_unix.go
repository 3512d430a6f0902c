//go:build unix

package serve

import "syscall"

// openFiles is how many files this process may have open, as far as that matters here.
func openFiles() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return ownFiles
	}
	return int(min(limit.Cur, maxFiles))
}
