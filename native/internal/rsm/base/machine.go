package base

import (
	"io"

	"github.com/synodlab/synod/core/paxos"
)

// A Machine is the replicated state as the engine sees it, including the table of client sessions.
// There are two: the key-value store of package node, and the wrapper that package rsm puts around
// a user's machine.
//
// Only the apply job calls these methods, one at a time, so they may take as long as they need.
type Machine interface {
	// BeginBatch and EndBatch enclose a series of calls to Apply.
	BeginBatch()
	EndBatch()
	// Apply executes the entry of a slot, which may be of any kind. It borrows the entry. The
	// result needs a response only if wanted is true.
	Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) Result
	// Freeze returns a view of the present state that later commands do not change. Another job
	// writes it to a snapshot.
	Freeze(slot paxos.Slot) io.WriterTo
	// Adopt replaces the state with that of a snapshot. An error stops the node.
	Adopt(slot paxos.Slot, image *Image) error
	// Tend lets the machine propose commands of its own, which a leader proposes at view.Ballot or
	// not at all. It is called after each job, when the view changes, at the time that it last
	// returned, and at least once in each StatusPeriod.
	Tend(view View) (commands [][]byte, next paxos.Time)
	// Summary describes the present state.
	Summary() Summary
	// Trim releases buffers.
	Trim()
}

// A Result is the outcome of one entry.
type Result struct {
	// Response and Err are returned to the client, which then owns Response.
	Response []byte
	Err      error
	// Forgotten reports that the session table has evicted the command's client or sequence
	// number, so this copy of the command was not executed and no later copy will be.
	Forgotten bool
	// Hash and Level describe the state after the entry.
	Hash  uint64
	Level uint16
}

// A Summary is all that the loop knows about the state. The loop never asks the machine itself.
type Summary struct {
	Hash     uint64
	Level    uint16 // the feature level that the log has reached
	Memo     string // the plans for members, which package member parses
	Revision int64  // shown in status lines; 0 if the machine has none

	Bytes         int64 // the size of the data, or 0 if it is unknown
	SnapshotBytes int64 // the expected size of a snapshot
	DeletionBytes int64 // how much the state would grow if all data were deleted
	Shrinking     bool  // the machine is freeing data, so a snapshot will soon be smaller
}

// A View is what Machine.Tend knows about the cluster.
type View struct {
	Now    paxos.Time
	Leader paxos.NodeID // paxos.NoNode if none is known
	Ballot paxos.Ballot
	Leads  bool // this node is the leader
	// Unserved is the sum of all periods in which this node knew of no working leader. It grows
	// when such a period ends.
	Unserved paxos.Time
	Idle     bool // all commands that Tend returned earlier have ended
}

// An Image is a snapshot that Dialect.Load has read and checked.
type Image struct {
	Level uint16
	// State is whatever Load wants to pass to Machine.Adopt.
	State any
	// Open reads the same bytes again, for a machine that cannot hold two states in memory.
	Open func() (io.ReadCloser, error)
}

// A Dialect describes the commands and files of one kind of Machine. Any goroutine may call its
// functions, and all but Load must return at once.
type Dialect struct {
	// Magic begins the header of each log segment. It has eight bytes and ends in a version digit.
	Magic string
	// Digest is the machine's part of the text that handshakes compare.
	Digest string
	// Level is the highest feature level that this program knows. The others are the levels that
	// plans, witnesses and the exclusion of removed disks need.
	Level, PlanLevel, WitnessLevel, RemovalLevel uint16

	// Load reads a snapshot to its end. It sets the image's Level even if it returns an error, as
	// soon as that was read.
	Load func(io.Reader) (Image, error)
	// RaiseLevel returns the command that raises the feature level.
	RaiseLevel func(level uint16) []byte
	// SetMemo returns the command that replaces the memo if it still equals old, and MemoWasSet
	// decodes the response to it.
	SetMemo    func(old, new []byte) []byte
	MemoWasSet func(response []byte) (bool, error)
	// Held reports whether a restart must never undo a command. Such a command is executed only
	// when the log says durably that it is chosen.
	Held func(command []byte) bool
	// Describe puts a command into a few words for traces.
	Describe func(command []byte) string
	// Noop is a command without effect.
	Noop []byte

	// The remaining fields are optional.

	// Quick reports whether a command is known to take only microseconds.
	Quick func(command []byte) bool
	// Urgent reports whether a command is a small one that must not wait behind others.
	Urgent func(command []byte) bool
	// Note returns what the machine can tell a peer that has restarted or was cut off, or nil if it
	// has not yet taken in a View with this value of Unserved. OnNote gets a peer's note.
	Note   func(unserved paxos.Time) []byte
	OnNote func(note []byte)
	// Released says that voters may run a release that writes its chosen prefix only with a vote.
	Released bool
	// RefuseForSpace returns the response to a command that must not be proposed while too few
	// voters have disk space, or nil if it may be. A peer's command gets only a refusal.
	RefuseForSpace func(command []byte) []byte
	// Diverged reports nodes whose states differ, when no majority shows which state is right.
	Diverged func(paxos.NodeSet)
}

// IsUrgent calls Urgent if there is one.
func (d *Dialect) IsUrgent(command []byte) bool { return d.Urgent != nil && d.Urgent(command) }
