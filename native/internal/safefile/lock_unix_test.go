//go:build unix

package safefile

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestLockOfAKilledProcessIsTakenOverAndRemoved(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "lock")
	testenv.WriteFile(t, path, nil)

	unlock, err := TryLock(path)
	require.NoError(t, err)
	_, err = TryLock(path)
	require.ErrorIs(t, err, ErrLocked)

	unlock()
	require.Empty(t, namesIn(t, dir))
}

func TestLockHasOneHolderAlthoughEachRemovesItsFile(t *testing.T) {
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
				assert.FileExists(t, path)
				turns.Add(1)
				holders.Add(-1)
				unlock()
			}
		})
	}
	all.Wait()
}
