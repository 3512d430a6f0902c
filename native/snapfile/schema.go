package snapfile

import (
	"encoding/binary"
	"errors"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodlab/synod/core/kv"
)

// These are the bucket names, in ascending order.
const (
	alarmBucket          = "alarm"
	authBucket           = "auth"
	rolesBucket          = "authRoles"
	usersBucket          = "authUsers"
	clusterBucket        = "cluster"
	keyBucket            = "key"
	leaseBucket          = "lease"
	membersBucket        = "members"
	removedMembersBucket = "members_removed"
	metaBucket           = "meta"
)

// These are the keys in the meta bucket, in ascending order.
const (
	finishedCompactRevKey  = "finishedCompactRev"
	scheduledCompactRevKey = "scheduledCompactRev"
	storageVersionKey      = "storageVersion"
)

// Version is the etcd storage version of the files that this package writes.
const Version = "3.6.0"

const (
	revisionKeyBytes = 8 + 1 + 8
	tombstoneMark    = 't'
)

// appendRevisionKey appends the database key under which etcd stores the version written at the
// given position.
func appendRevisionKey(dst []byte, at kv.Position, deleted bool) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(at.Revision))
	dst = append(dst, '_')
	dst = binary.BigEndian.AppendUint64(dst, uint64(at.Sub))
	if deleted {
		dst = append(dst, tombstoneMark)
	}
	return dst
}

// errInvalidRevisionKey deliberately omits the invalid bytes, because they might be a user's
// private data.
var errInvalidRevisionKey = errors.New("the file is damaged: it contains an invalid revision")

// maxRevision is the highest revision accepted. It leaves space to bump the revision and keep
// counting without overflow. No real history comes close to it.
const maxRevision = 1 << 61

// parseRevisionKey decodes a key that appendRevisionKey has encoded.
func parseRevisionKey(b []byte) (at kv.Position, deleted bool, err error) {
	deleted = len(b) == revisionKeyBytes+1 && b[revisionKeyBytes] == tombstoneMark
	if (len(b) != revisionKeyBytes && !deleted) || b[8] != '_' {
		return at, false, errInvalidRevisionKey
	}
	main := binary.BigEndian.Uint64(b)
	sub := binary.BigEndian.Uint64(b[9:])
	if main > maxRevision || sub > math.MaxInt64 {
		return at, false, errInvalidRevisionKey
	}
	return kv.Position{Revision: int64(main), Sub: int64(sub)}, deleted, nil
}

// appendLease appends an encoded leasepb.Lease. It encodes the message by hand to avoid importing
// the large package that defines it.
func appendLease(dst []byte, l *kv.Lease) []byte {
	for i, n := range [...]int64{l.ID, l.TTL} {
		dst = protowire.AppendTag(dst, protowire.Number(i+1), protowire.VarintType)
		dst = protowire.AppendVarint(dst, uint64(n))
	}
	return dst
}

// parseLease decodes a leasepb.Lease. It ignores the remaining time, so the lease restarts with its
// full TTL.
func parseLease(b []byte) (l kv.Lease, err error) {
	for len(b) > 0 {
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return l, protowire.ParseError(n)
		}
		b = b[n:]
		n = protowire.ConsumeFieldValue(field, kind, b)
		if n < 0 {
			return l, protowire.ParseError(n)
		}
		if kind == protowire.VarintType {
			v, _ := protowire.ConsumeVarint(b)
			switch field {
			case 1:
				l.ID = int64(v)
			case 2:
				l.TTL = int64(v)
			}
		}
		b = b[n:]
	}
	return l, nil
}
