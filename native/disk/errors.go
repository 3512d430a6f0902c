package disk

import (
	"errors"
	"fmt"
)

var (
	// ErrDead is wrapped by every error that is returned after a write or sync has failed. It is
	// then unknown which data reached the disk, so the node stops voting, and its next start
	// reads whatever is there (`synod run B-08`). Such an error never wraps ErrNoRoom.
	ErrDead = errors.New("disk: the log is unusable after a failed write")
	// ErrClosed is returned by every method after Close.
	ErrClosed = errors.New("disk: the log is closed")
	// ErrNotReplayed is returned by Append before Replay has found the end of the log.
	ErrNotReplayed = errors.New("disk: Replay must come before Append")
	// ErrRecordSize is returned by Append for a record that is empty or larger than
	// Log.MaxRecordBytes.
	ErrRecordSize = errors.New("disk: record size out of bounds")
	// ErrReleased is returned by Reader.Read for a record that Release has discarded.
	ErrReleased = errors.New("disk: record was released")
	// ErrNotDurable is returned by Reader.Read for a record that Sync has not yet made durable.
	ErrNotDurable = errors.New("disk: record is not durable yet")
)

// LockedError reports that another process has the directory open.
type LockedError struct {
	Dir string
	PID int // the process that holds the lock; 0 if its ID could not be read
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return fmt.Sprintf("disk: %s is in use by another process", e.Dir)
	}
	return fmt.Sprintf("disk: %s is in use by process %d", e.Dir, e.PID)
}

// CorruptError reports that acknowledged data can no longer be read. The node must not vote with
// such a disk, because it may have forgotten a promise or an accepted value (`synod run B-07`).
type CorruptError struct {
	File   string // file name, relative to the directory
	Offset int64  // byte offset in the file
	What   string // description of the damage

	// cause is the error of a failed call, if any. Unlike a wrong checksum, such an error does not
	// prove that any byte is lost.
	cause error
}

func (e *CorruptError) Error() string {
	return "disk: " + e.Finding() + "; check the disk, and start once more. " +
		"If the damage remains, this disk must not vote: start all other nodes. " +
		"If they have a leader, move the directory away, start the node with an empty one, all its peers and --join (or Config.Join), and run `synod member replace NODE`. " +
		"Only if they cannot elect one, restore a backup, or run `synod restore --survivor DIR --data-dir NEW_DIR`"
}

// Unwrap returns the underlying error of the device, or nil if none was recorded.
func (e *CorruptError) Unwrap() error { return e.cause }

// Finding describes the damage without the recovery advice that Error adds. It is meant for a node
// that can continue without the file.
func (e *CorruptError) Finding() string {
	return fmt.Sprintf("%s, byte %d: %s", e.File, e.Offset, e.What)
}

func newCorruptError(file string, offset int64, format string, args ...any) error {
	return &CorruptError{File: file, Offset: offset, What: fmt.Sprintf(format, args...)}
}
