package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

// reusableResponses is reusable memory for the most common responses: those to a plain put, to a
// transaction that ran one plain put, and to a read that found one key.
type reusableResponses struct {
	header, opHeader pb.ResponseHeader

	put   pb.PutResponse
	txn   pb.TxnResponse
	op    pb.ResponseOp
	opPut pb.ResponseOp_ResponsePut
	ops   [1]*pb.ResponseOp

	read  pb.RangeResponse
	pair  mvccpb.KeyValue
	pairs [1]*mvccpb.KeyValue
}

// convert is like kvResponse, but the result is valid only until u is used again.
func (u *reusableResponses) convert(r *kv.Response, header *pb.ResponseHeader) any {
	u.header = *header
	switch {
	case isPlainPut(r):
		u.put.Header = &u.header
		return &u.put
	case r.Op == kv.OpTxn && len(r.Responses) == 1 && isPlainPut(&r.Responses[0]):
		u.opHeader.Revision = r.Responses[0].Revision
		u.put.Header = &u.opHeader
		u.opPut.ResponsePut = &u.put
		u.op.Response = &u.opPut
		u.ops[0] = &u.op
		u.txn = pb.TxnResponse{Header: &u.header, Succeeded: r.Succeeded, Responses: u.ops[:]}
		return &u.txn
	case r.Op == kv.OpRange && len(r.KVs) == 1:
		u.pair, u.pairs[0] = pairToProto(&r.KVs[0]), &u.pair
		u.read = pb.RangeResponse{Header: &u.header, Kvs: u.pairs[:], More: r.More, Count: r.Count}
		return &u.read
	}
	return kvResponse(r, &u.header)
}

// release drops the references to the store's memory.
func (u *reusableResponses) release() { u.pair = mvccpb.KeyValue{} }

func isPlainPut(r *kv.Response) bool { return r.Op == kv.OpPut && len(r.KVs) == 0 }
