package tests

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

// buildTimeout is the timeout for a build, which must allow for an empty build cache.
const buildTimeout = 5 * time.Minute

// tools are programs that several tests need; each is built once.
var tools toolCache

type toolCache struct {
	mu  sync.Mutex
	dir string
}

// build returns the path of the named program, and calls make to build it on first use.
func (b *toolCache) build(t *testing.T, name string, make func(context.Context, string)) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dir == "" {
		dir, err := os.MkdirTemp("", "synod-tools-")
		require.NoError(t, err)
		b.dir = dir
	}
	program := filepath.Join(b.dir, name)
	if _, err := os.Stat(program); err != nil {
		ctx, cancel := context.WithTimeout(t.Context(), buildTimeout)
		defer cancel()
		make(ctx, program)
	}
	return program
}

// remove deletes the built programs.
func (b *toolCache) remove() {
	if b.dir != "" {
		_ = os.RemoveAll(b.dir) // the system eventually cleans up its temporary directory
	}
}
