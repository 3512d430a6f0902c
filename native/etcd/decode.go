package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// unmarshalRequest decodes any request of the KV service into r, using the generated code. local
// reports whether r is a serializable read.
func unmarshalRequest(op kv.Op, message []byte, l *Limits, r *kv.Request) (local, ok bool) {
	switch op {
	case kv.OpRange:
		var in pb.RangeRequest
		ok = pbwire.Unmarshal(&in, message) == nil
		*r = rangeFromProto(&in)
		local = in.Serializable
	case kv.OpPut:
		var in pb.PutRequest
		ok = pbwire.Unmarshal(&in, message) == nil
		*r = putFromProto(&in)
	case kv.OpDelete:
		var in pb.DeleteRangeRequest
		ok = pbwire.Unmarshal(&in, message) == nil
		*r = deleteFromProto(&in)
	case kv.OpTxn:
		var in pb.TxnRequest
		ok = l.checkEncodedTxn(message) == nil && pbwire.Unmarshal(&in, message) == nil &&
			l.checkTxn(&in) == nil
		if ok {
			*r = txnFromProto(&in)
		}
	}
	return local, ok
}

// requestDecoder decodes the usual requests of the KV service without copying or allocating. It
// declines everything else, valid or not, and leaves it to unmarshalRequest: unknown fields, nested
// or long transactions, and comparisons of ranges. The field numbers are those of etcd's rpc.proto.
//
// With the generated code instead, three nodes need 6% more CPU time for Kubernetes's transactions,
// 4% more for puts through /kv, and 1 to 2% more for puts through gRPC. Those are the differences in
// the share of decoding and garbage collection, in the profiles of native/bench/node -profile.
type requestDecoder struct {
	txn           kv.Txn
	needsFallback bool
}

// maxDecodedTxnOps is the length of the longest list in a transaction that a decoder accepts.
const maxDecodedTxnOps = 16

// decode decodes a message into r, which is valid until the message changes or d is used again.
// local reports whether r is a serializable read.
func (d *requestDecoder) decode(op kv.Op, message []byte, r *kv.Request) (local, ok bool) {
	d.reset()
	if op == kv.OpTxn {
		*r = kv.Request{Op: op, Txn: &d.txn}
		d.decodeTxn(message)
	} else {
		local = d.decodeOp(op, message, r)
	}
	return local, !d.needsFallback
}

// reset drops all references to the last message.
func (d *requestDecoder) reset() {
	t := &d.txn
	clear(t.Compare)
	clear(t.Success)
	clear(t.Failure)
	t.Compare = t.Compare[:0]
	t.Success = t.Success[:0]
	t.Failure = t.Failure[:0]
	d.needsFallback = false
}

// A protoField is one field of a protobuf message. It holds either a number or bytes.
type protoField struct {
	tag       int
	varint    int64
	bytes     []byte
	remaining []byte // the fields that follow
}

// The tag of a field is its number plus one of these constants.
const varintTagBase, bytesTagBase = 0, 16

// nextField advances f to the following field, and reports whether there is one.
func (d *requestDecoder) nextField(f *protoField) bool {
	if len(f.remaining) == 0 || d.needsFallback {
		return false
	}
	id, kind := protowire.DecodeTag(uint64(f.remaining[0]))
	size := -1
	switch {
	case id >= bytesTagBase: // the tag is longer than the one byte that all known fields need
	case kind == protowire.VarintType:
		var n uint64
		n, size = protowire.ConsumeVarint(f.remaining[1:])
		f.tag = varintTagBase + int(id)
		f.varint = int64(n)
	case kind == protowire.BytesType:
		f.bytes, size = protowire.ConsumeBytes(f.remaining[1:])
		f.tag = bytesTagBase + int(id)
	}
	if size < 0 {
		d.needsFallback = true
		return false
	}
	f.remaining = f.remaining[1+size:]
	return true
}

func (d *requestDecoder) decodeOp(op kv.Op, message []byte, r *kv.Request) (local bool) {
	*r = kv.Request{Op: op}
	switch op {
	case kv.OpRange:
		return d.decodeRange(message, &r.Range)
	case kv.OpPut:
		d.decodePut(message, &r.Put)
	default:
		d.decodeDelete(message, &r.Delete)
	}
	return false
}

func (d *requestDecoder) decodeRange(message []byte, q *kv.Range) (local bool) {
	for f := (protoField{remaining: message}); d.nextField(&f); {
		switch f.tag {
		case bytesTagBase + 1:
			q.Key = f.bytes
		case bytesTagBase + 2:
			q.End = f.bytes
		case varintTagBase + 3:
			q.Limit = f.varint
		case varintTagBase + 4:
			q.Revision = f.varint
		case varintTagBase + 5:
			q.Order = enumToUint8[kv.SortOrder](int32(f.varint))
		case varintTagBase + 6:
			q.Target = enumToUint8[kv.SortTarget](int32(f.varint))
		case varintTagBase + 7:
			local = f.varint != 0
		case varintTagBase + 8:
			q.KeysOnly = f.varint != 0
		case varintTagBase + 9:
			q.CountOnly = f.varint != 0
		case varintTagBase + 10:
			q.MinMod = f.varint
		case varintTagBase + 11:
			q.MaxMod = f.varint
		case varintTagBase + 12:
			q.MinCreate = f.varint
		case varintTagBase + 13:
			q.MaxCreate = f.varint
		default:
			d.needsFallback = true
		}
	}

	return local
}

func (d *requestDecoder) decodePut(message []byte, p *kv.Put) {
	for f := (protoField{remaining: message}); d.nextField(&f); {
		switch f.tag {
		case bytesTagBase + 1:
			p.Key = f.bytes
		case bytesTagBase + 2:
			p.Value = f.bytes
		case varintTagBase + 3:
			p.Lease = f.varint
		case varintTagBase + 4:
			p.PrevKV = f.varint != 0
		case varintTagBase + 5:
			p.IgnoreValue = f.varint != 0
		case varintTagBase + 6:
			p.IgnoreLease = f.varint != 0
		default:
			d.needsFallback = true
		}
	}
}

func (d *requestDecoder) decodeDelete(message []byte, q *kv.Delete) {
	for f := (protoField{remaining: message}); d.nextField(&f); {
		switch f.tag {
		case bytesTagBase + 1:
			q.Key = f.bytes
		case bytesTagBase + 2:
			q.End = f.bytes
		case varintTagBase + 3:
			q.PrevKV = f.varint != 0
		default:
			d.needsFallback = true
		}
	}
}

func (d *requestDecoder) decodeTxn(message []byte) {
	t := &d.txn
	for f := (protoField{remaining: message}); d.nextField(&f); {
		switch {
		case f.tag == bytesTagBase+1 && len(t.Compare) < maxDecodedTxnOps:
			t.Compare = append(t.Compare, d.decodeCompare(f.bytes))
		case f.tag == bytesTagBase+2 && len(t.Success) < maxDecodedTxnOps:
			t.Success = append(t.Success, d.decodeTxnOp(f.bytes))
		case f.tag == bytesTagBase+3 && len(t.Failure) < maxDecodedTxnOps:
			t.Failure = append(t.Failure, d.decodeTxnOp(f.bytes))
		default:
			d.needsFallback = true
		}
	}
}

// decodeTxnOp decodes one operation of a transaction. Its field number equals its kv.Op.
func (d *requestDecoder) decodeTxnOp(message []byte) (r kv.Request) {
	f := protoField{remaining: message}
	if d.nextField(&f) && len(f.remaining) == 0 &&
		bytesTagBase+1 <= f.tag && f.tag <= bytesTagBase+3 {
		d.decodeOp(kv.Op(f.tag-bytesTagBase), f.bytes, &r)
	} else {
		d.needsFallback = true
	}
	return r
}

// decodeCompare decodes a comparison of a single key.
func (d *requestDecoder) decodeCompare(message []byte) (c kv.Compare) {
	var operand protoField
	for f := (protoField{remaining: message}); d.nextField(&f); {
		switch f.tag {
		case varintTagBase + 1:
			c.Result = enumToUint8[kv.CompareResult](int32(f.varint))
		case varintTagBase + 2:
			c.Target = enumToUint8[kv.CompareTarget](int32(f.varint))
		case bytesTagBase + 3:
			c.Key = f.bytes
		case varintTagBase + 4, varintTagBase + 5, varintTagBase + 6,
			bytesTagBase + 7, varintTagBase + 8:
			operand = f
		default:
			d.needsFallback = true
		}
	}

	// The operands are numbered in the order of their targets. One for another target is ignored.
	switch {
	case operand.tag%bytesTagBase != 4+int(c.Target):
	case c.Target == kv.CompareValue:
		c.Value = operand.bytes
	default:
		c.Number = operand.varint
	}

	return c
}
