package request

import (
	"errors"
	"io/fs"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// incompleteText is for people: that the file is there says all, even if it is empty.
const incompleteText = "synod incomplete 1\n" +
	"This directory has not held the whole state of its cluster yet.\n"

// Readiness knows whether the disk has held the state of the cluster once. Then it answers local
// reads for ever, however old what it has. It also knows whether this process has caught up since
// it started, which a watch needs and a local read does not.
type Readiness struct {
	reads   *Reads
	storage *storage.Storage

	reached chan struct{} // closed when it has
	read    *Read         // by which the loop finds out; nil if it does not wait for one
	durable paxos.LSN     // the record that must be durable before the file may go; 0: it is gone

	caughtUp atomic.Bool // a leader has confirmed a read of this process
}

// NewReadiness returns the readiness of a node that has not read its disk yet.
func NewReadiness(k *Reads, s *storage.Storage) *Readiness {
	return &Readiness{reads: k, storage: s, reached: make(chan struct{})}
}

// CaughtUp reports whether this process has caught up at least once. Any goroutine may call it.
func (r *Readiness) CaughtUp() bool { return r.caughtUp.Load() }

// Reached returns a channel that is closed once the disk has held the cluster's state.
func (r *Readiness) Reached() <-chan struct{} { return r.reached }

// Recall reads whether the disk was complete. A new one is marked as incomplete before its first
// record, so that no crash makes a part of the state look like all of it.
func (r *Readiness) Recall(isNew bool) error {
	log, files := r.storage.Log, r.storage.SideFiles
	if isNew {
		files.Found(storage.IncompleteFile, []byte(incompleteText))
		return log.WriteFile(storage.IncompleteFile, []byte(incompleteText))
	}
	b, err := log.ReadFile(storage.IncompleteFile)
	if errors.Is(err, fs.ErrNotExist) { // it was complete once, or is of a version without the file
		close(r.reached)
		return nil
	}
	files.Found(storage.IncompleteFile, b)
	return err
}

// Check has one read confirmed after each start, as if a client had asked. Once it is, this node
// has executed everything that was chosen before it started. Check reports whether that has just
// made a new disk ready.
func (r *Readiness) Check() (reached bool) {
	k, files := r.reads, r.storage.SideFiles
	switch {
	case r.caughtUp.Load():
		if r.durable != 0 && k.replica.Durable() >= r.durable {
			r.durable = 0
			files.Keep(storage.IncompleteFile, nil)
		}
	case r.read != nil && r.read.ended:
		r.caughtUp.Store(r.read.err == nil)
		if r.read = nil; r.caughtUp.Load() && !base.Closed(r.reached) {
			// A crash takes back what is not durable yet, so the file stays until it is.
			r.durable = k.replica.Written()
			close(r.reached)
			return true
		}
	case r.read == nil && k.peers.Leader() != paxos.NoNode:
		r.read = k.addOwn()
	}
	return false
}
