package disk

import (
	"os"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// countedBlockBytes returns the unit of the block counts. On Linux, f_bsize is only the preferred
// size of a transfer, which is 256 times larger on some shared folders of virtual machines.
func countedBlockBytes(s *syscall.Statfs_t) int64 { return int64(s.Frsize) }

// rootReserve implements [Log.RootReserve].
func (f *osFS) rootReserve() int64 {
	var s syscall.Statfs_t
	if !isRootOfMachine() || statfs(f.dir, &s) != nil {
		return 0
	}
	return rootReserveBytes(&s)
}

// rootReserveBytes returns the size of the free blocks that are available only to root.
func rootReserveBytes(s *syscall.Statfs_t) int64 {
	// On other file systems, not even root gets the free blocks beyond the available ones.
	if s.Type != unix.EXT4_SUPER_MAGIC {
		return 0
	}

	// ext4 keeps 2% of the blocks, but at most 4,096, for its own metadata.
	denied := s.Bavail + min(s.Blocks/50, 4096)
	if s.Bfree <= denied {
		return 0
	}
	return int64(s.Bfree-denied) * countedBlockBytes(s)
}

var isRootOfMachine = sync.OnceValue(func() bool {
	users, _ := os.ReadFile("/proc/self/uid_map") // a kernel without user namespaces lacks it
	return os.Geteuid() == 0 && mapsRootToItself(string(users))
})

// mapsRootToItself reports whether user 0 is also root outside the user namespace that has the
// given uid_map. In a rootless container, it is not.
func mapsRootToItself(users string) bool {
	for line := range strings.Lines(users) {
		if ids := strings.Fields(line); len(ids) == 3 && ids[0] == "0" {
			return ids[1] == "0"
		}
	}
	return true
}
