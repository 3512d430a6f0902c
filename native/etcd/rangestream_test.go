package etcd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/native/internal/pbwire"
)

// streamRange calls RangeStream, and returns the merged chunks and the size of each. It calls begun
// after the first chunk.
func streamRange(t *testing.T, c *clientv3.Client, r *pb.RangeRequest, begun func()) (
	merged *pb.RangeResponse, sizes []int, err error) {
	stream, err := c.ActiveConnection().NewStream(t.Context(),
		&grpc.StreamDesc{ServerStreams: true}, "/etcdserverpb.KV/RangeStream")
	require.NoError(t, err)
	require.NoError(t, stream.SendMsg(r))
	for merged = new(pb.RangeResponse); ; {
		var chunk rangeStreamChunk
		if err := stream.RecvMsg(&chunk); err == io.EOF {
			return merged, sizes, nil
		} else if err != nil {
			return nil, nil, err
		}
		require.True(t, merged.Header == nil && merged.Count == 0 && !merged.More,
			"only the last chunk has these")
		require.NoError(t, pbwire.Unmarshal(merged, chunk.Value))
		sizes = append(sizes, len(chunk.Value))
		if len(sizes) == 1 && begun != nil {
			begun()
		}
	}
}

func servePairs(t *testing.T, pairs, valueBytes int) *clientv3.Client {
	client := serve(t, newReplica(t, nil))
	for i := range pairs {
		_, err := client.Put(t.Context(), fmt.Sprintf("k%02d", i), strings.Repeat("v", valueBytes))
		require.NoError(t, err)
	}
	return client
}

func TestRangeStreamChunksAddUpToTheRangeResponse(t *testing.T) {
	t.Parallel()
	client := servePairs(t, 35, 3)
	for _, c := range []struct {
		request pb.RangeRequest
		chunks  int
		refusal string
	}{
		{chunks: 3},
		{request: pb.RangeRequest{Limit: 10}, chunks: 1},
		{request: pb.RangeRequest{Limit: 11, KeysOnly: true}, chunks: 2},
		{request: pb.RangeRequest{Limit: -1, SortOrder: pb.RangeRequest_ASCEND}, chunks: 3},
		{request: pb.RangeRequest{Revision: 20, Serializable: true}, chunks: 2},
		{request: pb.RangeRequest{Revision: 1}, chunks: 1},
		{request: pb.RangeRequest{CountOnly: true}, chunks: 1},
		{request: pb.RangeRequest{Revision: 99}, refusal: "future revision"},
		{request: pb.RangeRequest{SortOrder: 9}, refusal: "invalid sort option"},
		{request: pb.RangeRequest{SortOrder: pb.RangeRequest_DESCEND}, refusal: "custom sort"},
		{request: pb.RangeRequest{SortTarget: pb.RangeRequest_MOD}, chunks: 3},
		{request: pb.RangeRequest{SortTarget: pb.RangeRequest_MOD,
			SortOrder: pb.RangeRequest_ASCEND}, refusal: "custom sort"},
		{request: pb.RangeRequest{MaxModRevision: 3}, refusal: "revision filters"},
	} {
		r := &c.request
		r.Key, r.RangeEnd = []byte("k"), []byte("l")
		got, sizes, err := streamRange(t, client, r, nil)
		if c.refusal != "" {
			require.ErrorContains(t, err, c.refusal)
			continue
		}
		require.NoError(t, err)
		want, err := pb.NewKVClient(client.ActiveConnection()).Range(t.Context(), r)
		require.NoError(t, err)
		want.Header.RaftTerm = got.Header.RaftTerm // a busy machine may cause an election
		require.Equal(t, want, got, r)
		require.Len(t, sizes, c.chunks, r)
	}
}

func TestRangeStreamKeepsItsRevisionAndBoundsItsChunks(t *testing.T) {
	t.Parallel()
	const pairs, valueBytes = 24, 300 << 10
	client := servePairs(t, pairs, valueBytes)
	all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	got, sizes, err := streamRange(t, client, all, func() {
		gone, err := client.Delete(t.Context(), "k", clientv3.WithPrefix())
		require.NoError(t, err)
		_, err = client.Compact(t.Context(), gone.Header.Revision)
		require.NoError(t, err)
	})
	require.NoError(t, err)
	require.Equal(t, pairs, len(got.Kvs))
	require.EqualValues(t, pairs+1, got.Header.Revision)
	for _, size := range sizes {
		require.Less(t, size, rangeChunkBytes+valueBytes)
	}
	all.Revision = got.Header.Revision
	_, _, err = streamRange(t, client, all, nil)
	require.ErrorContains(t, err, "has been compacted")
}
