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

func (c *decoder) decodeLeaseOp(r *Request) {
	switch r.Op {
	case OpLeaseGrant:
		r.Lease.ID = c.int64("a lease")
		r.Lease.TTL = c.int64("seconds to live")
	case OpLeaseRevoke:
		r.Lease.ID = c.int64("a lease")
	case OpLeaseTimeToLive:
		r.Keys = c.bool("keys, 0 or 1")
		r.Lease.ID = c.int64("a lease")
	case OpLeaseKeepAlive:
		r.Leases = c.allocLeases(MaxLeaseBatch, 1, "at most 1024 leases")
		for i := range r.Leases {
			r.Leases[i].ID = c.int64("a lease")
		}
	case OpLeaseExpire:
		r.Leases = c.allocLeases(MaxLeaseBatch, 2, "at most 1024 leases")
		for i := range r.Leases {
			r.Leases[i] = Lease{ID: c.int64("a lease"), Renewal: c.uvarint("a renewal")}
		}
	}
}

// allocLeases reads the length of a list of leases, each of at least size bytes, and allocates the
// list.
func (c *decoder) allocLeases(most, size int, want string) []Lease {
	if n := c.listLen(most, size, want); n > 0 {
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

func (c *decoder) leaseResult(r *Response) {
	switch r.Op {
	case OpLeaseRevoke:
		r.Count = c.int64("a count")
	case OpLeaseExpire:
		r.Count = c.int64("a count")
		r.Leases = c.leases()
	case OpLeaseGrant, OpLeaseKeepAlive, OpLeases:
		r.Leases = c.leases()
	case OpLeaseTimeToLive:
		r.Leases = c.leases()
		if n := c.listLen(len(c.data), 1, "a number of keys"); n > 0 {
			r.Keys = make([][]byte, n)
		}
		for i := range r.Keys {
			r.Keys[i] = c.bytes("a key")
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

func (c *decoder) lease() Lease {
	return Lease{
		ID: c.int64("a lease"), TTL: c.int64("seconds to live"), Renewal: c.uvarint("a renewal"),
	}
}

func (c *decoder) leases() []Lease {
	leases := c.allocLeases(len(c.data), minEncodedLeaseBytes, "a number of leases")
	for i := range leases {
		leases[i] = c.lease()
	}
	return leases
}
