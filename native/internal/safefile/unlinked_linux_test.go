package safefile

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// /dev/stdout is such a path if the caller collects the output in a temporary file.
func TestUnlinkedOutputIsWrittenButNotSynced(t *testing.T) {
	f, err := os.CreateTemp(t.TempDir(), "")
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, os.Remove(f.Name()))
	path := fmt.Sprint("/proc/self/fd/", f.Fd())

	require.NoError(t, WriteOutput(path, []byte("report"), 0o600))
	text, err := io.ReadAll(f)
	require.NoError(t, err)
	require.Equal(t, "report", string(text))

	// A sync leaves no trace, but inotify reports that the file is opened for it.
	events, err := syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC)
	require.NoError(t, err)
	defer syscall.Close(events)
	_, err = syscall.InotifyAddWatch(events, path, syscall.IN_OPEN)
	require.NoError(t, err)

	require.NoError(t, Sync(path))
	_, err = syscall.Read(events, make([]byte, 256))
	require.ErrorIs(t, err, syscall.EAGAIN, "the file was opened")
}
