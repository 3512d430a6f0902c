package etcd

import (
	"maps"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
)

// newReplica opens node 1, either alone or configured to bootstrap a cluster with others.
func newReplica(t testing.TB, others map[paxos.NodeID]string) Node {
	t.Helper()
	peers := map[paxos.NodeID]string{1: "127.0.0.1:2380"} // nobody dials it
	maps.Copy(peers, others)
	// The flight recorder is off because it samples by time: on a slow machine it records every
	// command, which would change the number of allocations per request.
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1, Peers: peers,
		SegmentBytes: 16 << 20, Election: 50 * time.Millisecond, ClientURLs: []string{"http://a"},
		FlightBytes: -1})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return FromNode(n)
}

func TestNodeIsReportedAsAnEtcdMember(t *testing.T) {
	t.Parallel()
	client := serve(t, newReplica(t, nil))
	_, err := client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
	list, err := client.MemberList(t.Context())
	require.NoError(t, err)
	require.Len(t, list.Members, 1)
	m := list.Members[0]
	require.EqualValues(t, 1, m.ID)
	require.Equal(t, "node1", m.Name)
	require.Equal(t, []string{"http://127.0.0.1:2380"}, m.PeerURLs)
	require.Equal(t, []string{"http://a"}, m.ClientURLs)
	require.False(t, m.IsLearner)
	require.EqualValues(t, 1, list.Header.MemberId)
	require.NotZero(t, list.Header.ClusterId)
	reported, err := client.Status(t.Context(), client.Endpoints()[0])
	require.NoError(t, err)
	require.EqualValues(t, 1, reported.Leader)
	require.Positive(t, reported.RaftAppliedIndex)
}

func TestUnknownMemberIsNotFound(t *testing.T) {
	t.Parallel()
	client := serve(t, newReplica(t, nil))
	_, err := client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
	for _, id := range []uint64{0, 2, paxos.MaxNodes, 1 << 8, 1<<8 + 1, 1<<63 + 1} {
		_, err = client.MemberRemove(t.Context(), id)
		require.Equal(t, rpctypes.ErrMemberNotFound, err, "id %d", id)
		_, err = client.MemberPromote(t.Context(), id)
		require.Equal(t, rpctypes.ErrMemberNotFound, err, "id %d", id)
		_, err = client.MoveLeader(t.Context(), id)
		require.Equal(t, rpctypes.ErrBadLeaderTransferee, err, "id %d", id)
	}
	_, err = client.MemberPromote(t.Context(), 1)
	require.Equal(t, rpctypes.ErrMemberNotLearner, err, "it is there, and votes")
}

func TestNodeIsNotReadyBeforeItJoinsACluster(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, silent.Close()) })
	n := newReplica(t, map[paxos.NodeID]string{2: silent.Addr().String()})
	require.True(t, n.Status().NotReady)
	_, err = n.Do(t.Context(), nil)
	require.ErrorIs(t, err, ErrNotReady)
	require.ErrorIs(t, err, node.ErrNoLeader)
	require.Equal(t, codes.Unavailable, status.Code(nodeErrorToGRPC(err)))
	require.ErrorContains(t, nodeErrorToGRPC(err), "not ready: this node has not caught up")
	require.NotContains(t, nodeErrorToGRPC(err).Error(), "no leader")
}
