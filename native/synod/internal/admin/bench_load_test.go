package admin

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/pipeline"
)

// fakeNode answers puts in order, with the error that errorFor returns for each attempt.
type fakeNode struct {
	errorFor  func(attempt int) error
	attempts  int
	written   map[string]bool
	responses []pipeline.Record
	closed    atomic.Bool
}

func (n *fakeNode) Send(id uint32, _ pipeline.Method, request pipeline.Message) error {
	n.attempts++
	s := status.Convert(n.errorFor(n.attempts))
	if s.Err() == nil {
		n.written[string(request.(*pb.PutRequest).Key)] = true
	}
	n.responses = append(n.responses,
		pipeline.Record{ID: id, Kind: uint8(s.Code()), Body: []byte(s.Message())})
	return nil
}

func (n *fakeNode) Receive() (pipeline.Record, error) {
	if n.closed.Load() {
		return pipeline.Record{}, net.ErrClosed
	}
	next := n.responses[0]
	n.responses = n.responses[1:]
	return next, nil
}

func (n *fakeNode) Close() { n.closed.Store(true) }

// putFiveKeys keeps three puts in flight, and fails the attempts that fails selects with err.
func putFiveKeys(ctx context.Context, err error, fails func(attempt int) bool) (
	*fakeNode, BenchResult, error) {
	node := &fakeNode{written: map[string]bool{}, errorFor: func(attempt int) error {
		if fails(attempt) {
			return err
		}
		return nil
	}}
	l := newLoadGenerator(&benchFlags{maxInFlight: 3, keyCount: 5}, node)
	result, runErr := l.sendRequests(ctx, 5, pipeline.Put, &pb.PutRequest{Key: l.nextKey})
	return node, result, runErr
}

func TestBenchRetriesRefusedPutsAndWritesEachKeyOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for refused := range 1 << 10 {
			node, result, err := putFiveKeys(t.Context(), rpctypes.ErrGRPCRequestTooManyRequests,
				func(attempt int) bool { return refused>>(attempt-1)&1 == 1 })
			require.NoError(t, err)
			require.Len(t, node.written, 5)
			require.Equal(t, 5, result.Requests)
			require.Equal(t, node.attempts-5, result.Refusals)
		}
	})
}

func TestBenchReportIncludesRefusalsAndTheirDelay(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		_, result, err := putFiveKeys(t.Context(), rpctypes.ErrGRPCRequestTooManyRequests,
			func(attempt int) bool { return attempt <= 4 })
		require.NoError(t, err)
		require.EqualValues(t, 2*benchRetryDelay.Milliseconds(), result.Latency.Max)
		var report strings.Builder
		result.print(&report)
		require.Contains(t, report.String(), "overload: 4")
	})
}

func TestBenchFailsIfEveryAttemptIsRefused(t *testing.T) {
	for _, limit := range []time.Duration{time.Second, time.Hour} {
		virtualtime.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			_, result, err := putFiveKeys(ctx, rpctypes.ErrGRPCRequestTooManyRequests,
				func(int) bool { return true })
			require.ErrorIs(t, err, rpctypes.ErrGRPCRequestTooManyRequests)
			require.InDelta(t, min(limit, benchResponseTimeout).Seconds(), result.Seconds, 0.2)
		})
	}
}

// A full database has the same status code as an overload, and a put that timed out may still run.
func TestBenchDoesNotRetryOtherErrors(t *testing.T) {
	for _, failure := range []error{rpctypes.ErrGRPCNoSpace, rpctypes.ErrGRPCTimeout} {
		node, result, err := putFiveKeys(t.Context(), failure,
			func(attempt int) bool { return attempt == 1 })
		require.ErrorIs(t, err, failure)
		require.Equal(t, 3, node.attempts)
		require.Equal(t, 2, result.Requests)
	}
}
