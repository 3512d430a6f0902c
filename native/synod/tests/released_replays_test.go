package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// replayOld replays a file of an earlier version. It returns the hash of the replica's output, the
// number of events and, if the file has the node's decisions, how many of those differ.
func replayOld(t *testing.T, file string) (summary string) {
	t.Helper()
	out := outputOf(t, "", "replay", file)
	require.NotContains(t, out, "wrongly")
	summary, _, _ = strings.Cut(out, "This file was recorded by another version")
	return strings.Join(strings.Fields(summary), " ")
}

// replayAll replays every recording of a release, and returns the summaries by name.
func replayAll(t *testing.T, commit string) map[string]string {
	summaries := map[string]string{}
	for _, name := range []string{"recording", "incident.inputs"} {
		summaries[name] = replayOld(t, releasedFile(commit, name))
	}

	c := releasedCluster(t, commit)
	r, lines := runTrace(t, 0, c.dataDir(1), c.dataDir(2), c.dataDir(3))
	require.Zero(t, r.Skipped)
	require.Contains(t, lines, `"kind":"lead"`)
	require.Len(t, r.Nodes, clusterSize)
	for _, n := range r.Nodes {
		summaries[fmt.Sprint("flight files of node ", n.Node)] = replayOld(t, n.Inputs)
	}

	// The oldest releases could not continue after damage.
	if _, err := os.Stat(releasedFile(commit, "damaged.tar.gz")); err == nil {
		damaged := releasedDamagedCluster(t, commit)
		summaries["damaged node"] = replayOld(t, filepath.Join(damaged.dir, "recording"))
	}
	return summaries
}

func TestRecordingsOfEarlierReleasesKeepTheirHashes(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.2", func(t *testing.T, commit string) {
		testenv.Slow(t)
		want := testenv.ReadJSON[map[string]string](t, releasedFile(commit, "replays.json"))
		require.Equal(t, want, replayAll(t, commit))
	})
	require.Equal(t, "f6c104d0cf595b8b 684 events, 428 drains "+
		"428 decisions, 151 NOT as recorded, the first at event 110",
		replayOld(t, "testdata/version3.inputs"))
}
