package node

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
)

// The whole-node simulation tests the rules for replacing a disk. These tests cover the parts that
// it only models: real connections, and two processes that use one node number at the same time.

const autoReplaceMessage = "replacing a lost disk automatically"

// Every election and every late report restarts the probation, so a busy machine needs a long
// election timeout. That makes these tests slow.
const (
	calmElection = 3 * time.Second
	probation    = 10 * calmElection
)

func newAutoReplacingCluster(t *testing.T) *cluster {
	testenv.Soak(t)
	c := newCluster(t, 3, func(c *Config) { c.AutoReplace, c.Election = time.Second, calmElection })
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	return c
}

// takeOutDisk stops node 3, and moves its data directory to the path that it returns.
func (c *cluster) takeOutDisk() string {
	c.stop(3)
	old := filepath.Join(c.t.TempDir(), "old")
	require.NoError(c.t, os.Rename(c.dir(3), old))
	return old
}

// startSecondMachine opens a directory as another node 3, which only dials the given nodes.
func (c *cluster) startSecondMachine(dir string, dials ...paxos.NodeID) (stop func()) {
	require.NoError(c.t, os.RemoveAll(filepath.Join(dir, datafile.Addresses)))
	logs := maps.Clone(c.logs)
	cfg := c.config(3)
	c.logs, cfg.Dir, cfg.Join = logs, dir, true
	cfg.Peers = map[paxos.NodeID]string{3: testenv.FreeAddress(c.t)}
	for _, id := range dials {
		cfg.Peers[id] = c.peers[id]
	}
	n, err := Open(cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = n.Close() })
	return func() { require.NoError(c.t, n.Close()) }
}

func (c *cluster) awaitAutomaticVote() {
	c.t.Helper()
	votes := func() bool {
		s := c.nodes[3].Status()
		return s.Votes && s.Chosen+1 >= s.From
	}
	for end := time.Now().Add(10 * probation); !votes() && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	c.eventually("the new disk to vote", votes)
	c.eventually("the leader to log that", func() bool {
		return strings.Contains(c.logs[1].String()+c.logs[2].String(), autoReplaceMessage)
	})
}

func TestNewDiskGetsTheVoteWithoutACommand(t *testing.T) {
	t.Parallel()
	c := newAutoReplacingCluster(t)
	c.takeOutDisk()
	c.start(3)
	c.awaitAutomaticVote()
	c.awaitLog(3, "this new disk will get the vote automatically")
	c.stop(1) // the quorum now needs the new disk
	do(t, c.nodes[2], put("a", "2"))
}

func TestNewDiskWaitsUntilAnObstacleIsGone(t *testing.T) {
	t.Parallel()
	for name, obstruct := range map[string]func(*cluster) (remove func()){
		"old disk reaches only a follower": func(c *cluster) func() {
			old := c.takeOutDisk()
			follower := 3 - c.leader()
			c.start(3)
			return c.startSecondMachine(old, follower)
		},
		"old disk is refused for lost records": func(c *cluster) func() {
			c.stop(3)
			old := c.copyDirs(3)[3]
			c.start(3)
			c.writeDurably(1)
			c.takeOutDisk()
			c.start(3)
			return c.startSecondMachine(old, 1)
		},
		"second new disk": func(c *cluster) func() {
			c.takeOutDisk()
			c.start(3)
			return c.startSecondMachine(c.t.TempDir(), 1, 2)
		},
		"state differs": func(c *cluster) func() {
			c.takeOutDisk()
			c.start(3)
			c.awaitSameState()
			m := c.nodes[3].machine
			m.mu.Lock()
			m.store.Apply(put("a", "changed by a cosmic ray"), nil)
			m.mu.Unlock()
			c.fill(1, 0, 1)
			return func() { c.stop(3); c.start(3) }
		},
		"disk is unwritable": func(c *cluster) func() {
			c.takeOutDisk()
			c.start(3)
			c.awaitSameState()
			require.NoError(c.t, os.Rename(c.dir(3), c.dir(4)))
			return func() { require.NoError(c.t, os.Rename(c.dir(4), c.dir(3))) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newAutoReplacingCluster(t)
			c.expectDivergence = true
			remove := obstruct(c)
			time.Sleep(probation * 3 / 2)
			require.EqualValues(t, 1, c.nodes[1].Status().Era)
			remove()
			c.awaitAutomaticVote()
		})
	}
}
