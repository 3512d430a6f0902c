package kv

import "encoding/binary"

// This file encodes lease operations and their responses. The formats are described in
// request_codec.go and response_codec.go.

func appendLeaseOp(dst []byte, r *Request) []byte {
	switch r.Op {
	case OpLeaseGrant:
		return appendInt64(appendInt64(dst, r.Lease.ID), r.Lease.TTL)
	case OpLeaseRevoke:
		return appendInt64(dst, r.Lease.ID)
	case OpLeaseTimeToLive:
		return appendInt64(appendBool(dst, r.Keys), r.Lease.ID)
	case OpLeaseKeepAlive, OpLeaseExpire:
		dst = binary.AppendUvarint(dst, uint64(len(r.Leases)))
		for i := range r.Leases {
			dst = appendInt64(dst, r.Leases[i].ID)
			if r.Op == OpLeaseExpire {
				dst = binary.AppendUvarint(dst, r.Leases[i].Renewal)
			}
		}
	}
	return dst
}

func (dec *decoder) decodeLeaseOp(r *Request) {
	switch r.Op {
	case OpLeaseGrant:
		r.Lease.ID = dec.int64("a lease")
		r.Lease.TTL = dec.int64("seconds to live")
	case OpLeaseRevoke:
		r.Lease.ID = dec.int64("a lease")
	case OpLeaseTimeToLive:
		r.Keys = dec.bool("keys, 0 or 1")
		r.Lease.ID = dec.int64("a lease")
	case OpLeaseKeepAlive:
		r.Leases = dec.allocLeases(MaxLeaseBatch, 1, "at most 1024 leases")
		for i := range r.Leases {
			r.Leases[i].ID = dec.int64("a lease")
		}
	case OpLeaseExpire:
		r.Leases = dec.allocLeases(MaxLeaseBatch, 2, "at most 1024 leases")
		for i := range r.Leases {
			r.Leases[i] = Lease{ID: dec.int64("a lease"), Renewal: dec.uvarint("a renewal")}
		}
	}
}

// allocLeases reads the length of a list of leases, each of at least size bytes, and allocates the
// list.
func (dec *decoder) allocLeases(most, size int, want string) []Lease {
	if n := dec.listLen(most, size, want); n > 0 {
		return make([]Lease, n)
	}
	return nil
}

func appendLeaseResult(dst []byte, r *Response) []byte {
	switch r.Op {
	case OpLeaseRevoke:
		return appendInt64(dst, r.Count)
	case OpLeaseExpire:
		return appendLeases(appendInt64(dst, r.Count), r.Leases)
	case OpLeaseGrant, OpLeaseKeepAlive, OpLeases:
		return appendLeases(dst, r.Leases)
	case OpLeaseTimeToLive:
		dst = appendLeases(dst, r.Leases)
		dst = binary.AppendUvarint(dst, uint64(len(r.Keys)))
		for _, key := range r.Keys {
			dst = appendBytes(dst, key)
		}
	}
	return dst
}

func (dec *decoder) leaseResult(r *Response) {
	switch r.Op {
	case OpLeaseRevoke:
		r.Count = dec.int64("a count")
	case OpLeaseExpire:
		r.Count = dec.int64("a count")
		r.Leases = dec.leases()
	case OpLeaseGrant, OpLeaseKeepAlive, OpLeases:
		r.Leases = dec.leases()
	case OpLeaseTimeToLive:
		r.Leases = dec.leases()
		if n := dec.listLen(len(dec.data), 1, "a number of keys"); n > 0 {
			r.Keys = make([][]byte, n)
		}
		for i := range r.Keys {
			r.Keys[i] = dec.bytes("a key")
		}
	}
}

// minEncodedLeaseBytes is the minimum size of an encoded lease.
const minEncodedLeaseBytes = 3

func appendLease(dst []byte, l *Lease) []byte {
	dst = appendInt64(appendInt64(dst, l.ID), l.TTL)
	return binary.AppendUvarint(dst, l.Renewal)
}

func appendLeases(dst []byte, leases []Lease) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(leases)))
	for i := range leases {
		dst = appendLease(dst, &leases[i])
	}
	return dst
}

func (dec *decoder) lease() Lease {
	return Lease{
		ID:      dec.int64("a lease"),
		TTL:     dec.int64("seconds to live"),
		Renewal: dec.uvarint("a renewal"),
	}
}

func (dec *decoder) leases() []Lease {
	leases := dec.allocLeases(len(dec.data), minEncodedLeaseBytes, "a number of leases")
	for i := range leases {
		leases[i] = dec.lease()
	}
	return leases
}
