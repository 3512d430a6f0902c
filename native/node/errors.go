package node

import (
	"errors"

	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/rsm"
)

// The errors of Do and Read. All but ErrUnknownOutcome, and those of the caller's context, say that
// the command was not executed and never will be. Those that package rsm has are the same values.
var (
	// ErrUnknownOutcome: the command was proposed, and no answer came in time, or before the node
	// stopped; whether it is or will be chosen is not known.
	ErrUnknownOutcome = rsm.ErrUnknownOutcome
	// ErrNoLeader: nobody led for as long as the command could wait; it was not proposed.
	ErrNoLeader = rsm.ErrNoLeader
	// ErrNotReady: this node's disk is new and has not caught up with the cluster yet, or has met
	// none; the command was not proposed. It is an ErrNoLeader, too.
	ErrNotReady = base.ErrNotReady
	// ErrAstray: this node's store differs from that of most others, so that its answers would be
	// wrong; the command was not proposed. It is an ErrNoLeader, too.
	ErrAstray = base.ErrAstray
	// ErrRemoved: this node was removed from the cluster; the command was not proposed. It is an
	// ErrNoLeader, too.
	ErrRemoved = base.ErrRemoved
	// ErrTooLarge: the command exceeds the limits of the cluster.
	ErrTooLarge = rsm.ErrTooLarge
	// ErrBusy: as many commands wait as may; this one was not proposed.
	ErrBusy = rsm.ErrBusy
	// ErrBehind: this node has not yet executed a write that the read must see.
	ErrBehind = base.ErrBehind
	// ErrStopped: the node stops or has stopped; the command was not proposed.
	ErrStopped = rsm.ErrStopped
	// ErrOlderNode: the command needs a newer version on all nodes; the text says which node is in
	// the way. It was not proposed.
	ErrOlderNode = base.ErrOlderNode
	// ErrReserved: the command is for the nodes themselves to propose.
	ErrReserved = errors.New("the command is reserved for the nodes")
)

// ErrNoFlight says that a node was opened without a flight recorder.
var ErrNoFlight = engine.ErrNoFlight

// A MismatchError says that a data directory and the configuration do not belong together. Its
// fields are Dir, and What, which says what was found and what was expected.
type MismatchError = base.MismatchError

// A LevelError says that this program is too old for its cluster or directory. Its fields are Dir,
// the Level that the cluster uses, the level that this program Knows, and the Reason, which says
// where Level was found.
type LevelError = base.LevelError
