package etcd

import (
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/synodlab/synod/core/kv"
)

// The conversions in this file do not copy keys or values: the result shares them with the input.

// enumToUint8 converts a protobuf enum value to the corresponding 8-bit type of package kv. An
// out-of-range value becomes 255, which Check refuses as unknown. Plain truncation would turn 257
// into the valid value 1.
func enumToUint8[T ~uint8](n int32) T {
	if n < 0 || n > math.MaxUint8 {
		return math.MaxUint8
	}
	return T(n)
}

func rangeFromProto(r *pb.RangeRequest) kv.Request {
	return kv.Request{
		Op: kv.OpRange,
		Range: kv.Range{
			Key:       r.Key,
			End:       r.RangeEnd,
			Limit:     r.Limit,
			Revision:  r.Revision,
			MinMod:    r.MinModRevision,
			MaxMod:    r.MaxModRevision,
			MinCreate: r.MinCreateRevision,
			MaxCreate: r.MaxCreateRevision,
			Order:     enumToUint8[kv.SortOrder](int32(r.SortOrder)),
			Target:    enumToUint8[kv.SortTarget](int32(r.SortTarget)),
			KeysOnly:  r.KeysOnly,
			CountOnly: r.CountOnly,
		},
	}
}

func putFromProto(r *pb.PutRequest) kv.Request {
	return kv.Request{
		Op: kv.OpPut,
		Put: kv.Put{
			Key:         r.Key,
			Value:       r.Value,
			Lease:       r.Lease,
			PrevKV:      r.PrevKv,
			IgnoreValue: r.IgnoreValue,
			IgnoreLease: r.IgnoreLease,
		},
	}
}

func deleteFromProto(r *pb.DeleteRangeRequest) kv.Request {
	return kv.Request{
		Op: kv.OpDelete,
		Delete: kv.Delete{
			Key:    r.Key,
			End:    r.RangeEnd,
			PrevKV: r.PrevKv,
		},
	}
}

func txnFromProto(r *pb.TxnRequest) kv.Request {
	t := &kv.Txn{Success: opsFromProto(r.Success), Failure: opsFromProto(r.Failure)}
	for _, c := range r.Compare {
		t.Compare = append(t.Compare, compareFromProto(c))
	}
	return kv.Request{Op: kv.OpTxn, Txn: t}
}

func opsFromProto(ops []*pb.RequestOp) []kv.Request {
	requests := make([]kv.Request, len(ops))
	for i, op := range ops {
		switch u := op.Request.(type) {
		case *pb.RequestOp_RequestRange:
			requests[i] = rangeFromProto(u.RequestRange)
		case *pb.RequestOp_RequestPut:
			requests[i] = putFromProto(u.RequestPut)
		case *pb.RequestOp_RequestDeleteRange:
			requests[i] = deleteFromProto(u.RequestDeleteRange)
		case *pb.RequestOp_RequestTxn:
			requests[i] = txnFromProto(u.RequestTxn)
		}
	}
	return requests
}

// compareFromProto converts a comparison. It uses the operand that matches the target. If the
// message holds an operand of another kind, the operand is zero, as in etcd.
func compareFromProto(c *pb.Compare) kv.Compare {
	k := kv.Compare{
		Key:    c.Key,
		End:    c.RangeEnd,
		Target: enumToUint8[kv.CompareTarget](int32(c.Target)),
		Result: enumToUint8[kv.CompareResult](int32(c.Result)),
	}
	switch c.Target {
	case pb.Compare_VERSION:
		k.Number = c.GetVersion()
	case pb.Compare_CREATE:
		k.Number = c.GetCreateRevision()
	case pb.Compare_MOD:
		k.Number = c.GetModRevision()
	case pb.Compare_VALUE:
		k.Value = c.GetValue()
	case pb.Compare_LEASE:
		k.Number = c.GetLease()
	}
	return k
}

func toRangeResponse(r *kv.Response) *pb.RangeResponse {
	return &pb.RangeResponse{Kvs: keyValuesToProto(r.KVs), More: r.More, Count: r.Count}
}

func toPutResponse(r *kv.Response) *pb.PutResponse {
	answer := new(pb.PutResponse)
	if len(r.KVs) > 0 {
		answer.PrevKv = keyValuesToProto(r.KVs)[0]
	}
	return answer
}

func toDeleteResponse(r *kv.Response) *pb.DeleteRangeResponse {
	return &pb.DeleteRangeResponse{Deleted: r.Count, PrevKvs: keyValuesToProto(r.KVs)}
}

func toTxnResponse(r *kv.Response) *pb.TxnResponse {
	answer := &pb.TxnResponse{Succeeded: r.Succeeded}
	for i := range r.Responses {
		answer.Responses = append(answer.Responses, toResponseOp(&r.Responses[i]))
	}
	return answer
}

// toResponseOp converts the response to one operation of a transaction. As in etcd, its header
// holds only the revision, and the header of a nested transaction is empty.
func toResponseOp(r *kv.Response) *pb.ResponseOp {
	header := &pb.ResponseHeader{Revision: r.Revision}
	switch r.Op {
	case kv.OpRange:
		a := toRangeResponse(r)
		a.Header = header
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: a}}
	case kv.OpPut:
		a := toPutResponse(r)
		a.Header = header
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: a}}
	case kv.OpDelete:
		a := toDeleteResponse(r)
		a.Header = header
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{
			ResponseDeleteRange: a,
		}}
	}
	a := toTxnResponse(r)
	a.Header = &pb.ResponseHeader{}
	return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: a}}
}

func keyValuesToProto(kvs []kv.KeyValue) []*mvccpb.KeyValue {
	if len(kvs) == 0 {
		return nil
	}
	block := make([]mvccpb.KeyValue, len(kvs))
	out := make([]*mvccpb.KeyValue, len(kvs))
	for i := range kvs {
		block[i] = keyValueToProto(&kvs[i])
		out[i] = &block[i]
	}
	return out
}

func keyValueToProto(p *kv.KeyValue) mvccpb.KeyValue {
	return mvccpb.KeyValue{
		Key:            p.Key,
		Value:          p.Value,
		Lease:          p.Lease,
		CreateRevision: p.Create,
		ModRevision:    p.Mod,
		Version:        p.Version,
	}
}
