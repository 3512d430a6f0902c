package disk

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRemovedFileStaysIntactWhileStillReferenced(t *testing.T) {
	const size = 3 * truncateStepBytes
	f := &osFS{dir: t.TempDir()}
	path := func(name string) string { return filepath.Join(f.dir, name) }
	names := []string{"alone", "linked", "read"}
	for _, name := range names {
		require.NoError(t, os.WriteFile(path(name), nil, 0o600))
		require.NoError(t, os.Truncate(path(name), size))
	}
	require.NoError(t, os.Link(path("linked"), path("backup")))
	reader, err := os.Open(path("read"))
	require.NoError(t, err)
	defer reader.Close()
	for _, name := range names {
		require.NoError(t, f.Remove(name))
		require.NoFileExists(t, path(name))
	}
	require.Eventually(t, func() bool { return f.bytesBeingFreed.Load() == 0 }, time.Minute,
		time.Millisecond)
	info, err := reader.Stat()
	require.NoError(t, err)
	require.EqualValues(t, size, info.Size())
	info, err = os.Stat(path("backup"))
	require.NoError(t, err)
	require.EqualValues(t, size, info.Size())
}
