//go:build unix

package disk

import (
	"bytes"
	"crypto/rand"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBufferedAndDirectIOProduceIdenticalFiles(t *testing.T) {
	data := make([]byte, 2*snapshotBytesPerWrite+5)
	rand.Read(data)
	for _, buffered := range []bool{false, true} {
		dir, _, err := openDir(t.TempDir(), buffered)
		require.NoError(t, err)
		for _, size := range []int{len(data), snapshotBytesPerWrite, 1} {
			a, err := newFileAppender(dir, "file")
			require.NoError(t, err)
			for piece := range slices.Chunk(data[:size], 70_001) {
				require.NoError(t, a.append(piece))
			}
			require.NoError(t, a.Sync())
			require.NoError(t, a.Close())
			got, err := dir.ReadFile("file")
			require.NoError(t, err)
			require.True(t, bytes.Equal(data[:size], got), size)
		}
	}
}

// failFirstSyncFile is a file whose first sync fails.
type failFirstSyncFile struct {
	File
	syncs int
}

func (f *failFirstSyncFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

func (f *failFirstSyncFile) Sync() error {
	f.syncs++
	if f.syncs == 1 {
		return syscall.EIO
	}
	return nil
}

func TestSyncErrorDuringAWriteAlsoFailsTheNextSync(t *testing.T) {
	f := periodicSyncFile{File: &failFirstSyncFile{}}
	_, err := f.WriteAt(make([]byte, snapshotBytesPerSync), 0)
	require.ErrorIs(t, err, syscall.EIO)
	require.ErrorIs(t, f.Sync(), syscall.EIO)
}
