package logsink

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestStuckDestinationDelaysNobodyAndEveryLineIsWrittenOrCounted(t *testing.T) {
	for _, batched := range []bool{false, true} {
		virtualtime.Test(t, func(t *testing.T) {
			r, w := io.Pipe()
			var reported uint64
			q := &Queue{Out: w, Batched: batched, OnLoss: func(n uint64, _ error) { reported = n }}
			line, began := []byte(strings.Repeat("x", 99_999)+"\n"), time.Now()
			for range 200 {
				_, _ = q.Write(line)
			}
			require.LessOrEqual(t, time.Since(began), batchDelay)
			q.Flush() // it gives up
			go func() { q.Flush(); _ = w.Close() }()
			written, _ := io.Copy(io.Discard, r)
			require.NotZero(t, reported)
			require.EqualValues(t, 200*len(line), written+int64(reported)*int64(len(line)))

			_, _ = q.Write(line) // the destination now fails
			q.Flush()
			require.Equal(t, reported+1, q.Lost())
		})
	}
}

func TestFileFollowsEveryKindOfRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	testenv.WriteFile(t, path, []byte("torn"))
	f, err := OpenFile(path)
	require.NoError(t, err)
	defer f.close()
	require.Equal(t, "torn", string(testenv.ReadFile(t, path)), "opening must need no free space")
	expect := func(rotation error, want string) {
		require.NoError(t, rotation)
		_, err := f.Write([]byte("line\n"))
		require.NoError(t, err)
		require.Equal(t, want, string(testenv.ReadFile(t, path)))
	}
	expect(nil, "torn\nline\n")
	expect(os.Truncate(path, 0), "line\n")
	expect(os.Remove(path), "line\n")
	expect(os.Rename(path, path+".1"), "line\n")
	expect(os.Rename(path+".1", path), "line\nline\n")
	require.NoError(t, os.RemoveAll(filepath.Dir(path)))
	_, err = f.Write([]byte("lost\n"))
	require.Error(t, err)
	expect(os.Mkdir(filepath.Dir(path), 0o700), "line\n")
}
