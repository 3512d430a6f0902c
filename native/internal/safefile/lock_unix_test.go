//go:build unix

package safefile

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestLockOfAKilledProcessIsTakenOver(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "lock")
	testenv.WriteFile(t, path, nil)

	unlock, err := TryLock(path)
	require.NoError(t, err)
	_, err = TryLock(path)
	require.ErrorIs(t, err, ErrLocked)

	unlock()
	unlock, err = TryLock(path)
	require.NoError(t, err)
	unlock()
}

func TestLockHasOneHolderAtATime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	var holders, turns atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for turns.Load() < 100 {
				unlock, err := TryLock(path)
				if err != nil {
					if !assert.ErrorIs(t, err, ErrLocked) {
						return
					}
					continue
				}

				assert.EqualValues(t, 1, holders.Add(1))
				turns.Add(1)
				holders.Add(-1)
				unlock()
			}
		})
	}
	all.Wait()
}

func TestLockFileOfRootBelongsToTheOwnerOfItsDirectory(t *testing.T) {
	if os.Getuid() != 0 {
		testenv.Missing(t, "only root can give a file away")
	}
	const nobody = 65534
	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, nobody, nobody))

	path := filepath.Join(dir, "lock")
	unlock, err := TryLock(path)
	require.NoError(t, err)
	unlock()

	info, err := os.Stat(path)
	require.NoError(t, err)
	require.EqualValues(t, nobody, info.Sys().(*syscall.Stat_t).Uid)
}
