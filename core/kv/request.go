package kv

// Limits of a command that is not Large. They are the same everywhere, because every replica must
// refuse the same commands.
const (
	// MaxCommandBytes bounds an encoded request: 1.5 MiB, as etcd's default.
	MaxCommandBytes = 3 << 19
	// MaxTxnOps bounds the compares, the success operations and the failure operations of a
	// transaction, each separately. As in etcd, a nested transaction may use only the part of this
	// limit that its parent has not used.
	MaxTxnOps = 128
	// MaxTotalOps bounds all compares and operations of a command, including nested ones. etcd has
	// no such limit. Here it bounds the cost of checking for overlapping writes.
	MaxTotalOps = 1024
	// MaxTxnDepth bounds how deep transactions may nest; the outermost has depth 1.
	MaxTxnDepth = 16
	// MaxKeyBytes bounds a key and the end of a range. etcd bounds only the whole request.
	MaxKeyBytes = 32 << 10
	// MaxValueBytes bounds a value. As in etcd, a value only has to fit into a command.
	MaxValueBytes = MaxCommandBytes
	// MaxLeaseBatch bounds the number of leases that one command renews or expires.
	MaxLeaseBatch = 1024
)

// Limits of a Large command. They only bound the memory that a replica has to allocate. A driver
// applies its own, lower limits before it proposes a request.
const (
	// MaxLargeBytes bounds the encoded request, and so each key and value.
	MaxLargeBytes = 128 << 20
	// MaxLargeOps bounds all compares and operations, nested ones included.
	MaxLargeOps = 1 << 20
	// MaxLargeDepth bounds how deep transactions may nest.
	MaxLargeDepth = 128
)

// commandLimits are the limits that apply to one command.
type commandLimits struct{ commandBytes, keyBytes, txnOps, totalOps, txnDepth int }

var (
	defaultCommandLimits = commandLimits{
		MaxCommandBytes,
		MaxKeyBytes,
		MaxTxnOps,
		MaxTotalOps,
		MaxTxnDepth,
	}
	largeCommandLimits = commandLimits{
		MaxLargeBytes,
		MaxLargeBytes,
		MaxLargeOps,
		MaxLargeOps,
		MaxLargeDepth,
	}
)

func commandLimitsFor(large bool) *commandLimits {
	if large {
		return &largeCommandLimits
	}
	return &defaultCommandLimits
}

// Op identifies the operation of a request or a response.
type Op uint8

// The operations. Only the first four may occur in a transaction.
const (
	OpRange Op = 1 + iota
	OpPut
	OpDelete
	OpTxn
	OpCompact
	OpHash
	OpLeaseGrant
	OpLeaseRevoke
	OpLeaseKeepAlive
	OpLeaseExpire
	OpLeaseTimeToLive
	OpLeases
	OpLevel
	OpAlarm
	OpAuth
	OpMemo
	OpPart

	numOpKinds // one more than the last
)

// SortOrder is the direction in which a range is sorted. Its numbers are those of etcd's protocol.
type SortOrder uint8

// The sort orders. SortNone sorts in ascending order, whatever the target.
const (
	SortNone SortOrder = iota
	SortAscend
	SortDescend
)

// SortTarget is the field by which a range is sorted. The values match etcd's protocol.
type SortTarget uint8

// The sort targets. Pairs that compare equal stay in ascending key order.
const (
	SortByKey SortTarget = iota
	SortByVersion
	SortByCreate
	SortByMod
	SortByValue
)

// CompareTarget is the property that a compare looks at. Its numbers are those of etcd's protocol.
type CompareTarget uint8

// The compare targets.
const (
	CompareVersion CompareTarget = iota
	CompareCreate
	CompareMod
	CompareValue
	CompareLease
)

// CompareResult is the operator of a compare. The values match etcd's protocol.
type CompareResult uint8

// The compare operators. The stored value is the left operand, and the given value is the right.
const (
	Equal CompareResult = iota
	Greater
	Less
	NotEqual
)

// Request is one command. Op determines which of the other fields are used, and the rest are zero.
//
// The zero Request is not valid. Byte slices are borrowed: neither encoding nor executing a request
// retains them, and a decoded request points into the bytes from which it was decoded.
type Request struct {
	Op     Op
	Range  Range
	Put    Put
	Delete Delete
	// Revision is the revision to compact at (OpCompact) or to hash up to (OpHash). For OpHash, 0
	// means the current revision.
	Revision int64
	Txn      *Txn
	// Lease is the lease to grant, revoke or look up. A grant uses ID and TTL, and an ID of 0 lets
	// the store choose one. The other operations use only ID.
	Lease Lease
	// Leases are the leases to renew (by ID) or to expire (by ID and Renewal). There may be at most
	// MaxLeaseBatch.
	Leases []Lease
	// Keys asks OpLeaseTimeToLive for the keys that are attached.
	Keys bool
	// Large replaces the usual limits of a command with MaxLargeBytes, MaxLargeOps and
	// MaxLargeDepth. Applying a Large command requires feature level 4. The field is ignored on
	// operations within a transaction.
	Large bool
	// Level is the feature level that the cluster uses from this command on (OpLevel).
	Level uint16
	// Raise and Clear are the alarms that OpAlarm turns on and off. If both are empty, OpAlarm only
	// lists the active alarms.
	Raise, Clear Alarms
	// Auth is the argument of OpAuth.
	Auth *AuthChange
	// Memo is the argument of OpMemo.
	Memo *MemoChange
	// Part is the argument of OpPart: one piece of a large command.
	Part *Part
	// Caller identifies the client, for any operation. Applying a command with a caller requires
	// feature level 2. The field is ignored on operations within a transaction.
	Caller Caller
}

// Range reads the pair at Key, or the pairs in [Key, End) if End is not empty. An End of one zero
// byte means every key from Key on. To read a prefix, set End to the prefix with its last byte
// incremented.
type Range struct {
	Key, End []byte
	// Limit is the maximum number of pairs to return; 0 or less means no limit. It does not affect
	// Response.Count.
	Limit int64
	// Revision is the revision to read at; 0 or less means the current revision.
	Revision int64
	// Bounds on revisions, each inclusive, 0 for none. They filter the pairs, not the Count.
	MinMod, MaxMod, MinCreate, MaxCreate int64

	Order     SortOrder
	Target    SortTarget
	KeysOnly  bool // leave the values out
	CountOnly bool // leave the pairs out
}

// Put stores Value under Key.
type Put struct {
	Key, Value  []byte
	Lease       int64 // lease to attach the pair to, which must exist; 0 for none
	PrevKV      bool  // return the pair that was replaced
	IgnoreValue bool  // keep the current value; fails with KeyNotFound if the key is absent
	IgnoreLease bool  // keep the current lease; fails with KeyNotFound if the key is absent
}

// Delete removes Key, or all keys of [Key, End), with End as in Range.
type Delete struct {
	Key, End []byte
	PrevKV   bool // return the pairs that were removed
}

// Compare is one condition of a transaction, on Key or on the range [Key, End). A condition on a
// range must hold for every pair in it. If there is no such pair, CompareValue is false and the
// other targets use 0 as the stored value.
type Compare struct {
	Key, End []byte
	Target   CompareTarget
	Result   CompareResult
	Value    []byte // for CompareValue
	Number   int64  // for the other targets
}

// Txn runs Success if every Compare holds, and Failure otherwise. All compares, including nested
// ones, see the store as it was before the transaction. Each operation sees the writes of the
// operations before it.
//
// A key may be written only once: if a put overlaps another put or a delete, and both could run,
// the transaction is refused with DuplicateKey. This includes two cases that etcd accepts: a delete
// without an upper bound, and a delete in a nested transaction that follows one with the put.
type Txn struct {
	Compare          []Compare
	Success, Failure []Request
}

// ReadOnly reports whether executing r cannot change the store. Any replica can answer such a
// request from its local state, and running it twice is harmless.
func (r *Request) ReadOnly() bool {
	switch r.Op {
	case OpRange, OpHash, OpLeaseTimeToLive, OpLeases:
		return true
	case OpTxn:
		return r.Txn == nil || (allReadOnly(r.Txn.Success) && allReadOnly(r.Txn.Failure))
	case OpAlarm:
		return r.Raise == Alarms{} && r.Clear == Alarms{}
	}
	return false
}

func allReadOnly(ops []Request) bool {
	for i := range ops {
		if !ops[i].ReadOnly() {
			return false
		}
	}
	return true
}
