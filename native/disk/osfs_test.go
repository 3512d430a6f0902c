package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConcurrentNodesCanCreateTheSameParentDirectory(t *testing.T) {
	for range 20 {
		shared := filepath.Join(t.TempDir(), "a", "b", "c")
		var nodes sync.WaitGroup
		failed := make([]error, 8)
		for i := range failed {
			nodes.Go(func() { failed[i] = makeDir(filepath.Join(shared, strconv.Itoa(i))) })
		}
		nodes.Wait()
		require.NoError(t, errors.Join(failed...))
		made, err := os.ReadDir(shared)
		require.NoError(t, err)
		require.Len(t, made, len(failed))
	}
}
