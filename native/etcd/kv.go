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
	transport transportKind
}

// Range, Put, DeleteRange and Txn serve callers in this process. Calls from clients go to the
// handlers below, which account for the memory of their responses.

func (s *kvServer) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return callInProcess(ctx, s.serveRange, r)
}

func (s *kvServer) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	return callInProcess(ctx, s.servePut, r)
}

func (s *kvServer) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (
	*pb.DeleteRangeResponse, error) {
	return callInProcess(ctx, s.serveDeleteRange, r)
}

func (s *kvServer) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	return callInProcess(ctx, s.serveTxn, r)
}

// decodeRequest has the transport decode a request. It returns a refusal instead for a transaction
// with too many operations, which the call reports once it has passed the interceptors.
func (s *kvServer) decodeRequest(decode func(any) error, request any) (refusal, err error) {
	txn, isTxn := request.(*pb.TxnRequest)
	if !isTxn {
		return nil, decode(request)
	}
	limited := limitedTxn{Message: txn, limits: &s.limits}
	err = decode(&limited)
	return limited.refusal, err
}

func (s *kvServer) serveRange(ctx context.Context, r *pb.RangeRequest) (
	*pb.RangeResponse, responseMemory, error) {
	request := rangeFromProto(r)
	if !r.CountOnly {
		return typed[pb.RangeResponse](s.read(ctx, &request, r.Serializable))
	}
	return typed[pb.RangeResponse](s.executeKVRequest(ctx, &request, r.Serializable))
}

func (s *kvServer) servePut(ctx context.Context, r *pb.PutRequest) (
	*pb.PutResponse, responseMemory, error) {
	request := putFromProto(r)
	return typed[pb.PutResponse](s.executeKVRequest(ctx, &request, false))
}

func (s *kvServer) serveDeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (
	*pb.DeleteRangeResponse, responseMemory, error) {
	request := deleteFromProto(r)
	return typed[pb.DeleteRangeResponse](s.executeKVRequest(ctx, &request, false))
}

// serveTxn executes a transaction. A read-only transaction bypasses the log, and needs no leader if
// it asks for serializable reads.
func (s *kvServer) serveTxn(ctx context.Context, r *pb.TxnRequest) (
	*pb.TxnResponse, responseMemory, error) {
	if err := s.limits.checkTxn(r); err != nil {
		return nil, responseMemory{}, err
	}
	request := txnFromProto(r)
	local := isSerializable(r)
	if request.ReadOnly() {
		return typed[pb.TxnResponse](s.read(ctx, &request, local))
	}
	return typed[pb.TxnResponse](s.executeKVRequest(ctx, &request, local))
}

// typed gives a handler's answer the type of its method.
func typed[Message any](answer any, memory responseMemory, err error) (
	*Message, responseMemory, error) {
	message, _ := answer.(*Message)
	return message, memory, err
}

// executeKVRequest passes a request to the node as a command, and returns etcd's message.
func (b serviceBase) executeKVRequest(ctx context.Context, r *kv.Request, local bool) (
	answer any, memory responseMemory, err error) {
	var result *commandResult
	err = b.runAsCaller(ctx, r, local, func() (err error) {
		result, err = b.execute(ctx, r, local)
		return err
	})
	// As in etcd, an invalid request is reported first, because logging in would not help.
	if errors.Is(err, rpctypes.ErrGRPCUserEmpty) ||
		errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		err = cmp.Or(b.validateRequest(r), err)
	}
	if err != nil {
		return nil, memory, err
	}
	size := sizeOfResponse(&result.Response, result.fromStore)
	if memory, err = b.responses.charge(ctx, size, !r.ReadOnly()); err != nil {
		return nil, memory, err
	}
	return b.writeResponseToProto(ctx, &result.Response, &memory, r.Caller.User), memory, nil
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
func (b serviceBase) awaitCompaction(ctx context.Context) error {
	if err := b.node.AwaitCompaction(ctx); err != nil {
		return callErrorToGRPC(err, ctx.Err(), true)
	}
	return nil
}

// isSerializable reports whether a transaction asks to be answered from the local store. One that
// has only comparisons has not asked for that, although etcd treats it so.
func isSerializable(r *pb.TxnRequest) bool {
	hasOps := len(r.Success)+len(r.Failure) > 0
	return hasOps && allSerializableReads(r.Success) && allSerializableReads(r.Failure)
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
