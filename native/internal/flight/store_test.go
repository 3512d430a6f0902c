package flight

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const testStoreBytes = 32 << 10

func open(t *testing.T, dir string, hasSpace *bool) *Store {
	s := Open(dir, testStoreBytes, func() bool { return *hasSpace }, slog.New(slog.DiscardHandler))
	t.Cleanup(s.Close)
	return s
}

// fillFiles appends full files of inputs, and returns the name of the last.
func fillFiles(t *testing.T, s *Store, files int, notable bool) string {
	var names []string
	for range files {
		s.Write(Part{Track: Inputs, Bytes: make([]byte, s.FileBytes()), Begins: true, Notable: notable})
		names = s.Names()
	}
	return names[len(names)-1]
}

func TestRotationKeepsFilesThatRecordAnElectionOrPrecedeARestart(t *testing.T) {
	dir := t.TempDir()
	beforeKill := fillFiles(t, open(t, dir, new(true)), 20, false)
	s := open(t, dir, new(true))
	election, plain := fillFiles(t, s, 1, true), fillFiles(t, s, 1, false)
	fillFiles(t, s, 40, false)
	names, err := List(dir)
	require.NoError(t, err)
	require.Len(t, names, fullFilesPerStream)
	require.Subset(t, names, []string{beforeKill, election})
	for _, name := range []string{plain, "../" + filepath.Base(dir) + "/" + election} {
		_, err = s.Read(name)
		require.ErrorIs(t, err, fs.ErrNotExist)
	}
	fillFiles(t, s, 40, true)
	require.Len(t, s.Names(), fullFilesPerStream)
	require.NotContains(t, s.Names(), election)
}

func TestRecordingMovesToMemoryWhileTheDiskIsFull(t *testing.T) {
	dir, hasSpace, want := t.TempDir(), true, ""
	s := open(t, dir, &hasSpace)
	for _, hasSpace = range []bool{true, false, false, true, true} {
		s.Write(Part{Bytes: []byte("line\n"), Begins: want == ""})
		want += "line\n"
		b, err := s.Read(s.Names()[0])
		require.NoError(t, err)
		require.Equal(t, want, string(b))
		names, _ := List(dir)
		require.Equal(t, hasSpace, len(names) > 0)
	}
}

func TestFailedWritesAreBufferedAndRetried(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "later")
	s := open(t, dir, new(true))
	name := fillFiles(t, s, 40, false)
	require.Len(t, s.Names(), fullFilesPerStream)
	require.NoError(t, os.Mkdir(dir, 0o700))
	fillFiles(t, s, 1, false)
	require.FileExists(t, filepath.Join(dir, name))
}

func TestTornFileEndsAreTruncated(t *testing.T) {
	const whole = "\x04\x01\x00\x00\x00x"
	var r Recording
	r.Add(Events.fileName(1), []byte("{}\n{\"ev"))
	r.Add(Inputs.fileName(2), []byte(whole+whole[:5]))
	r.Add(Inputs.fileName(3), append([]byte(whole), make([]byte, 64)...))
	r.Add("flight-0000000004.other", []byte("{}\n"))
	require.Equal(t, Recording{Events: []byte("{}\n"), Inputs: []byte(whole + whole)}, r)
}
