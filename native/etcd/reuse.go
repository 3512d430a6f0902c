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

// toProto is like responseToProto, but the result is valid only until rr is used again.
func (rr *reusableResponses) toProto(r *kv.Response, header *pb.ResponseHeader) any {
	rr.header = *header
	switch {
	case isPutWithoutPrevKV(r):
		rr.put.Header = &rr.header
		return &rr.put
	case r.Op == kv.OpTxn && len(r.Responses) == 1 && isPutWithoutPrevKV(&r.Responses[0]):
		rr.txnOpHeader.Revision = r.Responses[0].Revision
		rr.put.Header = &rr.txnOpHeader
		rr.txnOpPut.ResponsePut = &rr.put
		rr.txnOp.Response = &rr.txnOpPut
		rr.txnOps[0] = &rr.txnOp
		rr.txn = pb.TxnResponse{Header: &rr.header, Succeeded: r.Succeeded, Responses: rr.txnOps[:]}
		return &rr.txn
	case r.Op == kv.OpRange && len(r.KVs) == 1:
		rr.rangePair = keyValueToProto(&r.KVs[0])
		rr.rangePairs[0] = &rr.rangePair
		rr.rangeResponse = pb.RangeResponse{
			Header: &rr.header,
			Kvs:    rr.rangePairs[:],
			More:   r.More,
			Count:  r.Count,
		}
		return &rr.rangeResponse
	}

	return responseToProto(r, &rr.header)
}

// release drops the references to the store's memory.
func (rr *reusableResponses) release() { rr.rangePair = mvccpb.KeyValue{} }

func isPutWithoutPrevKV(r *kv.Response) bool { return r.Op == kv.OpPut && len(r.KVs) == 0 }
