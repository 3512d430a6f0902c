package tests

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// zeroLogFrom zeroes a stopped node's log from the given text to the end of the file.
func (c *processCluster) zeroLogFrom(number int, text string) {
	names, err := filepath.Glob(filepath.Join(c.dataDir(number), "log-*"))
	require.NoError(c.t, err)
	name := names[len(names)-1]
	log, err := os.ReadFile(name)
	require.NoError(c.t, err)
	clear(log[bytes.Index(log, []byte(text)):])
	require.NoError(c.t, os.WriteFile(name, log, 0o600))
}

// TestDiskDamageLosesNoWritesInAMixedVersionCluster lets the only node of this version lose the
// newest writes, while the only other node that has them is down.
func TestDiskDamageLosesNoWritesInAMixedVersionCluster(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newProcessCluster(t, "--election", "400ms")
	c.programs = [clusterSize]string{old, "", old}
	c.startAll()
	put(t, c.client(), "first", "v")

	// Both releases write to the directory.
	for i, program := range []string{old, ""} {
		require.NoError(t, c.stop(2))
		c.programs[1] = program
		c.start(2)
		put(t, c.client(2), fmt.Sprint("key", i), "v")
	}
	require.NoError(t, c.stop(3))
	put(t, c.client(2), "key2", "the last write")
	require.NoError(t, c.stop(2))
	c.kill(1)
	c.zeroLogFrom(2, "the last write")

	count := func(ctx context.Context) error {
		r, err := c.client(3).Get(ctx, "key", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil {
			require.EqualValues(t, 3, r.Count)
		}
		return err
	}
	c.start(2)
	c.start(3)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	require.Error(t, count(ctx), "neither running node has the last write")

	require.NoError(t, c.stop(2))
	c.start(2)
	c.start(1)
	retry(t, count)
	c.eventually("the repair", func() bool {
		return strings.Contains(c.nodes[1].log.String(), "the damaged file has been replaced")
	})
	require.FileExists(t, filepath.Join(c.dataDir(2), "damaged-log-00000001"))

	// The repaired directory can be downgraded again.
	require.NoError(t, c.stop(2))
	require.NoError(t, c.stop(1))
	c.programs[1] = old
	c.start(2)
	retry(t, count)
}

func TestLostVotesAreResolvedBesideNodesOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newProcessCluster(t, "--election", "3s") // the leader must outlast its peers for a moment
	c.programs = [clusterSize]string{old, old, ""}
	c.startAll()
	client := c.client(3)
	put(t, client, "first", "v")
	c.member(3, "lead", "3")
	put(t, client, "second", "v")
	c.kill(1)
	c.kill(2)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err := client.Put(ctx, "unchosen", "only node 3 has voted for this")
	require.Error(t, err)
	require.NoError(t, c.stop(3))
	c.zeroLogFrom(3, "only node 3 has voted for this")

	c.extraArgs = []string{"--election", "400ms"}
	c.start(3)
	require.True(t, c.hasUnrepairedDamage(3))
	c.start(1)
	c.start(2)
	c.eventually("the repair", func() bool { return !c.hasUnrepairedDamage(3) })
	c.kill(1)
	put(t, c.client(3), "third", "v")
}
