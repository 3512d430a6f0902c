package etcd

import (
	"bytes"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"

	"github.com/synodlab/synod/native/internal/pbwire"
	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/wire"
)

func servePipeline(t testing.TB, n Node) (f *Frontend, c *pipeline.Client, address string) {
	f = NewFrontend(n)
	server := httptest.NewServer(f.Pipeline())
	address = server.Listener.Addr().String()
	c, err := pipeline.Dial(t.Context(), address, nil)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close(); f.Stop(); server.Close() })
	return f, c, address
}

func callPipeline(t *testing.T, c *pipeline.Client, m pipeline.Method,
	request pbwire.Message) *pipeline.Record {
	require.NoError(t, c.Send(77, m, pipeline.Adapt(request)))
	answer, err := c.Receive()
	require.NoError(t, err)
	require.EqualValues(t, 77, answer.ID)
	return &answer
}

func TestWebSocketPipelineResponsesMatchGRPCResponses(t *testing.T) {
	t.Parallel()
	for _, n := range []Node{newReplica(t, nil), newMemoryNode()} {
		_, c, _ := servePipeline(t, n)
		key, large := []byte("k"), bytes.Repeat([]byte("v"), 2*largeResponseBytes)
		put := &pb.PutRequest{Key: key, Value: large}
		require.NoError(t, callPipeline(t, c, pipeline.Put, put).Err())
		for _, r := range []pb.RangeRequest{{Key: key}, {Key: key, Serializable: true},
			{Key: key, RangeEnd: []byte{0}}} {
			var got pb.RangeResponse
			require.NoError(t, pbwire.Unmarshal(&got, callPipeline(t, c, pipeline.Range, &r).Body))
			require.True(t, bytes.Equal(large, got.Kvs[0].Value))
		}
		var txn pb.TxnResponse
		require.NoError(t, pbwire.Unmarshal(&txn, callPipeline(t, c, pipeline.Txn, &pb.TxnRequest{
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}}}).Body))
		require.EqualValues(t, 3, txn.Header.Revision)
		compact := &pb.CompactionRequest{Revision: 3}
		require.NoError(t, callPipeline(t, c, pipeline.Compact, compact).Err())
		old := &pb.RangeRequest{Key: key, Revision: 2}
		require.ErrorIs(t, callPipeline(t, c, pipeline.Range, old).Err(), rpctypes.ErrGRPCCompacted)
		require.ErrorIs(t, callPipeline(t, c, pipeline.DeleteRange, &pb.DeleteRangeRequest{}).Err(),
			rpctypes.ErrGRPCEmptyKey)
		require.EqualValues(t, codes.InvalidArgument,
			callPipeline(t, c, pipeline.Put, compact).Kind)
		require.EqualValues(t, codes.Unimplemented, callPipeline(t, c, 255, compact).Kind)
	}
}

func TestWebSocketAPIQueuesExcessRequestsAndAnswersEachOnce(t *testing.T) {
	t.Parallel()
	f, c, address := servePipeline(t, newReplica(t, nil))
	put := &pb.PutRequest{Key: []byte("k")}
	require.NoError(t, callPipeline(t, c, pipeline.Put, put).Err())
	conn, err := wire.Dial(t.Context(), "ws://"+address, wire.DialOptions{ReadLimit: 1 << 20})
	require.NoError(t, err)
	defer conn.Cut()
	var message []byte
	open := map[uint32]bool{}
	for id := range uint32(2 * pipeline.MaxOutstanding) {
		message = pipeline.Append(message, id, uint8(pipeline.Put), pipeline.Adapt(put))
		open[id] = true
	}
	require.NoError(t, conn.Write(message, false))
	for len(open) > 0 {
		message, _, err = conn.Read(nil)
		require.NoError(t, err)
		for len(message) > 0 {
			var r pipeline.Record
			r, message, err = pipeline.Cut(message)
			require.True(t, err == nil && r.Err() == nil && open[r.ID], "%v %v", err, r.Err())
			delete(open, r.ID)
		}
	}

	require.NoError(t, conn.Write(pipeline.AppendHeader(nil, 1, 1, 1<<30), false))
	_, _, err = conn.Read(nil)
	require.ErrorContains(t, err, "whole records")
	f.GracefulStop()
	_, err = c.Receive()
	require.ErrorContains(t, err, "the node is stopping")
}
