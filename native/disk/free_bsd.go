//go:build darwin || freebsd

package disk

import "syscall"

// countedBlockBytes returns the unit of the block counts.
func countedBlockBytes(s *syscall.Statfs_t) int64 { return int64(s.Bsize) }
