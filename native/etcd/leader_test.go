package etcd

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// setLeader sets the leader's ID; 0 means no leader.
func (n *memoryNode) setLeader(id uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.status.LeaderID = id
}

func TestRequestThatRequiresALeaderIsRefusedWithoutOne(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	_, err := client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
	required := clientv3.WithRequireLeader(t.Context())
	_, err = client.Get(required, "a", clientv3.WithSerializable())
	require.NoError(t, err)
	node.setLeader(0)
	_, err = client.Get(required, "a", clientv3.WithSerializable())
	require.ErrorIs(t, err, rpctypes.ErrNoLeader)
	_, err = client.Get(t.Context(), "a", clientv3.WithSerializable())
	require.NoError(t, err, "who did not ask for it gets what there is")
}

// quietStream is a stream that never receives a message.
type quietStream struct {
	pb.Watch_WatchServer
	ctx context.Context
}

func (s quietStream) Context() context.Context { return s.ctx }

func TestStreamThatRequiresALeaderWaitsBrieflyThenFailsWithoutOne(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		node := newMemoryNode()
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(
			rpctypes.MetadataRequireLeaderKey,
			rpctypes.MetadataHasLeader))
		began := false
		serve := func(_ any, s grpc.ServerStream) error {
			began = true
			node.setLeader(0)
			<-s.Context().Done()
			return s.Context().Err()
		}
		node.setLeader(0)
		err := leaderStreamInterceptor(newServedNode(node))(
			nil, quietStream{ctx: ctx}, nil, serve)
		require.Equal(t, rpctypes.ErrGRPCNoLeader, err)
		require.False(t, began)
		time.AfterFunc(time.Second, func() { node.setLeader(1) })
		err = leaderStreamInterceptor(newServedNode(node))(
			nil, quietStream{ctx: ctx}, nil, serve)
		require.Equal(t, rpctypes.ErrGRPCNoLeader, err, "the leader was lost later")
		require.True(t, began, "a leader was elected in time")
	})
}

func TestErrNotReadyMapsToGRPCUnavailable(t *testing.T) {
	err := nodeErrorToGRPC(ErrNotReady)
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.ErrorContains(t, err, "not ready")
}
