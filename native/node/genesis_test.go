package node

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/socket"
	"github.com/synodlab/synod/native/wire"
)

// wipe deletes a node's data directory and restarts the node.
func (c *cluster) wipe(id paxos.NodeID) {
	if c.nodes[id] != nil {
		c.stop(id)
	}
	require.NoError(c.t, os.RemoveAll(c.dir(id)))
	c.start(id)
}

// canVote reports whether a node could promise or accept.
func (c *cluster) canVote(id paxos.NodeID) bool {
	s := c.nodes[id].Status()
	return s.Votes || s.Life != 0 || s.Promised != 0
}

func TestMemberWipedAfterBootstrapNeverVotesAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.startAll()
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	wiped := leader%3 + 1
	c.wipe(wiped)
	c.eventually("both sides to say so", func() bool {
		return strings.Contains(c.logs[wiped].String(), "wiped or replaced") &&
			strings.Contains(c.logs[leader].String(), "wiped or replaced") &&
			strings.Contains(strings.Join(c.nodes[wiped].Status().Troubles, " "), "cannot vote")
	})
	do(t, c.nodes[leader], put("a", "2"))
	third := 6 - leader - wiped
	c.stop(third)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.nodes[leader].Do(ctx, put("a", "3"))
	require.Error(t, err, "a leader and a disk that forgot are no quorum")
	require.False(t, c.canVote(wiped))
}

func TestClusterBootstrapsEvenIfAMemberWasWipedBeforehand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1, 3)
	c.awaitLog(1, "peer is up")
	old := c.nodes[3].Status().Disk
	require.False(t, c.canVote(1), "not all founders are known")
	c.stop(3)
	met := strings.Count(c.logs[1].String(), "peer is up")
	c.wipe(3)
	require.NotEqual(t, old, c.nodes[3].Status().Disk)
	c.eventually("node 1 to meet the new disk", func() bool {
		return strings.Count(c.logs[1].String(), "peer is up") > met
	})
	c.start(2)
	leader := c.leader()
	do(t, c.nodes[leader], put("a", "1"))
	c.awaitSameState()
}

// impersonate dials some of the nodes and completes handshakes as the given node, but sends nothing
// else.
func (c *cluster) impersonate(id paxos.NodeID, disk byte, dials ...paxos.NodeID) (stop func()) {
	cfg := c.config(id)
	hello := helloOf(c.t, cfg, disk)
	p, err := wire.NewPeers(wire.Config{
		Hello:   func() wire.Hello { return hello },
		Receive: func(uint8, uint16, []byte) {},
	})
	require.NoError(c.t, err)
	l, err := socket.Listen(c.peers[id])
	require.NoError(c.t, err)
	mux := http.NewServeMux()
	mux.Handle(wire.PeerPath, p)
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: timeout}
	go srv.Serve(l)
	for _, other := range dials {
		address := "ws://" + c.peers[other] + wire.PeerPath
		require.NoError(c.t, p.Connect(uint8(other), address))
	}
	return func() {
		p.Close()
		require.NoError(c.t, srv.Close())
	}
}

func TestMemberWipedDuringBootstrapDoesNotCountTowardAQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	// Nodes 1 and 2 bootstrap the cluster with a disk of node 3 that then stays silent.
	stop := c.impersonate(3, 7, 1, 2)
	c.start(1, 2)
	c.eventually("nodes 1 and 2 to found", func() bool {
		one, two := c.nodes[1].Status(), c.nodes[2].Status()
		return one.Founded() && two.Founded()
	})
	stop()
	c.start(3)
	c.eventually("node 3 to learn that it came too late", func() bool {
		return strings.Contains(strings.Join(c.nodes[3].Status().Troubles, " "), "cannot vote")
	})
	c.stop(2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.nodes[1].Do(ctx, put("a", "1"))
	require.Error(t, err)
	require.False(t, c.canVote(3))
	c.start(2)
	do(t, c.nodes[1], put("a", "1"))
}

// A node that has not bootstrapped yet adopts the initial configuration of the first bootstrapped
// peer that it meets, so there is only one cluster. If both nodes bootstrap before they meet, there
// are two clusters, and neither has a quorum.
func TestNodesWithConflictingBootstrapsNeverVoteTogether(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	// Nodes 1 and 2 each see a different disk for node 3, at a different address.
	for id := paxos.NodeID(1); id <= 2; id++ {
		c.peers[3] = testenv.FreeAddress(t)
		defer c.impersonate(3, byte(6+id), id)()
		c.start(id)
	}
	refused := func(id paxos.NodeID) bool {
		return strings.Contains(strings.Join(c.nodes[id].Status().Troubles, " "), "rival node")
	}
	split := false
	c.eventually("one cluster, or two that refuse each other", func() bool {
		one, two := c.nodes[1].Status(), c.nodes[2].Status()
		split = one.Founded() && two.Founded() && one.Cluster != two.Cluster
		return (one.Founded() && one.Cluster == two.Cluster) || (split && refused(1) && refused(2))
	})
	if !split {
		do(t, c.nodes[1], put("a", "1"))
		return
	}
	for id := range c.nodes {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.nodes[id].Do(ctx, put("a", "1"))
		require.Error(t, err)
	}
}
