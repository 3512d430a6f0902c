package node

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// forbiddenFS refuses to read small files once forbidden is set.
type forbiddenFS struct {
	*memfs.FS
	forbidden atomic.Bool
}

func (f *forbiddenFS) ReadFile(name string) ([]byte, error) {
	if f.forbidden.Load() {
		return nil, syscall.EACCES
	}
	return f.FS.ReadFile(name)
}

func TestReadErrorThatIsNotDamageIsLoggedWithAdvice(t *testing.T) {
	t.Parallel()
	files := &forbiddenFS{FS: memfs.New(64 << 20).Mount()}
	c := newCluster(t, 1, func(c *Config) {
		base.SetOverride(c, func(c *base.Config) {
			c.Files, c.ScrubPause = files, 10*time.Millisecond
		})
	})
	c.start(1)
	c.leader()
	files.forbidden.Store(true)
	c.awaitLog(1, "the data directory cannot be read")
	c.awaitLog(1, "belong to the user that runs Synod")
	do(t, c.nodes[1], put("key", "value"))
	require.NotContains(t, c.logs[1].String(), "damaged")
}
