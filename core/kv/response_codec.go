package kv

import (
	"encoding/binary"
	"math"
	"slices"
)

// Responses are encoded as follows; numbers, bytes and lists as in requests.
//
//	response  version(1)=1  code(1)  revision number, and if the code is OK an answer
//	answer    op(1), then by op
//	  range   more(1)  count number  pairs              a list
//	  put     pairs                                     a list of at most one
//	  delete  count number  pairs                       a list
//	  txn     succeeded(1)  (revision number, answer)   a list
//	  compact, auth, part  nothing
//	  memo    succeeded(1)
//	  hash    hash number  compact revision number
//	  grant, renew, leases  leases                      a list
//	  revoke  count number
//	  expire  count number  leases                      a list
//	  time to live  leases  keys                        a list of one, a list of bytes
//	  alarm   alarms                                    as in requests
//	lease     id  ttl  renewal                          numbers
//	pair      key bytes  value bytes  create  mod  version  lease   numbers

// AppendResponse appends the encoding of r to dst and returns the extended slice.
func AppendResponse(dst []byte, r *Response) []byte {
	dst = append(dst, formatVersion, byte(r.Code))
	dst = appendInt64(dst, r.Revision)
	if r.Code != OK {
		return dst
	}
	return appendOpResult(dst, r)
}

func appendOpResult(dst []byte, r *Response) []byte {
	dst = append(dst, byte(r.Op))
	switch r.Op {
	case OpRange:
		dst = appendBool(dst, r.More)
		dst = appendInt64(dst, r.Count)
		return appendKeyValues(dst, r.KVs)
	case OpPut:
		return appendKeyValues(dst, r.KVs)
	case OpDelete:
		dst = appendInt64(dst, r.Count)
		return appendKeyValues(dst, r.KVs)
	case OpTxn:
		dst = appendBool(dst, r.Succeeded)
		dst = binary.AppendUvarint(dst, uint64(len(r.Responses)))
		for i := range r.Responses {
			dst = appendInt64(dst, r.Responses[i].Revision)
			dst = appendOpResult(dst, &r.Responses[i])
		}
		return dst
	case OpHash:
		dst = binary.AppendUvarint(dst, r.Hash)
		return appendInt64(dst, r.CompactRevision)
	case OpMemo:
		return appendBool(dst, r.Succeeded)
	case OpAlarm:
		return appendAlarms(dst, r.Alarms)
	}

	return appendLeaseResult(dst, r)
}

// maxKeyValueOverhead is the maximum encoded size of a pair, excluding its key and value.
const maxKeyValueOverhead = 50

func appendKeyValues(dst []byte, kvs []KeyValue) []byte {
	if len(kvs) == 0 {
		return append(dst, 0)
	}
	bytes := binary.MaxVarintLen64
	for i := range kvs {
		bytes += len(kvs[i].Key) + len(kvs[i].Value) + maxKeyValueOverhead
	}
	dst = slices.Grow(dst, bytes) // grow once; repeated growth wastes memory on a large range
	dst = binary.AppendUvarint(dst, uint64(len(kvs)))
	for i := range kvs {
		dst = appendKeyValue(dst, &kvs[i])
	}
	return dst
}

func appendKeyValue(dst []byte, kv *KeyValue) []byte {
	return appendKeyValueNumbers(appendBytes(appendBytes(dst, kv.Key), kv.Value), kv)
}

func appendKeyValueNumbers(dst []byte, kv *KeyValue) []byte {
	dst = appendInt64(dst, kv.Create)
	dst = appendInt64(dst, kv.Mod)
	dst = appendInt64(dst, kv.Version)
	return appendInt64(dst, kv.Lease)
}

// DecodeResponse decodes response into r, overwriting it. The slices of r point into response. It
// allocates in proportion to the size of response. An error is a *FormatError, and r must not be
// used after one.
func DecodeResponse(response []byte, r *Response) error {
	*r = Response{}
	c := decoder{inputName: "response", data: response}
	c.expectByte(formatVersion, "format version 1")
	r.Code = Code(c.byte(byte(numResultCodes-1), "a code"))
	r.Revision = c.int64("a revision")
	if r.Code == OK && c.err == nil {
		c.opResult(r, 0)
	}
	return c.finish()
}

// The minimum encoded sizes of a pair and of one result within a transaction.
const (
	minKeyValueBytes = 6
	minResultBytes   = 2
)

func (dec *decoder) opResult(r *Response, depth int) {
	r.Op = Op(dec.byte(byte(numOpKinds-1), "an operation from 1 to 17"))
	switch r.Op {
	case OpRange:
		r.More = dec.bool("more, 0 or 1")
		r.Count = dec.int64("a count")
		r.KVs = dec.keyValues(math.MaxInt32)
	case OpPut:
		r.KVs = dec.keyValues(1)
	case OpDelete:
		r.Count = dec.int64("a count")
		r.KVs = dec.keyValues(math.MaxInt32)
	case OpTxn:
		dec.txnResult(r, depth+1)
	case OpCompact:
	case OpHash:
		r.Hash = dec.uvarint("a hash")
		r.CompactRevision = dec.int64("a revision")
	case OpMemo:
		r.Succeeded = dec.bool("succeeded, 0 or 1")
	case OpAlarm:
		r.Alarms = dec.alarms()
	case 0:
		dec.fail("an operation from 1 to 17")
	default:
		dec.leaseResult(r)
	}
}

func (dec *decoder) txnResult(r *Response, depth int) {
	if depth > MaxLargeDepth {
		dec.fail("a transaction at most 128 deep")
		return
	}
	r.Succeeded = dec.bool("succeeded, 0 or 1")
	n := dec.listLen(MaxLargeOps, minResultBytes, "a number of answers")
	if n == 0 {
		return
	}
	r.Responses = make([]Response, n)
	for i := range r.Responses {
		r.Responses[i].Revision = dec.int64("a revision")
		dec.opResult(&r.Responses[i], depth)
	}
}

func (dec *decoder) keyValues(most int) []KeyValue {
	n := dec.listLen(most, minKeyValueBytes, "a number of pairs")
	if n == 0 {
		return nil
	}
	kvs := make([]KeyValue, n)
	for i := range kvs {
		dec.keyValue(&kvs[i])
	}
	return kvs
}

func (dec *decoder) keyValue(kv *KeyValue) {
	kv.Key = dec.bytes("a key")
	kv.Value = dec.bytes("a value")
	kv.Create = dec.int64("a revision")
	kv.Mod = dec.int64("a revision")
	kv.Version = dec.int64("a version")
	kv.Lease = dec.int64("a lease")
}
