package request

import (
	"errors"
	"io/fs"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// incompleteMarkerText is the content of datafile.Incomplete. Only its existence matters.
const incompleteMarkerText = "synod incomplete 2\n" +
	"This directory has not held the whole state of its cluster yet.\n"

// Readiness tracks how up to date a node is, in two steps. Once its disk has held the cluster's
// complete state at any time, the node serves local reads, however stale they are. Once the current
// process has caught up with the cluster, the node also serves watches.
type Readiness struct {
	core    *recording.Core
	reads   *Reads
	storage *storage.Storage

	ready       chan struct{} // closed once the disk has held the complete state
	catchUpRead *Read         // the pending read that detects catch-up, or nil
	catchUpFrom paxos.Time    // when the last such read began
	catchUpLSN  paxos.LSN     // INCOMPLETE is removed once this record is durable; 0 afterwards

	caughtUp atomic.Bool // a leader has confirmed a read of this process
}

// NewReadiness returns a Readiness. Call Load to read its state from the disk.
func NewReadiness(c base.Context, reads *Reads, s *storage.Storage) *Readiness {
	return &Readiness{core: c.Core, reads: reads, storage: s, ready: make(chan struct{})}
}

// CaughtUp reports whether this process has caught up at least once. Any goroutine may call it.
func (r *Readiness) CaughtUp() bool { return r.caughtUp.Load() }

// CaughtUpTo returns a time before which all chosen commands have been executed, or 0 until this
// process has caught up.
func (r *Readiness) CaughtUpTo() paxos.Time {
	if !r.CaughtUp() {
		return 0
	}
	return r.catchUpFrom
}

// Reached returns a channel that is closed once the disk has held the cluster's state.
func (r *Readiness) Reached() <-chan struct{} { return r.ready }

// Load finds out at startup whether the disk has ever held the complete state. It marks a new
// disk as incomplete before the first record is written, so that a partial state cannot look
// complete after a crash.
func (r *Readiness) Load(isNew bool) error {
	files := r.storage.SideFiles
	if isNew {
		return files.WriteNow(datafile.Incomplete, []byte(incompleteMarkerText))
	}
	_, err := files.Load(datafile.Incomplete)
	// Even an unreadable file marks the disk as incomplete.
	if errors.Is(err, fs.ErrNotExist) { // complete, or written by a version without this file
		close(r.ready)
	}
	return nil
}

// Check performs one internal linearizable read after each start. When that read completes, this
// node has executed everything that was chosen before it started. Check reports whether a new disk
// has just become ready as a result.
func (r *Readiness) Check(now paxos.Time) (reached bool) {
	files := r.storage.SideFiles
	switch {
	case r.caughtUp.Load():
		if r.catchUpLSN != 0 && r.core.Durable() >= r.catchUpLSN {
			r.catchUpLSN = 0
			files.Set(datafile.Incomplete, nil)
		}
	case r.catchUpRead != nil && r.catchUpRead.ended:
		r.caughtUp.Store(r.catchUpRead.err == nil)
		r.catchUpRead = nil
		if r.caughtUp.Load() && !base.Closed(r.ready) {
			// A crash would lose the records that are not durable yet, so keep INCOMPLETE until
			// they are.
			r.catchUpLSN = r.core.Written()
			close(r.ready)
			return true
		}
	case r.catchUpRead == nil && r.core.LiveLeader() != paxos.NoNode:
		r.catchUpRead = r.reads.enqueueWithoutDeadline()
		r.catchUpFrom = now
	}
	return false
}
