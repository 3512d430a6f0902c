package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
)

// kvServer serves the KV service: each request is one command.
type kvServer struct {
	endpoint
	answers *answers // that share memory with the store; nil: there is no codec for them
}

func (s *kvServer) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	request := rangeRequest(r)
	if node, ok := s.node.(stateNode); ok && !r.CountOnly {
		return s.rangeOf(ctx, node, &request, r.Serializable)
	}
	return execute[pb.RangeResponse](ctx, s, &request, r.Serializable)
}

func (s *kvServer) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	request := putRequest(r)
	return execute[pb.PutResponse](ctx, s, &request, false)
}

func (s *kvServer) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (
	*pb.DeleteRangeResponse, error) {
	request := deleteRequest(r)
	return execute[pb.DeleteRangeResponse](ctx, s, &request, false)
}

// Txn runs through the log unless all that it may do is read, serializably.
func (s *kvServer) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.limits.checkTxn(r); err != nil {
		return nil, err
	}
	request := txnRequest(r)
	local := serializable(r.Success) && serializable(r.Failure)
	if node, ok := s.node.(stateNode); ok && request.ReadOnly() {
		return s.readTxn(ctx, node, &request, local)
	}
	return execute[pb.TxnResponse](ctx, s, &request, local)
}

// execute executes a request whose operation is answered by a Message.
func execute[Message any](ctx context.Context, s *kvServer, r *kv.Request, local bool) (
	*Message, error) {
	response, err := s.do(ctx, r, local)
	if err != nil {
		return nil, err
	}
	return kvAnswer(response, s.header(response.Revision)).(*Message), nil
}

// Compact takes effect for readers at once, on every replica. Memory is given back little by little
// with the commands that follow, so Physical has nothing to wait for.
func (s *kvServer) Compact(ctx context.Context, r *pb.CompactionRequest) (
	*pb.CompactionResponse, error) {
	request := kv.Request{Op: kv.OpCompact, Revision: r.Revision}
	response, err := s.do(ctx, &request, false)
	if err != nil {
		return nil, err
	}
	if r.Physical {
		if err := s.awaitCompaction(ctx); err != nil {
			return nil, err
		}
	}
	return &pb.CompactionResponse{Header: s.header(response.Revision)}, nil
}

// awaitCompaction returns when this member has freed what was compacted. Its errors are gRPC's.
func (e endpoint) awaitCompaction(ctx context.Context) error {
	node, ok := e.node.(interface{ AwaitCompaction(context.Context) error })
	if !ok {
		return nil
	}
	if err := node.AwaitCompaction(ctx); err != nil {
		return callError(err, ctx.Err(), true)
	}
	return nil
}

// serializable says whether every operation is a read that its client accepts from any state.
func serializable(ops []*pb.RequestOp) bool {
	for _, op := range ops {
		if r := op.GetRequestRange(); r == nil || !r.Serializable {
			return false
		}
	}
	return true
}
