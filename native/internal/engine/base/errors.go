package base

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
)

// The errors of requests. Packages rsm and node export and document them. All but
// ErrUnknownOutcome mean that the command was not executed and never will be.
var (
	ErrUnknownOutcome       = errors.New("unknown outcome: the command may or may not take effect")
	ErrNoLeader             = errors.New("no leader")
	ErrNotReady       error = unavailableError("not ready: this node has not caught up with its cluster yet")
	ErrAstray         error = unavailableError("this node's state differs from the majority's: ask another node")
	ErrReplayChanged  error = unavailableError(
		"this node serves no clients, because its results differ after a restart: " +
			"ask another node, and roll this one's code back. " +
			"To keep the new results, as after the rollback of a faulty deploy that had reached two of three nodes, " +
			"run the same code on all nodes, and call Group.AcceptState on one")
	ErrRestoreLostData error = unavailableError(
		"this node serves no clients, because its Restore has lost data of a snapshot: " +
			"ask another node, and deploy code that restores the value that the log names, such as the code that wrote it. " +
			"If the loss is intended, as when a deploy removes one field and adds another, run the same code on all nodes, and call Group.AcceptState on one. " +
			"If Restore empties the value on purpose, also leave it out of Snapshot")
	ErrRemoved error = unavailableError(
		"this node was removed from the cluster and serves no clients: shut it down, or run `synod member add` against another node to let it rejoin")
	ErrRival error = unavailableError(
		"this node has stopped serving, because it has met another cluster of the same name: run `synod status` against it to see how to continue")
	ErrDiskFull   error = unavailableError("this node's disk is full: ask another node")
	ErrUnwritable error = unavailableError("this node cannot write its log: ask another node")
	ErrTooLarge         = errors.New("command is too large")
	ErrBusy             = errors.New("too many commands are pending")
	ErrBehind           = errors.New("this node is behind")
	ErrStopped          = errors.New("the node has stopped")
	ErrOlderNode        = errors.New("all nodes must run a version that supports this feature")
)

// ErrOutvoted is ErrAstray with the remedy for a user's machine.
var ErrOutvoted = fmt.Errorf(
	"%w, and correct this one's code or replace its disk, or accept its state with Group.AcceptState",
	ErrAstray)

// unavailableError is an error that wraps ErrNoLeader, so that callers who check only for
// ErrNoLeader handle it too. Its text does not mention the leader, because the cluster may have
// one.
type unavailableError string

func (e unavailableError) Error() string { return string(e) }

func (unavailableError) Unwrap() error { return ErrNoLeader }

// A TimeoutError marks the error of a command whose time has run out. It adds no text.
type TimeoutError struct{ Err error }

func (e TimeoutError) Error() string { return e.Err.Error() }

// Unwrap returns e.Err.
func (e TimeoutError) Unwrap() error { return e.Err }

// A VersionError wraps ErrOlderNode without repeating its text.
type VersionError string

func (e VersionError) Error() string { return string(e) }

// Unwrap returns ErrOlderNode.
func (VersionError) Unwrap() error { return ErrOlderNode }

// A MismatchError reports that a data directory does not match the configuration.
type MismatchError struct {
	Dir  string
	What string // what was found and what was expected
}

func (e *MismatchError) Error() string { return "data directory " + e.Dir + ": " + e.What }

// A LevelError reports that this program is too old for its cluster or its data directory.
type LevelError struct {
	Dir    string
	Level  uint16 // the feature level that the cluster uses
	Knows  uint16 // the highest level that this program supports
	Reason string // where Level was found
}

func (e *LevelError) Error() string {
	return fmt.Sprintf(
		"data directory %s: %s uses feature level %d, but this program supports only levels up to %d: use a newer version",
		e.Dir, e.Reason, e.Level, e.Knows)
}

// NodesText formats a set of nodes as a list, such as "1, 2".
func NodesText(set paxos.NodeSet) string {
	var b []byte
	for id := set.Next(0); id != paxos.NoNode; id = set.Next(id + 1) {
		if len(b) > 0 {
			b = append(b, ", "...)
		}
		b = strconv.AppendUint(b, uint64(id), 10)
	}
	return string(b)
}
