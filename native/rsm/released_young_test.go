package rsm

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedYoungGroup holds the data directory of a node that has only its first snapshot, and
// therefore the file ORIGIN as well as RESULTS.
const releasedYoungGroup = "testdata/%s-young.tar.gz"

func TestYoungGroupOfAnEarlierReleaseKeepsItsCommands(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.6", func(t *testing.T, commit string) {
		c := newCluster(t, 1)
		testenv.Unpack(t, fmt.Sprintf(releasedYoungGroup, commit), c.dir)
		c.start(1)
		require.Equal(t, []string{"first", "second"}, c.read(1))
		require.Equal(t, "3", c.do(1, "third"))
		c.eventually(func() bool { return len(c.groups[1].Status().Troubles) == 0 })
	})
}

func TestPinReleaseWritesYoungGroupFixture(t *testing.T) {
	commit, c := testenv.Pinning(t), newCluster(t, 1)
	c.start(1)
	c.do(1, "first")
	c.do(1, "second")
	c.stop(1)
	for _, name := range []string{"ORIGIN", "RESULTS"} {
		require.FileExists(t, filepath.Join(c.dir, "1", name))
	}
	testenv.Pack(t, fmt.Sprintf(releasedYoungGroup, commit), c.dir)
}
