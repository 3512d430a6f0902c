package etcd

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

// serve starts a server over node and returns etcd's own client for it.
func serve(t *testing.T, node Node, opts ...grpc.ServerOption) *clientv3.Client {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := NewFrontend(node, opts...)
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Stop()
		require.NoError(t, <-done)
	})
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{l.Addr().String()}, DialTimeout: 5 * time.Second, Logger: zap.NewNop(),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	return client
}

func TestServerStopsWhileAClientIsConnected(t *testing.T) {
	client := serve(t, newMemoryNode())
	_, err := client.Put(t.Context(), "a", "1")
	require.NoError(t, err)
}

func TestHealthDependsOnHavingALeader(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	health := healthpb.NewHealthClient(client.ActiveConnection())
	check := func() healthpb.HealthCheckResponse_ServingStatus {
		ask := new(healthpb.HealthCheckRequest)
		answer, err := health.Check(t.Context(), ask, grpc.WaitForReady(true))
		require.NoError(t, err)
		return answer.Status
	}
	watched := func(service string) func() healthpb.HealthCheckResponse_ServingStatus {
		stream, err := health.Watch(t.Context(), &healthpb.HealthCheckRequest{Service: service})
		require.NoError(t, err)
		return func() healthpb.HealthCheckResponse_ServingStatus {
			answer, err := stream.Recv()
			require.NoError(t, err)
			return answer.Status
		}
	}
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, check())
	next := watched("")
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, next())
	node.mu.Lock()
	node.status.LeaderID = 0
	node.mu.Unlock()
	require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, check())
	require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, next(), "it hears of the change")
	require.Equal(t, healthpb.HealthCheckResponse_SERVICE_UNKNOWN, watched("nonsense")())
}
