package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

func TestSnapshotFetchBacksOffWhenStoringFails(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, frequentSnapshots)
	c.startAll()
	leader := c.leader()
	away := leader%3 + 1
	c.stop(away)
	last := uint64(c.nodes[leader].Status().Applied)
	c.fill(leader, 0, 400)
	c.writeUntilLogsRelease(leader, last+50)
	// A non-empty directory with the file's name makes writing the file fail.
	obstacle := filepath.Join(c.dir(away), "snapshot.part")
	require.NoError(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o700))
	begin := time.Now()
	c.start(away)
	tries := func() int {
		return strings.Count(c.logs[away].String(), "cannot store a peer's snapshot")
	}
	c.eventually("a third try", func() bool { return tries() >= 3 })
	require.GreaterOrEqual(t, time.Since(begin), 3*snapshot.RetryPause)
	require.NoError(t, os.RemoveAll(obstacle))
	c.awaitSameState()
}
