package ctl

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

const testTTL = 30 * time.Second

// A leaseCluster is a pair of nodes that serve only logins and one lease.
type leaseCluster struct {
	logins, streams atomic.Int32
	validToken      atomic.Int32
	lastRenewer     atomic.Int32 // the number of a node
	frozen          atomic.Int32 // the number of a node, or 0
	delay           atomic.Int64 // of each renewal's response
	refusesLogins   atomic.Bool
	revoked         atomic.Bool
}

type leaseNode struct {
	pb.UnimplementedAuthServer
	pb.UnimplementedLeaseServer
	*leaseCluster
	number int32
}

func (n *leaseNode) stall(ctx context.Context) error {
	if n.frozen.Load() == n.number {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (n *leaseNode) Authenticate(ctx context.Context,
	_ *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if n.refusesLogins.Load() {
		return nil, rpctypes.ErrGRPCCorrupt
	}
	n.logins.Add(1)
	return &pb.AuthenticateResponse{Token: fmt.Sprint(n.validToken.Load())}, n.stall(ctx)
}

func (n *leaseNode) LeaseGrant(context.Context,
	*pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return &pb.LeaseGrantResponse{ID: 1, TTL: int64(testTTL.Seconds())}, nil
}

func (n *leaseNode) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	n.streams.Add(1)
	ctx := stream.Context()
	tokens := metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameGRPC)
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
		if err := n.stall(ctx); err != nil {
			return err
		}
		if !slices.Contains(tokens, fmt.Sprint(n.validToken.Load())) {
			return rpctypes.ErrGRPCInvalidAuthToken
		}

		n.lastRenewer.Store(n.number)
		response := &pb.LeaseKeepAliveResponse{ID: 1}
		if !n.revoked.Load() {
			response.TTL = int64(testTTL.Seconds())
		}
		sleep(ctx, time.Duration(n.delay.Load()))
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

// keepLease starts the nodes, and returns a lease that has been renewed for a minute. The context
// ends if the lease is lost.
func (c *leaseCluster) keepLease(t *testing.T) (*lease, context.Context) {
	listeners := map[string]*bufconn.Listener{}
	var endpoints []string
	for number := int32(1); number <= 2; number++ {
		address := fmt.Sprint("127.0.0.1:", number)
		endpoints = append(endpoints, address)
		listener := bufconn.Listen(1 << 16)
		listeners[address] = listener

		server := grpc.NewServer()
		node := &leaseNode{leaseCluster: c, number: number}
		pb.RegisterAuthServer(server, node)
		pb.RegisterLeaseServer(server, node)
		go func() { _ = server.Serve(listener) }()
		t.Cleanup(server.Stop)
	}

	login := new(lastLogin)
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return listeners[address].DialContext(ctx)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   endpoints,
		Username:    "root",
		Password:    "secret",
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial), login.dialOption()},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })

	ctx, lose := context.WithCancelCause(t.Context())
	l, err := grantLease(ctx, client, login, int(testTTL.Seconds()))
	require.NoError(t, err)
	go l.keepAlive(ctx, lose)
	requireKeptForAMinute(t, l)
	return l, ctx
}

func requireKeptForAMinute(t *testing.T, l *lease) {
	t.Helper()
	for range 60 {
		time.Sleep(time.Second)
		require.Greater(t, l.remaining(), testTTL*3/4)
	}
}

func TestHealthyLeaseUsesOneStreamAndOneLogin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c leaseCluster
		c.keepLease(t)
		require.EqualValues(t, 1, c.streams.Load())
		require.EqualValues(t, 1, c.logins.Load())
	})
}

func TestLeaseLeavesAFrozenNodeWithoutALogin(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c leaseCluster
		l, _ := c.keepLease(t)
		c.refusesLogins.Store(true)
		for range 3 {
			c.frozen.Store(c.lastRenewer.Load())
			requireKeptForAMinute(t, l)
		}
	})
}

func TestLeaseReplacesARefusedTokenBesideAFrozenNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c leaseCluster
		l, _ := c.keepLease(t)
		for _, frozen := range []int32{0, 1, 1, 2, 2} {
			c.frozen.Store(frozen)
			c.validToken.Add(1)
			requireKeptForAMinute(t, l)
		}
	})
}

func TestLeaseCountsFromTheSendingOfARenewal(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const delay = 2 * time.Second
		var c leaseCluster
		l, _ := c.keepLease(t)
		c.delay.Store(int64(delay))
		requireKeptForAMinute(t, l)
		for range 10 {
			<-l.renewed
			require.LessOrEqual(t, l.remaining(), testTTL-delay)
		}
	})
}

func TestRevokedLeaseIsLost(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var c leaseCluster
		_, valid := c.keepLease(t)
		c.revoked.Store(true)
		time.Sleep(testTTL / 5)
		require.ErrorIs(t, context.Cause(valid), errLeaseEnded)
	})
}
