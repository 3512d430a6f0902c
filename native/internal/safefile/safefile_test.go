package safefile

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// Package durability tests the syncs.

func namesIn(t *testing.T, dir string) []string {
	names, err := fs.Glob(os.DirFS(dir), "*")
	require.NoError(t, err)
	return names
}

func TestReplacedFileKeepsItsMode(t *testing.T) {
	path := filepath.Join(t.TempDir(), strings.Repeat("n", 255))
	require.NoError(t, Replace(path, []byte("old"), 0o640))
	require.NoError(t, Replace(path, []byte("new"), 0o644))

	require.Equal(t, "new", string(testenv.ReadFile(t, path)))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.Equal(t, fs.FileMode(0o640), info.Mode())
}

func TestCreateNeverOverwrites(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	require.NoError(t, Create(path, []byte("first"), 0o600))
	require.ErrorIs(t, Create(path, []byte("second"), 0o600), fs.ErrExist)

	require.Equal(t, "first", string(testenv.ReadFile(t, path)))
	require.Equal(t, []string{"key"}, namesIn(t, dir))
}

func TestWriteRemovesOnlyItsOwnLeftovers(t *testing.T) {
	dir := t.TempDir()
	const number = "0123456789abcdef"
	own := temporaryPrefix("list") + number
	kept := []string{temporaryPrefix("other") + number, own + ".saved", "list.new"}
	for _, name := range append(kept, own) {
		testenv.WriteFile(t, filepath.Join(dir, name), nil)
	}

	require.NoError(t, Replace(filepath.Join(dir, "list"), nil, 0o600))
	require.ElementsMatch(t, append(kept, "list"), namesIn(t, dir))
}

func TestSimultaneousReplacementsAllSucceed(t *testing.T) {
	dir := t.TempDir()
	errs := make([]error, 8)
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { errs[i] = Replace(filepath.Join(dir, "list"), []byte("whole"), 0o600) })
	}
	all.Wait()

	require.Equal(t, make([]error, len(errs)), errs)
	require.Equal(t, []string{"list"}, namesIn(t, dir))
}

func TestOutputMayBeALinkOrADevice(t *testing.T) {
	require.NoError(t, WriteOutput(os.DevNull, []byte("report"), 0o600))

	target := filepath.Join(t.TempDir(), "target")
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(target, link))
	require.NoError(t, WriteOutput(link, []byte("report"), 0o600))
	require.Equal(t, "report", string(testenv.ReadFile(t, target)))
}
