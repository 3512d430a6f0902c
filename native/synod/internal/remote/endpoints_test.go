package remote

import (
	"io"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

func connectionTo(endpoints ...string) Flags {
	return Flags{Endpoints: EndpointList{List: endpoints}}
}

// listen returns a listener that, like a frozen node, answers nothing until a server uses it.
func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func serveHealth(t *testing.T, status healthpb.HealthCheckResponse_ServingStatus) string {
	l, server, service := listen(t), grpc.NewServer(), health.NewServer()
	service.SetServingStatus("", status)
	healthpb.RegisterHealthServer(server, service)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return l.Addr().String()
}

// etcdctl replaces gRPC's logger without a lock, so no probe may still be running by then. Only the
// race detector notices one.
func TestNoProbeOutlivesFindNode(t *testing.T) {
	// A gRPC server in this process would use the logger too.
	server := &http.Server{Handler: http.NotFoundHandler(), Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	l := listen(t)
	go func() { _ = server.Serve(l) }()
	defer server.Close()

	frozen := listen(t).Addr().String()
	c := connectionTo(frozen, "https://"+frozen, l.Addr().String())
	node, err := c.FindNode(t.Context(), time.Hour, time.Hour)
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	require.NoError(t, err)
	require.Equal(t, l.Addr().String(), node.Endpoint)
}

func TestFindNodeChoosesTheMostUsefulEndpoint(t *testing.T) {
	t.Parallel()
	down, frozen := "unix:"+filepath.Join(t.TempDir(), "s"), listen(t).Addr().String()
	serving := serveHealth(t, healthpb.HealthCheckResponse_SERVING)
	isolated := serveHealth(t, healthpb.HealthCheckResponse_NOT_SERVING)
	wrongScheme := "https://" + serving
	for _, list := range [][]string{
		{down, frozen, wrongScheme, isolated, serving},
		{frozen, wrongScheme, isolated},
		{down, wrongScheme},
	} {
		c := connectionTo(list...)
		// On a busy machine, the best node can miss probeGrace.
		require.Eventually(t, func() bool {
			node, err := c.FindNode(t.Context(), time.Hour, time.Hour)
			return err == nil && node.Endpoint == list[len(list)-1]
		}, time.Minute, time.Millisecond, list)
	}
	c := connectionTo(down, frozen)
	_, err := c.FindNode(t.Context(), time.Hour, 50*time.Millisecond)
	require.ErrorIs(t, err, ErrNoNode)
}
