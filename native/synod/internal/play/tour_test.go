package play

import (
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStepsAndResetNeverTouchADataDir(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(nodeDataDir(dir, 1), 0o700))
	c := newLocalCluster(&playFlags{nodeCount: 3, dataDir: dir}, dir, io.Discard)
	kept := &tour{cluster: c}
	for name := range faults {
		require.ErrorIs(t, kept.start(name), errKeepsData)
	}
	require.Error(t, kept.reset())
	require.DirExists(t, nodeDataDir(dir, 1))
	require.NotContains(t, c.nodeCommandArgs(c.nodes[0]), "--auto-replace")
}

func TestStepsNeedThreeNodes(t *testing.T) {
	pair := &tour{cluster: newLocalCluster(&playFlags{nodeCount: 2}, t.TempDir(), io.Discard)}
	require.ErrorIs(t, pair.start("wipe"), errTooFewNodes)
}

func TestPauseCountsFromTheLastWriteBeforeTheFault(t *testing.T) {
	confirmed := []time.Duration{1, 100, 103, 124, 127}
	require.EqualValues(t, 21, longestPause(confirmed, 105))
	require.EqualValues(t, 21, longestPause(confirmed, 102), "one answer was already on its way")
}
