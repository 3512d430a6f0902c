package etcd

import (
	"cmp"
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/core/kv"
)

// kvServer serves the KV service: each request is one command.
type kvServer struct {
	serviceBase
	memoryBudget *responseMemoryBudget // nil if the server does not use our codec
}

func (s *kvServer) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	request := rangeFromProto(r)
	if s.node.storeCopier != nil && !r.CountOnly {
		return s.serveRange(ctx, &request, r.Serializable)
	}
	return serveKVRequest[pb.RangeResponse](ctx, s, &request, r.Serializable)
}

func (s *kvServer) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	request := putFromProto(r)
	return serveKVRequest[pb.PutResponse](ctx, s, &request, false)
}

func (s *kvServer) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (
	*pb.DeleteRangeResponse, error) {
	request := deleteFromProto(r)
	return serveKVRequest[pb.DeleteRangeResponse](ctx, s, &request, false)
}

// Txn executes a transaction. A read-only transaction bypasses the log, and needs no leader if all
// its operations are serializable reads.
func (s *kvServer) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.limits.checkTxn(r); err != nil {
		return nil, err
	}
	request := txnFromProto(r)
	local := allSerializableReads(r.Success) && allSerializableReads(r.Failure)
	if s.node.storeCopier != nil && request.ReadOnly() {
		return s.serveReadOnlyTxn(ctx, &request, local)
	}
	return serveKVRequest[pb.TxnResponse](ctx, s, &request, local)
}

// serveKVRequest executes a request, and returns the result as a response of type Message.
func serveKVRequest[Message any](ctx context.Context, s *kvServer, r *kv.Request, local bool) (
	*Message, error) {
	response, err := s.executeAsCaller(ctx, r, local)
	// As in etcd, an invalid request is reported first, because logging in would not help.
	if errors.Is(err, rpctypes.ErrGRPCUserEmpty) ||
		errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		err = cmp.Or(s.validateRequest(r), err)
	}
	if err != nil {
		return nil, err
	}
	return responseToProto(response, s.responseHeader(response.Revision)).(*Message), nil
}

// Compact takes effect for readers immediately, on every replica, but the memory is freed
// gradually. If Physical is set, Compact waits until this member has freed it.
func (s *kvServer) Compact(ctx context.Context, r *pb.CompactionRequest) (
	*pb.CompactionResponse, error) {
	request := kv.Request{Op: kv.OpCompact, Revision: r.Revision}
	response, err := s.executeAsCaller(ctx, &request, false)
	if err != nil {
		return nil, err
	}
	if r.Physical {
		if err := s.awaitCompaction(ctx); err != nil {
			return nil, err
		}
	}
	return &pb.CompactionResponse{Header: s.responseHeader(response.Revision)}, nil
}

// awaitCompaction waits until this member has freed the compacted history. It returns gRPC errors.
func (e serviceBase) awaitCompaction(ctx context.Context) error {
	if e.node.compactor == nil {
		return nil
	}
	if err := e.node.compactor.AwaitCompaction(ctx); err != nil {
		return callErrorToGRPC(err, ctx.Err(), true)
	}
	return nil
}

// allSerializableReads reports whether every operation is a read that accepts stale data.
func allSerializableReads(ops []*pb.RequestOp) bool {
	for _, op := range ops {
		if r := op.GetRequestRange(); r == nil || !r.Serializable {
			return false
		}
	}
	return true
}
