package node

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

// A quota can refuse a snapshot although the file system reports free space. Each attempt then takes
// the space that the log needs.
func TestSnapshotIsRetriedEverMoreRarelyUnderAHiddenQuota(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var isLifted atomic.Bool
		var attempts atomic.Int64
		d := memfs.New(64 << 20)
		files := hookedFS{d.Mount(), func(name string, _ []byte, _ int64) error {
			if name != "snapshot.new" || isLifted.Load() {
				return nil
			}
			attempts.Add(1)
			return syscall.EDQUOT
		}}

		c := Config{
			Dir:     "unused",
			Cluster: "test",
			Node:    1,
			Peers:   map[paxos.NodeID]string{1: "127.0.0.1:2380"},
			Limits:  testLimits(),
			Logger:  slog.New(slog.DiscardHandler),
		}
		frequentSnapshots(&c)
		base.SetOverride(&c, func(c *base.Config) { c.Files = files })
		n, err := Open(c)
		require.NoError(t, err)
		defer func() { require.NoError(t, n.Close()) }()

		for i := range 25 {
			do(t, n, put(fmt.Sprint(i), strings.Repeat("x", 1000)))
		}
		time.Sleep(5 * time.Second)
		require.GreaterOrEqual(t, attempts.Load(), int64(2), "the first retry comes soon")

		time.Sleep(time.Minute)
		attempts.Store(0)
		time.Sleep(time.Minute)
		require.LessOrEqual(t, attempts.Load(), int64(2))

		isLifted.Store(true)
		time.Sleep(35 * time.Second)
		require.NotEmpty(t, filesOf(d, "snap-"))
	})
}
