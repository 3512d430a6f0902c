//go:build unix

package certs

import (
	"os"
	"syscall"
)

// CopyOwner gives a file the owner of another one, if this process is allowed to.
func CopyOwner(from, to string) {
	info, err := os.Stat(from)
	if err != nil {
		return
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		_ = os.Lchown(to, int(stat.Uid), int(stat.Gid)) // only root may, and only root needs to
	}
}
