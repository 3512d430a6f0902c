package base

import (
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
)

// A Machine may implement any of the interfaces in this file. Any goroutine may call their methods,
// which must return at once.

// A QuickMachine needs only microseconds for a read, for Tick and for some of its commands. The
// engine may do such work without switching to another goroutine.
type QuickMachine interface {
	// IsQuick reports whether a command is known to take only microseconds.
	IsQuick(command []byte) bool
}

// A NoteSharer has data outside the replicated state that a peer needs after a restart or a
// partition, such as how long ago each lease was renewed.
type NoteSharer interface {
	// Note returns the data for a peer. Its argument is the total time without a leader, as in
	// View.Downtime. If the machine has not seen that value yet, its data does not account for the
	// latest outage, and Note returns nil.
	Note(downtime paxos.Time) []byte
	// OnNote receives the data of a peer.
	OnNote(note []byte)
}

// A SpaceLimiter refuses some commands while too few voters have free disk space.
type SpaceLimiter interface {
	// RefuseForSpace returns the response with which to reject a command, or nil if the command may
	// be proposed. A peer that forwarded the command receives a plain refusal instead.
	RefuseForSpace(command []byte) []byte
	// Growth estimates generously how many bytes a command adds to a snapshot. It returns 0 for a
	// command that adds no data.
	Growth(command []byte) int64
}

// An EmptinessReporter knows whether it holds any data.
type EmptinessReporter interface {
	// IsEmpty reports whether no client has stored anything.
	IsEmpty() bool
}

// A DivergenceHandler is notified when no majority agrees on a state.
type DivergenceHandler interface {
	// OnDiverged is called with the nodes whose states differ.
	OnDiverged(paxos.NodeSet)
}

// A UserMachine has code and an initial state that the user supplies, so both may differ between
// nodes and between restarts. Its methods are exceptions: they are called like those of Machine,
// and may take time.
type UserMachine interface {
	// InitialDigest returns a digest of the state, or 0 if there is none that nodes can compare. It
	// is called before any entry is applied.
	InitialDigest() uint32
	// FreezeFirst is like Freeze, for a snapshot that the log does not need yet.
	FreezeFirst(slot paxos.Slot) io.WriterTo
	// RememberOrigin records the state, if no entry has been applied yet.
	RememberOrigin()
	// Origin identifies the exact state to which this process has applied the log from its start.
	// It is 0 if that is unknown. RememberOrigin sets it, and so does writing a view from
	// FreezeFirst that precedes all commands. Any goroutine may call it.
	Origin() uint64
	// InitialUpTo returns the last slot after which the machine is known to have had the state with
	// which this process began, or 0. Any goroutine may call it.
	InitialUpTo() paxos.Slot
	// Probe returns a view that writes nothing. Its WriteTo returns ErrEmptySnapshot if the user's
	// snapshot has no bytes.
	Probe(paxos.Slot) io.WriterTo
	// RestoreLoss returns the loss that the last Restore is known to have caused, or nil. Any
	// goroutine may call it.
	RestoreLoss() *RestoreLoss
	// MustRoundTrip returns Image.MustRoundTrip for the next snapshot. Any goroutine may call it.
	MustRoundTrip() bool
}

// A RestoreLoss describes data of a snapshot that a user's machine lacks after restoring it.
type RestoreLoss struct {
	Detail  string // it may quote the state, so it is only for the log
	Refuses bool   // see Image.MustRoundTrip
}

// ErrEmptySnapshot is returned by a view from FreezeFirst or Probe if the machine's Snapshot
// method appears to be a stub.
var ErrEmptySnapshot = errors.New(
	"the machine has applied commands, but its snapshot is empty or unchanged; call Group.Snapshot if that is correct")

// A LevelExplainer has its own wording for errors about feature levels.
type LevelExplainer interface {
	// TooOld returns the error for a program that does not support the feature level in use.
	TooOld(used, supported uint16, where string) error
}
