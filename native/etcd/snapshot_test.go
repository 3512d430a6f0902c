package etcd

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
)

func TestSnapshotContainsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	client := serve(t, newReplica(t, nil))
	for _, key := range []string{"a", "b", "a"} {
		_, err := client.Put(t.Context(), key, strings.Repeat(key, 100_000))
		require.NoError(t, err)
	}
	answer, err := client.SnapshotWithVersion(t.Context())
	require.NoError(t, err)
	require.Equal(t, snapfile.Version, answer.Version)
	file, err := io.ReadAll(answer.Snapshot)
	require.NoError(t, err)
	s, held, err := snapfile.Read(bytes.NewReader(file), int64(len(file)), snapfile.Options{},
		node.NewBuilder())
	require.NoError(t, err)
	require.EqualValues(t, 3, held.Versions)
	require.EqualValues(t, 4, s.Stats().Revision)
	require.EqualValues(t, 2, s.Stats().Keys)
}

// failingReadNode is a node whose linearizable reads fail with err.
type failingReadNode struct {
	nodeAdapter
	err error
}

func (n failingReadNode) Read(context.Context, []byte) ([]byte, error) { return nil, n.err }

func TestSnapshotIsServedByALeaderlessNodeButNotByALaggingOne(t *testing.T) {
	t.Parallel()
	n := newReplica(t, nil).(nodeAdapter)
	_, err := serve(t, n).Put(t.Context(), "a", "1")
	require.NoError(t, err)
	first := func(why error, headers ...string) error {
		conn := dialServer(t, NewFrontend(failingReadNode{n, why}))
		ctx := metadata.AppendToOutgoingContext(t.Context(), headers...)
		stream, err := pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{})
		require.NoError(t, err)
		_, err = stream.Recv()
		return err
	}
	require.NoError(t, first(ErrNoLeader))
	require.ErrorIs(t, first(ErrBehind), rpctypes.ErrGRPCTimeout)
	require.NoError(t, first(ErrBehind, allowStaleHeader, "true"))
}
