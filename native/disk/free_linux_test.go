package disk

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestBlocksAreCountedInFragments(t *testing.T) {
	sharedFolder := syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 100, Bfree: 50, Bavail: 40}
	free, err := availableBytes(&sharedFolder)
	require.NoError(t, err)
	require.EqualValues(t, 40*4096, free)
	require.EqualValues(t, 100*4096, totalBytes(&sharedFolder))
}

func TestOnlyExt4HasAReserveForRoot(t *testing.T) {
	s := syscall.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Frsize: 4096, Blocks: 1 << 20}
	for _, c := range []struct{ free, available, reserved uint64 }{
		{60_000, 5_904, 50_000},
		{10_000, 0, 5_904},
		{4_000, 0, 0},
	} {
		s.Bfree = c.free
		s.Bavail = c.available
		require.EqualValues(t, c.reserved*4096, rootReserveBytes(&s), "%+v", c)
	}

	s.Type = unix.XFS_SUPER_MAGIC
	s.Bfree = 60_000
	require.Zero(t, rootReserveBytes(&s))
}

func TestRootOfAUserNamespaceIsNotRootOfTheMachine(t *testing.T) {
	require.True(t, mapsRootToItself(""))
	require.True(t, mapsRootToItself("         0          0 4294967295\n"))
	require.False(t, mapsRootToItself("         1     100000      65536\n   0   1000   1\n"))
}
