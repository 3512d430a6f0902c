package base

import (
	"io"

	"github.com/synodlab/synod/core/paxos"
)

// A Machine is the replicated state as the engine sees it, including the table of client sessions.
// There are two implementations: the key-value store of package node, and the wrapper that package
// rsm puts around a user's machine.
//
// Apart from those of Codec, the methods are called one at a time and outside the event loop, so
// they may take as long as they need. A machine may also implement DiskMachine and the interfaces
// in optional.go.
type Machine interface {
	Codec

	// BeginBatch and EndBatch enclose a series of calls to Apply.
	BeginBatch()
	EndBatch()
	// Apply executes the entry chosen in a slot, which may be of any kind. It must not retain the
	// entry. The result has to include a response only if wanted is true.
	Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) Result
	// Freeze returns a view of the current state that later commands do not change. The view is
	// written to a snapshot file in the background.
	Freeze(slot paxos.Slot) io.WriterTo
	// Adopt replaces the state with that of a snapshot. An error stops the node.
	Adopt(slot paxos.Slot, image *Image) error
	// Tick lets the machine propose commands of its own, such as lease expiries. They are proposed
	// only if this node is still the leader at view.Ballot. Tick is called after entries have been
	// applied, when the view changes, and at the time that the previous call returned as next. It
	// is called at least once per StatusPeriod.
	Tick(view View) (commands [][]byte, next paxos.Time)
	// Summary describes the current state.
	Summary() Summary
	// Trim releases buffers.
	Trim()
}

// A Result is the outcome of one entry.
type Result struct {
	// Response and Err are returned to the client, which then owns Response.
	Response []byte
	Err      error
	// Shared, if it is not nil, takes the place of Response.
	Shared SharedResponse
	// Forgotten reports that the session table has evicted the command's client or sequence
	// number, so this copy of the command was not executed and no later copy will be.
	Forgotten bool
	// CreatedRevision is the revision that a client has created with this very entry, or 0. The
	// revision in a response is no substitute, because commands that change nothing share it.
	CreatedRevision int64
	// Hash and Level describe the state after the entry.
	Hash  uint64
	Level uint16
	// Unhashed reports that Hash is unknown, because the machine's data is ahead of this slot.
	Unhashed bool
	// Digest is a checksum of the response for nodes to compare, or 0 if there is none.
	Digest uint32
	// Accepted reports that the entry has given every node the same state, so that no earlier
	// difference counts any more.
	Accepted bool
}

// A Summary holds everything that the event loop knows about the machine's state. The loop never
// reads that state directly.
type Summary struct {
	Hash     uint64
	Unhashed bool   // as in Result
	Level    uint16 // the feature level that the log has reached
	Memo     string // pending membership changes; see package member
	Revision int64  // shown in status lines; 0 if the machine has none

	// Rebuilt reports that a user's machine has restored a snapshot since the process began.
	Rebuilt bool

	Bytes         int64 // the size of the data, or 0 if it is unknown
	SnapshotBytes int64 // the expected size of a snapshot
	DeletionBytes int64 // how much the state would grow if all data were deleted
	Shrinking     bool  // the machine is freeing data, so a snapshot will soon be smaller

	// ScannedKeys counts the keys that entries have scanned or sorted since the process began,
	// including its replay. It is 0 if the machine does not know.
	ScannedKeys int64
}

// A View is the information about the cluster that Machine.Tick receives.
type View struct {
	Now    paxos.Time
	Leader paxos.NodeID // paxos.NoNode if none is known
	Ballot paxos.Ballot
	Leads  bool // this node is the leader
	// Downtime is the total time for which this node has known of no working leader. Each outage is
	// added when it ends.
	Downtime paxos.Time
	// OutagePending is true from a quick election until the outage before it is added to Downtime.
	OutagePending bool
	Idle          bool // all commands that Tick returned earlier have completed
}

// An Image is the content of a snapshot file, after Codec.Load has read and checked it.
type Image struct {
	Level uint16
	// WriterLevel is the highest level that the writer's code supported, or 0 if that is unknown.
	WriterLevel uint16
	// MustRoundTrip reports that a node refuses to serve if restoring this snapshot loses data. It
	// is false up to release 0.12, whose programs may reset a value on purpose. It stays false in
	// their later snapshots until Restore has passed the check, so that an upgrade stops no node.
	MustRoundTrip bool
	// Checkpoint reports that the snapshot lacks the data of a DiskMachine, which must itself hold
	// the slots up to DataSlot.
	Checkpoint bool
	DataSlot   paxos.Slot
	// State is whatever Load wants to pass to Machine.Adopt.
	State any
	// Open reopens the snapshot, for a machine that cannot hold two states in memory.
	Open func() (io.ReadCloser, error)
}
