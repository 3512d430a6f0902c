package rsm

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedGroup holds the data directories of a released group of three nodes, which executed
// releasedCommands. Each node has a snapshot, and node 3 lacks the last command.
const releasedGroup = "testdata/%s-nodes.tar.gz"

func releasedCommands() (commands []string) {
	for i := range 100 {
		commands = append(commands, fmt.Sprint("command-", i))
	}
	return commands
}

func TestDataDirectoriesOfEarlierReleasesKeepTheirCommands(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.3", func(t *testing.T, commit string) {
		c := newCluster(t, 3)
		testenv.Unpack(t, fmt.Sprintf(releasedGroup, commit), c.dir)
		c.start(1, 2, 3)
		for node := 1; node <= 3; node++ {
			require.Equal(t, releasedCommands(), c.read(node))
		}
		require.Equal(t, "101", c.do(3, "new"))
	})
}

func TestPinReleaseWritesDataDirectoryFixtures(t *testing.T) {
	commit, c, commands := testenv.Pinning(t), newCluster(t, 3), releasedCommands()
	c.start(1, 2, 3)
	for _, command := range commands[:len(commands)-1] {
		c.do(3, command)
	}
	c.stop(3)
	c.leader()
	c.do(1, commands[len(commands)-1])
	c.stop(1)
	c.stop(2)
	for _, node := range []string{"1", "2", "3"} {
		snapshots, _ := filepath.Glob(filepath.Join(c.dir, node, "snap-*"))
		require.NotEmpty(t, snapshots)
	}
	testenv.Pack(t, fmt.Sprintf(releasedGroup, commit), c.dir)
}
