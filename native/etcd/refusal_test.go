package etcd

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
)

func TestUnknownOutcomeIsReportedAsUnavailable(t *testing.T) { // B-22
	node := newMemoryNode()
	client := serve(t, node)
	node.failWith(func(context.Context, []byte) error {
		return fmt.Errorf("%w: the leader changed after slot 9", ErrUnknownOutcome)
	})
	_, err := client.Put(t.Context(), "a", "1")
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.ErrorContains(t, err, "unknown outcome: the command may or may not take effect")
	require.ErrorContains(t, err, "slot 9")
}

func TestWriteOfUnknownOutcomeIsNotRetriedByTheClient(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	tries := 0
	node.failWith(func(context.Context, []byte) error {
		tries++
		return ErrUnknownOutcome
	})
	_, err := client.Put(t.Context(), "a", "1")
	require.Error(t, err)
	require.Equal(t, 1, tries)
}

func TestNodeErrorsReachTheClientAsEtcdErrors(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	for refused, want := range map[error]error{
		ErrNoLeader: rpctypes.ErrNoLeader,
		ErrTooLarge: rpctypes.ErrRequestTooLarge,
		ErrBusy:     rpctypes.ErrTooManyRequests,
		ErrStopped:  rpctypes.ErrStopped,
	} {
		node.failWith(func(context.Context, []byte) error {
			return fmt.Errorf("node a: %w", refused)
		})
		_, err := client.Put(t.Context(), "a", "1")
		require.Equal(t, want, err)
		require.NotContains(t, err.Error(), "unknown outcome")
	}
}

func TestCallerTimeoutIsReportedAsDeadlineExceeded(t *testing.T) {
	node := newMemoryNode()
	client := serve(t, node)
	node.failWith(func(ctx context.Context, _ []byte) error {
		<-ctx.Done()
		return ctx.Err()
	})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := client.Put(ctx, "a", "1")
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestServerSideTimeoutIsAnUnknownOutcome(t *testing.T) {
	node := newMemoryNode()
	node.failWith(func(context.Context, []byte) error { return context.DeadlineExceeded })
	_, err := serviceBase{node: newServedNode(node)}.submitCommand(
		t.Context(), nil, false, false)
	require.ErrorIs(t, err, ErrUnknownOutcome)
	require.Regexp(t, timedOutWrite, status.Convert(nodeErrorToGRPC(err)).Message())
}

// Programs written for Synod match the beginning of this text, and those for etcd match its end.
const timedOutWrite = "^synod: unknown outcome: .*: etcdserver: request timed out$"

func TestWriteAtALeaderThatLosesItsQuorumHasEtcdsTimeoutText(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newThreeNodeCluster(t)
	put := kv.AppendRequest(nil, &kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("a")}})
	for {
		c.awaitCatchUp(1)
		n := c.node(1)
		_ = n.Lead(t.Context(), 1) // a follower's write times out too
		c.stop(2, 3)
		// The write is refused instead if the node has already noticed its loss.
		if _, err := n.Do(t.Context(), put); !errors.Is(err, ErrNoLeader) {
			require.Regexp(t, timedOutWrite, status.Convert(nodeErrorToGRPC(err)).Message())
			return
		}
		c.start(2, 3)
	}
}

func TestCanceledReadIsNotAnUnknownOutcome(t *testing.T) {
	node := newMemoryNode()
	node.failWith(func(context.Context, []byte) error { return context.Canceled })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	read := kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte("a")}}
	_, err := serviceBase{node: newServedNode(node)}.executeAsCaller(ctx, &read, false)
	require.Equal(t, codes.Canceled, status.Code(err))
	require.NotContains(t, err.Error(), "unknown outcome")
	write := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: []byte("a")}}
	_, err = serviceBase{node: newServedNode(node)}.executeAsCaller(ctx, &write, false)
	require.ErrorContains(t, err, "unknown outcome")
}

// fixedResponseNode is a node that answers every command with the same bytes.
type fixedResponseNode struct {
	*memoryNode
	response []byte
}

func (b fixedResponseNode) Do(context.Context, []byte) ([]byte, error) { return b.response, nil }

func TestMalformedResponseIsAnInternalError(t *testing.T) {
	for _, answer := range [][]byte{
		nil, []byte("junk"), kv.AppendResponse(nil, &kv.Response{Op: kv.OpRange}),
	} {
		client := serve(t, fixedResponseNode{newMemoryNode(), answer})
		_, err := client.Put(t.Context(), "a", "1")
		require.Equal(t, codes.Internal, status.Code(err))
		require.ErrorContains(t, err, "unknown outcome")
	}
}

func TestEveryStateMachineCodeMapsToAnError(t *testing.T) {
	for code := kv.OK + 1; code.String() != "unknown code"; code++ {
		require.NotEqual(t, codes.Internal, status.Code(storeCodeToGRPC(code)), "%v", code)
	}
	require.Equal(t, codes.Internal, status.Code(storeCodeToGRPC(200)))
	require.ErrorContains(t, storeCodeToGRPC(kv.SessionExpired), "unknown outcome")
	require.ErrorContains(t, storeCodeToGRPC(kv.ReplyGone), "took effect, once")
}
