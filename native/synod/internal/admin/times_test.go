package admin

import (
	"encoding/json"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// serveTimes returns the address of a node that wrote revision 2 at the given time. With cluster 0,
// the node does not know the call.
func serveTimes(t *testing.T, cluster uint64, written time.Time) string {
	var marks revtime.Marks
	marks.Add(1, written, written)
	marks.Add(2, written, written)

	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if method, _ := grpc.MethodFromServerStream(stream); method != revtime.Method || cluster == 0 {
			return status.Error(codes.Unimplemented, "unknown method")
		}
		answer, err := json.Marshal(revtime.Answer{Cluster: cluster, UnixMilli: time.Now().UnixMilli(), Marks: marks})
		if err != nil {
			return err
		}
		return stream.SendMsg(wrapperspb.Bytes(answer))
	}))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func TestTimesComeFromAnyNodeOfTheClusterThatHasThem(t *testing.T) {
	const cluster = 7
	written := time.Now().Add(-time.Minute)
	current := serveTimes(t, cluster, written)
	for name, first := range map[string]string{
		"an older release": serveTimes(t, 0, written),
		"another cluster":  serveTimes(t, cluster+1, written.Add(-time.Hour)),
	} {
		read := func(endpoints string) (period revtime.Period, warnings string) {
			var connection remote.Flags
			flags := pflag.NewFlagSet("", pflag.ContinueOnError)
			connection.Register(flags)
			require.NoError(t, flags.Set("endpoint", endpoints))
			require.NoError(t, connection.Validate())

			var log strings.Builder
			period = timeReader{&connection, first, &log}.clock(t.Context(), cluster).At(2)
			return period, log.String()
		}

		period, warnings := read(first + "," + current)
		require.WithinRange(t, written, period.Earliest, period.Latest, name)
		require.Empty(t, warnings, name)

		period, warnings = read(first)
		require.Zero(t, period, name)
		require.Contains(t, warnings, first, name)
	}
}
