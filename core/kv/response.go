package kv

// Code is the outcome of a command. Every code other than OK means that this attempt to apply the
// command changed nothing.
type Code uint8

// The codes. Those from EmptyKey to FutureRevision and from LeaseExists to NoSpace correspond to
// etcd errors, except for InvalidCompare and TooManyLeases.
const (
	// OK: the command was executed.
	OK Code = iota
	// Malformed: the command cannot be decoded, or is not allowed in this position or at
	// this feature level.
	Malformed
	// EmptyKey: a key is empty.
	EmptyKey
	// KeyNotFound: a put sets IgnoreValue or IgnoreLease for a key that does not exist, or an
	// operation has no Op.
	KeyNotFound
	// ValueProvided: a put sets both IgnoreValue and Value.
	ValueProvided
	// LeaseProvided: a put sets both IgnoreLease and Lease.
	LeaseProvided
	// LeaseNotFound: a put or a revocation names a lease that does not exist.
	LeaseNotFound
	// TooManyOps: a transaction exceeds MaxTxnOps, MaxTotalOps or MaxTxnDepth.
	TooManyOps
	// DuplicateKey: a transaction could write a key twice.
	DuplicateKey
	// InvalidSort: a sort order or target is none of those defined.
	InvalidSort
	// InvalidCompare: a compare target or result is none of those defined.
	InvalidCompare
	// Compacted: the requested revision has been compacted.
	Compacted
	// FutureRevision: the requested revision is later than the current one.
	FutureRevision
	// SessionExpired: the client's session was evicted, or the sequence number is too old for the
	// store to remember. The command may have been executed long ago, but this attempt did not
	// execute it (B-36).
	SessionExpired
	// ReplyGone: the command was already executed, exactly once, but its response was too large to
	// store for a retry, or exceeded the limit given to ApplyShared.
	ReplyGone
	// NotReadOnly: a command that writes was given to Read.
	NotReadOnly
	// LeaseExists: a lease with the requested id already exists.
	LeaseExists
	// LeaseTTLTooLarge: the requested TTL exceeds MaxLeaseTTL.
	LeaseTTLTooLarge
	// TooManyLeases: a command names more than MaxLeaseBatch leases, or a grant would exceed
	// Limits.Leases below feature level 4.
	TooManyLeases
	// TooLarge: a key, the end of a range, a value or the whole command is longer than its bound.
	TooLarge
	// NoSpace: the NoSpace alarm is active and the command puts pairs or grants a lease. At feature
	// level 0, it means that the store would exceed Limits.Bytes. To free space, delete keys and
	// then compact.
	NoSpace
	// OutOfOrder: the sequence number given to ApplyNext is not the next one of its session. The
	// command was not executed, and can be retried after its predecessors (B-27).
	OutOfOrder
	// Corrupt: the Corrupt alarm is active and the command writes.
	Corrupt
	// UserEmpty: the caller is anonymous while authentication is enabled, or a new user has no
	// name.
	UserEmpty
	// InvalidToken: the caller authenticated with a password that is no longer the user's.
	InvalidToken
	// PermissionDenied: the caller's roles do not permit everything that the command might do.
	PermissionDenied
	// AuthNotEnabled: a token cannot be added or renewed while authentication is disabled.
	AuthNotEnabled
	// UserExists: the user to add already exists.
	UserExists
	// UserNotFound: there is no user of that name.
	UserNotFound
	// RoleEmpty: a new role has no name.
	RoleEmpty
	// RoleExists: the role to add already exists.
	RoleExists
	// RoleNotFound: there is no role of that name.
	RoleNotFound
	// RoleNotGranted: the user does not have the role to revoke.
	RoleNotGranted
	// PermissionNotGranted: the role has no permission for exactly the range to revoke.
	PermissionNotGranted
	// NoRootUser: authentication cannot be enabled without the user Root.
	NoRootUser
	// NoRootRole: authentication cannot be enabled until the user Root has the role Root.
	NoRootRole
	// InvalidAuthChange: the change would take away root's rights, or a permission is invalid.
	InvalidAuthChange
	// PartsLost: some parts of a large command were discarded before its last part arrived.
	PartsLost

	numResultCodes // how many there are
)

var resultCodeText = [numResultCodes]string{
	OK:             "ok",
	Malformed:      "malformed command",
	EmptyKey:       "key is not provided",
	KeyNotFound:    "key not found",
	ValueProvided:  "value is provided",
	LeaseProvided:  "lease is provided",
	LeaseNotFound:  "requested lease not found",
	TooManyOps:     "too many operations in txn request",
	DuplicateKey:   "duplicate key given in txn request",
	InvalidSort:    "invalid sort option",
	InvalidCompare: "invalid compare option",
	Compacted:      "required revision has been compacted",
	FutureRevision: "required revision is a future revision",
	SessionExpired: "the session has expired; an earlier attempt may have been executed",
	ReplyGone:      "the command was already executed, but its result was too large to keep",
	NotReadOnly:    "a command that writes cannot be answered from local state",

	LeaseExists:      "lease already exists",
	LeaseTTLTooLarge: "too large lease TTL",
	TooManyLeases:    "too many leases",
	TooLarge:         "request is too large",
	NoSpace:          "database space exceeded",
	OutOfOrder:       "not executed, because an earlier command in the same session is missing",
	Corrupt:          "corrupt cluster",

	UserEmpty:            "user name is empty",
	InvalidToken:         "invalid auth token",
	PermissionDenied:     "permission denied",
	AuthNotEnabled:       "authentication is not enabled",
	UserExists:           "user name already exists",
	UserNotFound:         "user name not found",
	RoleEmpty:            "role name is empty",
	RoleExists:           "role name already exists",
	RoleNotFound:         "role name not found",
	RoleNotGranted:       "role is not granted to the user",
	PermissionNotGranted: "permission is not granted to the role",
	NoRootUser:           "root user does not exist",
	NoRootRole:           "root user does not have root role",
	InvalidAuthChange:    "invalid auth management",

	PartsLost: "parts of the command were discarded before the last part arrived",
}

// String describes the code in a few words.
func (c Code) String() string {
	if c >= numResultCodes {
		return "unknown code"
	}
	return resultCodeText[c]
}

// KeyValue is one pair. Create and Mod are the revisions at which the key was created and last
// modified. Version counts the puts since the key was created, starting at 1. Lease is the id of
// the attached lease, or 0 if there is none.
type KeyValue struct {
	Key, Value                  []byte
	Create, Mod, Version, Lease int64
}

// Response is the result of one Request. If Code is not OK, only Code and Revision are valid.
//
// A decoded response points into the bytes from which it was decoded.
type Response struct {
	Code Code
	Op   Op
	// Revision is the revision of the store after the operation. Within a transaction, it is the
	// revision that the operation read or created.
	Revision int64
	// KVs are the pairs of a range, the replaced pair of a put, or the removed pairs of a delete.
	KVs []KeyValue
	// Count is the number of keys in a range, regardless of Limit. For a delete, a revocation or an
	// expiry, it is the number of removed keys.
	Count int64
	// More reports that a range held more pairs than its Limit.
	More bool
	// Succeeded reports whether a transaction's compares held, or whether OpMemo set the memo.
	// Responses holds the results of a transaction's operations, in order.
	Succeeded bool
	Responses []Response
	// Hash is the result of OpHash. It is equal on members that hold the same versions between
	// CompactRevision and the requested revision. CompactRevision is the revision of the last
	// compaction, or -1 if there was none.
	Hash            uint64
	CompactRevision int64
	// Leases is the result of a lease operation:
	//
	//   - OpLeaseGrant: the granted lease;
	//   - OpLeaseKeepAlive: the requested leases in order, with TTL 0 for a missing lease;
	//   - OpLeaseExpire: the leases that expired;
	//   - OpLeaseTimeToLive: the requested lease, with TTL -1 if it is missing;
	//   - OpLeases: all leases, ordered by id.
	Leases []Lease
	// Keys are the keys attached to the lease of an OpLeaseTimeToLive, in order.
	Keys [][]byte
	// Alarms are the alarms that were active before an OpAlarm.
	Alarms Alarms
}
