//go:build unix

package node

import (
	"io/fs"
	"syscall"
)

// occupiedBytes is what a file takes on the disk.
func occupiedBytes(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * 512 // whatever the blocks of the file system are
	}
	return 0
}
