package invariant_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestLogTruncatedAsInTheExampleKeepsUndecidedVotes(t *testing.T) {
	c := newTestCluster()
	for truncations := 1; truncations <= 3; truncations++ {
		before := c.nodes[0].replica.Prefix()
		c.run(300)
		require.Greater(t, c.nodes[0].replica.Prefix(), before)
		for _, n := range c.nodes {
			n.drain()
			var entry paxos.Entry
			undecided := n.replica.Prefix() + 1
			vote := n.replica.Accepted(undecided, &entry)
			require.NotZero(t, vote)
			for range truncations {
				n.truncate()
			}
			require.Less(t, len(n.log), 10)
			n.start()
			require.Equal(t, vote, n.replica.Accepted(undecided, &entry))
		}
		require.Empty(t, c.checker.Violation())
	}
}

func TestExampleInstallsOnlyASnapshotThatIsAhead(t *testing.T) {
	c := newTestCluster()
	c.run(300)
	source := c.nodes[0]
	source.truncate()
	delayed := source.snapshot
	c.run(100)
	source.truncate()

	n := &node{testCluster: c, config: source.config}
	n.config.Node = 3
	n.config.Disk = paxos.DiskID{3}
	n.start()
	n.drain()
	for _, offered := range [][]byte{source.snapshot, source.snapshot, delayed} {
		n.offered = offered
		n.install()
		require.Equal(t, source.snapshot, n.snapshot)
		require.Equal(t, n.decode(source.snapshot).Chosen, n.replica.Prefix())
		n.start()
		require.Equal(t, n.decode(source.snapshot).Chosen, n.replica.Prefix())
	}
	require.Empty(t, c.checker.Violation())
}
