package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
)

// unmarshalRequest decodes any request of the KV service into r, using the generated code. local
// reports whether r is a serializable read.
func unmarshalRequest(op kv.Op, message []byte, l *Limits, r *kv.Request) (local, ok bool) {
	switch op {
	case kv.OpRange:
		var in pb.RangeRequest
		ok = in.Unmarshal(message) == nil
		*r, local = rangeRequest(&in), in.Serializable
	case kv.OpPut:
		var in pb.PutRequest
		ok = in.Unmarshal(message) == nil
		*r = putRequest(&in)
	case kv.OpDelete:
		var in pb.DeleteRangeRequest
		ok = in.Unmarshal(message) == nil
		*r = deleteRequest(&in)
	case kv.OpTxn:
		var in pb.TxnRequest
		if ok = in.Unmarshal(message) == nil && l.checkTxn(&in) == nil; ok {
			*r = txnRequest(&in)
		}
	}
	return local, ok
}

// decoder decodes the usual requests of the KV service without copying or allocating. It declines
// everything else, valid or not, and leaves it to unmarshalRequest: unknown fields, nested or
// long transactions, and comparisons of ranges. The field numbers are those of etcd's rpc.proto.
type decoder struct {
	txn      kv.Txn
	declined bool
}

// maxDecodedOps is the length of the longest list in a transaction that a decoder accepts.
const maxDecodedOps = 16

// decode decodes a message into r, which is valid until the message changes or d is used again.
// local reports whether r is a serializable read.
func (d *decoder) decode(op kv.Op, message []byte, r *kv.Request) (local, ok bool) {
	d.reset()
	if op == kv.OpTxn {
		*r = kv.Request{Op: op, Txn: &d.txn}
		d.transaction(message)
	} else {
		local = d.operation(op, message, r)
	}
	return local, !d.declined
}

// reset drops all references to the last message.
func (d *decoder) reset() {
	t := &d.txn
	clear(t.Compare)
	clear(t.Success)
	clear(t.Failure)
	t.Compare, t.Success, t.Failure, d.declined = t.Compare[:0], t.Success[:0], t.Failure[:0], false
}

// A field is one field of a protobuf message. It holds either a number or bytes.
type field struct {
	tag    int
	number int64
	bytes  []byte
	rest   []byte // the fields that follow
}

// The tag of a field is its number plus one of these constants.
const numberField, bytesField = 0, 16

// next advances f to the following field, and reports whether there is one.
func (d *decoder) next(f *field) bool {
	if len(f.rest) == 0 || d.declined {
		return false
	}
	id, kind := protowire.DecodeTag(uint64(f.rest[0]))
	size := -1
	switch {
	case id >= bytesField: // the tag is longer than the one byte that all known fields need
	case kind == protowire.VarintType:
		var n uint64
		n, size = protowire.ConsumeVarint(f.rest[1:])
		f.tag, f.number = numberField+int(id), int64(n)
	case kind == protowire.BytesType:
		f.bytes, size = protowire.ConsumeBytes(f.rest[1:])
		f.tag = bytesField + int(id)
	}
	if size < 0 {
		d.declined = true
		return false
	}
	f.rest = f.rest[1+size:]
	return true
}

func (d *decoder) operation(op kv.Op, message []byte, r *kv.Request) (local bool) {
	*r = kv.Request{Op: op}
	switch op {
	case kv.OpRange:
		return d.rangeOp(message, &r.Range)
	case kv.OpPut:
		d.put(message, &r.Put)
	default:
		d.deleteOp(message, &r.Delete)
	}
	return false
}

func (d *decoder) rangeOp(message []byte, q *kv.Range) (local bool) {
	for f := (field{rest: message}); d.next(&f); {
		switch f.tag {
		case bytesField + 1:
			q.Key = f.bytes
		case bytesField + 2:
			q.End = f.bytes
		case numberField + 3:
			q.Limit = f.number
		case numberField + 4:
			q.Revision = f.number
		case numberField + 5:
			q.Order = narrowEnum[kv.SortOrder](int32(f.number))
		case numberField + 6:
			q.Target = narrowEnum[kv.SortTarget](int32(f.number))
		case numberField + 7:
			local = f.number != 0
		case numberField + 8:
			q.KeysOnly = f.number != 0
		case numberField + 9:
			q.CountOnly = f.number != 0
		case numberField + 10:
			q.MinMod = f.number
		case numberField + 11:
			q.MaxMod = f.number
		case numberField + 12:
			q.MinCreate = f.number
		case numberField + 13:
			q.MaxCreate = f.number
		default:
			d.declined = true
		}
	}
	return local
}

func (d *decoder) put(message []byte, p *kv.Put) {
	for f := (field{rest: message}); d.next(&f); {
		switch f.tag {
		case bytesField + 1:
			p.Key = f.bytes
		case bytesField + 2:
			p.Value = f.bytes
		case numberField + 3:
			p.Lease = f.number
		case numberField + 4:
			p.PrevKV = f.number != 0
		case numberField + 5:
			p.IgnoreValue = f.number != 0
		case numberField + 6:
			p.IgnoreLease = f.number != 0
		default:
			d.declined = true
		}
	}
}

func (d *decoder) deleteOp(message []byte, q *kv.Delete) {
	for f := (field{rest: message}); d.next(&f); {
		switch f.tag {
		case bytesField + 1:
			q.Key = f.bytes
		case bytesField + 2:
			q.End = f.bytes
		case numberField + 3:
			q.PrevKV = f.number != 0
		default:
			d.declined = true
		}
	}
}

func (d *decoder) transaction(message []byte) {
	t := &d.txn
	for f := (field{rest: message}); d.next(&f); {
		switch {
		case f.tag == bytesField+1 && len(t.Compare) < maxDecodedOps:
			t.Compare = append(t.Compare, d.compare(f.bytes))
		case f.tag == bytesField+2 && len(t.Success) < maxDecodedOps:
			t.Success = append(t.Success, d.requestOp(f.bytes))
		case f.tag == bytesField+3 && len(t.Failure) < maxDecodedOps:
			t.Failure = append(t.Failure, d.requestOp(f.bytes))
		default:
			d.declined = true
		}
	}
}

// requestOp decodes one operation of a transaction. Its field number equals its kv.Op.
func (d *decoder) requestOp(message []byte) (r kv.Request) {
	f := field{rest: message}
	if d.next(&f) && len(f.rest) == 0 && bytesField+1 <= f.tag && f.tag <= bytesField+3 {
		d.operation(kv.Op(f.tag-bytesField), f.bytes, &r)
	} else {
		d.declined = true
	}
	return r
}

// compare decodes a comparison of a single key.
func (d *decoder) compare(message []byte) (c kv.Compare) {
	var operand field
	for f := (field{rest: message}); d.next(&f); {
		switch f.tag {
		case numberField + 1:
			c.Result = narrowEnum[kv.CompareResult](int32(f.number))
		case numberField + 2:
			c.Target = narrowEnum[kv.CompareTarget](int32(f.number))
		case bytesField + 3:
			c.Key = f.bytes
		case numberField + 4, numberField + 5, numberField + 6, bytesField + 7, numberField + 8:
			operand = f
		default:
			d.declined = true
		}
	}
	// The operands are numbered in the order of their targets. One for another target is ignored.
	switch {
	case operand.tag%bytesField != 4+int(c.Target):
	case c.Target == kv.CompareValue:
		c.Value = operand.bytes
	default:
		c.Number = operand.number
	}
	return c
}
