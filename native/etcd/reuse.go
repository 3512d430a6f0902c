package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

// reusableResponses is reusable memory for the most common responses: those to a plain put, to a
// transaction that ran one plain put, and to a read that found one key.
type reusableResponses struct {
	header, txnOpHeader pb.ResponseHeader

	put      pb.PutResponse
	txn      pb.TxnResponse
	txnOp    pb.ResponseOp
	txnOpPut pb.ResponseOp_ResponsePut
	txnOps   [1]*pb.ResponseOp

	rangeResponse pb.RangeResponse
	rangePair     mvccpb.KeyValue
	rangePairs    [1]*mvccpb.KeyValue
}

// toProto is like responseToProto, but the result is valid only until u is used again.
func (u *reusableResponses) toProto(r *kv.Response, header *pb.ResponseHeader) any {
	u.header = *header
	switch {
	case isPutWithoutPrevKV(r):
		u.put.Header = &u.header
		return &u.put
	case r.Op == kv.OpTxn && len(r.Responses) == 1 && isPutWithoutPrevKV(&r.Responses[0]):
		u.txnOpHeader.Revision = r.Responses[0].Revision
		u.put.Header = &u.txnOpHeader
		u.txnOpPut.ResponsePut = &u.put
		u.txnOp.Response = &u.txnOpPut
		u.txnOps[0] = &u.txnOp
		u.txn = pb.TxnResponse{Header: &u.header, Succeeded: r.Succeeded, Responses: u.txnOps[:]}
		return &u.txn
	case r.Op == kv.OpRange && len(r.KVs) == 1:
		u.rangePair, u.rangePairs[0] = keyValueToProto(&r.KVs[0]), &u.rangePair
		u.rangeResponse = pb.RangeResponse{Header: &u.header, Kvs: u.rangePairs[:],
			More: r.More, Count: r.Count}
		return &u.rangeResponse
	}
	return responseToProto(r, &u.header)
}

// release drops the references to the store's memory.
func (u *reusableResponses) release() { u.rangePair = mvccpb.KeyValue{} }

func isPutWithoutPrevKV(r *kv.Response) bool { return r.Op == kv.OpPut && len(r.KVs) == 0 }
