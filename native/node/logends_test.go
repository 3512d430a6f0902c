package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
)

// lostRecordsMessage is part of the health message for a disk that was rolled back.
const lostRecordsMessage = " has lost log records"

// copyDirs returns copies of the directories of stopped nodes.
func (c *cluster) copyDirs(ids ...paxos.NodeID) map[paxos.NodeID]string {
	copies := map[paxos.NodeID]string{}
	for _, id := range ids {
		copies[id] = c.t.TempDir()
		require.NoError(c.t, os.CopyFS(copies[id], os.DirFS(c.dir(id))))
	}
	return copies
}

// restoreDirs replaces the nodes' directories with the copies.
func (c *cluster) restoreDirs(copies map[paxos.NodeID]string) {
	for id, dir := range copies {
		require.NoError(c.t, os.RemoveAll(c.dir(id)))
		require.NoError(c.t, os.CopyFS(c.dir(id), os.DirFS(dir)))
	}
}

// awaitHealthMessage waits until a node reports a health message about another node.
func (c *cluster) awaitHealthMessage(by, of paxos.NodeID, what string) {
	c.t.Helper()
	name := "node " + string(rune('0'+of))
	c.eventually("node to say of "+name+what, func() bool {
		return strings.Contains(strings.Join(c.nodes[by].Status().Troubles, "\n"), name+what)
	})
}

// writeDurably writes some keys through a node, and waits until that node knows of a durable record
// at each other node that no earlier copy of its directory has.
func (c *cluster) writeDurably(by paxos.NodeID) {
	c.t.Helper()
	// Read the ends before writing. Afterwards, a node with a slow disk may have executed the
	// writes without having appended any of them yet.
	firstNew := map[paxos.NodeID]uint64{}
	for id, n := range c.nodes {
		firstNew[id] = n.engine.LogStatus().Next
	}
	c.fill(by, 0, 3)
	c.awaitSameState()
	c.eventually("the logs' ends to be known", func() bool {
		for id := range c.nodes {
			if id != by && c.nodes[by].engine.Roster().LastRecord(id) < firstNew[id] {
				return false
			}
		}
		return true
	})
}

func TestMemberWithRolledBackDataIsRefusedUntilReplaced(t *testing.T) { // B-11
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.expectDivergence = true
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	c.stop(3)
	old := c.copyDirs(3)
	c.start(3)
	c.writeDurably(1)
	c.writeDurably(2)
	c.stop(3)
	c.restoreDirs(old)
	c.start(3)
	for _, id := range []paxos.NodeID{1, 2} {
		c.awaitHealthMessage(id, 3, lostRecordsMessage)
		c.awaitHealthMessage(3, 3, lostRecordsMessage)
	}
	do(t, c.nodes[1], put("a", "2"))

	for id := range c.peers {
		c.stop(id) // the refusal must survive a restart of all nodes
	}
	c.startAll()
	c.awaitHealthMessage(1, 3, lostRecordsMessage)
	c.awaitHealthMessage(2, 3, lostRecordsMessage)
	// Wait for the message. Node 3 logs it only once it dials node 1 itself, after a pause.
	c.awaitLog(3, "refused by node 1: node 3"+lostRecordsMessage)

	c.stop(3)
	require.NoError(t, os.RemoveAll(c.dir(3)))
	c.start(3)
	c.changeMembers(1, Change{Op: Replace, Node: 3})
	c.eventually("the new disk to vote", func() bool { return c.nodes[3].Status().Votes })
	require.EqualValues(t, 1, do(t, c.nodes[3], get("a")).Count)
	c.awaitSameState()
}

// TestUpToDateNodeDetectsThatAMajorityWasRolledBack rolls back a majority, and lets its log grow
// past its former end before the third node connects.
func TestUpToDateNodeDetectsThatAMajorityWasRolledBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.expectDivergence = true
	c.startAll()
	c.leader()
	do(t, c.nodes[1], put("a", "1"))
	c.stop(2)
	c.stop(3)
	old := c.copyDirs(2, 3)
	c.start(2, 3)
	c.writeDurably(1)
	for id := range c.peers {
		c.stop(id)
	}
	c.restoreDirs(old)
	for range 2 {
		c.start(2, 3)
		c.fill(2, 100, 20)
		c.stop(2)
		c.stop(3)
	}
	c.startAll()
	c.awaitHealthMessage(1, 2, lostRecordsMessage)
	c.awaitHealthMessage(1, 3, lostRecordsMessage)
	c.awaitHealthMessage(2, 2, lostRecordsMessage)
	require.Equal(t, paxos.NoNode, c.nodes[1].Status().Leader)
	c.eventually("node 1 to say that it alone has everything", func() bool {
		return strings.Contains(c.healthMessages(1),
			"most voters have lost records that this node has")
	})
}

func TestDamagedIncarnationHistoryCausesNoFalseRollbackReport(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	c.startAll()
	c.leader()
	for _, text := range []string{"", "{", `{"version":9}`,
		`{"version":1,"writers":[{"process":1,"after":9},{"process":2,"after":3}]}`} {
		c.writeDurably(1)
		c.stop(2)
		name := filepath.Join(c.dir(2), datafile.Writers)
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		c.start(2)
		c.leader()
		c.awaitLog(2, "will be rewritten")
	}
	c.awaitSameState()
}
