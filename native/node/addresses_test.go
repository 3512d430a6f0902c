package node

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
)

// withClientURLs configures each node with client URLs.
func withClientURLs(c *Config) { c.ClientURLs = []string{clientURL(c.Node)} }

func clientURL(id paxos.NodeID) string { return fmt.Sprintf("http://node%d:2379", id) }

func (c *cluster) addressesFile(id paxos.NodeID) string {
	return filepath.Join(c.dir(id), datafile.Addresses)
}

// awaitSavedURLs waits until a node has saved the client URLs of exactly these members.
func (c *cluster) awaitSavedURLs(by paxos.NodeID, ids ...paxos.NodeID) {
	c.t.Helper()
	c.eventually("the addresses to be on disk", func() bool {
		b, err := os.ReadFile(c.addressesFile(by))
		if err != nil {
			return false
		}
		var a struct {
			Nodes []struct {
				Node    paxos.NodeID
				Clients []string
			}
		}
		require.NoError(c.t, json.Unmarshal(b, &a))
		for i := range a.Nodes {
			if len(a.Nodes) != len(ids) || a.Nodes[i].Node != ids[i] ||
				len(a.Nodes[i].Clients) == 0 {
				return false
			}
		}
		return len(a.Nodes) > 0
	})
}

// startAlone starts a node whose configuration lists no other node.
func (c *cluster) startAlone(id paxos.NodeID, peers map[paxos.NodeID]string) {
	all := c.peers
	c.peers = map[paxos.NodeID]string{id: all[id]}
	maps.Copy(c.peers, peers)
	c.start(id)
	c.peers = all
}

func TestRestartedNodeRemembersAddressesOfOfflineMembers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, withClientURLs)
	c.startAll()
	c.leader()
	c.awaitSavedURLs(1, 1, 2, 3)
	c.stop(2)
	c.stop(1)
	c.start(1)
	c.leader()
	c.eventually("node 2 to be listed as down", func() bool { return !c.connected(1, 2) })
	members := c.nodes[1].Status().Members
	require.Len(t, members, 3)
	for i, m := range members {
		require.Equal(t, []string{clientURL(paxos.NodeID(i + 1))}, m.ClientURLs)
		require.Equal(t, c.peers[paxos.NodeID(i+1)], m.PeerAddress)
	}
}

func TestNodesReconnectWithoutConfiguredAddresses(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, withClientURLs)
	c.startAll()
	c.leader()
	for id := range c.peers {
		c.awaitSavedURLs(id, 1, 2, 3)
	}
	for id := range c.peers {
		c.stop(id)
	}
	for id := range c.peers {
		kept, join := KeptPeers(c.dir(id))
		require.False(t, join)
		require.Equal(t, c.peers, kept)
		c.startAlone(id, nil) // as if --peers named this node alone
	}
	do(t, c.nodes[c.leader()], put("a", "1"))
}

func TestNodeReportsMissingPeerAddressesAndIsFoundByPeers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	c.leader()
	for id := range c.peers {
		c.stop(id)
	}
	require.NoError(t, os.Remove(c.addressesFile(1))) // as if an older version had run
	c.startAlone(1, nil)
	c.awaitLog(1, "no address is known")
	c.awaitLog(1, `nodes="2 3"`)
	c.eventually("it to go on saying so", func() bool {
		return strings.Contains(c.healthMessages(1), "no address is known for node 2")
	})
	c.start(2)
	c.start(3)
	c.leader()
	c.eventually("the trouble to be over", func() bool { return c.healthMessages(1) == "" })
}

func TestDamagedAddressFileIsReportedAndRewritten(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{"", "\x00\x00\x00", `{"version":1,"nodes":[{"node":77}]}`,
		`{"version":1,"nodes":[{"node":1,"peer":"nowhere"}]}`, `{"version":2,"nodes":[]}`,
		`{"version":1,"nodes":[{"node":1},{"node":1}]}`, `{"version":1,"nodes":[{"no`} {
		c := newCluster(t, 1, withClientURLs)
		c.start(1)
		c.awaitSavedURLs(1, 1)
		c.stop(1)
		require.NoError(t, os.WriteFile(c.addressesFile(1), []byte(damage), 0o600))
		kept, _ := KeptPeers(c.dir(1))
		require.Empty(t, kept)
		c.start(1)
		c.awaitLog(1, "address file is unreadable")
		c.leader()
		require.Eventually(t, func() bool {
			kept, _ := KeptPeers(c.dir(1))
			return len(kept) == 1
		}, timeout, timeout/1000)
	}
}

func TestRemovedMembersAddressIsForgotten(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, withClientURLs)
	c.startAll()
	c.leader()
	c.awaitSavedURLs(1, 1, 2, 3)
	c.changeMembers(1, Change{Op: Remove, Node: 3})
	c.awaitSavedURLs(1, 1, 2)
}

func TestConfiguredAddressesOverrideStoredOnes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, withClientURLs)
	c.startAll()
	c.leader()
	c.awaitSavedURLs(1, 1, 2, 3)
	c.stop(2)
	c.stop(1)
	moved := testenv.FreeAddress(t)
	c.startAlone(1, map[paxos.NodeID]string{2: moved})
	c.eventually("the members to be listed", func() bool {
		return len(c.nodes[1].Status().Members) == 3
	})
	members := c.nodes[1].Status().Members
	require.Equal(t, moved, members[1].PeerAddress)
	require.Equal(t, c.peers[3], members[2].PeerAddress, "which only the disk knows")
	c.leader()
}

func TestJoiningNodeDoesNotBootstrapItsOwnCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.join(2) // node 1 is down
	c.eventually("the addresses to be on disk", func() bool {
		kept, join := KeptPeers(c.dir(2))
		return join && len(kept) == 2
	})
	c.start(1)
	c.eventually("node 2 to have joined", func() bool {
		_, join := KeptPeers(c.dir(2))
		return c.bootstrapped(2) && !join
	})
}

func TestDamagedAddressFileDoesNotBootstrapANewCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1) // the other initial members are down
	c.eventually("the addresses to be on disk", func() bool {
		kept, _ := KeptPeers(c.dir(1))
		return len(kept) == 3
	})
	c.stop(1)
	require.NoError(t, os.WriteFile(c.addressesFile(1), nil, 0o600))
	cfg := c.config(1)
	cfg.Peers = map[paxos.NodeID]string{1: c.peers[1]}
	_, err := Open(cfg)
	require.ErrorContains(t, err, "initial members")
	c.startAll()
	c.leader()
}

func TestNodeLearnsAddressesOfMembersItNeverMet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, withClientURLs)
	c.startAll()
	leader := c.leader()
	c.awaitSavedURLs(leader, 1, 2, 3)
	wiped, down := leader%3+1, 6-leader-(leader%3+1)
	c.stop(wiped)
	c.stop(down)
	require.NoError(t, os.RemoveAll(c.dir(wiped)))
	c.startAlone(wiped, map[paxos.NodeID]string{leader: c.peers[leader]})
	c.eventually("it to hear of the member that is down", func() bool {
		for _, m := range c.nodes[wiped].Status().Members {
			if m.Node == down && m.Life != 0 && len(m.ClientURLs) > 0 {
				return !strings.Contains(c.healthMessages(wiped), "no address is known")
			}
		}
		return false
	})
}
