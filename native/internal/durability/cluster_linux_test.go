package durability

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/node"
)

// A cluster has three nodes, each on a disk of its own.
type cluster struct {
	t       *testing.T
	servers []*server
	images  []*image
	peers   []string

	mu           sync.Mutex
	acknowledged map[string]int64 // the revision of each key
}

func newCluster(t *testing.T, fileSystem string) *cluster {
	c := &cluster{t: t, acknowledged: map[string]int64{}}
	for i := range 3 {
		m := newImage(t, fileSystem)
		s := newServer(t, filepath.Join(m.dir, "data"))
		c.images = append(c.images, m)
		c.servers = append(c.servers, s)
		c.peers = append(c.peers, fmt.Sprintf("%d=%s", i+1, s.peerAddr))
	}
	return c
}

// startAndCheck starts some nodes, and checks that each has every acknowledged write.
func (c *cluster) startAndCheck(nodes []int) {
	for _, i := range nodes {
		c.servers[i].start("--node", fmt.Sprint(i+1), "--peers", strings.Join(c.peers, ","))
	}
	for _, i := range nodes {
		found := c.servers[i].keys()
		for key, revision := range c.acknowledged {
			require.Equal(c.t, revision, found[key], "node %d has lost %s", i+1, key)
		}
	}
}

// write lets two clients of each node store new keys until stop is called.
func (c *cluster) write(prefix string) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var all sync.WaitGroup
	for writer := range 2 * len(c.servers) {
		client := c.servers[writer/2].Client
		all.Go(func() {
			for i := 0; ctx.Err() == nil && client.Ctx().Err() == nil; i++ {
				key := fmt.Sprintf("%s/%d/%d", prefix, writer, i)
				// The sizes range from a fraction of a block to many blocks.
				r, err := client.Put(ctx, key, strings.Repeat("v", 1<<rand.IntN(18)))
				if err == nil {
					c.mu.Lock()
					c.acknowledged[key] = r.Header.Revision
					c.mu.Unlock()
				}
			}
		})
	}

	stop = func() {
		cancel()
		all.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// awaitWrites waits until count more writes have been acknowledged.
func (c *cluster) awaitWrites(count int) {
	total := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return len(c.acknowledged)
	}
	goal := total() + count
	eventually(c.t, func() error {
		if missing := goal - total(); missing > 0 {
			return fmt.Errorf("%d writes are not acknowledged", missing)
		}
		return nil
	})
}

func TestClusterLosesNoAcknowledgedWriteInPowerCuts(t *testing.T) {
	testenv.Soak(t)
	for _, fileSystem := range fileSystems {
		t.Run(fileSystem, func(t *testing.T) {
			c := newCluster(t, fileSystem)
			c.startAndCheck([]int{0, 1, 2})
			for round, count := range []int{3, 1, 3, 2, 3, 1, 3, 2, 3, 3} {
				victims := rand.Perm(3)[:count]
				stop := c.write(fmt.Sprint(round))
				c.awaitWrites(1 + rand.IntN(150))
				for _, i := range victims {
					c.images[i].cutPower()
				}
				for _, i := range victims {
					c.servers[i].kill()
				}
				if count == 1 { // the others go on, so the victim has to catch up
					c.awaitWrites(150)
				}
				stop()

				for _, i := range victims {
					c.images[i].reboot()
					found, err := node.Examine(c.servers[i].dir, true, nil)
					require.NoError(t, err)
					require.Empty(t, found.Damage)
				}

				// Any two disks must have every write, so the third node starts later.
				first := min(count, 2)
				c.startAndCheck(victims[:first])
				c.startAndCheck(victims[first:])
			}
			t.Logf("%d writes were acknowledged", len(c.acknowledged))
		})
	}
}
