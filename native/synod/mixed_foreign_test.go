package main

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// snapshotOf makes a node write a snapshot, and returns the path of that file.
func (c *processCluster) snapshotOf(number int) string {
	retry(c.t, func(ctx context.Context) error {
		_, err := c.client(number).Defragment(ctx, c.addrs[number-1].client)
		return err
	})
	names, err := filepath.Glob(filepath.Join(c.dataDir(number), "snap-*"))
	require.NoError(c.t, err)
	return names[len(names)-1]
}

// Release 0.4 loads any snapshot, and then offers it to its peers.
func TestForeignSnapshotOfAnEarlierReleaseDoesNotSpread(t *testing.T) {
	t.Parallel()
	old := buildReleased(t, "0.4")
	for _, writer := range []string{old, ""} { // only the second file names its cluster
		other := newProcessCluster(t)
		other.programs[0] = writer
		other.start(1, "--peers", "1="+other.addrs[0].peer)
		client := other.client(1)
		for range 100 {
			put(t, client, "foreign", "v")
		}
		stray := other.snapshotOf(1)
		c := newProcessCluster(t, "--election", "400ms")
		c.programs[2] = old
		c.startAll()
		put(t, c.client(3), "own", "v")
		require.NoError(t, c.stop(3))
		testenv.WriteFile(t, filepath.Join(c.dataDir(3), filepath.Base(stray)),
			testenv.ReadFile(t, stray))
		c.start(3)
		c.eventually("a refusal", func() bool {
			return strings.Contains(c.nodes[0].log.String()+c.nodes[1].log.String(),
				"another cluster")
		})
		for number := 1; number <= 2; number++ {
			client := c.client(number)
			put(t, client, "later", "v")
			got, err := client.Get(t.Context(), "own")
			require.NoError(t, err)
			require.Len(t, got.Kvs, 1)
		}
	}
}
