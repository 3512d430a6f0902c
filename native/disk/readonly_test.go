package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// dirContents returns the contents of all files in a directory, by name.
func dirContents(t *testing.T, dir string) map[string]string {
	out := map[string]string{}
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		require.NoError(t, err)
		out[f.Name()] = string(b)
	}
	return out
}

func TestReadOnlyLogDoesNotModifyItsDirectory(t *testing.T) {
	dir := t.TempDir()
	_, err := ReadOnly(dir)
	require.ErrorIs(t, err, fs.ErrNotExist)
	opt := Options{SegmentBytes: minSegmentBytes, Header: func(b []byte) []byte { return b }}
	l, err := Open(dir, opt)
	require.NoError(t, err)
	require.NoError(t, l.Replay(nil, func(uint64, []byte) error { return nil }))
	for range 2 {
		_, err = l.Append([]byte("record"))
		require.NoError(t, err)
	}
	_, err = l.Sync()
	require.NoError(t, err)
	readOnly := opt
	readOnly.FS, err = ReadOnly(dir)
	require.NoError(t, err)
	_, err = Open(dir, readOnly)
	require.ErrorAs(t, err, new(*LockedError), "a node runs there")
	require.NoError(t, l.Close())

	// Tear the last record, which a starting node would repair.
	name := filepath.Join(dir, segmentName(1))
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	b[blockBytes+2*(frameHeaderBytes+6)-1]++
	require.NoError(t, os.WriteFile(name, b, 0o400))
	before := dirContents(t, dir)
	r, err := Open(dir, readOnly)
	require.NoError(t, err)
	records := 0
	require.NoError(t, r.Replay(nil, func(uint64, []byte) error { records++; return nil }))
	require.Equal(t, 1, records)
	require.Equal(t, name, filepath.Join(dir, r.Status().Cut.File))
	require.NoError(t, r.Close())
	require.Equal(t, before, dirContents(t, dir))
}
