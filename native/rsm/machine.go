package rsm

import "github.com/synodlab/synod/native/internal/engine/base"

// A DiskMachine is a [Machine] that keeps its state in files of its own, such as a database. A
// restart applies only the commands that the machine lacks, and Snapshot is called only when a peer
// or a backup needs the whole state, or the node needs its size. To find out whether a snapshot is
// empty, the node fails its first write, so WriteTo must return a writer's error. A new node
// receives the log in place of an empty snapshot, for as long as the log is complete.
//
// Commands arrive in batches. A batch is a series of calls to Apply that ends with Commit, so it
// fits into one transaction. Apply must see the changes of the earlier commands in its batch. No
// read, Snapshot, Restore or Sync happens within a batch.
//
// With each batch, the machine stores a bookmark: an opaque value of at most 128 bytes that names
// the data directory and the last slot applied. Open refuses a machine whose bookmark belongs to
// another directory. A machine without a bookmark must be in its initial state.
//
// Restore need not be atomic, because the next Open repeats it if it was interrupted. Your program
// must still be able to open the files then, so do not overwrite a database file in place. Restore
// may keep, drop or overwrite the bookmark, so a snapshot can be a plain copy of the database.
//
// While a voter is away, its peers keep their logs until those are larger than the state. To learn
// that size, they write a view and discard the output, just before they would trim. A peer that
// restarts meanwhile no longer knows which slots the voter needs.
type DiskMachine interface {
	Machine
	// Commit ends a batch, which may be empty. It stores the batch's changes and the bookmark
	// atomically, and may keep bookmark. It need not wait for the disk, provided that a crash takes
	// the state and the bookmark back to the same Commit.
	//
	// If Apply has met a local failure, such as an I/O error, Commit must discard the batch and
	// return that error. This node then stops without acknowledging any command of the batch, and
	// applies them again after the next Open.
	Commit(bookmark []byte) error
	// Sync makes every earlier Commit and Restore durable, and returns the stored bookmark, or nil
	// if there is none. It is called by Open, around Restore, and before the log is trimmed. An
	// error stops this node.
	Sync() (bookmark []byte, err error)
}

// A VersionedMachine is a [Machine] whose code can be upgraded one node at a time.
//
// The log records the version in effect. It starts at 0 and never falls. It rises at the first
// command that needs a higher version, provided that all voters support it. Until then you can roll
// back. Afterwards, older code can neither join the group nor open its data directories.
//
// At any version, a node serves no clients if its results differ from the majority's, or from its
// own before a restart.
type VersionedMachine interface {
	Machine
	// Version returns the highest version that this code supports, from 0 to 65,535. Raise it
	// whenever you change what Apply does or what Snapshot writes.
	Version() int
	// VersionOf returns the version that a command needs. It must report false for a command that
	// this code does not know, which [Group.Do] then refuses. It runs on the goroutines that call
	// Do, so it must not use the machine's state.
	VersionOf(command []byte) (version int, known bool)
	// UseVersion announces the version in effect for the calls that follow. Apply must follow the
	// rules of that version, Snapshot must write its format, and Restore receives its format.
	// UseVersion is called again after each restart and each Restore, so it should only remember
	// the number.
	UseVersion(version int)
}

// ErrVersion means that some node's code is too old. Do returns it for a command that this node
// does not know, or that needs a version which not all voters are known to support. It also does so
// instead of raising the version while this node's state may be wrong. Open and Close return it if
// the version in effect is newer than this node's code.
var ErrVersion = base.ErrOlderNode
