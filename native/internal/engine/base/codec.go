package base

import "io"

// A Codec is the part of a Machine that builds and interprets its commands and files. Any goroutine
// may call its methods, and all but Load must return at once.
type Codec interface {
	// Format always returns the same value.
	Format() Format
	// Load reads a whole snapshot. If it fails after it has read the snapshot's feature level, it
	// still sets Level in the result.
	Load(io.Reader) (Image, error)

	// NoopCommand returns a command without effect. The caller must not modify it.
	NoopCommand() []byte
	// LevelCommand returns the command that raises the feature level.
	LevelCommand(level uint16) []byte
	// MemoCommand returns a compare-and-swap command for Summary.Memo, the replicated string that
	// lists pending membership changes. MemoWasSet decodes the response to that command.
	MemoCommand(old, new []byte) []byte
	MemoWasSet(response []byte) (bool, error)

	// MustHold reports whether a restart must never undo a command. The execution of such a command
	// is delayed until the local log durably records that it is chosen.
	MustHold(command []byte) bool
	// IsUrgent reports whether a command is a small one that must not be queued behind others.
	IsUrgent(command []byte) bool
	// Describe returns a short description of a command, for traces.
	Describe(command []byte) string
}

// A Format identifies one kind of Machine and its version, in files and in handshakes.
type Format struct {
	// Magic begins the header of each log segment. It has eight bytes and ends in a version digit.
	Magic string
	// Digest describes the state machine's settings that must be the same on all nodes. It is part
	// of the hash that nodes compare when they connect (see Config.Digest).
	Digest string
	// Level is the highest feature level that this program supports.
	Level uint16
	// BaseLevel is the level to which a cluster raises itself as soon as it has a leader. Every
	// release that is admitted as a peer must support it.
	BaseLevel uint16
}
